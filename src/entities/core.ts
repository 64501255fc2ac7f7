/**
 * The implementation behind `Entities`: the registry of hosted kinds, and the services that they share. Hot reload is
 * handled above it, in `routes.ts`.
 * @module
 */

import type { SendOptions } from "../actor/addr.ts";
import { CinemaError } from "../actor/errors/errors.ts";
import { checkNumber } from "../base/options/check_number.ts";
import { boundToContext } from "../base/platform/async_context.ts";
import { refuseUnknown } from "../base/options/check_options.ts";
import { ENTITIES_CLOSED } from "../actor/runtime/reporting/disposal.ts";
import { waitAtMost } from "../base/waiting/delay.ts";
import { ignore } from "../base/waiting/ignore.ts";
import type { AnyMessage } from "../actor/message.ts";
import { type ActorSystem, runtimeOf } from "../actor/system.ts";
import type { AnyDurable } from "../durable/actor/durable_actor.ts";
import { HostedKind, type HostOptions } from "../durable/actor/hosted_kind.ts";
import { LoadShedder } from "../durable/actor/load_shedder.ts";
import { RowBudget } from "../durable/collection/row_budget.ts";
import type { DurableEvent } from "../keyed/events.ts";
import { checkKey, checkKindName, isWorkflow, type Kind } from "../keyed/kind.ts";
import { KNOWN_OPTIONS } from "../keyed/known_options.ts";
import { PAGE_ROWS } from "../keyed/limits.ts";
import { FeedSubscriptions } from "../durable/feed/feed_subscriptions.ts";
import type { Push } from "../durable/feed/protocol.ts";
import { BuiltIns } from "../durable/shard/built_ins.ts";
import { CloseDeadline } from "../keyed/close_deadline.ts";
import { EventLoop } from "../keyed/event_loop.ts";
import type { EntityRouter } from "../durable/shard/entity_router.ts";
import type { RunningKey } from "../keyed/router.ts";
import { loadedKeys } from "../keyed/actors/loaded_keys.ts";
import { type AnyActor, InMemoryKind, type InMemoryOptions } from "../keyed/actors/in_memory_kind.ts";
import { LoadPacer } from "../durable/memory/load_pacer.ts";
import { LocalRouter } from "../durable/shard/local_router.ts";
import type { Projection, ProjectionSpec } from "../durable/projection/projection.ts";
import { ProjectionGaps } from "../durable/projection/projection_gaps.ts";
import { SuspectLog } from "../durable/crashes/suspect_log.ts";
import { WorkCounts } from "../durable/shard/work_counts.ts";
import { forwardersOf } from "../durable/inbox/forwarder.ts";
import { IndexQuery, type ListedActor } from "../durable/index/query.ts";
import type { IndexRange } from "../durable/index/range.ts";
import { configureQueue } from "../workflow/queue/client.ts";
import { QUEUES } from "../workflow/queue/queue_actor.ts";
import { troublesOf } from "../durable/repair/deliveries.ts";
import type { Trouble } from "../durable/repair/inspector.ts";
import { SCHEDULES } from "../workflow/schedule/scheduler.ts";
import { type LeasedContext, LeasedRouter } from "../durable/ownership/leased_router.ts";
import type { EntityNode } from "../sharding/protocol/peers.ts";
import { Relay } from "../durable/relay.ts";
import { ShardedRouter } from "../sharding/sharded_router.ts";
import { backendOf, type Store, type StoredProjection } from "../store/store.ts";
import { UNKNOWN_VERSION } from "../store/turn.ts";
import { entityIdOf, keyOf } from "../keyed/entity_id.ts";
import { markSubclassesStale } from "../keyed/value/rejections.ts";
import { codeAndOptions } from "../workflow/api/declare.ts";
import { describeWithCauses } from "../durable/repair/causes.ts";
import type { WorkflowOptions } from "../workflow/api/kind.ts";
import type { CallQueues } from "../workflow/client/call_queues.ts";
import { WorkflowList } from "../workflow/index/list.ts";
import { OUTPUTS } from "../workflow/output/actor.ts";
import { warnOfUnorderedVersions } from "../workflow/history/versions.ts";
import { HostedWorkflowKind } from "../workflow/run/hosted_workflow_kind.ts";
import { workflowsIn } from "../workflow/run/workflows_in.ts";
import { WorkflowProcess } from "../workflow/steps/process.ts";
import { closeInStages, type ShutdownOptions } from "./keyed/closing.ts";
import { EntitiesView, type Hosted } from "./inspection/entities_view.ts";
import { featuresOf } from "./features.ts";
import { durableStoresOf } from "./inspection/inspection.ts";
import { CACHE_LENGTH } from "./limits.ts";
import { EventReporter } from "./keyed/reporter.ts";
import { findRunning, listRunning } from "./keyed/running.ts";

