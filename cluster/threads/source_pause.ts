/**
 * Pauses the timers and streams of a thread that shuts down, while it waits for other threads.
 * @module
 */

import type { ActorSystem } from "../../mod.ts";
import { type Cell, Finishing, runtimeOf, STANDSTILL_MS } from "../../src/actor/spi.ts";

/** A first phase of a drain that lasts until `end` is called, because the work that it waits for is elsewhere. */
export class SourcePause extends Finishing {
  #progressAt: number;

  constructor(system: ActorSystem, askTimeoutMs: number) {
    super({ runtime: runtimeOf(system), askTimeoutMs, isFinal: true });
    this.#progressAt = system.clock.now();
  }

  /** Call it when the other threads have made progress. */
  noteProgress(): void {
    this.#progressAt = this.scope.runtime.clock.now();
  }

  /** Pauses nothing while the other threads stand still, since their work may depend on a timer or a stream here. */
  override pause(cell: Cell, resume: () => void): boolean {
    const isStuck = this.scope.runtime.clock.now() - this.#progressAt >= STANDSTILL_MS;
    return !isStuck && super.pause(cell, resume);
  }

  protected override get isIdle(): boolean {
    return false;
  }
}
