/**
 * Joins the commits of shards in memory, as one statement does on PostgreSQL, so that simulations take the same path.
 * @module
 */

import type { Clock } from "../../../clock.ts";
import type { Batch } from "../batch.ts";
import { Batcher, type Call } from "../batcher.ts";
import { GATHERING, join } from "../joint_commit.ts";
import type { Claim, Commit } from "../store.ts";
import type { MemoryShard } from "./shard.ts";

/** A commit that early tells may link to those of other shards. */
interface LinkedCommit {
  readonly shard: MemoryShard;
  readonly claim: Claim;
  readonly batch: Batch;
}

/** The linked commits that wait in one store. */
export class LinkedCommits {
  /** Each simulated process gathers on its own clock, which stops with it. */
  readonly #batchers: WeakMap<Clock, Batcher<LinkedCommit, Commit>> = new WeakMap();

  /** Stores a commit of the process that has this clock. */
  add(commit: LinkedCommit, clock: Clock): Promise<Commit> {
    let batcher = this.#batchers.get(clock);
    if (batcher === undefined) {
      batcher = new Batcher<LinkedCommit, Commit>({ ...GATHERING, clock, width: 1, shareOf: () => 0, act: write });
      this.#batchers.set(clock, batcher);
    }
    return batcher.add(commit);
  }
}

function write(waiting: readonly Call<LinkedCommit, Commit>[]): Promise<void> {
  const calls = join(waiting);
  const isApart = calls.some(({ item: { shard, claim, batch } }) => batch.isJoined && shard.refusalOf(claim, batch));
  for (const { item: { shard, claim, batch }, resolve } of calls) {
    if (batch.isJoined) resolve(isApart ? { kind: "apart" } : shard.apply(batch));
    else resolve(shard.refusalOf(claim, batch) ?? shard.apply(batch));
  }
  return Promise.resolve();
}
