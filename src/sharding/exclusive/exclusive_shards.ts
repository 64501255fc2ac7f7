/**
 * Opens the shards of an in-memory kind. An _ownership period_ is the time for which one node has one shard. Two waits
 * keep the actors of a key apart, and no timeout ends either of them:
 *
 * 1. A node opens a shard once every live member that has ever hosted the kind has said that it does not hold it. A
 *    node holds a shard before it asks, so of two competing nodes at least one sees the other. With a store, the node
 *    first needs the shard's claim. Meanwhile, messages wait in the `ShardBuffer` of their sender's node.
 * 2. The shard then accepts messages, but a key's actor is created only when the earlier periods have none. Meanwhile,
 *    messages wait in that actor's mailbox. A period waits only for periods that had closed before it began, so these
 *    waits form no cycle. See `ownership_period.ts`.
 * @module
 */

import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import { logWhileStuck, STUCK_MS } from "../../keyed/actors/stuck_waits.ts";
import { shardOf } from "../../keyed/shard_of.ts";
import { InMemoryShard, type ShardLease } from "../in_memory/in_memory_shard.ts";
import type { ExclusiveOptions, Suspensions } from "./exclusive_options.ts";
import type { LocalShard, OwnedElsewhere } from "../placement/own_shards.ts";
import type { PeerResponse } from "../protocol/peer_response.ts";
import type { ClaimRef, OwnedShards, PeriodRef, PeriodRequest } from "../protocol/period_requests.ts";
import type { PlacedKind } from "../placement/placed_kind.ts";
import { OwnershipPeriod } from "./ownership_period.ts";
import { type OwnershipPoll, PeriodPeers, SILENT_MEMBER_MS } from "./period_peers.ts";

/** How many unused claims a node remembers per shard. A shard rarely has more than a few in a row. */
const UNUSED_CLAIMS_MAX = 32;

/** The time within which a node whose messages still wait gets its next answer from `explainDelay`. */
const ASKED_AGAIN_MS = 2 * SILENT_MEMBER_MS;

/** Opens this node's shards of one in-memory kind, and responds to other nodes' requests about them. */
export class ExclusiveShards {
  readonly suspended: Suspensions | undefined;
  readonly #options: ExclusiveOptions;
  readonly #hostedKind: InMemoryKind;
  readonly #placedKind: PlacedKind;
  readonly #giveUpShard: (index: number) => void;
  readonly #members: PeriodPeers;
  readonly #periods: Map<string, OwnershipPeriod> = new Map();
  /** For each shard that is being opened, what the shard waits for, according to the last poll of the members. */
  readonly #waitReasons: Map<number, string> = new Map();
  /** For each of those shards, when another node last asked for it. A node keeps asking while its messages wait. */
  readonly #askedAt: Map<number, number> = new Map();
  /** With a store, the epoch of each shard that is being opened. */
  readonly #openingEpochs: Map<number, number> = new Map();
  /**
   * For each shard, the epochs of the latest claims that a host released without opening the shard. Other nodes get
   * them as `OwnedShards.unused`.
   */
  readonly #unusedClaims: Map<number, number[]> = new Map();

