/**
 * A shard that this process owns. A store for one process is a single shard.
 * @module
 */

import type { Addr, SendOptions } from "../../addr.ts";
import type { Clock, ClockTimer } from "../../clock.ts";
import { Rejection } from "../../errors.ts";
import { CLASS_NAME, type Described, LABEL } from "../../internal/described.ts";
import { ignore } from "../../internal/ignore.ts";
import type { DurableProbe } from "../../internal/instrument.ts";
import { Semaphore } from "../../internal/semaphore.ts";
import { virtualTimes } from "../../internal/virtual_time.ts";
import type { AnyMessage } from "../../message.ts";
import type { SpawnOptions } from "../../options.ts";
import { SupervisorStrategy } from "../../supervision.ts";
import { type ActorSystem, runtimeOf } from "../../system.ts";
import { Delivery } from "../actor/delivery.ts";
import { type EntityHost, runEntity } from "../actor/entity_actor.ts";
import type { HostedKind } from "../actor/hosted_kind.ts";
import type { DurableEvent } from "../events.ts";
import { CROWD, CROWDED_IDLE_MS, DELIVERY_TIMEOUT_MS, HANDOVER_MS, HOUSEKEEPING_MS, TIMERS_MAX } from "../limits.ts";
import { type Claim, type DueTimer, isLastPage, type ShardStore } from "../store/store.ts";
import { AT_START, idOf, keyOf, kindOf, type TellRow, type Turn } from "../store/turn.ts";
import type { Operation } from "../workflow/ref.ts";
import { type WorkflowPlan, Workflows } from "../workflow/workflows.ts";
import { Backlog } from "./backlog.ts";
import { Gate, type Writer } from "./gate.ts";
import { closedError, LivingActors } from "./living_actors.ts";
import { type HistoryStore, type ProjectionPlan, RunningProjection } from "./projection.ts";
import type { Routes } from "./routes.ts";

/** A kind that this process hosts: a kind of durable actor, or of workflow. */
export type Hosting = HostedKind | WorkflowPlan;

/** What a shard of a shared store needs besides. */
export interface Sharing {
  /** The id of the shard in the store. */
  readonly id: string;
  /** The routes to the actors of all shards. */
  readonly routes: Routes;
  /** Limits the due timers of all shards of its kind together. */
  readonly dueTimers: Semaphore;
  /** Where projections read events. */
  readonly history: HistoryStore;
  /** Writes to the store for as long as this node has its lease. */
  readonly writer: Writer;
  /** Passes a message that this shard has accepted, and cannot handle any more, to its next owner. */
  readonly forward: EntityHost["again"];
  /** Gives up the claim, so that another node can take the shard. */
  readonly release: (claim: Claim) => Promise<void>;
}

/** What a shard needs. */
export interface ShardOptions {
  readonly system: ActorSystem;
  readonly clock: Clock;
  readonly store: ShardStore;
  readonly claim: Claim;
  readonly shared?: Sharing;
  /** Limits how many actors this process loads concurrently. */
  readonly recoveries: Semaphore;
  /** The time of the store, in ms since 1970. */
  readonly now: () => number;
  readonly emit: (event: DurableEvent) => void;
  /** Telemetry, if enabled. */
  readonly probe: DurableProbe | undefined;
  /** Nothing can be stored any more. */
  readonly closed: (cause: unknown) => void;
}

/** A cursor that sorts after all `AT_START` timers. */
const AFTER_STARTS: DueTimer = { dueAt: AT_START, stream: "\u{10ffff}", name: "", text: "" };

