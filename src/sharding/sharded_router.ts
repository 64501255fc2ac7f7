/**
 * Runs durable and in-memory actors across a cluster, in which each shard of a kind is owned by one node.
 *
 * @module
 */

import { cutOff } from "../actor/runtime/life/drain.ts";
import type { SendOptions } from "../actor/addr.ts";
import type { ClockTimer } from "../base/clock.ts";
import { waitAtMost } from "../base/waiting/delay.ts";
import { ignore } from "../base/waiting/ignore.ts";
import { runtimeOf } from "../actor/system.ts";
import type { FeedSubscriptions } from "../durable/feed/feed_subscriptions.ts";
import { type Hosting, isHostedWorkflow } from "../durable/host/features.ts";
import type { EntityRouter, RouterContext, StuckInInbox } from "../durable/host/entity_router.ts";
import { InMemoryKind } from "../durable/host/in_memory_kind.ts";
import type { LoadedActors } from "../durable/host/loaded_actors.ts";
import type { Projection, ProjectionSpec } from "../durable/host/projection.ts";
import { forOwnActors } from "../durable/host/retiring.ts";
import type { Mailboxes, Operation } from "../durable/host/routes.ts";
import type { Shard } from "../durable/host/shard.ts";
import { InboxReader } from "../durable/inbox/reader.ts";
import type { Inbox } from "../store/inbox.ts";
import type { RunStore } from "../store/runs.ts";
import { shardOf } from "../store/shard_of.ts";
import type { SharedStore } from "../store/shared_store.ts";
import type { CodeVersionStore, KeyRange, ProjectionStore } from "../store/store.ts";
import { entityIdOf, keyOf, kindOf } from "../store/turn.ts";
import { Balancer } from "./ownership/balancer.ts";
import { Claims, versionOf } from "./ownership/claims.ts";
import { MoveWaits } from "./routing/move_waits.ts";
import { IncomingRequests } from "./incoming_requests.ts";
import { Heartbeat } from "./leases/heartbeat.ts";
import type { StoreAccess } from "./leases/stored.ts";
import { InMemoryShard } from "./in_memory/in_memory_shard.ts";
import { isDormant, runningShard } from "./ownership/local_shards.ts";
import { PROJECTION_STOP_WAIT_MS, SHARDS_IN_MEMORY } from "./limits.ts";
import type { LocalShard } from "./placement/own_shards.ts";
import { type EntityNode, isResponsive, openPeers, type Peers } from "./protocol/peers.ts";
import type { Relay } from "./routing/relay.ts";
import { RemoteAsks } from "./routing/remote_asks.ts";
import { ShardedKind } from "./routing/sharded_kind.ts";
import { ReceivedCalls } from "./routing/received_calls.ts";
import { ShardedProjection } from "./projections/sharded_projection.ts";
import { RunningKeys } from "./in_memory/running_keys.ts";
import { watchSingletonLists } from "./in_memory/singleton_lists.ts";
import { OutageGrace } from "./leases/outage_grace.ts";

/** The owners of a kind's shards. */
export interface ShardOwners {
  readonly kind: string;
  /** The owner of each shard, alive or not; undefined for a free shard. */
  readonly owners: readonly (string | undefined)[];
}

/** The services that `Entities` provides to a {@linkcode ShardedRouter}. */
export interface ShardedContext extends RouterContext {
  /** The subscriptions to actors' changes, whose updates travel over the connections between the nodes. */
  readonly feeds: FeedSubscriptions;
  readonly relay: Relay;
  /** Lets the observer read the owners of the shards, until the result is disposed. */
  readonly showOwners: (read: () => Promise<readonly ShardOwners[]>) => Disposable;
}

