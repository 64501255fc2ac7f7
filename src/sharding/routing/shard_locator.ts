/**
 * Decides where this node sends the messages of each shard of one kind.
 *
 * A shard that is open here gets them directly. Otherwise they go to the owner that the store or a redirect has named
 * last, or else to the assigned node. If that is this node, it claims the shard. During a claim or a move from here, a
 * shard has no location, and its messages wait in their `ShardBuffer`.
 * @module
 */

import { AskTimeoutError } from "../../actor/errors/ask_timeout_error.ts";
import type { ClockTimer } from "../../base/clock.ts";
import { addNew } from "../../base/data/add_new.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { MessageError } from "../../actor/errors/message_errors.ts";
import { LEASE_MS } from "../../keyed/limits.ts";
import { CLAIM_RETRY_MS, IN_FLIGHT_WAIT_MS } from "../limits.ts";
import type { OwnedElsewhere, OwnShards } from "../placement/own_shards.ts";
import type { OutgoingHost, ShardLocation } from "./outgoing_message.ts";
import { askNode } from "./remote_asks.ts";
import type { ShardBuffer } from "./shard_buffer.ts";
import { operationTaskOf, Undelivered } from "./shard_task.ts";
import type { ShardedKindOptions } from "./sharded_kind.ts";

/** What a `ShardedKind` provides to its {@linkcode ShardLocator}. */
interface LocatedKind {
  readonly own: OwnShards;
  readonly outgoingHost: OutgoingHost;
  /** Aborts when the kind stops sending. */
  readonly closed: AbortSignal;
  /** The nodes that can have shards, with the versions of their code. */
  hosts(): ReadonlyMap<string, number>;
  assignedNodes(): readonly string[];
  /** Retries the messages that wait for a shard. */
  wake(index: number): void;
}

/** A shard whose messages wait for a node to confirm its ownership. */
interface WaitingShard {
  readonly index: number;
  /** Any actor of the shard. */
  readonly entityId: string;
  readonly buffer: ShardBuffer<ShardLocation>;
}

/** What this node knows about the owners of one kind's shards. */
export class ShardLocator {
  readonly #options: ShardedKindOptions;
  readonly #kind: LocatedKind;
  /** The owner of each shard, as last reported by the store or another node. */
  readonly #owners: Map<number, string> = new Map();
  /** When each shard's owner was last reported. */
  readonly #ownerLearnedAt: Map<number, number> = new Map();
  /** The shards whose claim is waiting for a retry, because their owner or the store did not respond. */
  readonly #claimRetries: Map<number, { readonly timer: ClockTimer; readonly why: string }> = new Map();
  /** The shards whose owner no longer hosts the kind, and is being asked whether it still serves them. */
  readonly #pendingOwnerQueries: Set<number> = new Set();
  /** When each shard was last handed to, or found on, its assigned node or its borrower. */
  readonly #recentPlacements: Map<number, { readonly owner: string; readonly at: number }> = new Map();
  /** For each shard, the reason why its presumed owner has not confirmed ownership. Used in error messages. */
  readonly #unconfirmedReasons: Map<number, unknown> = new Map();

  constructor(options: ShardedKindOptions, kind: LocatedKind) {
    this.#options = options;
    this.#kind = kind;
  }

