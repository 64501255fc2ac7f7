/**
 * Builds the requests of type `owns`. They share that type because older nodes do not reply to unknown types.
 * @module
 */

import type { PeerRequest } from "./peers.ts";

/** Asks whether the receiver owns a shard, which it claims if it can. Hosts of version 0 do not support this. */
export function ownershipRequest(kind: string, index: number): PeerRequest {
  return { type: "owns", kind, index };
}

/** Asks whether a projection runs on the receiver. Earlier releases ignore `projection`, and answer a number. */
export function projectionRequest(kind: string, index: number, projection: string): PeerRequest {
  return { type: "owns", kind, index, projection };
}

/**
 * Tells a shard's next owner that forwarded messages, which others must not overtake, are coming or have been sent.
 * Earlier releases ignore `backlog`.
 */
export function forwardingRequest(kind: string, index: number, backlog: "coming" | "sent"): PeerRequest {
  return { type: "owns", kind, index, backlog };
}

/** Asks the receiver not to claim the shards of `node` during a store outage. Earlier releases reply `"moved"`. */
export function graceRequest(node: string): PeerRequest {
  return { type: "owns", kind: "", index: 0, spare: node };
}

/** Offers the receiver work that is waiting on the node `from`. Earlier releases ignore it, and so never borrow. */
export function loanOffer(kind: string, from: string): PeerRequest {
  return { type: "owns", kind: "", index: 0, loan: { kind, from } };
}

/** Asks a node that offered work to lend shards with about `room` waiting steps. The reply is the step count. */
export function loanRequest(kind: string, from: string, room: number): PeerRequest {
  return { type: "owns", kind: "", index: 0, loan: { kind, from, room } };
}