/** Locates and runs actors by key whose shards are spread over several nodes. */
export class ShardedRouter implements EntityRouter {
  readonly isShared = true;
  readonly running: RunningKeys;
  readonly #context: ShardedContext;
  readonly #peers: Peers;
  readonly #moveWaits = new MoveWaits((entityId) => this.#kinds.get(kindOf(entityId))?.localShard(entityId));
  readonly #remoteAsks: RemoteAsks;
  readonly #receivedCalls: ReceivedCalls = new ReceivedCalls();
  readonly #storeAccess: StoreAccess | undefined;
  /** The number of shards per kind. */
  readonly #shardsPerKind: number;
  readonly #kinds: Map<string, ShardedKind> = new Map();
  readonly #hosted: Map<string, Hosting | InMemoryKind> = new Map();
  /** The kinds that no node hosted when a shard had messages for them. */
  readonly #awaitedKinds: Set<string> = new Set();
  readonly #projections: Set<ShardedProjection> = new Set();
  readonly #singletonListWatches: ClockTimer[] = [];
  readonly #claims: Claims;
  readonly #balancer: Balancer;
  readonly #incomingRequests: IncomingRequests;
  /** Whether this node has stopped claiming shards. */
  #isLeaving = false;
  /** Whether this node has stopped sending messages. */
  #isClosed = false;
  /** The durable kinds that take no more calls from outside, while the last actors by key stop. */
  readonly #shutOut: Set<string> = new Set();
  #ownersRegistration: Disposable | undefined;
  #inboxReader: InboxReader | undefined;
  #closing: Promise<void> | undefined;

