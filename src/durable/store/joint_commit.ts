/**
 * How a shared store puts the turns of several shards that early tells link into one transaction.
 * @module
 */

import { COMMIT_LENGTH_MAX } from "../common/limits.ts";
import type { Batch } from "./batch.ts";
import type { BatcherOptions, Call } from "./batcher.ts";
import type { Commit } from "./store.ts";

/** A commit that waits in a store. */
type Waiting = Call<{ readonly batch: Batch }, Commit>;

/** Lets commits take further turns while they wait in a `Batcher`. */
export const GATHERING: Pick<BatcherOptions<Waiting["item"], Commit>, "prepare" | "isGrowing"> = {
  prepare: ({ batch }) => batch.source?.topUp(),
  isGrowing: ({ batch }) => batch.source?.isGrowing() ?? false,
};

/** Lets the batches of one transaction take the turns that depend on each other. Returns the commits to write. */
export function join<T extends Waiting>(calls: readonly T[]): readonly T[] {
  const partners = new Set(calls.map(({ item }) => item.batch).filter(({ mayJoin }) => mayJoin));
  let addedLength = 0;
  let hasGrown = partners.size > 1;
  while (hasGrown) {
    hasGrown = false;
    for (const batch of partners) {
      const { turns, length } = batch;
      if (addedLength < COMMIT_LENGTH_MAX) batch.source!.topUp(partners);
      addedLength += batch.length - length;
      hasGrown ||= batch.turns > turns;
    }
  }
  return sendBack(calls, ({ turns }) => turns === 0);
}

/** One of the joined batches cannot be stored, so none of them is. Returns the other commits. */
export function withoutJoined<T extends Waiting>(calls: readonly T[]): readonly T[] {
  return sendBack(calls, ({ isJoined }) => isJoined);
}

function sendBack<T extends Waiting>(calls: readonly T[], isApart: (batch: Batch) => boolean): readonly T[] {
  for (const { item, resolve } of calls) if (isApart(item.batch)) resolve({ kind: "apart" });
  return calls.filter(({ item }) => !isApart(item.batch));
}
