/**
 * Connects the work-stealing protocol in `shard_loans.ts` to the shards of this node.
 * @module
 */

import type { HostedWorkflow, JobLoan, ShardLoad } from "../shard/features.ts";
import { shardOf } from "../../keyed/shard_of.ts";
import { JobLoans, type LendJob } from "../work_stealing/job_loans.ts";
import { ShardLoans } from "../work_stealing/shard_loans.ts";
import type { LeasedSharding } from "../leases/leased_sharding.ts";
import { claimHolder, workflowsOf } from "./local_shards.ts";
import type { PostponedMoves } from "./postponed_moves.ts";

/** Creates the {@linkcode ShardLoans} that lends and borrows the shards of a workflow kind. */
export function createShardLoans(
  hosted: HostedWorkflow,
  options: LeasedSharding,
  postponed: PostponedMoves,
): ShardLoans {
  const { context: { clock, counts }, peers, store, heartbeat, kinds, balancer } = options;
  const { name, permits, invitations, versionRank } = hosted;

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

  /** A closing node lends its jobs to those that will get its shards, which may have newer code. */
  function borrowers(): readonly string[] {
    if (!hosted.process.isDraining) return partners();
    if (heartbeat.isFailing || options.isLeaving()) return [];
    const hosts = [...balancer.hostsOf(name)];
    return hosts.filter(([node, version]) => node !== peers.self && version >= versionRank).map(([node]) => node);
  }

  function lendable(): LendJob[] {
    const { own } = kinds.get(name)!;
    const all = own.open.flatMap((index) => workflowsOf(own.get(index), name) ?? []);
    return all.flatMap((workflows) => workflows.lendableJobs.map((key): LendJob => (to) => workflows.lendJob(key, to)));
  }

  /** Invites jobs to a shard of this node. One that is assigned here is the least likely to move. */
  async function invite(count: number): Promise<JobLoan[]> {
    // A node that is cut off from the store looks idle, and heartbeats take seconds to show that.
    await store.owned([]);
    const { own, assignedNodes } = kinds.get(name)!;
    // Shards are claimed on their first use, so an idle node may have none.
    for (const [index, node] of assignedNodes.entries()) {
      if (own.open.length === 0 && node === peers.self) await own.take(index);
    }
    const index = own.open.find((index) => assignedNodes[index] === peers.self) ?? own.open[0];
    if (index === undefined) return [];
    let key = 0;
    while (shardOf(`${key}`, options.shards) !== index) key++;
    return invitations!.issue(`${key}`, claimHolder(own.get(index))!.claim.id, count);
  }

  const jobs = invitations && new JobLoans({ kind: name, clock, peers, permits, borrowers, lendable, invite });
  hosted.onPostponed = jobs && (() => jobs.expectJob());
  return new ShardLoans({
    kind: name,
    shards: options.shards,
    clock,
    peers,
    permits,
    partners,
    loads,
    lend,
    jobs,
    probeStore: () => store.owned([]),
  });
}
