// The computer on which a page runs, in virtual time.

import type { Clock } from "../../../mod.ts";
import type { Platform } from "../../../src/web/browser/platform.ts";
import type { SeededRandom } from "../../../src/testing/spi.ts";

/** The clocks, timers and random numbers of a browser. */
export class Device {
  readonly platform: Omit<Platform, "open">;
  /** How far the wall time is ahead of the server's. */
  skewMs = 0;
  readonly #clock: Clock;
  #sleptMs = 0;
  #wakesAt = 0;

  constructor(clock: Clock, random: SeededRandom) {
    this.#clock = clock;
    this.platform = {
      now: () => Math.max(clock.now(), this.#wakesAt) - this.#sleptMs,
      wallTime: () => clock.now() + this.skewMs,
      schedule: (delayMs, callback) => {
        const sleptBeforeMs = this.#sleptMs;
        let timer = clock.schedule(Math.max(0, this.#wakesAt - clock.now()) + delayMs, () => {
          if (this.#sleptMs === sleptBeforeMs) callback();
          else timer = clock.schedule(this.#sleptMs - sleptBeforeMs, callback);
        });
        return () => timer.cancel();
      },
      random: () => random.next(),
      unique: () => `${random.next()}`,
    };
  }

  /** Stops the timers and `now`, but not the wall time, as browsers do outside of Windows. */
  sleep(ms: number): void {
    this.#sleptMs += ms;
    this.#wakesAt = this.#clock.now() + ms;
  }
}
