/**
 * Connects the work-stealing protocol in `shard_loans.ts` to the shards of this node.
 * @module
 */

import type { HostedWorkflow, JobLoan, ShardLoad } from "../shard/features.ts";
import { shardOf } from "../../keyed/shard_of.ts";
import { ShardLoans } from "../work_stealing/shard_loans.ts";
import type { LeasedSharding } from "../leases/leased_sharding.ts";
import { claimHolder, workflowsOf } from "./local_shards.ts";
import type { PostponedMoves } from "./postponed_moves.ts";

/** Creates the {@linkcode ShardLoans} that lends and borrows the shards of a workflow kind. */
export function createShardLoans(
  { name, permits, invitations }: HostedWorkflow,
  options: LeasedSharding,
  postponed: PostponedMoves,
): ShardLoans {
  const { context: { clock, counts }, peers, store, heartbeat, kinds, balancer } = options;

  /** The other hosts with the same code version; empty if this node is closing or cannot reach the store. */
  function partners(): readonly string[] {
    if (heartbeat.isFailing) return [];
    const hosts = balancer.hostsOf(name);
    return [...hosts.keys()].filter((node) => node !== peers.self && hosts.get(node) === hosts.get(peers.self));
  }

  function loads(): ReadonlyMap<number, ShardLoad> {
    const { own } = kinds.get(name)!;
    return new Map(own.open.flatMap((index) => {
      const workflows = workflowsOf(own.get(index), name);
      return workflows === undefined || postponed.has(workflows) ? [] : [[index, workflows.load]];
    }));
  }

  /** Hands a shard without running steps to `borrower`. No further step starts here once this is called. */
  async function lend(index: number, borrower: string): Promise<boolean> {
    const shard = kinds.get(name)!.own.get(index)!;
    const isWanted = () => shard.isOpen && partners().includes(borrower);
    if (!await postponed.prepare(workflowsOf(shard, name)!, isWanted)) return false;
    await balancer.moves.giveUp(name, index, borrower);
    counts.lentShards++;
    return true;
  }

  /** Invites a job to a shard of this node. One that is assigned here is the least likely to move. */
  async function invite(): Promise<JobLoan | undefined> {
    if (invitations === undefined) return undefined;
    const { own, assignedNodes } = kinds.get(name)!;
    // Shards are claimed on their first use, so an idle node may have none.
    for (const [index, node] of assignedNodes.entries()) {
      if (own.open.length === 0 && node === peers.self) await own.take(index);
    }
    const index = own.open.find((index) => assignedNodes[index] === peers.self) ?? own.open[0];
    if (index === undefined) return undefined;
    let key = 0;
    while (shardOf(`${key}`, options.shards) !== index) key++;
    return invitations.issue(`${key}`, claimHolder(own.get(index))!.claim.id);
  }

  return new ShardLoans({
    kind: name,
    shards: options.shards,
    clock,
    peers,
    permits,
    partners,
    loads,
    lend,
    invite,
    lendJob: (index, invitation) => workflowsOf(kinds.get(name)!.own.get(index), name)!.lendJob(invitation),
    probeStore: () => store.owned([]),
  });
}
