/**
 * Moves shards of this node to other nodes.
 *
 * With a store, the old owner usually moves a tenth of a kind's shards at a time. Unless it is leaving, it first waits
 * until the hosts have been stable for five seconds. It serves each shard until that shard's move starts, and the
 * assigned node redirects senders to it.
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
 * 4. `claims.ts` on the next owner claims the shard. Each sender asks that node to confirm its ownership, which it does
 *    once it has the claim, and then sends its buffer. A message that arrives while others are still being forwarded
 *    waits for them in that node's receiver, for at most four seconds.
 *
 * Without a store, the placement alone decides, and the move starts immediately. The steps are the same without the
 * claims. Step 4 then waits until the old owner has given the shard up; see `../exclusive/exclusive_shards.ts`.
 * @module
 */

import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { Semaphore } from "../../base/waiting/semaphore.ts";
import { InMemoryKind } from "../../durable/host/in_memory_kind.ts";
import { BACKGROUND_MOVES_MAX, CONCURRENT_MOVES_SHARE, PROJECTION_STOP_WAIT_MS } from "../limits.ts";
import { PostponedMoves } from "./postponed_moves.ts";
import { isTiedToWorker, mayReturn } from "../work_stealing/loan_rule.ts";
import type { LocalShard } from "../placement/own_shards.ts";
import { shardsToGiveUp } from "../placement/placement.ts";
import type { BalancerOptions } from "./balancer_options.ts";
import { isDormant, runningShard, workflowsOf } from "./local_shards.ts";

export interface MovesHost {
  /** The nodes that can own shards of a kind. */
  hostsOf(kind: string): ReadonlyMap<string, number>;
  /** Called when a released shard has meanwhile been assigned to this node, and must be claimed again. */
  released(kind: string): void;
}

/** Moves shards to other nodes once their work has stopped, a few at a time. */
export class ShardMoves {
  readonly postponedMoves: PostponedMoves;
  readonly host: MovesHost;
  readonly #options: BalancerOptions;
  /** Shards that wait for their projections or their async handlers before they move. */
  readonly #preparingToMove: Set<LocalShard | undefined> = new Set();

  constructor(options: BalancerOptions, host: MovesHost) {
    this.#options = options;
    this.host = host;
    this.postponedMoves = new PostponedMoves(options.context.clock);
  }

