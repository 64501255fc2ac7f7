/**
 * What happened in a simulation, as text.
 * @module
 */

import { brand, CinemaError } from "../../actor/spi.ts";

/** A lazily formatted line, since most lines are never read. */
type TraceLine = () => string;

/** A ring buffer of the most recent log lines. */
export class Trace {
  readonly #max: number;
  readonly #lines: (readonly [at: number, line: TraceLine])[] = [];
  #next = 0;

  /** Keeps `max` lines. */
  constructor(max: number) {
    this.#max = max;
  }

  /** Whether lines are kept at all. */
  get isOn(): boolean {
    return this.#max > 0;
  }

  /** Adds a line. */
  add(at: number, line: TraceLine): void {
    if (this.#max === 0) return;
    if (this.#lines.length < this.#max) this.#lines.push([at, line]);
    else this.#lines[this.#next++ % this.#max] = [at, line];
  }

  /** All lines that are kept, the oldest first. */
  text(): string {
    const start = this.#lines.length < this.#max ? 0 : this.#next % this.#max;
    const lines = [...this.#lines.slice(start), ...this.#lines.slice(0, start)];
    return lines.map(([at, line]) => `${at.toFixed(3).padStart(12)} ms  ${line()}`).join("\n");
  }
}

/**
 * Thrown when a simulation violates an invariant or times out. The message ends with the seed and the last lines of the
 * trace. The same seed and the same calls reproduce the run exactly.
 *
 * @example
 * ```ts
 * import { ClusterSimulator, SimulationError } from "@cinema/cinema/testing";
 * import { assertThrows } from "@std/assert";
 *
 * const sim = new ClusterSimulator({ nodes: 3, seed: 1 });
 * const error = assertThrows(() => sim.runUntil(() => sim.isDownEverywhere("node-2"), 1_000), SimulationError);
 * console.log(error.seed, error.trace);
 * ```
 */
export class SimulationError extends CinemaError {
  static {
    brand(this, "SimulationError");
  }

  /** The name of the class. */
  override readonly name: string = "SimulationError";
  /** The seed that reproduces the failure. */
  readonly seed: number;
  /** The most recent lines of the event log. */
  readonly trace: string;

  /** Creates the error. */
  constructor(message: string, seed: number, trace: string) {
    const tail = trace.split("\n").slice(-40).join("\n");
    super(`${message} (seed ${seed})\nThe end of the trace:\n${tail}`);
    this.seed = seed;
    this.trace = trace;
  }
}
