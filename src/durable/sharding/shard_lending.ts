/**
 * Connects the loans of a kind, which `shard_loans.ts` negotiates, with the shards of this node.
 * @module
 */

import type { HostedWorkflow, ShardLoad } from "../host/features.ts";
import { ShardLoans } from "./shard_loans.ts";
import type { BalancerOptions } from "./balancer_options.ts";
import { workflowsOf } from "./held_shards.ts";
import type { ShardMoves } from "./shard_moves.ts";

/** Lends and borrows the shards of a kind from now on. */
export function loansOf({ name, permits }: HostedWorkflow, options: BalancerOptions, moves: ShardMoves): ShardLoans {
  const { context: { clock, counts }, peers, stored, kinds } = options;

  /** The other hosts with the same version of the code; none if this node is closing, or lacks the store. */
  function partners(): readonly string[] {
    if (stored!.heartbeat.isFailing) return [];
    const hosts = moves.host.hostsOf(name);
    return [...hosts.keys()].filter((node) => node !== peers.self && hosts.get(node) === hosts.get(peers.self));
  }

  function loads(): ReadonlyMap<number, ShardLoad> {
    const { own } = kinds.get(name)!;
    return new Map(own.open.flatMap((index) => {
      const workflows = workflowsOf(own.get(index), name);
      return workflows === undefined || moves.departures.has(workflows) ? [] : [[index, workflows.load]];
    }));
  }

  /** No step of the shard is running, and none begins from this call on. */
  async function lend(index: number, borrower: string): Promise<boolean> {
    const shard = kinds.get(name)!.own.get(index)!;
    const isWanted = () => shard.isOpen && partners().includes(borrower);
    if (!await moves.departures.prepare(workflowsOf(shard, name)!, isWanted)) return false;
    await moves.giveUp(name, index, borrower);
    counts.lentShards++;
    return true;
  }

  return new ShardLoans({
    kind: name,
    clock,
    peers,
    permits,
    partners,
    loads,
    lend,
    askStore: () => stored!.store.owned([]),
  });
}