  /** Locates a shard. If it is assigned to this node but not open, starts a claim, which wakes its buffers later. */
  find(index: number): ShardLocation | undefined {
    const open = this.#kind.own.get(index);
    if (open !== undefined || this.#kind.own.has(index) || this.#claimRetries.has(index)) return open;
    const node = this.nodeOf(index);
    if (node !== this.#options.peers.self) return node;
    this.#kind.own.take(index).catch(ignore("The next message retries the claim"));
    return undefined;
  }

  /** Returns the node that a shard was just handed to, so that a late message does not claim the shard back. */
  nextOwner(index: number): string | undefined {
    const { clock, peers } = this.#options;
    const placed = this.#recentPlacements.get(index);
    if (placed === undefined || this.#kind.own.has(index) || placed.owner === peers.self) return undefined;
    return clock.now() - placed.at < CLAIM_RETRY_MS ? placed.owner : undefined;
  }

  /** Why a shard's actors are unreachable now, for error messages. */
  blockingReason(index: number): unknown {
    const { name, peers } = this.#options;
    if (peers.isAlone && peers.hosts(name).size === 0) {
      return new Error(`This process does not host "${name}", and reaches no other process without a node`);
    }
    if (this.#kind.assignedNodes().length === 0) return new Error(`No node hosts "${name}"`);
    const claimRetry = this.#claimRetries.get(index);
    if (claimRetry !== undefined) return new Error(claimRetry.why);
    const claimWaitReason = this.#options.claimBlockingReason(index);
    if (claimWaitReason !== undefined) return new Error(claimWaitReason);
    if (this.#unconfirmedReasons.has(index) || !this.#kind.own.isClaiming(index)) {
      return this.#unconfirmedReasons.get(index);
    }
    return new Error("This node is still claiming the actor's shard from the store or its last owner");
  }

  /** Returns a shard's known or assigned owner. */
  nodeOf(index: number): string | undefined {
    const { ownership: { redirects }, clock } = this.#options;
    const assigned = this.#kind.assignedNodes()[index];
    const owner = this.#owners.get(index) ?? assigned;
    if (owner === assigned || !this.#kind.hosts().has(owner!)) return owner;
    return clock.now() - this.#ownerLearnedAt.get(index)! < redirects.lifetimeMs ? owner : assigned;
  }

  /** Returns a shard's known or assigned owner, unless that is this node. */
  elsewhere(index: number): string | undefined {
    const node = this.nodeOf(index);
    return node === this.#options.peers.self ? undefined : node;
  }

  /** Whether a shard should soon have an owner that this node can reach. */
  expectsOwner(index: number): boolean {
    return this.#kind.assignedNodes().length > 0 && !this.#claimRetries.has(index);
  }

  /** Asks a node to confirm that it owns a shard. */
  async confirm(node: string, { index, entityId, buffer }: WaitingShard): Promise<boolean> {
    if (!this.#unconfirmedReasons.has(index)) {
      const { claimWaitsFor } = this.#options.ownership;
      const text = `The node ${node} does not answer. It may be out of reach, or waiting for ${claimWaitsFor}`;
      this.#unconfirmedReasons.set(index, new Error(text));
    }
    const askOptions = { timeout: LEASE_MS, signal: this.#kind.closed };
    const request = { type: "owns", kind: this.#options.name, index } as const;
    const task = { ...operationTaskOf(entityId, { name: "status" }), messageType: "owns" };
    const response = await askNode(this.#kind.outgoingHost, task, { node, request, askOptions }).catch((error) =>
      error
    );
    if (response instanceof AskTimeoutError) return false;
    if (response instanceof Undelivered) {
      const { reason } = response;
      const isUnreached = reason instanceof MessageError;
      this.#unconfirmedReasons.set(
        index,
        isUnreached ? new Error(`Cannot reach the node ${node}`, { cause: reason }) : reason,
      );
      return false;
    }
    this.#unconfirmedReasons.delete(index);
    buffer.bounces = typeof response === "number" ? response : undefined;
    return true;
  }

  /** Records that the node `from` has redirected a request to `owner`, or has failed it without naming an owner. */
  redirected(index: number, owner: string | undefined, from: string): void {
    if (this.#options.ownership.redirects.isFromAnyNode || from === this.nodeOf(index)) this.#recordOwner(index, owner);
  }

  /** Records that a shard is owned by `owner`, or is moving there. */
  placed(index: number, owner: string): void {
    this.#recentPlacements.set(index, { owner, at: this.#options.clock.now() });
  }

  /** Records the end of a claim or a move, or the loss of a shard. `elsewhere` names any other owner. */
  settled(index: number, elsewhere: OwnedElsewhere | undefined): void {
    const { peers } = this.#options;
    const owner = elsewhere?.owner;
    const assigned = this.#kind.assignedNodes()[index];
    this.#unconfirmedReasons.delete(index);
    this.#recordOwner(index, owner);
    if (owner !== undefined && owner === assigned) this.placed(index, owner);
    if (elsewhere !== undefined && !this.#owners.has(index) && assigned === peers.self) {
      this.#retryClaimLater(index, owner);
    }
  }

  /** Forgets what was true only for the previous set of hosts. */
  hostsChanged(): void {
    this.#recentPlacements.clear();
    if (!this.#options.ownership.redirects.outlivesHosts) this.#owners.clear();
  }

  /** Forgets the owners that are no longer hosts, and allows failed claims to be retried immediately. */
  refresh(): void {
    for (const [index, owner] of this.#owners) if (!this.#kind.hosts().has(owner)) this.#owners.delete(index);
    for (const { timer } of this.#claimRetries.values()) timer.cancel();
    this.#claimRetries.clear();
  }

  close(): void {
    for (const { timer } of this.#claimRetries.values()) timer.cancel();
  }

  /** Retries a claim later. The owner or the store did not respond, and either may recover. */
  #retryClaimLater(index: number, owner: string | undefined): void {
    this.#claimRetries.get(index)?.timer.cancel();
    const timer = this.#options.clock.schedule(CLAIM_RETRY_MS, () => {
      this.#claimRetries.delete(index);
      this.#kind.wake(index);
    });
    const why = owner === undefined
      ? "The store does not answer"
      : `The actor is on the node ${owner}, which this node cannot reach`;
    this.#claimRetries.set(index, { timer, why });
  }

  #recordOwner(index: number, owner: string | undefined): void {
    this.#ownerLearnedAt.set(index, this.#options.clock.now());
    // The reported owner may be this node itself, if the response to its claim came too late. `find` then claims the
    // shard again.
    if (owner !== undefined && this.#kind.hosts().has(owner)) return void this.#owners.set(index, owner);
    this.#owners.delete(index);
    if (owner !== undefined) this.#askLeavingOwner(index, owner);
  }

  /** Asks a leaving node whether it still serves a shard, as it does while that shard waits for async handlers. */
  #askLeavingOwner(index: number, node: string): void {
    const { name: kind, peers } = this.#options;
    if (peers.isAlone || node === peers.self || !peers.isMember(node) || !addNew(this.#pendingOwnerQueries, index)) {
      return;
    }
    const about = { target: node, messageType: "owns" };
    peers.ask(node, { type: "owns", kind, index }, { timeout: IN_FLIGHT_WAIT_MS, signal: this.#kind.closed, about })
      .finally(() => this.#pendingOwnerQueries.delete(index))
      .then((response) => {
        if (response.kind !== "reply") return;
        this.#owners.set(index, node);
        this.#claimRetries.get(index)?.timer.cancel();
        this.#claimRetries.delete(index);
        this.#kind.wake(index);
      }, ignore("Messages wait for the next owner"));
  }
}