/** Runs everything that one claim covers: actors, their tells and timers, workflows and projections. */
export class Shard implements EntityHost {
  readonly store: ShardStore;
  readonly gate: Gate;
  /** See `LocalShard.forwards`. */
  readonly forwards = true;
  readonly clock: Clock;
  readonly recoveries: Semaphore;
  readonly now: () => number;
  readonly probe: DurableProbe | undefined;
  /** The routes to all actors, including those of other shards. */
  readonly routes: Routes;
  readonly kinds: Map<string, HostedKind> = new Map();
  readonly workflows: Map<string, Workflows> = new Map();
  readonly projections: Map<string, RunningProjection> = new Map();
  readonly actors: LivingActors = new LivingActors(
    (stream) => this.#start(stream),
    (stream) => this.kinds.get(kindOf(stream))!.loaded--,
  );
  readonly #options: ShardOptions;
  readonly #tells: Backlog<TellRow>;
  readonly #timers: Backlog<DueTimer>;
  /** The `AT_START` timers, which fire when a process starts hosting their kind. */
  readonly #starts: Backlog<DueTimer>;
  readonly #dueTimers: Semaphore;
  #nextTimer: { readonly at: number; readonly timer: ClockTimer } | undefined;
  #tidiedAt: number;
  #isLeaving = false;