/** Options for {@linkcode Entities.open} with a system. */
export interface EntitiesOptions {
  /**
   * The store for durable actors and workflows. Closing the entities does not close it. Without a store, only in-memory
   * actors can be hosted, which lose their state when they are unloaded.
   *
   * @default {no store, so only `hostInMemory` works}
   */
  readonly store?: Store | undefined;
  /**
   * The cluster node through which this process shares the actors with other processes. Nodes that share a store divide
   * its actors among themselves, and each can reach all of them. A node can have one `Entities` with a store, and one
   * without.
   *
   * @default {no node, so all actors run in this process}
   */
  readonly node?: EntityNode | undefined;
  /**
   * Whether to take the store over if another process is using it without a node, so that the other process's entities
   * close. Set it to `false` in a script that must not stop a running service: `open` then throws a `StoreError` with
   * the reason `"locked"`. A killed process counts as running for 10 s. The option has no effect with a `node`.
   *
   * @default {true}
   */
  readonly takeOver?: boolean | undefined;
  /**
   * The approximate size of the row cache that all collections share, in bytes. Text outside Latin-1 uses up to twice
   * as much. Rows that are being read or written are not counted.
   *
   * @default {67_108_864}
   */
  readonly cacheSize?: number | undefined;
}

/** Options for {@linkcode Entities.keys} and {@linkcode Entities.running}. */
export interface KeysOptions {
  /**
   * Lists only keys that begin with this string.
   *
   * @default {""}
   */
  readonly prefix?: string;
  /**
   * Lists only keys after this one in code point order, such as the last key of the previous page.
   *
   * @default {from the first key}
   */
  readonly after?: string | undefined;
  /**
   * The maximum number of keys.
   *
   * @default {Infinity}
   */
  readonly limit?: number;
}

/** The arguments of {@linkcode Entities.project}. */
export interface ProjectionArgs extends Pick<ProjectionSpec, "name" | "into"> {
  readonly kind: Kind;
  readonly state: abstract new (...args: never) => object;
}

/**
 * Runs kinds on one system, store and node. The methods that mirror {@linkcode Entities} are documented there. The
 * caller may be another copy of this library, so any logic that depends on class identity belongs here.
 */
export class EntitiesCore {
  readonly system: ActorSystem;
  readonly store: Store | undefined;
  readonly node: EntityNode | undefined;
  /** Whether other nodes may host kinds that this process does not. */
  readonly isClustered: boolean;
  /** The kinds that this process hosts. */
  readonly hosted: Map<string, Hosted> = new Map();
  readonly projections: Map<string, Projection> = new Map();
  readonly workload: LoadShedder = new LoadShedder();
  readonly counts: WorkCounts = new WorkCounts();
  /** The queues in which workflow calls wait to be sent; see `CallHost.pacing`. Closing flushes their large calls. */
  readonly pacing: Set<CallQueues> = new Set();
  readonly relay: Relay = new Relay();
  readonly view: EntitiesView = new EntitiesView(this);
  readonly eventLoop: EventLoop;
  readonly reporter: EventReporter;
  readonly feeds: FeedSubscriptions;
  readonly builtIns: BuiltIns;
  readonly deadline: CloseDeadline;
  /** The writes that record each hosted kind's code version in the store. */
  readonly recordings: Promise<void>[] = [];
  /** Locates and runs the actors. It is set by `open`. Other copies of the library read it under the name `home`. */
  home!: EntityRouter;
  /** How far the program's ordinary actors have got in the first stage of `close`. */
  ownActors: "finishing" | "finished" | "unfinished" = "finished";
  readonly #context: LeasedContext;
  readonly #workflowProcess: WorkflowProcess;
  #closing: Promise<void> | undefined;
  /**
   * Set once `close` has stopped waiting for steps. Until then, built-in kinds can still be hosted, because a running
   * step may need one.
   */
  #hasStoppedSteps = false;
  #hasLostStore = false;

