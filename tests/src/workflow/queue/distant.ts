// Runs queue scenarios in virtual time, with a few milliseconds of latency for each store call.

import { ActorSystem } from "../../../../mod.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { at, delay, Jobs } from "../jobs.ts";

export const TRIP_MS = 3;

/** The environment that a scenario runs in. */
export interface Scene {
  readonly entities: Entities;
  readonly clock: ManualClock;
  /** The times at which rows of collections were asked for. */
  readonly loads: Set<number>;
}

interface Setting {
  readonly store?: MemoryStore;
  readonly clock?: ManualClock;
  /** The latency of reading collection rows. */
  readonly loadMs?: number;
}

/** Runs a scenario, and advances virtual time until it ends. */
export async function play<T>(
  story: (scene: Scene) => Promise<T>,
  { store = new MemoryStore({ forgets: false }), clock = new ManualClock(), loadMs = TRIP_MS }: Setting = {},
): Promise<T> {
  using _quiet = recordLog();
  const loads = new Set<number>();
  const distant = interceptedStore(store, {
    commit: (commit) => delay(clock, TRIP_MS).then(commit),
    call(call, method) {
      const isLoad = method.startsWith("rows");
      if (isLoad) loads.add(clock.now());
      return delay(clock, isLoad ? loadMs : TRIP_MS).then(call);
    },
  });
  await using system = new ActorSystem({ clock });
  let isOver = false;
  const run = async () => {
    await using entities = await Entities.open(system, { store: distant });
    return await story({ entities, clock, loads });
  };
  const result = run();
  result.then(() => isOver = true, () => isOver = true);
  for (const end = clock.now() + 300_000; !isOver; await clock.advance(100)) {
    if (clock.now() > end) throw new Error("The story hangs");
  }
  return await result;
}

/** The keys from "0" up. */
export function keysUpTo(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `${n}`);
}

/** Pauses the queue, and lets jobs join it. The input of each is its key. */
export async function fill(entities: Entities, keys: readonly string[]): Promise<void> {
  await entities.pauseQueue(Jobs);
  for (const key of keys) await at(entities, key).start(key);
  while ((await entities.queue(Jobs)).waiting < keys.length) await delay(entities.system.clock as ManualClock, 10);
}

/** Waits until these jobs have ended. */
export async function awaitEnds(entities: Entities, keys: readonly string[]): Promise<void> {
  await Promise.allSettled(keys.map((key) => at(entities, key).result()));
}
