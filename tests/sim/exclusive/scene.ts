/**
 * What the parts of one random history share: its settings, its clock, and its records.
 * @module
 */

import { Simulation } from "../../../cluster/testing/mod.ts";
import { Seeded } from "../../support/seeded.ts";

/** Each level adds faults to the one before it. `disturbances.ts` lists them. */
const LEVELS = ["planned", "kills", "partitions"] as const;

/** One run of a node. A node that restarts under the same id gets a new incarnation. */
export interface Incarnation {
  readonly id: string;
  stage: "joining" | "up" | "closing" | "ended";
  /** Whether the node was declared down while it ran, or paused for longer than leases and stop timeouts last. */
  wasAway: boolean;
  /** Waits on the node's own clock, which a pause or a kill stops. */
  sleep(ms: number): Promise<void>;
}

/** The settings and the records of the history that a seed stands for. */
export class Scene {
  readonly sim: Simulation;
  readonly random: Seeded;
  readonly level: typeof LEVELS[number];
  readonly hasStore: boolean;
  readonly option: "exclusive" | "handover";
  readonly violations: string[] = [];
  readonly trace: string[] = [];
  /** Whether a running node has been away, or may have lost its lease. From then on, fewer guarantees hold. */
  hasSplit = false;

  constructor(seed: number) {
    this.sim = new Simulation({ seed });
    // The simulation draws from `seed` itself, so the history needs another sequence.
    this.random = new Seeded(seed * 7_919 + 1);
    this.level = LEVELS[seed % LEVELS.length]!;
    this.hasStore = seed % 2 === 0;
    this.option = seed % 7 === 0 ? "exclusive" : "handover";
    this.note(`The level is "${this.level}", with ${this.option} and ${this.hasStore ? "a" : "no"} store`);
  }

  /** Returns `true` with the given probability. */
  chance(probability: number): boolean {
    return this.random.next() < probability;
  }

  /** Adds a line to the trace. */
  note(text: string): void {
    this.trace.push(`${this.sim.now.toFixed(0)} ms: ${text}`);
  }

  /** Records a broken guarantee. It does not throw, because a supervisor would catch the error. */
  report(violation: string): void {
    this.note(`Violation: ${violation}`);
    this.violations.push(this.trace.at(-1)!);
  }
}
