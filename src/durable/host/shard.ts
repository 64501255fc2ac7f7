/**
 * The durable actors of one shard. Starts them on demand, unloads idle ones, and delivers their tells and timers. A
 * single-process store is one shard.
 * @module
 */

import type { Addr, SendOptions, SendResult, TrySendResult } from "../../addr.ts";
import type { Clock, ClockTimer } from "../../clock.ts";
import { Rejection } from "../../errors.ts";
import { CLASS_NAME, type Described, LABEL } from "../../internal/described.ts";
import type { DurableProbe } from "../../internal/instrument.ts";
import { Semaphore } from "../../internal/semaphore.ts";
import type { AnyMessage } from "../../message.ts";
import type { SpawnOptions } from "../../options.ts";
import { SupervisorStrategy } from "../../supervision.ts";
import type { ActorSystem } from "../../system.ts";
import { Delivery } from "../actor/delivery.ts";
import { type EntityHost, runEntity } from "../actor/entity_actor.ts";
import type { HostedKind } from "../actor/hosted_kind.ts";
import type { DurableEvent } from "../events.ts";
import { CROWD, CROWDED_IDLE_MS, DELIVERY_TIMEOUT_MS, TIMERS_MAX } from "../limits.ts";
import type { Claim, DueTimer, ShardStore } from "../store/store.ts";
import { AT_START, idOf, keyOf, kindOf, type TellRow, type Turn } from "../store/turn.ts";
import { Backlog } from "./backlog.ts";
import { Gate } from "./gate.ts";
import { closedError, type KeyedSendOptions, LivingActors } from "./living_actors.ts";
import type { Routes } from "./routes.ts";

/** What a shard needs. */
export interface ShardOptions {
  readonly system: ActorSystem;
  readonly clock: Clock;
  readonly store: ShardStore;
  readonly claim: Claim;
  /** Only with a shared store: the id of this shard, the routes to others, and its kind's limit on due timers. */
  readonly shared?: { readonly id: string; readonly routes: Routes; readonly dueTimers: Semaphore };
  /** Limits how many actors this process loads concurrently. */
  readonly recoveries: Semaphore;
  /** The time of the store, in ms since 1970. */
  readonly now: () => number;
  /** The kinds that this process hosts. */
  readonly kinds: ReadonlyMap<string, HostedKind>;
  readonly emit: (event: DurableEvent) => void;
  /** Telemetry, if enabled. */
  readonly probe: DurableProbe | undefined;
  /** A commit was stored. */
  readonly committed: () => void;
  /** A commit with events was stored. */
  readonly happened: () => void;
  /** Nothing can be stored any more. */
  readonly closed: (cause: unknown) => void;
}

/** A cursor that sorts after all `AT_START` timers. */
const AFTER_STARTS: DueTimer = { dueAt: AT_START, stream: "\u{10ffff}", name: "", text: "" };

