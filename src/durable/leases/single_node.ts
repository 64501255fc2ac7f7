/**
 * A stand-in for the cluster node, for a process that uses a shared store without a cluster.
 * @module
 */

import { MailboxClosedError } from "../../actor/errors/message_errors.ts";
import { StoreError } from "../../keyed/errors.ts";
import { inUseError } from "../shard/entity_router.ts";
import type { SharedStore } from "../../store/shared_store.ts";
import { newClaimId } from "../../keyed/claim_id.ts";
import type { EntityNode, Peers } from "../../sharding/protocol/peers.ts";

/** The name prefix of a process without a cluster. A rank and a random id follow. */
const SINGLE_NODE_PREFIX = "(alone)";

/**
 * Names this process so that it ranks above all others that use the store without a cluster. A process treats those of
 * a lower rank as ended, and so takes their shards, but never the other way round. So any two such processes agree on
 * which one has to wait for the other's end.
 *
 * @param takeOver Whether other such processes may be running. If not, this process ranks below any that starts later.
 * @throws {StoreError} While a cluster uses the store, because neither could reach the actors of the other.
 */
export async function createStandaloneNode(store: SharedStore, takeOver: boolean): Promise<EntityNode> {
  const id = newClaimId();
  const lowestRankName = `${SINGLE_NODE_PREFIX} 0 ${id}`;
  const { now, nodes } = await store.renewLease(lowestRankName);
  await store.endLease(lowestRankName);
  const others = nodes.filter((node) => node !== lowestRankName);
  const members = others.filter((node) => !node.startsWith(SINGLE_NODE_PREFIX));
  if (members.length > 0) {
    const why = `the nodes ${members.join(", ")} use it. Pass Entities.open a node of their cluster, or the URL if ` +
      "they were opened from one; or stop them first";
    throw new StoreError("locked", `Cannot use ${store.name} without a node: ${why}`);
  }
  if (!takeOver && others.length > 0) throw inUseError(store.name);
  // The rank is normally the store's time. It must also exceed the rank of every other process, because the store's
  // clock may have been set back since one of them started.
  const highestRank = Math.max(Math.ceil(now), ...others.map((node) => rankOf(node) + 1), 1);
  const self = takeOver ? `${SINGLE_NODE_PREFIX} ${highestRank} ${id}` : lowestRankName;
  return { "~peers": () => standalonePeersOf(self) };
}

function standalonePeersOf(self: string): Peers {
  const versions = new Map<string, number>();
  return {
    self,
    isAlone: true,
    ask: (node, request) => {
      const text = `Cannot reach the node ${node}: this process is not in a cluster`;
      return Promise.reject(new MailboxClosedError(text, { target: node, messageType: request.type }));
    },
    trySend: () => "closed",
    push: () => "closed",
    offer: (kind, version) => void versions.set(kind, version),
    withdraw: (kind) => void versions.delete(kind),
    hosts: (kind) => new Map(versions.has(kind) ? [[self, versions.get(kind)!]] : []),
    members: () => [],
    isMember: (node) => node.startsWith(SINGLE_NODE_PREFIX),
    hasEnded: (node) => node.startsWith(SINGLE_NODE_PREFIX) && ranksBelow(node, self),
    close: () => versions.clear(),
  };
}

/** Compares two processes by takeover rank. The random ids in their names break a tie. */
function ranksBelow(node: string, other: string): boolean {
  return rankOf(node) === rankOf(other) ? node < other : rankOf(node) < rankOf(other);
}

function rankOf(node: string): number {
  return Number(node.split(" ")[1]);
}