  /** Starts to move the next batch of shards that are assigned to other nodes. */
  moveMisplaced(): void {
    const { peers, kinds } = this.#options;
    for (const [name, { own, assignedNodes, stableMs }] of kinds) {
      if (own.indexes.every((index) => assignedNodes[index] === peers.self)) continue;
      const open = own.open.filter((index) => !this.#preparingToMove.has(own.get(index)));
      const leaving = own.leaving + own.open.length - open.length;
      // Steps can be slow, so shards that are waiting for theirs do not count toward the limit on concurrent moves.
      const movable = open.filter((index) => !this.postponedMoves.has(workflowsOf(own.get(index), name)))
        .filter((index) => assignedNodes[index] !== peers.self && !this.#mustKeepBorrowedShard(name, index))
        .filter((index) => !this.#mustKeepForStartedJobs(name, index));
      for (const index of shardsToGiveUp({ self: peers.self, assignedNodes }, { open: movable, leaving, stableMs })) {
        this.move(name, index).catch(ignore("A later round retries"));
      }
    }
  }

  /** Without a store: immediately gives up the shards that are assigned to other nodes. */
  followAssignment(name: string): void {
    const { peers: { self }, kinds } = this.#options;
    const { own, assignedNodes } = kinds.get(name)!;
    for (const index of own.open) {
      if (assignedNodes[index] !== self) this.giveUp(name, index).catch(ignore("A later round retries"));
    }
  }

  /** Gives the shards of all kinds, `except` some, to other nodes. Resolves when their actors have ended here. */
  async giveUpAll(except?: ReadonlySet<string>): Promise<void> {
    const { context: { deadline }, shards } = this.#options;
    const kinds = new Map([...this.#options.kinds].filter(([name]) => !except?.has(name)));
    const dormantShardPermits = new Semaphore(BACKGROUND_MOVES_MAX);
    const moves = [...kinds].flatMap(([name, { own }]) => {
      const openShardPermits = new Semaphore(Math.ceil(shards * CONCURRENT_MOVES_SHARE));
      return own.indexes.map(async (index) => {
        const permits = isDormant(own.get(index)) ? dormantShardPermits : openShardPermits;
        // Wait for async handlers before taking a permit, so that all shards do that concurrently.
        if (runningShard(own.get(index))?.isBusy) await this.#pauseAsyncHandlers(name, index);
        // After the deadline, release all shards concurrently, so that a distant store costs only one round trip.
        await Promise.race([permits.acquire(), deadline.passed]);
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

  /** Gives a shard up once its steps and projections have stopped, so that the next owner repeats no work. */
  async move(name: string, index: number): Promise<void> {
    const { context: { clock }, peers: { self }, kinds, stored } = this.#options;
    const { heartbeat } = stored!;
    const kind = kinds.get(name)!;
    const { own } = kind;
    const shard = own.get(index);
    const workflows = workflowsOf(shard, name);
    // Do not wait for steps after the lease has expired, because other nodes may already be running them.
    if (workflows !== undefined && !heartbeat.isLeaseExpired) {
      const isWanted = () =>
        shard!.isOpen && (kind.assignedNodes[index] ?? self) !== self && !heartbeat.isLeaseExpired &&
        !this.#mustKeepForStartedJobs(name, index);
      if (!await this.postponedMoves.prepare(workflows, isWanted)) return;
    }
    const running = runningShard(shard);
    if (running !== undefined && running.projections.size > 0) {
      this.#preparingToMove.add(shard);
      await waitAtMost(clock, PROJECTION_STOP_WAIT_MS, running.stopProjections());
      this.#preparingToMove.delete(shard);
    }
    if (own.get(index) === shard) await this.giveUp(name, index);
  }

  /** Hands a shard to the node that should have it, or to a `borrower`. */
  async giveUp(name: string, index: number, borrower?: string): Promise<void> {
    const { context: { emit }, peers, kinds, stored } = this.#options;
    const kind = kinds.get(name)!;
    const shard = kind.own.get(index);
    if (shard === undefined) return;
    const paused = this.#pauseAsyncHandlers(name, index) ?? this.#waitForTimeSlice(name);
    if (paused !== undefined) await paused;
    if (kind.own.get(index) !== shard) return;
    const to = borrower ?? kind.assignedNodes[index];
    // When a shard is lent or returned, store the backoffs of its steps, so that the loan does not cause an early
    // attempt. Any other move ends a short backoff early, as a restart does.
    if (borrower !== undefined || kind.borrowed.has(index)) workflowsOf(shard, name)?.storeBackoffs();
    // The placement may change during the drain. Without a store, look the owner up again afterwards: if messages still
    // went to `to`, that node would reopen a shard that it has just given up.
    const currentOwner = (): string | undefined => stored === undefined ? kind.assignedNodes[index] : to;
    await kind.own.giveUp(index, to, currentOwner);
    if (borrower !== undefined) kind.placed(index, borrower);
    emit({ kind: "shard-given-up", entity: name, shard: index, to });
    // Notify the next owner, so that timers and workflows continue without waiting for a message.
    if (currentOwner() === peers.self) this.host.released(name);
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
    const paused = assignedNodes[index] === undefined ? undefined : runningShard(shard)?.asyncTurns.pause();
    if (paused !== undefined) this.#preparingToMove.add(shard);
    return paused?.then(() => this.#preparingToMove.delete(shard));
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

  #mustKeepBorrowedShard(name: string, index: number): boolean {
    const { own, borrowed } = this.#options.kinds.get(name)!;
    const workflows = borrowed.has(index) ? workflowsOf(own.get(index), name) : undefined;
    return workflows !== undefined && !mayReturn(workflows.load) &&
      this.host.hostsOf(name).has(this.#options.peers.self);
  }

  /**
   * Whether a shard must stay here because its jobs have started on this node. That applies only if its assigned node
   * was already a host when this node claimed the shard: such a node may run older code that lacks the jobs' later
   * steps.
   */
  #mustKeepForStartedJobs(name: string, index: number): boolean {
    const kind = this.#options.kinds.get(name)!;
    const workflows = kind.isPlacedOnEarlierHost(index) ? workflowsOf(kind.own.get(index), name) : undefined;
    return workflows !== undefined && isTiedToWorker(workflows.load) &&
      this.host.hostsOf(name).has(this.#options.peers.self);
  }
}
