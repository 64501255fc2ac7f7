/**
 * Builds and reads the requests of type `owns`. They share that type on the wire, because a node does not reply to a
 * type that it does not know.
 * @module
 */

import type { LoanMessage, PeerRequest, RunningKeysRequest } from "./peers.ts";

/** What a request of type `owns` asks for. The function that builds each request describes it. */
export type OwnsRequest =
  | { readonly type: "ownership"; readonly kind: string; readonly index: number }
  | { readonly type: "projection"; readonly kind: string; readonly projection: string }
  | { readonly type: "forwarding"; readonly kind: string; readonly index: number; readonly backlog: "coming" | "sent" }
  | { readonly type: "grace"; readonly node: string }
  | { readonly type: "loan"; readonly loan: LoanMessage }
  | { readonly type: "running"; readonly query: RunningKeysRequest };

/** Tells the requests of type `owns` apart by their optional fields. */
export function readOwnsRequest(request: Extract<PeerRequest, { type: "owns" }>): OwnsRequest {
  const { kind, index, spare, loan, backlog, projection, running } = request;
  if (spare !== undefined) return { type: "grace", node: spare };
  if (loan !== undefined) return { type: "loan", loan };
  if (running !== undefined) return { type: "running", query: running };
  if (backlog !== undefined) return { type: "forwarding", kind, index, backlog };
  if (projection !== undefined) return { type: "projection", kind, projection };
  return { type: "ownership", kind, index };
}

/** Asks whether the receiver owns a shard, which it claims if it can. */
export function ownershipRequest(kind: string, index: number): PeerRequest {
  return { type: "owns", kind, index };
}

/** Asks whether a projection runs on the receiver. */
export function projectionRequest(kind: string, index: number, projection: string): PeerRequest {
  return { type: "owns", kind, index, projection };
}

/** Tells a shard's next owner that forwarded messages, which others must not overtake, are coming or have been sent. */
export function forwardingRequest(kind: string, index: number, backlog: "coming" | "sent"): PeerRequest {
  return { type: "owns", kind, index, backlog };
}

/** Asks the receiver not to claim the shards of `node` in a store outage. */
export function graceRequest(node: string): PeerRequest {
  return { type: "owns", kind: "", index: 0, spare: node };
}

/** Asks which keys run on the receiver. */
export function runningRequest(query: RunningKeysRequest): PeerRequest {
  return { type: "owns", kind: "", index: 0, running: query };
}

/** Offers the receiver work that waits on the node `from`. */
export function loanOffer(kind: string, from: string): PeerRequest {
  return { type: "owns", kind: "", index: 0, loan: { kind, from } };
}

/** Asks a node that offered work to lend shards with about `capacity` waiting steps. The reply is the step count. */
export function loanRequest(
  kind: string,
  from: string,
  capacity: number,
  invitation: LoanMessage["invitation"],
): PeerRequest {
  return { type: "owns", kind: "", index: 0, loan: { kind, from, room: capacity, invitation } };
}
