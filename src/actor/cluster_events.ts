/**
 * What a program sees of a cluster. These types are below `cluster/`, because `entities.node` has them too.
 * @module
 */

import type { AnyMessage } from "./message.ts";
import type { Outcome } from "./errors/outcome.ts";

/**
 * The status of a member:
 *
 * - `"up"`: the member responds;
 * - `"suspect"`: it failed to respond, and has a limited time to refute the suspicion;
 * - `"down"`: it is unreachable, and its actors were removed from the directory. It may come back;
 * - `"left"`: it left the cluster gracefully.
 */
export type NodeStatus = "up" | "suspect" | "down" | "left";

/** A node of the cluster. */
export interface ClusterMember {
  /** The id of the node. */
  readonly id: string;
  /** The advertised address, as `"host:port"`. */
  readonly addr: string;
  /** The member's status, as far as this node knows. */
  readonly status: NodeStatus;
  /**
   * The round-trip time of this node's last answered probe of the member, in milliseconds. Only set in
   * `ClusterNode.members`, not in events. Absent before the first answer, and for this node itself, members that are
   * gone and Cinema-rs nodes.
   */
  readonly roundTripMs?: number;
}

/**
 * An event of the cluster, by `kind`:
 *
 * - `"up"`, `"suspect"`, `"down"`, `"left"`: `member` has changed to this status. `"down"` can come without `"suspect"`
 *   if other nodes have already confirmed that the process died;
 * - `"joined"`: this node has joined through `seed`;
 * - `"unreachable"`: connecting to the seed at `addr` failed with `error`, and is retried in `retryInMs` milliseconds;
 * - `"refused"`: the node at `addr` refuses to talk to this node; `message` says why;
 * - `"conflict"`: two nodes at different addresses have the same id. `known` is kept and `other` is ignored. The event
 *   repeats while both are active;
 * - `"rejected"`: data from `addr` was implausible or malformed, or a message from a Cinema-rs node was not handled
 *   (its sender gets no reply); `reason` says why;
 * - `"registered"`, `"unregistered"`: the actor `name` on `node` was added to or removed from the directory;
 * - `"name-lost"`: the node `winner` has won the name of a local actor. The local actor keeps running, but lookups
 *   return the winner's actor;
 * - `"dead-letter"`: `message` for the actor `target` is not known to have been handled. `outcome` says what is known,
 *   and `error` gives the cause;
 * - `"missed"`: this subscriber was too slow, and has lost `count` events at this point in the stream.
 */
export type ClusterEvent =
  | { readonly kind: NodeStatus; readonly member: ClusterMember }
  | { readonly kind: "joined"; readonly seed: string }
  | { readonly kind: "unreachable"; readonly addr: string; readonly error: unknown; readonly retryInMs: number }
  | { readonly kind: "refused"; readonly addr: string; readonly message: string }
  | { readonly kind: "conflict"; readonly known: ClusterMember; readonly other: ClusterMember }
  | { readonly kind: "rejected"; readonly addr: string; readonly reason: string }
  | { readonly kind: "registered"; readonly name: string; readonly node: string; readonly actorType: string }
  | { readonly kind: "unregistered"; readonly name: string; readonly node: string; readonly reason: string }
  | { readonly kind: "name-lost"; readonly name: string; readonly winner: string }
  | {
    readonly kind: "dead-letter";
    readonly target: string;
    readonly message: AnyMessage;
    readonly outcome: Outcome;
    readonly error: unknown;
  }
  | { readonly kind: "missed"; readonly count: number };
