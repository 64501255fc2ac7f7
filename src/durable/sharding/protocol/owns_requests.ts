/**
 * Builds and reads the requests of type `owns`. They share that type on the wire, because no release up to a5a3f277
 * replies to a type that it does not know.
 * @module
 */

import type { LoanMessage, PeerRequest, RunningQuestion } from "./peers.ts";

/** What a request of type `owns` asks for. The function that builds each request describes it. */
export type OwnsRequest =
  | { readonly type: "ownership"; readonly kind: string; readonly index: number }
  | { readonly type: "projection"; readonly kind: string; readonly projection: string }
  | { readonly type: "forwarding"; readonly kind: string; readonly index: number; readonly backlog: "coming" | "sent" }
  | { readonly type: "grace"; readonly node: string }
  | { readonly type: "loan"; readonly loan: LoanMessage }
  | { readonly type: "running"; readonly question: RunningQuestion };

/** Tells the requests of type `owns` apart by their optional fields. */
export function readOwnsRequest(request: Extract<PeerRequest, { type: "owns" }>): OwnsRequest {
  const { kind, index, spare, loan, backlog, projection, running } = request;
  if (spare !== undefined) return { type: "grace", node: spare };
  if (loan !== undefined) return { type: "loan", loan };
  if (running !== undefined) return { type: "running", question: running };
  if (backlog !== undefined) return { type: "forwarding", kind, index, backlog };
  if (projection !== undefined) return { type: "projection", kind, projection };
  return { type: "ownership", kind, index };
}

/** Asks whether the receiver owns a shard, which it claims if it can. Releases up to cafcb1a do not support this. */
export function ownershipRequest(kind: string, index: number): PeerRequest {
  return { type: "owns", kind, index };
}

/** Asks whether a projection runs on the receiver. Release b955204 ignores `projection`, and answers a number. */
export function projectionRequest(kind: string, index: number, projection: string): PeerRequest {
  return { type: "owns", kind, index, projection };
}

/**
 * Tells a shard's next owner that forwarded messages, which others must not overtake, are coming or have been sent.
 * Release b955204 ignores `backlog`.
 */
export function forwardingRequest(kind: string, index: number, backlog: "coming" | "sent"): PeerRequest {
  return { type: "owns", kind, index, backlog };
}

/** Asks the receiver not to claim the shards of `node` in a store outage. Releases up to 4003dae1 reply `"moved"`. */
export function graceRequest(node: string): PeerRequest {
  return { type: "owns", kind: "", index: 0, spare: node };
}

/** Asks which keys run on the receiver. Releases up to 8ca313da reply `"moved"`. */
export function runningRequest(question: RunningQuestion): PeerRequest {
  return { type: "owns", kind: "", index: 0, running: question };
}

/** Offers the receiver work that waits on the node `from`. Releases up to 112a8697 ignore it, and so never borrow. */
export function loanOffer(kind: string, from: string): PeerRequest {
  return { type: "owns", kind: "", index: 0, loan: { kind, from } };
}

/** Asks a node that offered work to lend shards with about `room` waiting steps. The reply is the step count. */
export function loanRequest(kind: string, from: string, room: number): PeerRequest {
  return { type: "owns", kind: "", index: 0, loan: { kind, from, room } };
}
