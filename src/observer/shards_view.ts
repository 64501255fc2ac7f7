/**
 * Which node has which shard, and which shards have moved. The store is asked, because it decides who has a shard, and
 * still names a dead node until another one has taken over. A move is a difference between two of its answers.
 * @module
 */

import type { DurableStores, ShardOwners } from "../entities/spi.ts";
import { type Clock, unixMs } from "../actor/spi.ts";
import { MOVE_GAP_MS, MOVES_MAX, MOVING_MS, SHARDS_GAP_MS, SHARDS_MAX, SHARDS_QUIET_GAP_MS } from "./limits.ts";
import { errorText } from "./shown_text.ts";
import type { ShardedKindState, ShardMoveState, ShardsState } from "./state.ts";

/** Polls the stores for the owners of shards. */
export class ShardsView implements Disposable {
  readonly #stores: DurableStores;
  readonly #clock: Clock;
  readonly #listening: Disposable;
  /** By kind, who had each shard last. During a move a shard has no owner for a moment. */
  #lastOwners: Map<string, ShardOwners["owners"]> = new Map();
  #state: ShardsState = { at: 0, error: null, kinds: [], kindsOmitted: 0, moves: [] };
  #isReading = false;
  #askedAt = -Infinity;
  #movingUntil = 0;

  constructor(stores: DurableStores, clock: Clock) {
    this.#stores = stores;
    this.#clock = clock;
    this.#listening = stores.listen(({ kind }) => {
      if (kind.startsWith("shard-")) this.expectMoves();
    });
    this.expectMoves();
  }

  /** Returns the latest result, or `undefined` if there are no shards, and starts a refresh for the next call. */
  look(): ShardsState | undefined {
    this.#readEvery(SHARDS_GAP_MS);
    return this.#state.kinds.length === 0 ? undefined : this.#state;
  }

  /** Polls in the background: often while shards may be moving, and rarely otherwise. */
  keepUp(): void {
    this.#readEvery(this.#clock.now() < this.#movingUntil ? SHARDS_GAP_MS : SHARDS_QUIET_GAP_MS);
  }

  /** Polls more often for a while, after an event that may move shards. */
  expectMoves(): void {
    this.#movingUntil = this.#clock.now() + MOVING_MS;
  }

  /** Stops listening. */
  [Symbol.dispose](): void {
    this.#listening[Symbol.dispose]();
  }

  #readEvery(gapMs: number): void {
    if (this.#isReading || this.#clock.now() - this.#askedAt < gapMs) return;
    this.#isReading = true;
    this.#askedAt = this.#clock.now();
    this.#stores.shardOwners()
      .then((all) => this.#take(all))
      .catch((error) => this.#state = { ...this.#state, error: errorText(error) })
      .finally(() => this.#isReading = false);
  }

  #take(all: readonly ShardOwners[]): void {
    const at = unixMs();
    let room = SHARDS_MAX;
    const shown = all.filter(({ owners }) => (room -= owners.length) >= 0);
    const before = this.#lastOwners;
    this.#lastOwners = new Map();
    let { moves } = this.#state;
    for (const { kind, owners } of shown) {
      const last = before.get(kind) ?? [];
      for (const move of movesBetween(last, owners)) moves = withMove(moves, { at, kind, ...move });
      this.#lastOwners.set(kind, owners.map((owner, index) => owner ?? last[index]));
    }
    this.#state = { at, error: null, kinds: shown.map(kindOf), kindsOmitted: all.length - shown.length, moves };
  }
}

function kindOf({ kind, owners }: ShardOwners): ShardedKindState {
  const byNode = [...Map.groupBy(owners.keys(), (index) => owners[index] ?? null)];
  return { name: kind, count: owners.length, owners: byNode.map(([node, shards]) => ({ node, shards })) };
}

function* movesBetween(
  before: ShardOwners["owners"],
  after: ShardOwners["owners"],
): Iterable<Pick<ShardMoveState, "from" | "to" | "shards">> {
  for (const [from, had] of Map.groupBy(before.keys(), (index) => before[index])) {
    for (const [to, shards] of Map.groupBy(had, (index) => after[index])) {
      if (from !== undefined && to !== undefined && from !== to) yield { from, to, shards };
    }
  }
}

/** Prepends a move. Shards move a few at a time, so a recent move between the same nodes is merged into it. */
function withMove(moves: readonly ShardMoveState[], move: ShardMoveState): readonly ShardMoveState[] {
  const earlier = moves.find(({ kind, from, to, at }) =>
    kind === move.kind && from === move.from && to === move.to && move.at - at < MOVE_GAP_MS
  );
  const shards = [...new Set([...earlier?.shards ?? [], ...move.shards])].sort((a, b) => a - b);
  return [{ ...move, shards }, ...moves.filter((other) => other !== earlier)].slice(0, MOVES_MAX);
}
