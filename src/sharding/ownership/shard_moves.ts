/**
 * Moves shards of this node to other nodes.
 *
 * The `Ownership` decides when a move starts. The old owner serves each shard until then, and the assigned node
 * redirects senders to it.
 *
 * 1. On the old owner, the move waits for the shard's running steps, projections and async handlers. The shard still
 *    accepts messages meanwhile. Then it becomes `leaving` (see `own_shards.ts`), and the move closes it. The actors
 *    drain their mailboxes, and durable ones commit their changes. A durable actor starts no further async handler,
 *    though. If one is waiting, the shard commits what it has handled, and forwards the rest to the next owner. Stored
 *    tells, queries and conditional messages go back to their senders instead.
 * 2. A message that reaches the old owner during the drain waits in `../routing/receiver.ts`. One that the old owner
 *    sends itself waits in its `../routing/shard_buffer.ts`.
 * 3. The old owner releases its claim, and sends the next owner the request `released`. Once it has nothing left to
 *    forward, the messages in its receiver bounce, and wait in their senders' shard buffers, ahead of later ones.
 * 4. The next owner claims the shard. Each sender asks that node to confirm its ownership, which it does once it has
 *    the claim, and then sends its buffer. A message that arrives while others are still being forwarded waits for them
 *    in that node's receiver, for at most four seconds.
 *
 * For an in-memory kind, step 4 also waits until the old owner has given the shard up; see
 * `../exclusive/exclusive_shards.ts`.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import { Semaphore } from "../../base/waiting/semaphore.ts";
import { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import { BACKGROUND_MOVES_MAX, CONCURRENT_MOVES_SHARE } from "../limits.ts";
import type { LocalShard } from "../placement/own_shards.ts";
import type { Ownership } from "./ownership.ts";
import type { Sharding } from "./sharding.ts";
import { BACKLOG_END } from "../../base/waiting/stop_shares.ts";

/** Drains shards, and hands them to other nodes. */
export class ShardMoves {
  /** Shards that wait for their projections or their async handlers before they move. */
  readonly preparing: Set<LocalShard | undefined> = new Set();
  readonly #options: Sharding;
  readonly #balancer: { readonly ownership: Ownership };

  constructor(options: Sharding, balancer: { readonly ownership: Ownership }) {
    this.#options = options;
    this.#balancer = balancer;
  }

  /** Gives the shards of all kinds, `except` some, to other nodes. Resolves when their actors have ended here. */
  async giveUpAll(except?: ReadonlySet<string>): Promise<void> {
    const { context: { deadline }, shards } = this.#options;
    const kinds = new Map([...this.#options.kinds].filter(([name]) => !except?.has(name)));
    const isLate = deadline.work.passed(BACKLOG_END);
    const dormantShardPermits = new Semaphore(BACKGROUND_MOVES_MAX);
    const moves = [...kinds].flatMap(([name, { own }]) => {
      const openShardPermits = new Semaphore(Math.ceil(shards * CONCURRENT_MOVES_SHARE));
      return own.indexes.map(async (index) => {
        const shard = own.get(index);
        const permits = shard?.isDormant ? dormantShardPermits : openShardPermits;
        // Wait for async handlers before taking a permit, so that all shards do that concurrently.
        if (shard?.asyncTurns !== undefined && shard.isBusy) await this.#pauseAsyncHandlers(name, index);
        // In the last quarter, release all shards concurrently, so that a distant store costs only one round trip.
        await Promise.race([permits.acquire(), isLate]);
        try {
          // Loop, because a claim or move that was already in progress may be unfinished when `giveUp` returns.
          while (own.has(index)) {
            await own.take(index).catch(ignore("A shard that we could not claim needs no move"));
            await this.giveUp(name, index);
          }
        } finally {
          permits.release();
        }
      });
    });
    await Promise.all(moves);
    await Promise.all(kinds.values().map(({ own }) => own.ended()));
  }

  /** Hands a shard to the node that should have it, or to a `borrower`. */
  async giveUp(name: string, index: number, borrower?: string): Promise<void> {
    const { context: { emit }, peers, kinds } = this.#options;
    const { ownership } = this.#balancer;
    const kind = kinds.get(name)!;
    const shard = kind.own.get(index);
    if (shard === undefined) return;
    const paused = this.#pauseAsyncHandlers(name, index) ?? this.#waitForTimeSlice(name);
    if (paused !== undefined) await paused;
    if (kind.own.get(index) !== shard) return;
    const to = borrower ?? kind.assignedNodes[index];
    const currentOwner = ownership.handOver(name, index, borrower);
    await kind.own.giveUp(index, to, currentOwner);
    if (borrower !== undefined) kind.placed(index, borrower);
    emit({ kind: "shard-given-up", entity: name, shard: index, to });
    // Notify the next owner, so that timers and workflows continue without waiting for a message.
    if (currentOwner() === peers.self) ownership.reclaim(name);
    else if (to !== undefined) {
      const loan = borrower === undefined ? {} : { isLoan: true } as const;
      peers.trySend(to, { type: "released", kind: name, index, version: kind.versionOf(index), ...loan });
    }
  }

  /**
   * Pauses a shard's async handlers, and resolves when none is running. Returns undefined if there is nothing to wait
   * for. A shard that no other node can take is not paused, because its actors must drain their mailboxes here.
   */
  #pauseAsyncHandlers(name: string, index: number): Promise<unknown> | undefined {
    const { own, assignedNodes } = this.#options.kinds.get(name)!;
    const shard = own.get(index);
    const paused = assignedNodes[index] === undefined ? undefined : shard?.asyncTurns?.pause();
    if (paused !== undefined) this.preparing.add(shard);
    return paused?.then(() => this.preparing.delete(shard));
  }

  /**
   * Spreads the moves of an in-memory kind over time slices. Such a kind has all its shards open, and closing
   * thousands in one turn would block the event loop until the node is declared down.
   */
  #waitForTimeSlice(name: string): Promise<void> | undefined {
    const { context: { eventLoop }, hosted } = this.#options;
    const hosting = hosted.get(name);
    return hosting instanceof InMemoryKind ? eventLoop.slices.moves.wait(name) : undefined;
  }
}
