/**
 * Connects the work-stealing protocol in `shard_loans.ts` to the shards of this node.
 * @module
 */

import type { HostedWorkflow, ShardLoad } from "../../host/features.ts";
import { ShardLoans } from "../work_stealing/shard_loans.ts";
import type { BalancerOptions } from "./balancer_options.ts";
import { workflowsOf } from "./local_shards.ts";
import type { ShardMoves } from "./shard_moves.ts";

/** Creates the {@linkcode ShardLoans} that lends and borrows the shards of a workflow kind. */
export function createShardLoans(
  { name, permits }: HostedWorkflow,
  options: BalancerOptions,
  moves: ShardMoves,
): ShardLoans {
  const { context: { clock, counts }, peers, stored, kinds } = options;

  /** The other hosts with the same code version; empty if this node is closing or cannot reach the store. */
  function partners(): readonly string[] {
    if (stored!.heartbeat.isFailing) return [];
    const hosts = moves.host.hostsOf(name);
    return [...hosts.keys()].filter((node) => node !== peers.self && hosts.get(node) === hosts.get(peers.self));
  }

  function loads(): ReadonlyMap<number, ShardLoad> {
    const { own } = kinds.get(name)!;
    return new Map(own.open.flatMap((index) => {
      const workflows = workflowsOf(own.get(index), name);
      return workflows === undefined || moves.postponedMoves.has(workflows) ? [] : [[index, workflows.load]];
    }));
  }

  /** Hands a shard without running steps to `borrower`. No further step starts here once this is called. */
  async function lend(index: number, borrower: string): Promise<boolean> {
    const shard = kinds.get(name)!.own.get(index)!;
    const isWanted = () => shard.isOpen && partners().includes(borrower);
    if (!await moves.postponedMoves.prepare(workflowsOf(shard, name)!, isWanted)) return false;
    await moves.giveUp(name, index, borrower);
    counts.lentShards++;
    return true;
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
    probeStore: () => stored!.store.owned([]),
  });
}
