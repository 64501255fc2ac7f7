/**
 * Decides when a claimed shard moves. A node usually moves a tenth of a kind's shards at a time, and first waits until
 * the hosts have been stable for five seconds.
 * @module
 */

import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { LeasedSharding } from "../leases/leased_sharding.ts";
import { PROJECTION_STOP_WAIT_MS } from "../leases/limits.ts";
import { shardsToGiveUp } from "../../sharding/placement/placement.ts";
import { isTiedToWorker, mayReturn } from "../work_stealing/loan_rule.ts";
import { runningShard, workflowsOf } from "./local_shards.ts";
import { PostponedMoves } from "./postponed_moves.ts";

/** Moves shards to other nodes once their work has stopped, a few at a time. */
export class PacedMoves {
  /** The moves that are waiting for running steps to finish. */
  readonly postponed: PostponedMoves;
  readonly #options: LeasedSharding;

  constructor(options: LeasedSharding) {
    this.#options = options;
    this.postponed = new PostponedMoves(options.context.clock);
  }

  /** Starts to move the next batch of shards that are assigned to other nodes. */
  moveMisplaced(): void {
    const { peers, kinds, balancer: { moves } } = this.#options;
    for (const [name, { own, assignedNodes, stableMs }] of kinds) {
      if (own.indexes.every((index) => assignedNodes[index] === peers.self)) continue;
      const open = own.open.filter((index) => !moves.preparing.has(own.get(index)));
      const leaving = own.leaving + own.open.length - open.length;
      // Steps can be slow, so shards that are waiting for theirs do not count toward the limit on concurrent moves.
      const movable = open.filter((index) => !this.postponed.has(workflowsOf(own.get(index), name)))
        .filter((index) => assignedNodes[index] !== peers.self && !this.#mustKeepBorrowedShard(name, index))
        .filter((index) => !this.#mustKeepForStartedJobs(name, index));
      for (const index of shardsToGiveUp({ self: peers.self, assignedNodes }, { open: movable, leaving, stableMs })) {
        this.move(name, index).catch(ignore("A later round retries"));
      }
    }
  }

  /** Gives a shard up once its steps and projections have stopped, so that the next owner repeats no work. */
  async move(name: string, index: number): Promise<void> {
    const { context: { clock }, peers: { self }, kinds, heartbeat, balancer: { moves } } = this.#options;
    const kind = kinds.get(name)!;
    const { own } = kind;
    const shard = own.get(index);
    const workflows = workflowsOf(shard, name);
    // Do not wait for steps after the lease has expired, because other nodes may already be running them.
    if (workflows !== undefined && !heartbeat.isLeaseExpired) {
      const isWanted = () =>
        shard!.isOpen && (kind.assignedNodes[index] ?? self) !== self && !heartbeat.isLeaseExpired &&
        !this.#mustKeepForStartedJobs(name, index);
      if (!await this.postponed.prepare(workflows, isWanted)) return;
    }
    const running = runningShard(shard);
    if (running !== undefined && running.projections.size > 0) {
      moves.preparing.add(shard);
      await waitAtMost(clock, PROJECTION_STOP_WAIT_MS, running.stopProjections());
      moves.preparing.delete(shard);
    }
    if (own.get(index) === shard) await moves.giveUp(name, index);
  }

  #mustKeepBorrowedShard(name: string, index: number): boolean {
    const { own, borrowed } = this.#options.kinds.get(name)!;
    const workflows = borrowed.has(index) ? workflowsOf(own.get(index), name) : undefined;
    return workflows !== undefined && !mayReturn(workflows.load) &&
      this.#options.balancer.hostsOf(name).has(this.#options.peers.self);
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
      this.#options.balancer.hostsOf(name).has(this.#options.peers.self);
  }
}