  /** Creates a shard that this process has claimed. */
  constructor(options: ShardOptions) {
    const { store, clock, now, claim, emit, probe, shared } = options;
    const { kinds } = this;
    this.#options = options;
    this.store = store;
    this.clock = clock;
    this.recoveries = options.recoveries;
    this.now = now;
    this.probe = probe;
    this.routes = shared?.routes ?? { to: () => this.actors };
    // A node that takes many shards at once must not tidy them at once.
    this.#tidiedAt = shared === undefined ? -Infinity : now() - HOUSEKEEPING_MS / 2;
    this.gate = new Gate(shared?.writer ?? store, clock, claim, {
      writing: probe && (({ turns }) => {
        const startedAt = clock.now();
        return (commit) =>
          probe.committed(turns, clock.now() - startedAt, commit.kind === "stored" ? undefined : commit.kind);
      }),
      committed: ({ turns, actors }) => {
        emit({ kind: "committed", turns });
        this.#tidy();
        for (const { events } of actors.values()) if (events.length > 0) return this.#wakeProjections();
      },
      failed: ({ kind, error }) => emit({ kind: "not-stored", isRetried: kind !== "failed", error }),
      closed: (cause) => {
        // Another process may continue the workflows now.
        this.#closeWorkflows();
        options.closed(cause);
      },
    }, shared !== undefined);
    this.#tells = new Backlog<TellRow>({
      clock,
      read: (after) => store.tells(after),
      idOf,
      isOurs: ({ target }) => shared !== undefined || kinds.has(kindOf(target)),
      deliver: (tell) => this.#deliverTell(tell),
    });
    this.#dueTimers = shared?.dueTimers ?? new Semaphore(TIMERS_MAX);
    const timers = {
      clock,
      idOf: ({ stream, name, dueAt }: DueTimer) => `${dueAt} ${name}\0${stream}`,
      isOurs: ({ stream }: DueTimer) => kinds.has(kindOf(stream)),
      deliver: (timer: DueTimer) => this.#deliverTimer(timer),
    };
    this.#timers = new Backlog<DueTimer>({ ...timers, read: (after = AFTER_STARTS) => store.dueTimers(now(), after) });
    this.#starts = new Backlog<DueTimer>({ ...timers, read: (after) => store.dueTimers(AT_START, after) });
  }

  /** Continues under a new claim after an import. */
  imported(claim: Claim): void {
    this.gate.imported(claim);
    this.#deliverPending();
    this.#wakeProjections();
  }

  /** How many messages between actors and due timers are being delivered. */
  get deliveries(): number {
    return this.#tells.size + this.#timers.size;
  }

  /** Whether it accepts messages. */
  get isOpen(): boolean {
    return !this.#isLeaving && this.gate.closed === undefined;
  }

  /** Hosts a kind, and delivers its pending messages and timers. */
  host(hosting: Hosting): void {
    const { system, emit } = this.#options;
    if ("codes" in hosting) {
      // Each step has a timeout, so workflows use the system's shared timers.
      const workflows = new Workflows(hosting, this, runtimeOf(system).timers, emit);
      this.workflows.set(hosting.name, workflows);
      this.kinds.set(hosting.name, workflows.kind);
    } else this.kinds.set(hosting.name, hosting);
    this.#deliverPending();
  }

  /** Starts a projection of a hosted kind. */
  project({ name, kind, into, start, closed: stopped }: ProjectionPlan): RunningProjection {
    const { store, shared, clock, emit } = this.#options;
    const closed = () => {
      this.projections.delete(name);
      stopped();
    };
    const source = { kind: this.kinds.get(kind)!, store: shared?.history ?? store };
    const projection = new RunningProjection({ ...source, name, clock, into, start, emit, closed });
    this.projections.set(name, projection);
    return projection;
  }

  /** Runs an operation on a workflow. */
  async operate(stream: string, operation: Operation, options?: SendOptions): Promise<unknown> {
    const workflows = this.workflows.get(kindOf(stream));
    if (workflows === undefined) throw notWorkflowError(stream);
    return await workflows.operate(keyOf(stream), operation, options?.signal);
  }

  /** See {@linkcode EntityHost.again}. */
  again(stream: string, received: AnyMessage | Delivery, signal: AbortSignal): Promise<unknown> {
    const { shared } = this.#options;
    if (shared === undefined || this.gate.closed === undefined) {
      // The original sender has its own timeout.
      return this.actors.send(stream, received, { timeout: Infinity, signal });
    }
    // A tell or a step's result may rest on turns that the store has lost, so it goes back to its sender. Everybody who
    // sends to a workflow waits for the answer, and can send again.
    const isReturned = this.workflows.size > 0 || (received instanceof Delivery && received.origin.kind === "tell");
    return isReturned
      ? Promise.reject(closedError(stream, "its shard has moved"))
      : shared.forward(stream, received, signal);
  }

  /** See {@linkcode EntityHost.isClosing}. */
  get isClosing(): boolean {
    return this.actors.isClosed;
  }

  /** See {@linkcode EntityHost.notify}. */
  notify(stream: string, message: AnyMessage): void {
    this.actors.running(stream)?.doSend(message);
  }

  /** See {@linkcode EntityHost.stored}. */
  stored({ tells, timers }: Turn, position: number): void {
    if (tells !== undefined) this.#tells.add(tells.map((tell, n) => ({ ...tell, position, n })));
    if (timers === undefined) return;
    for (const timer of timers.values()) if (timer !== undefined && timer.dueAt !== AT_START) this.#wakeAt(timer.dueAt);
  }

  /** See {@linkcode EntityHost.unreadable}. */
  unreadable(stream: string, what: string, error: unknown): void {
    this.#options.emit({ kind: "unreadable", entity: kindOf(stream), key: keyOf(stream), what, error });
  }

  /** Stops projections and workflows, drains the actors, stores their changes, and releases a shared shard. */
  async close(): Promise<void> {
    this.#isLeaving = true;
    const stopped = this.stopProjections();
    // A slow consumer must not keep the actors of a shared shard from their next owner.
    if (this.#options.shared === undefined) await stopped;
    this.#closeWorkflows();
    this.#nextTimer?.timer.cancel();
    this.#tells.close();
    this.#timers.close();
    this.#starts.close();
    await this.actors.close(this.#options.system);
    await this.gate.idle();
    // A shard that was lost has been released.
    if (this.gate.closed !== undefined) return;
    this.gate.close(new Error("The entities are closed"));
    await this.#options.shared?.release(this.gate.claim);
  }

  /** Starts no further batch of a projection, and resolves when the current ones are done. */
  async stopProjections(): Promise<void> {
    await Promise.all([...this.projections.values()].map((projection) => projection[Symbol.asyncDispose]()));
  }

  #closeWorkflows(): void {
    for (const workflows of this.workflows.values()) workflows.close();
  }

  #wakeProjections(): void {
    for (const projection of this.projections.values()) projection.wake();
  }

  #deliverPending(): void {
    this.#starts.restart();
    this.#tells.restart();
    this.#scanTimers();
  }

  /** Removes expired data periodically. Commits trigger this, because a timer would keep an idle process alive. */
  #tidy(): void {
    const now = this.now();
    if (now - this.#tidiedAt < HOUSEKEEPING_MS) return;
    this.#tidiedAt = now;
    this.store.tidy(now).catch(ignore("The next round removes what this one could not"));
  }

  #start(stream: string): Addr<AnyMessage> {
    const { system } = this.#options;
    const kind = this.kinds.get(kindOf(stream));
    if (kind === undefined) throw closedError(stream, `"${kindOf(stream)}" is not hosted here`);
    const isCrowded = this.actors.size >= CROWD && kind.idleTimeout !== Infinity;
    const options: SpawnOptions<AnyMessage> & Described = {
      strategy: SupervisorStrategy.resume,
      idleTimeout: isCrowded ? Math.min(kind.idleTimeout, CROWDED_IDLE_MS) : kind.idleTimeout,
      ...this.#options.shared && { stopTimeout: HANDOVER_MS },
      [LABEL]: stream,
      [CLASS_NAME]: kind.className,
    };
    // Its handlers are those of the durable actor, which the types do not know.
    const addr: Addr<AnyMessage> = system.spawn<AnyMessage>(() => runEntity(this, kind, stream) as never, options);
    kind.loaded++;
    return addr;
  }

  async #deliverTell({ target, text, position, n }: TellRow): Promise<void> {
    const { shared } = this.#options;
    const id = shared === undefined ? { position, n } : { shard: shared.id, position, n };
    // A remote delivery times out and is retried, so that it does not block others in the backlog.
    const timeout = shared === undefined ? Infinity : DELIVERY_TIMEOUT_MS;
    try {
      await this.routes.to(target).send(target, new Delivery(JSON.parse(text), { kind: "tell", id }), { timeout });
    } catch (error) {
      this.#deliveryFailed(error);
    }
  }

  async #deliverTimer(timer: DueTimer): Promise<void> {
    const { stream, text } = timer;
    const queued = this.#dueTimers.acquire();
    if (queued !== undefined) await queued;
    try {
      await this.actors.send(stream, new Delivery(JSON.parse(text), { kind: "timer", timer }), { timeout: Infinity });
      await this.kinds.get(kindOf(stream))?.timerPassed?.(stream);
    } catch (error) {
      this.#deliveryFailed(error);
    } finally {
      this.#dueTimers.release();
    }
  }

  /** A `Rejection` counts as handled. Other errors are rethrown, so that the backlog retries. */
  #deliveryFailed(error: unknown): void {
    if (error instanceof Rejection) return;
    if (!this.actors.isClosed) this.probe?.deliveredAgain();
    throw error;
  }

  /** Schedules a scan for due timers, unless an earlier one is scheduled. */
  #wakeAt(at: number): void {
    if (this.actors.isClosed || (this.#nextTimer !== undefined && this.#nextTimer.at <= at)) return;
    this.#nextTimer?.timer.cancel();
    const delayMs = Math.max(0, at - this.now());
    const wake = (): void => {
      this.#nextTimer = undefined;
      this.#scanTimers();
    };
    const timer = virtualTimes.get(this.clock)?.scheduleOptional(delayMs, wake, () => this.#hasTimerToWaitFor()) ??
      this.clock.schedule(delayMs, wake);
    this.#nextTimer = { at, timer };
  }

  /** For tests: whether a stored timer of a hosted kind does more than remove the history of an ended workflow. */
  async #hasTimerToWaitFor(): Promise<boolean> {
    const matters = ({ stream, name }: DueTimer): boolean =>
      this.kinds.has(kindOf(stream)) && !(name === "forget" && this.workflows.has(kindOf(stream)));
    for (let after = AFTER_STARTS;;) {
      const page = await this.store.dueTimers(Number.MAX_SAFE_INTEGER, after);
      if (page.some(matters)) return true;
      if (isLastPage(page)) return false;
      after = page.at(-1)!;
    }
  }

  /** Each of the two reads the clock. In the other order, neither would find a timer that became due between them. */
  #scanTimers(): void {
    this.#awaitTimer();
    this.#timers.restart();
  }

  #awaitTimer(): void {
    this.store.nextTimerAt(this.now()).then(
      (at) => at !== undefined && this.#wakeAt(at),
      // Store errors are reported through commits. The read is retried, so that no timer is missed.
      () => this.#wakeAt(this.now() + 1_000),
    );
  }
}

/** The error for a workflow operation on an actor. */
export function notWorkflowError(stream: string): TypeError {
  return new TypeError(`Cannot use /${stream} as a workflow: "${kindOf(stream)}" is hosted as a kind of actor`);
}
