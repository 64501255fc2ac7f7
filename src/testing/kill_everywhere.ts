/**
 * Crash testing: simulates a kill at every commit, and checks that the scenario still ends correctly.
 * @module
 */

import { MemoryStore } from "../store/memory/store.ts";
import { checkNumber } from "../base/options/check_number.ts";
import { refuseUnknown } from "../base/options/check_options.ts";
import { play, type Story } from "./scenario_runner.ts";

/** Options for {@linkcode killEverywhere}. */
export interface KillOptions {
  /**
   * The number of kills in each run. With `2`, each kill point is also combined with every later kill point of the next
   * process.
   *
   * @default {1}
   */
  readonly kills?: 1 | 2;
  /**
   * The maximum number of kill points to test, spread evenly over the scenario. Each costs one run, and a scenario of
   * 1,000 steps has 2,000 kill points.
   *
   * Set it to test an endless scenario on purpose: `after` is then called at the 2,000th repetition, and the scenario
   * ends if it passes.
   *
   * @default {Infinity}
   */
  readonly maxPoints?: number;
  /**
   * The virtual time in milliseconds between a kill and the next process. Deadlines and scheduled times pass meanwhile.
   *
   * @default {0}
   */
  readonly downtime?: number;
}

/**
 * In a scenario with at most this many kill points, every run replays the code after each step. Those replays take most
 * of the time, so a longer scenario has them only in the run without a kill.
 */
const FORGETTING_POINTS_MAX = 100;

/**
 * Tests that a scenario survives a crash at every commit.
 *
 * It runs the scenario in virtual time, then reruns it twice for each commit with a simulated kill: once before the
 * commit, and once after it is stored but before the process learns that. If several steps of a workflow end in one
 * instant, another run is killed before the last of their outcomes is stored.
 *
 * @param story The scenario, with its setup and its final assertions.
 * @param options The number of kills in each run, a limit on the kill points, and the downtime.
 * @returns The total number of simulated kills.
 * @throws {Error} If `run` or `after` throws (see `cause`), or the scenario never finishes. The message names the kill
 * points, or what keeps repeating.
 *
 * @example
 * ```ts
 * import { Rejection } from "@cinema/cinema";
 * import { workflow } from "@cinema/cinema/durable";
 * import { killEverywhere } from "@cinema/cinema/testing";
 * import { assertEquals } from "@std/assert";
 *
 * let paid = new Map<string, number>(); // a fake bank, which deduplicates by id
 * const Orders = workflow("order", async (cents: number, { step }) => {
 *   const id = await step("id", () => crypto.randomUUID());
 *   await step("charge", () => void paid.set(id, cents), {
 *     undo: () => paid.has(id) && paid.set(`refund of ${id}`, -cents),
 *   });
 *   await step("ship", () => {
 *     throw new Rejection("No parcels today");
 *   });
 * });
 *
 * const kills = await killEverywhere({
 *   before: () => paid = new Map(),
 *   run: async (entities) => {
 *     entities.host(Orders);
 *     const order = entities.at(Orders, "order-17");
 *     await order.start(900);
 *     await order.result().catch((error) => assertEquals(error.message, "No parcels today"));
 *   },
 *   after: () => assertEquals([...paid.values()], [900, -900]), // charged once, and refunded once
 * });
 * assertEquals(kills > 0, true);
 * ```
 */
export async function killEverywhere(story: Story, options?: KillOptions): Promise<number> {
  refuseUnknown({ call: "The scenario of killEverywhere()", names: ["before", "run", "after"] }, story);
  return await killEverywhereOn(MemoryStore, story, options);
}

/** Runs {@linkcode killEverywhere} with stores of the given class. The library's own tests pass a stricter one. */
export async function killEverywhereOn(
  Store: typeof MemoryStore,
  story: Story,
  options?: KillOptions,
): Promise<number> {
  refuseUnknown({ call: "killEverywhere()", names: ["kills", "maxPoints", "downtime"] }, options);
  const { kills = 1, maxPoints = Infinity, downtime = 0 } = options ?? {};
  if (kills !== 1 && kills !== 2) throw new RangeError(`Cannot kill ${kills} times in a run: kills must be 1 or 2`);
  if (maxPoints !== Infinity) checkNumber("maxPoints", maxPoints, { isWhole: true, min: 0 });
  checkNumber("downtime", downtime, { min: 0 });
  const ifEndless = maxPoints === Infinity ? "throw" : "stop";
  const points = await play(story, [], { createStore: () => new Store(), downtime, ifEndless });
  const forgets = points <= FORGETTING_POINTS_MAX;
  const withKills = { createStore: () => new Store({ forgets }), downtime, ifEndless } as const;
  let killed = 0;
  for (const first of spread(1, points, maxPoints)) {
    const after = await play(story, [first], withKills);
    killed++;
    if (kills === 1) continue;
    for (const second of spread(first + 1, after, maxPoints)) {
      await play(story, [first, second], withKills);
      killed += 2;
    }
  }
  return killed;
}

/** At most `count` of the numbers from `first` to `last`, at even distances. */
function spread(first: number, last: number, count: number): number[] {
  const length = Math.min(count, last - first + 1);
  const gaps = Math.max(1, length - 1);
  return Array.from({ length }, (_, n) => first + Math.round(n * (last - first) / gaps));
}