  constructor(options: ExclusiveOptions, hosting: InMemoryKind, giveUp: (index: number) => void) {
    this.#options = options;
    this.#hostedKind = hosting;
    this.#placedKind = options.kinds.get(hosting.name)!;
    this.#giveUpShard = giveUp;
    this.#members = new PeriodPeers(options, hosting.name, (request) => this.#respond(request));
    this.suspended = options.ownership.newSuspensions?.(hosting.name, this.#members);
  }

  /** Opens a shard once no other node holds it, unless it is assigned to another node by then. */
  async take(index: number, lease: ShardLease): Promise<LocalShard | OwnedElsewhere> {
    this.#waitReasons.set(index, "the answers of the other hosts");
    if (lease.epoch !== undefined) this.#openingEpochs.set(index, lease.epoch);
    const describeWait = () => this.#isAwaited(index) ? this.#waitReasonOf(index) : undefined;
    const logTimer = logWhileStuck(this.#options.context, this.#hostedKind.name, describeWait);
    try {
      // The first claim of a shard has no predecessor.
      const ownedShards = lease.epoch === 1 ? [] : await this.#pollUntilFree(index);
      // Check the lease again: if it lapsed during the poll, another node may have opened the shard after it replied.
      if (ownedShards !== undefined && lease.holds()) return await this.#open(index, lease, ownedShards);
    } finally {
      logTimer.cancel();
      this.#waitReasons.delete(index);
      this.#askedAt.delete(index);
      this.#openingEpochs.delete(index);
    }
    // An unexplained epoch makes the states of earlier periods outdated, and this node may be gone before the next
    // owner asks. So the other hosts have to know first.
    if (lease.epoch !== undefined) await this.#members.announce({ about: "unused", index, epoch: lease.epoch });
    await lease.release();
    return { owner: this.#placedKind.assignedNodes[index] };
  }

  /** Says what a shard waits for, if it is being opened. */
  blockingReason(index: number): string | undefined {
    if (!this.#waitReasons.has(index)) return undefined;
    return `The actor's shard waits on the node ${this.#options.peers.self} for ${this.#waitReasonOf(index)}`;
  }

  /**
   * Returns the `response` to an ownership query. If the shard is still being opened after `SILENT_MEMBER_MS`, returns
   * a redirect to this node instead, which tells the sender what the shard waits for and makes it ask again.
   */
  async explainDelay(index: number, response: Promise<PeerResponse>): Promise<PeerResponse> {
    const { context: { clock }, peers } = this.#options;
    await waitAtMost(clock, SILENT_MEMBER_MS, response);
    const why = this.blockingReason(index);
    if (why === undefined) return await response;
    this.#askedAt.set(index, clock.now());
    return { kind: "moved", to: peers.self, why };
  }

  /**
   * Handles a change of the kind's hosts. A node that started alone, such as a restarted seed, has opened all shards
   * without knowing their real owners. This method reopens those that are still unused and that another host has.
   *
   * It does not wait for that host to offer its states, which happens only after its drain: a message that arrived
   * meanwhile would start an actor without its state.
   */
  async hostsChanged(): Promise<void> {
    const { context: { clock }, peers: { self } } = this.#options;
    const since = clock.now();
    while (this.#periods.values().some(({ isUnused }) => isUnused) && !this.#members.isClosed) {
      // The shards stay open meanwhile, so that a silent member delays no message.
      const poll = await this.#members.pollOwnership();
      if (poll.kind === "complete") {
        const others = [...poll.hosts].filter(([node]) => node !== self);
        const heldIndexes = others.flatMap((
          [, { claimed, closed }],
        ) => [...claimed, ...closed.map(({ index }) => index)]);
        return new Set(heldIndexes).forEach((index) => this.#reopenIfUnused(index));
      }
      if (clock.now() - since >= STUCK_MS) return;
      await this.#members.pause(since);
    }
  }

  /** Suspends the actors until this node knows whether it was declared down. An overdue timer could save old state. */
  async suspendUntilRecognized(): Promise<void> {
    const periods = [...this.#periods.values()].filter(({ closed }) => closed === undefined);
    for (const { actors } of periods) actors.suspend();
    await this.#members.untilRecognized();
    for (const { actors } of periods) actors.resume();
  }

  /** Ends all actors without their `stopped` hooks, and logs `why` their states are lost. */
  discard(why: string): void {
    for (const period of this.#periods.values()) period.discard(why);
  }

  /**
   * Stops responding to other nodes. Successors then stop waiting, so the remaining actors are abandoned. `why` is the
   * reason that is logged for their lost states.
   */
  close(why: string): void {
    if (this.#members.isClosed) return;
    for (const period of this.#periods.values()) period.abandon(why);
    this.#members.close();
  }

  /**
   * Polls the members until no other host holds the shard, and returns what each host owns. Returns undefined if this
   * node stops trying to open the shard.
   */
  async #pollUntilFree(index: number): Promise<OwnedShards[] | undefined> {
    const { context: { clock }, peers: { self } } = this.#options;
    const since = clock.now();
    while (this.#mayKeepTrying(index, since)) {
      const { assignedNodes } = this.#placedKind;
      const poll = await this.#pollWhileTrying(index, since);
      if (poll === undefined) break;
      if (poll.kind === "incomplete") this.#waitReasons.set(index, `an answer of the node ${poll.missing}`);
      else {
        const { hosts } = poll;
        const otherHolder = hosts.keys().find((node) => node !== self && hosts.get(node)!.claimed.includes(index));
        // Trust the poll only if the placement has not changed during it. Otherwise this node may have told another
        // node meanwhile that it does not hold the shard, and both would open it.
        if (otherHolder === undefined && assignedNodes === this.#placedKind.assignedNodes) return [...hosts.values()];
        if (otherHolder !== undefined) this.#waitReasons.set(index, `the node ${otherHolder} to give the shard up`);
      }
      await this.#members.pause(since);
    }
    return undefined;
  }

  /** Polls the members once. A silent member must not hold a claim that this node should release. */
  async #pollWhileTrying(index: number, since: number): Promise<OwnershipPoll | undefined> {
    const { clock } = this.#options.context;
    const pending = this.#members.pollOwnership();
    if (!this.#openingEpochs.has(index)) return await pending;
    let hasEnded = false;
    const ended = pending.finally(() => hasEnded = true);
    while (!hasEnded && this.#mayKeepTrying(index, since)) await waitAtMost(clock, SILENT_MEMBER_MS, ended);
    return hasEnded ? await pending : undefined;
  }

  /**
   * Whether this node continues to open a shard. With a store, it may have claimed a shard that is assigned to another
   * node. It then gives up after a while, so that the assigned node can claim the shard. A closing node gives up
   * sooner, because it can no longer announce the unused claim once its close has timed out.
   */
  #mayKeepTrying(index: number, since: number): boolean {
    const { context: { clock }, peers: { self } } = this.#options;
    if (this.#isMisplaced(index) || this.#members.isClosed) return false;
    if (this.#placedKind.assignedNodes[index] === self) return true;
    return clock.now() - since < (this.#isOffered ? STUCK_MS : SILENT_MEMBER_MS);
  }

  get #isOffered(): boolean {
    const { peers } = this.#options;
    return peers.hosts(this.#hostedKind.name).has(peers.self);
  }

  async #open(index: number, lease: ShardLease, ownedShards: readonly OwnedShards[]): Promise<LocalShard> {
    const { context, peers, shards } = this.#options;
    const { epoch } = lease;
    const period: OwnershipPeriod = new OwnershipPeriod({
      ...this.#options,
      hosting: this.#hostedKind,
      members: this.#members,
      suspended: this.suspended,
      index,
      epoch,
      previousEpoch: epoch === undefined ? undefined : lastUsedEpoch(index, epoch, ownedShards),
      isAlone: epoch === undefined && ownedShards.length === 1,
      onEnded: () => this.#periods.delete(period.ref.id),
    });
    this.#periods.set(period.ref.id, period);
    await period.open(ownedShards.flatMap(({ closed }) => closed.filter((earlier) => earlier.index === index)));
    // The placement may have changed during the poll. The balancer moves only open shards, so it has skipped this one.
    // Check again once the shard is open.
    this.#placedKind.own.take(index).then(() => this.#isMisplaced(index) && this.#giveUpShard(index));
    const isHere = (key: string) => shardOf(key, shards) === index;
    const hasHost = () => peers.hosts(this.#hostedKind.name).size > 0;
    return new InMemoryShard(context, this.#hostedKind, isHere, { ...lease, hasHost }, period);
  }

  #respond(request: PeriodRequest): unknown {
    switch (request.about) {
      case "holdings":
        return this.#ownedShards();
      case "unused":
        return this.#recordUnused(request);
      case "keys":
        return this.#periods.get(request.id)?.closed?.keys(request);
      case "ends":
        return this.#periods.get(request.id)?.closed?.ends(request);
      case "tells":
        return this.#periods.get(request.id)?.closed?.tells(request);
      case "states":
        return this.#wantsStates(request.term, request.hasHeir);
      default:
        // A later release may send requests that this one does not know.
        return undefined;
    }
  }

  #recordUnused({ index, epoch }: ClaimRef): void {
    const epochs = new Set(this.#unusedClaims.get(index)).add(epoch);
    this.#unusedClaims.set(index, [...epochs].slice(-UNUSED_CLAIMS_MAX));
  }

  #ownedShards(): OwnedShards {
    const { ownership } = this.#options;
    const heldIndexes = new Set(ownership.reserved(this.#placedKind));
    const closed: PeriodRef[] = [];
    for (const period of this.#periods.values()) {
      if (period.closed === undefined) heldIndexes.add(period.ref.index);
      else closed.push(period.ref);
    }
    const unused = [...this.#unusedClaims].flatMap(([index, epochs]) => epochs.map((epoch) => ({ index, epoch })));
    const opening = [...this.#openingEpochs].filter(([index]) => !heldIndexes.has(index))
      .map(([index, epoch]) => ({ index, epoch }));
    const { knownHosts } = this.#members;
    return { claimed: [...heldIndexes], closed, opening, unused, isOffered: this.#isOffered, knownHosts };
  }

  #wantsStates({ id, index }: PeriodRef, hasSuccessor: boolean): boolean {
    if (this.#periods.values().some(({ awaitedPeriods }) => awaitedPeriods.has(id))) return true;
    if (hasSuccessor) return false;
    if (this.#placedKind.own.get(index) !== undefined) return this.#reopenIfUnused(index);
    // Claim the shard now, because the sender may be in a `close()` that is past its deadline, and cannot wait for this
    // node's next heartbeat. Do not claim during a store outage: a claim whose reply is lost would still raise the
    // epoch, and so make the states outdated.
    if (this.#options.ownership.lease?.isFailing === false) {
      this.#placedKind.own.take(index).catch(ignore("The next question retries"));
    }
    return true;
  }

  /**
   * Gives up a shard that was opened without knowledge of an earlier period, as on a restarted seed, so that it reopens
   * with a new period that can receive the states. Returns whether it did so.
   *
   * A shard that has had actors stays open, because its keys may already have run without their states.
   */
  #reopenIfUnused(index: number): boolean {
    const isUnused = this.#periods.values().some((period) => period.ref.index === index && period.isUnused);
    if (isUnused) this.#giveUpShard(index);
    return isUnused;
  }

  /** Whether a message or a singleton waits for a shard that is being opened. */
  #isAwaited(index: number): boolean {
    const { context: { clock }, shards } = this.#options;
    const askedAt = this.#askedAt.get(index) ?? -Infinity;
    if (clock.now() - askedAt < ASKED_AGAIN_MS || this.#placedKind.hasQueued(index)) return true;
    return this.#hostedKind.always.some((key) => shardOf(key, shards) === index);
  }

  #waitReasonOf(index: number): string {
    const { silentMember: silent } = this.#members;
    return silent === undefined ? this.#waitReasons.get(index)! : `an answer of the node ${silent}`;
  }

  #isMisplaced(index: number): boolean {
    return !this.#options.ownership.mayOpen(this.#placedKind, index);
  }
}

/** Returns the last epoch before `epoch` in which a shard may have run. Each claim raises the epoch by one. */
export function lastUsedEpoch(index: number, epoch: number, ownedShards: readonly OwnedShards[]): number {
  const unused = ownedShards.flatMap(({ unused }) => unused.filter((claim) => claim.index === index));
  let last = epoch - 1;
  while (unused.some((claim) => claim.epoch === last)) last--;
  return last;
}