/** See the module. */
export class Shard implements EntityHost, Routes {
  readonly store: ShardStore;
  readonly gate: Gate;
  readonly clock: Clock;
  readonly recoveries: Semaphore;
  readonly now: () => number;
  readonly probe: DurableProbe | undefined;
  readonly #options: ShardOptions;
  readonly #actors: LivingActors = new LivingActors(
    (stream) => this.#start(stream),
    (stream) => this.#options.kinds.get(kindOf(stream))!.loaded--,
  );
  readonly #tells: Backlog<TellRow>;
  readonly #timers: Backlog<DueTimer>;
  /** The `AT_START` timers, which fire when a process starts hosting their kind. */
  readonly #starts: Backlog<DueTimer>;
  readonly #dueTimers: Semaphore;
  #nextTimer: { readonly at: number; readonly timer: ClockTimer } | undefined;

  /** Creates a shard that this process has claimed. */
  constructor(options: ShardOptions) {
    const { store, clock, now, claim, emit, kinds, probe } = options;
    this.#options = options;
    this.store = store;
    this.clock = clock;
    this.recoveries = options.recoveries;
    this.now = now;
    this.probe = probe;
    this.gate = new Gate(store, clock, claim, {
      writing: probe && (({ turns }) => {
        const startedAt = clock.now();
        return (commit) =>
          probe.committed(turns, clock.now() - startedAt, commit.kind === "stored" ? undefined : commit.kind);
      }),
      committed: ({ turns, actors }) => {
        emit({ kind: "committed", turns });
        options.committed();
        for (const { events } of actors.values()) if (events.length > 0) return options.happened();
      },
      failed: ({ kind, error }) => emit({ kind: "not-stored", isRetried: kind !== "failed", error }),
      closed: options.closed,
    }, options.shared !== undefined);
    this.#tells = new Backlog<TellRow>({
      clock,
      read: (after) => store.tells(after),
      idOf,
      isOurs: ({ target }) => options.shared !== undefined || kinds.has(kindOf(target)),
      deliver: (tell) => this.#deliverTell(tell),
    });
    this.#dueTimers = options.shared?.dueTimers ?? new Semaphore(TIMERS_MAX);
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
    this.begin();
    this.#options.happened();
  }

  /** The routes to all actors, including those of other shards. */
  get routes(): Routes {
    return this.#options.shared?.routes ?? this;
  }

  /** How many actors are in memory. */
  get size(): number {
    return this.#actors.size;
  }

  /** How many messages between actors and due timers are being delivered. */
  get deliveries(): number {
    return this.#tells.size + this.#timers.size;
  }

  /** Delivers pending tells and timers, after a kind was hosted. */
  begin(): void {
    this.#starts.restart();
    this.#tells.restart();
    this.#scanTimers();
  }

  /** Asks an actor. */
  send(stream: string, message: AnyMessage | Delivery, options?: KeyedSendOptions): Promise<unknown> {
    return this.#actors.send(stream, message, options);
  }

  /** Tells an actor. */
  tell(stream: string, message: AnyMessage | Delivery, options?: SendOptions): Promise<SendResult> {
    return this.#actors.tell(stream, message, options);
  }

  /** Tells an actor without waiting. */
  tryTell(stream: string, message: AnyMessage | Delivery): TrySendResult {
    return this.#actors.tryTell(stream, message);
  }

  /** See {@linkcode EntityHost.again}. */
  again(stream: string, received: AnyMessage | Delivery, signal: AbortSignal): Promise<unknown> {
    // The original sender has its own timeout.
    return this.routes.send(stream, received, { timeout: Infinity, signal });
  }

  /** See {@linkcode EntityHost.isClosing}. */
  get isClosing(): boolean {
    return this.#actors.isClosed;
  }

  /** See {@linkcode EntityHost.notify}. */
  notify(stream: string, message: AnyMessage): void {
    this.#actors.running(stream)?.doSend(message);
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

  /** Drains all actors, and stores their changes. */
  async close(): Promise<void> {
    this.#nextTimer?.timer.cancel();
    this.#tells.close();
    this.#timers.close();
    this.#starts.close();
    await this.#actors.close(this.#options.system);
    await this.gate.idle();
    this.gate.close(new Error("The entities are closed"));
  }

  #start(stream: string): Addr<AnyMessage> {
    const { kinds, system } = this.#options;
    const kind = kinds.get(kindOf(stream));
    if (kind === undefined) throw closedError(stream, `nobody hosts "${kindOf(stream)}" here`);
    const isCrowded = this.#actors.size >= CROWD && kind.idleTimeout !== Infinity;
    const options: SpawnOptions<AnyMessage> & Described = {
      strategy: SupervisorStrategy.resume,
      idleTimeout: isCrowded ? Math.min(kind.idleTimeout, CROWDED_IDLE_MS) : kind.idleTimeout,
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
      await this.routes.send(target, new Delivery(JSON.parse(text), { kind: "tell", id }), { timeout });
    } catch (error) {
      this.#deliveryFailed(error);
    }
  }

  async #deliverTimer(timer: DueTimer): Promise<void> {
    const { stream, text } = timer;
    const queued = this.#dueTimers.acquire();
    if (queued !== undefined) await queued;
    try {
      await this.send(stream, new Delivery(JSON.parse(text), { kind: "timer", timer }), { timeout: Infinity });
      await this.#options.kinds.get(kindOf(stream))?.timerPassed?.(stream);
    } catch (error) {
      this.#deliveryFailed(error);
    } finally {
      this.#dueTimers.release();
    }
  }

  /** A `Rejection` counts as handled. Other errors are rethrown, so that the backlog retries. */
  #deliveryFailed(error: unknown): void {
    if (error instanceof Rejection) return;
    if (!this.#actors.isClosed) this.probe?.deliveredAgain();
    throw error;
  }

  /** Schedules a scan for due timers, unless an earlier one is scheduled. */
  #wakeAt(at: number): void {
    if (this.#actors.isClosed || (this.#nextTimer !== undefined && this.#nextTimer.at <= at)) return;
    this.#nextTimer?.timer.cancel();
    const timer = this.clock.schedule(Math.max(0, at - this.now()), () => {
      this.#nextTimer = undefined;
      this.#scanTimers();
    });
    this.#nextTimer = { at, timer };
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
