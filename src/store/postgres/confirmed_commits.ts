/**
 * Detects acknowledged commits that the server has lost, as in a failover.
 * @module
 */

import type { EveryField } from "../../keyed/optional.ts";
import type { Claim } from "../store.ts";
import type { ReadFields } from "./schema/reads.ts";
import type { RequestBatcher } from "./requests.ts";
import type { ServerTimelines } from "./timelines.ts";

/** How many past epochs of a shard are kept, because a former owner may still ask where its epoch ended. */
export const EPOCHS_KEPT = 1_000;

/**
 * Whether a shard's row shows that the server still has the commits up to `claim.position`. Also true if the claim's
 * epoch is so old that its record may have been purged.
 */
export function hasCommitsUpTo([epoch, id, position, ended]: ReadFields["shard"], claim: Claim): boolean {
  if (epoch > claim.epoch + EPOCHS_KEPT) return true;
  if (epoch === claim.epoch && id === claim.id) return position >= claim.position;
  const [endedId, endedAt = -1] = ended ?? [];
  return epoch > claim.epoch && endedId === claim.id && endedAt >= claim.position;
}

/** Tracks each shard's latest acknowledged commit, to verify after a failover that the server still has it. */
export class ConfirmedCommits {
  readonly #requests: RequestBatcher;
  readonly #timelines: ServerTimelines;
  readonly #latest: Map<string, Claim> = new Map();
  /** The acknowledged commits that may have been lost, and must be verified on the server. */
  readonly #unverified: [shard: string, Claim][] = [];

  constructor(requests: RequestBatcher, timelines: ServerTimelines) {
    this.#requests = requests;
    this.#timelines = timelines;
  }

  /** Records that the server has acknowledged a shard's turns up to `position`. */
  add(shard: string, { epoch, id, timeline }: Claim, position: number): void {
    const before = this.#latest.get(shard);
    if (before !== undefined && before.timeline !== timeline) this.#unverified.push([shard, before]);
    this.#latest.set(shard, { epoch, id, position, timeline } satisfies EveryField<Claim>);
  }

  /** Marks all commits of a timeline for verification, because the server may have lost some of them. */
  markUnverified(timeline: string | undefined): void {
    this.#markUnverifiedIf((claim) => claim.timeline === timeline);
  }

  /** The shards that have lost commits since the last call. It only asks the server if some are in doubt. */
  async lost(): Promise<readonly string[]> {
    this.#markUnverifiedIf(({ timeline }) => this.#timelines.isSuperseded(timeline));
    const unverified = this.#unverified.splice(0);
    const replies = await Promise.all(
      unverified.map(([shard, { epoch }]) => this.#requests.read("check for lost changes", "shard", { shard, epoch })),
    ).catch((error) => {
      for (const commit of unverified) this.#unverified.push(commit);
      throw error;
    });
    const lost = new Set<string>();
    for (const [at, [shard, claim]] of unverified.entries()) {
      const { rows: [row], timeline } = replies[at]!;
      if (row === undefined || !hasCommitsUpTo(row.fields, claim)) lost.add(shard);
      // The commit survived. Keep tracking it, because the next failover can still lose it.
      else if (!this.#latest.has(shard)) this.#latest.set(shard, { ...claim, timeline });
    }
    return [...lost];
  }

  #markUnverifiedIf(isAffected: (claim: Claim) => boolean): void {
    for (const [shard, claim] of this.#latest) {
      if (!isAffected(claim)) continue;
      this.#latest.delete(shard);
      this.#unverified.push([shard, claim]);
    }
  }
}
