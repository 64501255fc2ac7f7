/**
 * The interface through which entities reach other nodes. The cluster layer implements it; this layer does not import
 * the cluster.
 * @module
 */

import type { SendOptions, TrySendResult } from "../../../addr.ts";
import type { AskFate } from "../../../internal/sending/ask.ts";
import type { AnyMessage } from "../../../message.ts";
import type { Origin } from "../../actor/messages/delivery.ts";
import type { Push } from "../../feed/protocol.ts";
import type { Operation } from "../../host/routes.ts";
import { IN_FLIGHT_WAIT_MS } from "../limits.ts";
import { ownershipRequest } from "./owns_requests.ts";
import type { PeerResponse } from "./peer_response.ts";
import type { TermService } from "./term_questions.ts";

/** The node for `Entities.open`: a `ClusterNode`. The interface between the two is internal. */
export interface EntityNode {
  /**
   * Only the nodes of this package have it.
   *
   * @ignore
   */
  readonly "~peers": unknown;
}

/**
 * A request from one node to another. `bounces` echoes the receiver's reply to an `ownershipRequest`. If the receiver
 * has bounced a message for the shard since then, it bounces this one too, so that the sender can resend both in order.
 */
export type PeerRequest =
  /** A message for an actor. With `isTell`, the sender waits only until the message is in the mailbox. */
  | {
    readonly type: "deliver";
    /** The entity id. Nodes of all releases send it under this name, in each request that has one. */
    readonly stream: string;
    readonly message: AnyMessage;
    readonly origin?: Origin;
    readonly isTell?: boolean;
    /** Whether the shard's previous owner has forwarded the message. */
    readonly isForwarded?: true;
    /**
     * Whether the sender can decode tagged values in the reply, and with `"live"` also addresses and streams. A sender
     * that omits it reads only JSON. An owner that does not know `"live"` takes it as true.
     */
    readonly readsTags?: true | "live";
    /** Whether the message has addresses. */
    readonly isLive?: true;
    readonly bounces?: number | undefined;
  }
  /** See `Operation`. */
  | {
    readonly type: "operate";
    readonly stream: string;
    readonly operation: Operation;
    readonly isForwarded?: true;
    readonly bounces?: number | undefined;
  }
  /** One of the requests of `owns_requests.ts`. */
  | {
    readonly type: "owns";
    readonly kind: string;
    readonly index: number;
    readonly projection?: string;
    readonly backlog?: "coming" | "sent";
    readonly spare?: string;
    readonly loan?: LoanMessage;
  }
  /** The sender has released a shard of this version, which the receiver should take. */
  | {
    readonly type: "released";
    readonly kind: string;
    readonly index: number;
    readonly version?: number;
    readonly isLoan?: true;
  };

/** A work-stealing message: an offer to lend shards or, with `room` (spare step capacity), a request to borrow. */
export interface LoanMessage {
  readonly kind: string;
  readonly from: string;
  readonly room?: number;
}

/** The context of an incoming request. */
export interface IncomingCall {
  /** The time left for the reply, in milliseconds. */
  readonly timeout: number;
  /** Aborts when the sender stops waiting for the reply. */
  readonly signal: AbortSignal;
  /** Acknowledges that the message is in the mailbox, which frees capacity for the next one. */
  readonly accepted: () => void;
  /** Whether the sender expects a reply. */
  readonly isAsk: boolean;
}

/** Receives requests and membership changes. */
export interface PeersListener {
  /** Whether this node's entities have a store. Entities with and without a store are kept apart. */
  readonly isStored: boolean;
  /** Handles a request from another node. The reply to a tell is discarded. */
  receive(request: PeerRequest, call: IncomingCall): Promise<PeerResponse>;
  /** Handles a feed update from another node. */
  pushed(push: Push): void;
  /** Called when a node starts or stops hosting `kind` or, without `kind`, when a node's status changes. */
  changed(kind?: string): void;
  /** Called before this node leaves the cluster. The node waits until the promise settles or `timedOut` resolves. */
  leaving(timedOut: Promise<void>): Promise<void>;
}

/** Options for a request to another node. */
export interface AskOptions extends SendOptions {
  readonly timeout: number;
  /** The timeout to name in errors, if the request has waited, and `timeout` is only the rest. */
  readonly wholeTimeout?: number | undefined;
  /** Learns what has become of a request that times out or aborts. */
  readonly onAbandoned?: ((fate: AskFate) => void) | undefined;
  /** Whether an earlier request waits to be sent again. A new connection then fails this one as not delivered. */
  readonly isBehind?: (() => boolean) | undefined;
  /** The target and message type to name in errors. */
  readonly about: { readonly target: string; readonly messageType: string };
}

/** Messaging with the other nodes, and this node's view of the cluster's membership. */
export interface Peers {
  /** This node's id. */
  readonly self: string;
  /** Whether this process has no cluster. A later process that takes a shard has then taken over the whole store. */
  readonly isAlone: boolean;
  /** Carries the questions about exclusive kinds; undefined without a cluster. */
  readonly terms?: TermService;
  /**
   * Sends a request, and waits for the reply. Without a reply, it rejects with a `MessageError` whose `outcome` says
   * whether the request may have arrived.
   */
  ask(node: string, request: PeerRequest, options: AskOptions): Promise<PeerResponse>;
  /** Sends a one-way request, unless the connection is full. */
  trySend(node: string, request: PeerRequest): TrySendResult;
  /** Sends a feed update, unless the connection is full. Updates and requests do not delay each other. */
  push(node: string, push: Push): TrySendResult;
  /** Announces that this node hosts a kind. `version` ranks its code, and is greater than 0. */
  offer(kind: string, version: number): void;
  /** Announces that this node no longer hosts a kind. */
  withdraw(kind: string): void;
  /** The live nodes that host a kind, including this one, with their versions: 0 if a node announces none. */
  hosts(kind: string): ReadonlyMap<string, number>;
  /** The ids of the cluster's current and recent members. */
  members(): readonly string[];
  /** Whether a node is a current or recent member of the cluster. */
  isMember(node: string): boolean;
  /** A number that changes when a node restarts; undefined if nothing is known of it. */
  runOf?(node: string): number | undefined;
  /** How long a node may hold a lease while it is still joining the cluster, in milliseconds. */
  joinMsMax?(node: string): number;
  /** Whether a node is known to have stopped. A node that is merely unreachable may still serve others. */
  hasEnded(node: string): boolean;
  /** Stops receiving and sending. */
  close(): void;
}

/** Opens a node's connection to its peers. From now on, `listener` receives their requests and changes. */
export function openPeers(node: EntityNode, listener: PeersListener): Peers {
  const open: unknown = node?.["~peers"];
  if (typeof open !== "function") throw new TypeError("The node option is not a node: pass a ClusterNode");
  return open(listener);
}

/** Pings a node, with an ownership request for an unknown kind, to which every release replies immediately. */
export function isAnswering(peers: Peers, node: string): Promise<boolean> {
  const options = { timeout: IN_FLIGHT_WAIT_MS, about: { target: node, messageType: "owns" } };
  return peers.ask(node, ownershipRequest("", 0), options).then(() => true, () => false);
}