  private constructor(context: ShardedContext, node: EntityNode, store: SharedStore | undefined) {
    const peers = openPeers(node, {
      isStored: store !== undefined,
      receive: (request, call) => context.relay.receive(request, call) ?? this.#incomingRequests.receive(request, call),
      pushed: (push) => context.feeds.publisher.receive(push),
      changed: (kind) => {
        this.#balancer.nodesChanged(kind);
        context.feeds.nodesChanged();
      },
      // With a store, the lease decides.
      woke: ({ wasDown }) => store === undefined && this.#balancer.woke(wasDown),
      leaving: (timedOut) => {
        const why = "node.leave() has timed out. Await entities.close() before it";
        timedOut.then(() => this.#balancer.exclusive.forEach((shards) => shards.close(why)));
        return this.close();
      },
    });
    const { clock, emit } = context;
    const isHost = (node: string) => this.#kinds.keys().some((kind) => peers.hosts(kind).has(node));
    const heartbeat = store && new Heartbeat(store, peers, clock, emit);
    if (heartbeat) heartbeat.onBeat = () => runtimeOf(context.system).reports.outages?.logIfDue(store.name);
    const stored = heartbeat && { store, heartbeat, grace: new OutageGrace({ heartbeat, peers, clock, isHost }) };
    const shards = store?.shards ?? SHARDS_IN_MEMORY;
    this.#context = context;
    this.#peers = context.feeds.publisher.peers = context.relay.peers = peers;
    context.relay.heartbeat = heartbeat;
    this.#remoteAsks = new RemoteAsks(clock, context.workload);
    this.#storeAccess = stored;
    this.#shardsPerKind = shards;
    this.#claims = new Claims({
      context,
      peers,
      stored,
      shards,
      routes: this,
      projections: this.#projections,
      isHosted: (kind) => this.#isHosted(kind),
      exclusiveOf: (kind) => this.#balancer.exclusive.get(kind),
      isNodeLeaving: () => this.#isLeaving,
      lost: (claim, error) => this.#balancer.lost(claim, error),
      replaced: (error) => this.#closeAfterTakeover(error),
    });
    this.#balancer = new Balancer({ context, peers, stored, shards, kinds: this.#kinds, hosted: this.#hosted });
    this.running = new RunningKeys({
      clock,
      peers,
      store,
      shards,
      hosted: this.#hosted,
      askTimeoutMs: runtimeOf(context.system).askTimeoutMs,
      kind: (name) => this.#kind(name),
      claimBlockingReason: (name, index) => this.#balancer.exclusive.get(name)?.blockingReason(index),
    });
    this.#incomingRequests = new IncomingRequests({
      peers,
      stored,
      shards,
      kinds: this.#kinds,
      balancer: this.#balancer,
      running: this.running,
      projections: this.#projections,
      reports: runtimeOf(context.system).reports,
    });
  }

  /** Joins the other nodes that use the store. */
  static async open(context: ShardedContext, node: EntityNode, store?: SharedStore): Promise<ShardedRouter> {
    if (store?.defect !== undefined) throw store.defect;
    const router = new ShardedRouter(context, node, store);
    try {
      await router.#storeAccess?.heartbeat.begin();
    } catch (error) {
      router.#peers.close();
      throw error;
    }
    router.#balancer.begin();
    if (store !== undefined && !router.#peers.isAlone) context.eventLoop.watchReplica();
    if (store?.inbox !== undefined) router.#startInboxReader(store.inbox);
    if (!router.#peers.isAlone) router.#ownersRegistration = context.showOwners(() => router.#readShardOwners());
    return router;
  }

  get name(): string {
    return this.#storeAccess?.store.name ?? "";
  }

  get isStored(): boolean {
    return this.#storeAccess !== undefined;
  }

  get store(): (ProjectionStore & CodeVersionStore & RunStore) | undefined {
    return this.#storeAccess?.store;
  }

  get shards(): readonly Shard[] {
    return this.#openShards().map(runningShard).filter((shard) => shard !== undefined);
  }

  get shardCount(): number {
    const stored = this.#hosted.values().filter((hosting) => !(hosting instanceof InMemoryKind));
    return stored.reduce((sum, { name }) => sum + this.#kind(name).own.open.length, 0);
  }

  get isCutOff(): boolean {
    const heartbeat = this.#storeAccess?.heartbeat;
    const peers = this.#peers;
    if (!heartbeat?.isLeaseExpired || peers.isAlone || heartbeat.liveNodes.size < 2) return false;
    return this.#kinds.keys().every((kind) => peers.hosts(kind).keys().every((node) => node === peers.self));
  }

  get stuckInInbox(): readonly StuckInInbox[] {
    return this.#inboxReader?.stuck ?? [];
  }

  get stuckShards(): number {
    return this.#balancer.postponedMoves.stuck;
  }

  now(): number {
    return this.#storeAccess?.heartbeat.now() ?? this.#context.clock.now();
  }

  host(hosting: Hosting): void {
    if (isHostedWorkflow(hosting)) {
      this.#storeAccess?.heartbeat.duplicates.guard(hosting.process.quarantine);
      this.#balancer.enableWorkStealing(hosting);
    }
    this.#host(hosting);
    this.#claims.expectTells(hosting.name, this.#kind(hosting.name));
  }

  hostInMemory(kind: InMemoryKind): void {
    this.#host(kind);
    if (this.#peers.isAlone) return;
    const host = { kind: this.#kind(kind.name), peers: this.#peers, clock: this.#context.clock };
    this.#singletonListWatches.push(watchSingletonLists(kind, host));
  }

  project(spec: ProjectionSpec): Projection {
    const closed = () => {
      this.#projections.delete(projection);
      spec.closed();
    };
    const { clock, emit } = this.#context;
    const options = { store: this.#storeAccess!.store, clock, emit, peers: this.#peers };
    const projection = new ShardedProjection({ ...spec, closed }, options);
    this.#projections.add(projection);
    const { own } = this.#kind(spec.kind);
    for (const index of own.open) {
      const shard = own.get(index);
      const running = runningShard(shard);
      if (running !== undefined) projection.add(index, running);
      // Wake a dormant shard. It adds the projections of its kind itself when it opens.
      else shard?.wake?.();
    }
    return projection;
  }

  to(entityId: string): Mailboxes {
    if (this.#isClosed) cutOff();
    const name = kindOf(entityId);
    const kind = this.#kind(name);
    return this.#isShutOut(name) ? forOwnActors(kind, this.#shutOut.has(name)) : kind;
  }

  operate(entityId: string, operation: Operation, options?: SendOptions): Promise<unknown> {
    if (this.#isClosed) cutOff();
    return this.#kind(kindOf(entityId)).operate(entityId, operation, options);
  }

  async sendersTo(entityId: string): Promise<readonly string[]> {
    return await this.#storeAccess?.store.sendersTo(entityId) ?? [];
  }

  anyEntityIdIn(shard: string): string | undefined {
    const index = Number(keyOf(shard));
    if (shard === "" || !(index < this.#shardsPerKind)) return undefined;
    let key = 0;
    while (shardOf(`${key}`, this.#shardsPerKind) !== index) key++;
    return entityIdOf(kindOf(shard), `${key}`);
  }

  shardOf(entityId: string): string {
    return entityIdOf(kindOf(entityId), `${shardOf(keyOf(entityId), this.#shardsPerKind)}`);
  }

  async keys(kind: string, range: KeyRange): Promise<readonly string[]> {
    if (!this.#isLeaving) await this.#storeAccess?.heartbeat.checkLease();
    return await this.#storeAccess?.store.keys(kind, range) ?? [];
  }

  inMemoryActors(kind: string): readonly LoadedActors[] | undefined {
    if (!(this.#hosted.get(kind) instanceof InMemoryKind)) return undefined;
    return this.#openShards(kind).filter((shard) => shard instanceof InMemoryShard).map(({ actors }) => actors);
  }

  hasSuccessor(kind: string): boolean {
    return this.#balancer.hasSuccessor(kind);
  }

  retire(): void {
    if (!this.#isLeaving) this.#balancer.retire();
  }

  /** Moves all shards to the other nodes, and shuts down. */
  close(): Promise<void> {
    return this.#closing ??= this.#close();
  }

  #startInboxReader(inbox: Inbox): void {
    const peers = this.#peers;
    this.#inboxReader = new InboxReader({
      context: this.#context,
      inbox,
      routes: this,
      hosted: this.#hosted,
      now: () => this.now(),
      isFirst: (kind) => this.#kind(kind).assignedNodes[0] === peers.self,
      isHostedElsewhere: (kind) => peers.hosts(kind).size > 0,
    });
  }

  /** Performs stages 2 to 6 of the shutdown sequence in `core/closing.ts`. */
  async #close(): Promise<void> {
    const { clock, deadline, eventLoop, feeds } = this.#context;
    this.#inboxReader?.close();
    for (const watch of this.#singletonListWatches) watch.cancel();
    const projections = [...this.#projections];
    const stopped = Promise.all(projections.map((projection) => projection[Symbol.asyncDispose]()));
    // Give projections a moment to finish while the actors still run. Slower ones are awaited after the moves.
    if (projections.length > 0) await waitAtMost(clock, PROJECTION_STOP_WAIT_MS, stopped);
    const retired = this.#balancer.retireInMemory(() => this.#shutOutDurableKinds());
    if (retired !== undefined) await retired;
    await this.#giveUpShards().finally(() => this.#balancer.end());
    if (this.#storeAccess !== undefined) {
      runtimeOf(this.#context.system).reports.outages?.flush(this.#storeAccess.store.name);
      await deadline.waitFor(this.#storeAccess.heartbeat.end(), { what: "the store" });
    }
    eventLoop.close();
    await deadline.waitFor(stopped, { what: "the store", isBusy: () => projections.some(({ isBusy }) => isBusy) });
    await deadline.limit("other nodes", (ms) => Promise.all(this.#kinds.values().map((kind) => kind.flush(ms))));
    feeds.close();
    this.#closeKinds();
    this.#peers.close();
  }

  /** Refuses calls from outside to the durable kinds that cannot move, and waits for their running handlers. */
  async #shutOutDurableKinds(): Promise<void> {
    if (this.#balancer.retiring.size === 0) return;
    for (const [name, hosting] of this.#hosted) {
      if (!(hosting instanceof InMemoryKind) && !this.hasSuccessor(name)) this.#shutOut.add(name);
    }
    const staying = this.shards.filter(({ kinds }) => kinds.keys().some((name) => this.#shutOut.has(name)));
    await Promise.all(staying.map(({ asyncTurns }) => asyncTurns.ended()));
  }

  /** Whether only this node's actors can reach a kind here; see `host/retiring.ts`. */
  #isShutOut(name: string): boolean {
    const { retiring } = this.#balancer;
    return retiring.size > 0 && (retiring.has(name) || this.#shutOut.has(name));
  }

  /** Releases all shards. Abandons the remaining ones if the store or their next owner is unresponsive. */
  async #giveUpShards(): Promise<void> {
    this.#isLeaving = true;
    this.#ownersRegistration?.[Symbol.dispose]();
    this.#shutOut.clear();
    for (const name of this.#hosted.keys()) if (!this.#balancer.retiring.has(name)) this.#peers.withdraw(name);
    const shards = () => this.#kinds.values().flatMap(({ own }) => own.all);
    const isBusy = (): boolean => {
      this.#watchNextOwners();
      return shards().some((shard) => shard.isBusy);
    };
    const what = "the store, or the next owner of a shard";
    if (await this.#context.deadline.waitFor(this.#balancer.leave(), { what, isBusy })) return;
    const cause = new Error(`close() has given up waiting for ${what}`);
    // Skip unopened shards, which have no actors, and whose release has already started.
    const remainingShards = [...shards()].filter((shard) => !isDormant(shard));
    for (const shard of remainingShards) runningShard(shard)?.gate.abandon(cause);
    this.#closeKinds();
    // Yield, so that actors that were only waiting for a commit stop normally instead of being abandoned.
    await this.#context.clock.yield();
    for (const { actors } of remainingShards) actors.abandon();
  }

  /**
   * Pings the nodes to which shards are forwarding messages. A node that responds counts as progress for the deadline
   * of `close()`, because it is handling those messages.
   */
  #watchNextOwners(): void {
    if (this.#storeAccess?.heartbeat.isFailing) return;
    const nextOwners = this.#kinds.values().flatMap(({ own }) =>
      own.all.flatMap(({ forwardingTo }) => forwardingTo ?? [])
    );
    for (const node of new Set(nextOwners)) {
      isResponsive(this.#peers, node).then((responds) => responds && this.#context.deadline.progressed());
    }
  }

  #closeKinds(): void {
    this.#isClosed = true;
    for (const kind of this.#kinds.values()) kind.close();
    this.running.close();
  }

  /** Closes these entities because another process, such as a replacement, has taken over the store. */
  #closeAfterTakeover(error: unknown): void {
    if (this.#isClosed) return;
    this.#context.emit({ kind: "closed", error });
    this.#closeKinds();
    this.close().catch(ignore("The entities are closed either way"));
  }

  #host(hosting: Hosting | InMemoryKind): void {
    const { name } = hosting;
    this.#hosted.set(name, hosting);
    this.#kind(name);
    if (hosting instanceof InMemoryKind) this.#balancer.hostExclusive(hosting);
    this.#peers.offer(name, versionOf(hosting));
    this.#balancer.updatePlacement(name);
  }

  /** Whether any node hosts a kind. If not, the shards are notified once a node does. */
  #isHosted(kind: string): boolean {
    if (this.#hosted.has(kind) || this.#kind(kind).assignedNodes.length > 0) return true;
    this.#awaitedKinds.add(kind);
    return false;
  }

  #kind(name: string): ShardedKind {
    let kind = this.#kinds.get(name);
    if (kind !== undefined) return kind;
    const { clock, system, emit } = this.#context;
    const peers = this.#peers;
    kind = new ShardedKind({
      name,
      shards: this.#shardsPerKind,
      clock,
      peers,
      emit,
      askTimeoutMs: runtimeOf(system).askTimeoutMs,
      reports: runtimeOf(system).reports,
      remoteAsks: this.#remoteAsks,
      takenCalls: this.#receivedCalls,
      hasStore: this.#storeAccess !== undefined,
      moveWaits: this.#moveWaits,
      storeProblem: () => this.#context.eventLoop.explain(this.#storeAccess?.store.trouble?.()),
      hosted: () => this.#awaitedKinds.delete(name) && this.shards.forEach((shard) => shard.hostedElsewhere(name)),
      isDurable: () => this.#hosted.has(name) && !(this.#hosted.get(name) instanceof InMemoryKind),
      isShutOut: () => this.#isShutOut(name),
      claimBlockingReason: (index) => this.#balancer.exclusive.get(name)?.blockingReason(index),
      claim: (index, takeOptions) => {
        const { retiring, retired } = this.#balancer;
        const claimsNoShards = (this.#isLeaving && !retiring.has(name)) || this.#isClosed || retired.has(name);
        const hosting = claimsNoShards ? undefined : this.#hosted.get(name);
        const taken = hosting && this.#claims.take(kind!, hosting, { index, ...takeOptions });
        if (!(hosting instanceof InMemoryKind)) return taken;
        return taken?.then((shard) => {
          if (shard instanceof InMemoryShard && retiring.has(name)) shard.actors.retire();
          return shard;
        });
      },
    });
    this.#kinds.set(name, kind);
    if (this.#isClosed) kind.close();
    kind.setHosts(this.#balancer.hostsOf(name));
    return kind;
  }

  /** The shard owners of all locally known kinds. Without a store, the placement is the ownership. */
  async #readShardOwners(): Promise<readonly ShardOwners[]> {
    const kinds = [...this.#kinds];
    const owned = await this.#storeAccess?.store.owned(kinds.map(([name]) => name));
    const byKind = Map.groupBy(owned ?? [], ({ kind }) => kind);
    return kinds.map(([kind, { assignedNodes }]) => {
      const owners = Array.from(
        { length: this.#shardsPerKind },
        (_, index) => owned === undefined ? assignedNodes[index] : undefined,
      );
      for (const { index, owner } of byKind.get(kind) ?? []) owners[index] = owner;
      return { kind, owners };
    });
  }

  /** The shards that are open here, of one kind or of all. */
  #openShards(name?: string): LocalShard[] {
    const kinds = name === undefined ? [...this.#kinds.values()] : [this.#kind(name)];
    return kinds.flatMap(({ own }) => own.indexes.map((index) => own.get(index))).filter((shard) =>
      shard !== undefined
    );
  }
}
