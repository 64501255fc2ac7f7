/**
 * The timing that the benchmarks of the observer and of telemetry share.
 *
 * @module
 */

import { median } from "../support/median.ts";

const WARM_UPS = 4;
const RUNS = 21;

/** The median duration of `run`, after a warm-up. */
export async function medianMs(run: () => Promise<void>): Promise<number> {
  const times: number[] = [];
  for (let n = 0; n < WARM_UPS + RUNS; n++) {
    const start = performance.now();
    await run();
    times.push(performance.now() - start);
  }
  return median(times.slice(WARM_UPS));
}