  private constructor(system: ActorSystem, { node, store, cacheSize = CACHE_LENGTH }: EntitiesOptions) {
    const rowBudget = new RowBudget(checkNumber("cacheSize", cacheSize, { orInfinity: true }));
    // A hot reload may have replaced the program's classes since earlier entities were opened, so the subclasses that
    // were recorded then may be outdated.
    markSubclassesStale();
    this.system = system;
    this.store = store;
    this.node = node;
    this.deadline = new CloseDeadline(system.clock);
    this.eventLoop = new EventLoop(system.clock);
    this.#workflowProcess = new WorkflowProcess(this.eventLoop);
    this.isClustered = node !== undefined;
    const { isClustered, hosted, emit } = this;
    this.feeds = new FeedSubscriptions({ system, isClustered, hosted, emit, home: () => this.home });
    const probe = runtimeOf(system).instrument?.durable(this.view);
    this.reporter = new EventReporter(system, probe, () => this.home.name);
    const builtIns = [OUTPUTS, QUEUES, SCHEDULES, forwardersOf(() => this.home.shards)];
    this.builtIns = new BuiltIns(builtIns, (name) => hosted.has(name), (kind) => {
      if (this.#hasStoppedSteps) return;
      const hosting = kind.host(this.#context);
      hosted.set(kind.name, hosting);
      this.home.host(hosting);
    });
    this.#context = {
      system,
      clock: system.clock,
      emit,
      probe,
      messageVersion: (kind) => this.#messageVersion(kind),
      workload: this.workload,
      counts: this.counts,
      loads: new LoadPacer(runtimeOf(system).scheduler),
      eventLoop: this.eventLoop,
      deadline: this.deadline,
      rowBudget,
      suspectLog: new SuspectLog(system.clock),
      builtIns: this.builtIns,
      features: featuresOf(this.feeds.publisher, () => this.home, system.clock),
      feeds: this.feeds,
      relay: this.relay,
      services: {
        connect: (peers) => this.feeds.publisher.peers = this.relay.peers = peers,
        receive: (request, call) => this.relay.receive(request, call),
        pushed: (push) => this.feeds.publisher.receive(push as Push),
        nodesChanged: () => this.feeds.nodesChanged(),
      },
      showOwners: (read) => durableStoresOf(system).addSharded(read),
    };
  }

  static async open(system: ActorSystem, options: EntitiesOptions): Promise<EntitiesCore> {
    const core = new EntitiesCore(system, options);
    core.home = await openRouter(core.#context, options);
    return core;
  }

  /** Whether `close` was called. */
  get isClosing(): boolean {
    return this.#closing !== undefined;
  }

  /** Whether `close` was called, or the store is permanently lost. */
  get isClosed(): boolean {
    return this.isClosing || this.#hasLostStore;
  }

  /** Reports an event. */
  readonly emit = (event: DurableEvent): void => {
    if (event.kind === "committed") this.view.committed(event.turns);
    if (event.kind === "committed" || event.kind === "shard-given-up") this.deadline.progressed();
    if ("error" in event) this.eventLoop.explain(event.error);
    if (event.kind === "closed") {
      this.#hasLostStore = true;
      // Do not report the loss of the store during an orderly shutdown, which needs no attention from an operator.
      if (this.isClosing) return;
      this.feeds.fail(event.error);
    }
    this.view.troubles.recordEvent(event);
    this.reporter.emit(event);
  };

  /** Whether a kind is hosted here, or may be on another node. */
  reaches(kind: string): boolean {
    return this.isClustered || this.hosted.has(kind);
  }

  host(kind: Kind, first?: unknown, second?: unknown): void {
    this.checkOpen("host a kind");
    const [code, options] = codeAndOptions(kind, first, second);
    const { name } = kind;
    if (this.hosted.has(name)) throw hostedTwiceError(name);
    if (!this.home.isStored) {
      const remedy = "open the entities with a store, or use hostInMemory() for ordinary actors";
      throw new TypeError(`Cannot host "${name}" without a store, because its state would be lost: ${remedy}`);
    }
    // The overloads of `Entities.host` have checked the types.
    const hosting = isWorkflow(kind)
      ? new HostedWorkflowKind(
        name,
        code as never,
        options as WorkflowOptions<unknown, unknown, AnyMessage>,
        this.#workflowProcess,
      )
      : new HostedKind(name, code as () => AnyDurable, options as HostOptions);
    const limits = hosting instanceof HostedKind ? undefined : hosting.admission.limits;
    if (limits !== undefined) {
      this.builtIns.need(QUEUES);
      configureQueue(this.home, name, limits);
    }
    this.hosted.set(name, hosting);
    if (hosting instanceof HostedKind) {
      // Record the code version now, even if it never loads an actor, because the recorded versions determine which
      // defaults actors get.
      const recorded = hosting.codeVersions.recordIn(this.home.store!).catch(
        ignore("The first load retries, and reports"),
      );
      this.recordings.push(recorded);
    } else if (this.isClustered && hosting.codes.mayLoseRank) warnOfUnorderedVersions(name);
    this.home.host(hosting);
  }

  hostInMemory(kind: Kind, make: (key: string) => AnyActor, options: InMemoryOptions<AnyMessage>): void {
    this.checkOpen("host a kind");
    if (this.hosted.has(kind.name)) throw hostedTwiceError(kind.name);
    const hosting = new InMemoryKind(kind.name, make, options);
    this.hosted.set(kind.name, hosting);
    this.home.hostInMemory(hosting);
  }

  /** Hosts the built-in kind that stores workflow output, if this process hosts `kind`. */
  needOutputs(kind: string): void {
    if (this.hosted.has(kind)) this.builtIns.need(OUTPUTS);
  }

  /** Hosts the built-in kind that runs schedules. Throws if `kind` cannot be scheduled. */
  needSchedules(kind: Kind): void {
    this.checkOpen("reach a schedule");
    if (!isWorkflow(kind) || !this.home.isStored) {
      throw new TypeError(`Cannot schedule "${kind.name}": a schedule needs a kind of workflow, and a store`);
    }
    if (!this.reaches(kind.name)) throw new TypeError(`Cannot schedule "${kind.name}": host it first`);
    this.builtIns.need(SCHEDULES);
  }

  async *keys(kind: Kind, options: KeysOptions): AsyncIterableIterator<string> {
    const { prefix = "", limit = Infinity } = options;
    if (!(limit >= 0)) throw new RangeError(`Cannot list ${limit} keys: the limit must be a number >= 0`);
    let { after } = options;
    if (this.home.inMemoryActors(kind.name) !== undefined) {
      const shards = () => this.home.inMemoryActors(kind.name) ?? [];
      return yield* loadedKeys(shards, { prefix, after, limit }, this.system.clock);
    }
    for (let left = limit; left > 0;) {
      const pageLimit = Math.min(left, PAGE_ROWS);
      const page = await this.home.keys(kind.name, { prefix, after, limit: pageLimit });
      yield* page;
      if (page.length < pageLimit) return;
      after = page.at(-1);
      left -= page.length;
    }
  }

  running(kind: Kind, options: KeysOptions & SendOptions): AsyncIterableIterator<RunningKey> {
    return listRunning(this, kind, options);
  }

  locate(kind: Kind, key: string, options: SendOptions): Promise<RunningKey | undefined> {
    return findRunning(this, kind, key, options);
  }

  async *schedules(kind: Kind, options: KeysOptions): AsyncIterableIterator<string> {
    refuseUnknown(KNOWN_OPTIONS.schedules, options);
    const { prefix = "", after } = options;
    const range = {
      prefix: entityIdOf(kind.name, prefix),
      after: after === undefined ? after : entityIdOf(kind.name, after),
    };
    for await (const key of this.keys(SCHEDULES, { ...options, ...range })) yield keyOf(key);
  }

  listOf(kind: Kind): WorkflowList {
    const name = checkKindName(kind?.name);
    const hosted = this.hosted.get(name);
    if (hosted instanceof HostedKind || hosted instanceof InMemoryKind) {
      throw new TypeError(
        `Cannot list "${name}", which is a kind of actors, not of workflows: use keys(), or pass an index`,
      );
    }
    return new WorkflowList(name, this.system.clock, () => {
      this.checkOpen("list workflows");
      if (this.home.store !== undefined) return this.home.store;
      throw new TypeError(`Cannot list "${name}" without a store: open the entities with one`);
    });
  }

  async *listActors(kind: Kind, range: IndexRange): AsyncIterableIterator<ListedActor> {
    yield* this.query(kind, range).list();
  }

  query(kind: Kind, range: IndexRange): IndexQuery {
    const name = checkKindName(kind?.name);
    const hosted = this.hosted.get(name);
    if (isWorkflow(kind) || !this.home.isStored || (hosted !== undefined && !(hosted instanceof HostedKind))) {
      throw new TypeError(`Cannot list "${name}" by an index: only a kind of durable actors has indexes`);
    }
    if (!this.reaches(name)) throw new TypeError(`Cannot list "${name}" by an index: host it first`);
    const home = (): EntityRouter => {
      this.checkOpen("read an index");
      return this.home;
    };
    return new IndexQuery(name, range, { clock: this.system.clock, home, hosted });
  }

  *held(kind: Kind): IterableIterator<{ readonly key: string; readonly error: string }> {
    for (const shard of this.home.shards) yield* workflowsIn(shard).get(kind.name)?.overview.heldWorkflows() ?? [];
  }

  *troubles(): IterableIterator<Trouble> {
    for (const shard of this.home.shards) yield* troublesOf(shard);
    for (const { entity, key, source, messageType, tries, error } of this.home.stuckInInbox ?? []) {
      yield { entity, key, source, messageType, tries, error: describeWithCauses(error) };
    }
  }

  project({ name, kind, state, into }: ProjectionArgs): Projection {
    this.checkOpen("start a projection");
    const hosted = this.hosted.get(kind.name);
    if (hosted === undefined) throw new TypeError(`Cannot project "${kind.name}": host it first`);
    if (!("initial" in hosted && hosted.initial.sample instanceof state)) {
      throw new TypeError(`Cannot project "${kind.name}": its state is not an instance of ${state.name}`);
    }
    checkKey(name);
    if (this.projections.has(name)) {
      throw new TypeError(`Cannot start the projection "${name}" twice: dispose of the running one first`);
    }
    const slices = this.eventLoop.slices.projections;
    // Bind the consumer to this call's async context, instead of that of whichever request opens a shard.
    const consume = boundToContext(into);
    const projection = this.home.project({
      name,
      kind: kind.name,
      into: (events, context) => slices.wait(name)?.then(() => consume(events, context)) ?? consume(events, context),
      start: new ProjectionGaps(this.home.store!, name, hosted, this.emit),
      closed: () => this.projections.delete(name),
    });
    this.projections.set(name, projection);
    return projection;
  }

  async storedProjections(): Promise<readonly StoredProjection[]> {
    this.checkOpen("list the projections");
    return await this.home.store?.projections() ?? [];
  }

  async retireProjection(name: string): Promise<boolean> {
    this.checkOpen("retire a projection");
    const running = this.projections.get(checkKey(name));
    await running?.[Symbol.asyncDispose]();
    const store = this.home.store;
    const isStored = (await store?.projections())?.some((stored) => stored.name === name) ?? false;
    await store?.forgetCursor(name);
    return isStored || running !== undefined;
  }

  checkInspectable(kind: Kind): void {
    this.checkOpen("inspect an actor");
    if (!this.home.isStored || this.hosted.get(kind.name) instanceof InMemoryKind) {
      throw new TypeError(`Cannot inspect "${kind.name}": its actors live in memory, and nothing of them is stored`);
    }
  }

  checkOpen(action: string): void {
    if (this.isClosing && this.ownActors !== "finishing") throw new CinemaError(`Cannot ${action}: ${ENTITIES_CLOSED}`);
  }

  close(options: ShutdownOptions): Promise<void> {
    return this.#closing ??= closeInStages(this, options);
  }

  /** Waits for the running steps of workflows, and starts no new steps. */
  async drainSteps(timeoutMs: number): Promise<void> {
    this.#workflowProcess.isDraining = true;
    const kinds = this.home.shards.flatMap((shard) => [...workflowsIn(shard).values()]);
    await waitAtMost(this.system.clock, timeoutMs, Promise.all(kinds.map((workflows) => workflows.drain())));
  }

  /** Marks the end of the grace period for steps. The shards abort any steps that are still running. */
  stopSteps(): void {
    this.#workflowProcess.isClosedAtOnce = !this.#workflowProcess.isDraining;
    this.#hasStoppedSteps = true;
  }

  /** Closes the event stream, and stops reporting metrics. */
  stopReporting(): void {
    this.reporter.events.close();
    this.view.hide();
    this.#context.probe?.closed();
  }

  /**
   * The schema version to store with a message. It is unknown if the kind, and so its migrations, is not hosted here.
   */
  #messageVersion(kind: string): number {
    const hosting = this.hosted.get(kind);
    return hosting instanceof HostedKind ? hosting.messages.version : UNKNOWN_VERSION;
  }
}

function hostedTwiceError(kind: string): TypeError {
  return new TypeError(
    `Cannot host "${kind}" twice. If hot reload has run this code again, host the kind in the module that calls ` +
      "Entities.open(pathOrUrl), and do not keep the entities on globalThis",
  );
}

async function openRouter(context: LeasedContext, options: EntitiesOptions): Promise<EntityRouter> {
  const { store, node, takeOver = true } = options;
  if (store === undefined) {
    return await (node === undefined ? LocalRouter.open(context) : ShardedRouter.open(context, node));
  }
  const { name, exclusive, shared } = backendOf(store);
  if (node === undefined && exclusive !== undefined) return await LocalRouter.open(context, exclusive, takeOver);
  const backend = shared?.(context.clock);
  if (backend !== undefined) return await LeasedRouter.join(context, backend, { node, takeOver });
  throw new TypeError(
    `Cannot share ${name} with other nodes, because each would have its own data: use a PostgresStore, or omit the node`,
  );
}
