/**
 * Finds out whether a server still has the commits that were confirmed to this process.
 * @module
 */

import type { Claim } from "../store.ts";
import type { ReadFields } from "./reads.ts";
import type { RequestBatcher } from "./requests.ts";
import type { ServerTimelines } from "./timelines.ts";

/** How many past epochs of a shard are kept, because a former owner may still ask where its epoch ended. */
export const EPOCHS_KEPT = 1_000;

/** Whether the row of a shard shows that the epoch of `claim` has reached its position, or is too old to tell. */
export function hasReached([epoch, id, position, ended]: ReadFields["shard"], claim: Claim): boolean {
  if (epoch > claim.epoch + EPOCHS_KEPT) return true;
  if (epoch === claim.epoch && id === claim.id) return position >= claim.position;
  const [endedId, endedAt = -1] = ended ?? [];
  return epoch > claim.epoch && endedId === claim.id && endedAt >= claim.position;
}

/** Remembers the latest commit of each shard, as its claim at the position after it. */
export class ConfirmedCommits {
  readonly #requests: RequestBatcher;
  readonly #timelines: ServerTimelines;
  readonly #latest: Map<string, Claim> = new Map();
  /** The commits that have to be looked for. */
  readonly #doubted: [shard: string, Claim][] = [];

  constructor(requests: RequestBatcher, timelines: ServerTimelines) {
    this.#requests = requests;
    this.#timelines = timelines;
  }

  /** The server has confirmed the turns of a shard up to `position`. */
  add(shard: string, { epoch, id, timeline }: Claim, position: number): void {
    const before = this.#latest.get(shard);
    if (before !== undefined && before.timeline !== timeline) this.#doubted.push([shard, before]);
    this.#latest.set(shard, { epoch, id, position, timeline });
  }

  /** The server has lost some commits of this timeline, so all of them must be checked. */
  doubt(timeline: string | undefined): void {
    this.#doubt((claim) => claim.timeline === timeline);
  }

  /** The shards that have lost commits since the last call. It only asks the server if some are in doubt. */
  async lost(): Promise<readonly string[]> {
    this.#doubt(({ timeline }) => this.#timelines.hasLeft(timeline));
    const doubted = this.#doubted.splice(0);
    const replies = await Promise.all(
      doubted.map(([shard, { epoch }]) => this.#requests.read("check for lost changes", "shard", { shard, epoch })),
    ).catch((error) => {
      for (const commit of doubted) this.#doubted.push(commit);
      throw error;
    });
    const lost = new Set<string>();
    for (const [at, [shard, claim]] of doubted.entries()) {
      const { rows: [row], timeline } = replies[at]!;
      if (row === undefined || !hasReached(row.fields, claim)) lost.add(shard);
      // The next failover can still lose it.
      else if (!this.#latest.has(shard)) this.#latest.set(shard, { ...claim, timeline });
    }
    return [...lost];
  }

  #doubt(isAffected: (claim: Claim) => boolean): void {
    for (const [shard, claim] of this.#latest) {
      if (!isAffected(claim)) continue;
      this.#latest.delete(shard);
      this.#doubted.push([shard, claim]);
    }
  }
}
