/**
 * Pauses the timers and streams of a thread that shuts down, while it waits for other threads.
 * @module
 */

import type { ClockTimer } from "../../../base/clock.ts";
import { STANDSTILL_MS } from "../../../base/limits.ts";
import { Finishing } from "./finishing.ts";
import type { Runtime } from "./runtime.ts";

/** A wait that lasts until `end` is called, because its work is in other threads. */
export class SourceHold extends Finishing {
  /** Undefined while the sources run. */
  #timer: ClockTimer | undefined;

  constructor(runtime: Runtime) {
    super({ runtime }, "before-stop");
    this.renew();
    this.done.then(() => this.#timer?.cancel());
  }

  /** Pauses the sources for a second. Work that takes longer may depend on one, which this thread cannot see. */
  renew(): void {
    this.#timer?.cancel();
    this.#timer = this.scope.runtime.clock.schedule(STANDSTILL_MS, () => {
      this.#timer = undefined;
      this.resumeSources();
    });
  }

  override refusesOutsider(): boolean {
    return false;
  }

  override noteMessage(): void {}

  override update(): void {}

  protected override mayRun(): boolean {
    return this.#timer === undefined;
  }
}
