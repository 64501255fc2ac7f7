/**
 * Runs one durable actor on an ordinary one: reads it from the store, handles a message at a time, and answers when the
 * change is stored.
 * @module
 */

import { Actor } from "../../actor.ts";
import type { Clock } from "../../clock.ts";
import { Rejection } from "../../errors.ts";
import { ANY_MESSAGE } from "../../internal/dispatch.ts";
import { textOf } from "../../internal/error_text.ts";
import type { DurableProbe } from "../../internal/instrument.ts";
import type { Semaphore } from "../../internal/semaphore.ts";
import { LateReply } from "../../late_reply.ts";
import type { AnyMessage } from "../../message.ts";
import { type MessageError, UnhandledMessageError } from "../../message_errors.ts";
import { ActorHeldError, NotStoredError, StoreLostError } from "../errors.ts";
import { type Gate, ShardLostError, type TurnOutcome } from "../host/gate.ts";
import { EVENTS_PER_SNAPSHOT_MIN, VALUE_LENGTH_MAX } from "../limits.ts";
import { isLastPage, type ShardStore } from "../store/store.ts";
import {
  type AnsweredRow,
  AT_START,
  DELETED,
  type EventRow,
  idOf,
  type StateRow,
  type TimerRow,
  type Turn,
} from "../store/turn.ts";
import { AnsweredKeys } from "./answered_keys.ts";
import { Delivery, type Origin } from "./delivery.ts";
import {
  type AnyDurable,
  applyEvent,
  handleMessage,
  hasFailedEvent,
  isHandled,
  type PersistedEvent,
  restoreState,
  stateOf,
} from "./durable_actor.ts";
import type { HostedKind } from "./hosted_kind.ts";
import { checkCarried, checkLength, copyOfReply, decode, hasLostValues, stateLike, stateRow } from "./state.ts";
import { TurnContext } from "./turn_context.ts";

/** What the actors of a shard share. */
export interface EntityHost {
  readonly store: ShardStore;
  readonly gate: Gate;
  readonly clock: Clock;
  /** Limits how many actors are loaded concurrently. */
  readonly recoveries: Semaphore;
  /** Whether the shard has stopped starting actors. */
  readonly isClosing: boolean;
  /** Telemetry, if enabled. */
  readonly probe: DurableProbe | undefined;
  /** The time of the store, in ms since 1970. */
  now(): number;
  /** Redelivers a message whose turn was not stored, when its actor is stopping or the shard has moved. */
  again(stream: string, received: AnyMessage | Delivery, signal: AbortSignal): Promise<unknown>;
  /** Tells an actor, if it is running. */
  notify(stream: string, message: AnyMessage): void;
  /** A turn was stored: its messages and timers can go out. */
  stored(turn: Turn, position: number): void;
  /** A part of what is stored cannot be read. */
  unreadable(stream: string, what: string, error: unknown): void;
}

/** The outcome of a handler, kept until its turn is stored. */
type Answer =
  | { readonly kind: "reply"; readonly value: unknown }
  | { readonly kind: "rejection"; readonly error: Rejection<unknown> };

/** The ordinary actor that runs the durable one of a stream. With its first message it reads the store. */
export function runEntity(host: EntityHost, kind: HostedKind, stream: string): Actor<AnyMessage> {
  return new EntityActor(host, kind, stream);
}

/** A message whose turn was rolled back, with the reply that its sender waits for. */
interface RolledBack {
  readonly received: AnyMessage | Delivery;
  readonly late: LateReply<unknown>;
}

/** A message of an actor to itself: it wakes the actor, or has supervision report the failure of a repeated turn. */
class Reminder {
  readonly type: string;
  readonly failure: { readonly error: unknown } | undefined;

  constructor(type: string, failure?: { readonly error: unknown }) {
    this.type = type;
    this.failure = failure;
  }
}

class EntityActor extends Actor<AnyMessage> {
  readonly #host: EntityHost;
  readonly #kind: HostedKind;
  readonly #stream: string;
  /** Whether the actor must be loaded: it is new, or has changes in memory that were not stored. */
  #isStale = true;
  /** The import count when the actor was loaded. Another import forces a reload. */
  #imports = 0;
  /** Made when the store is read. */
  #actor!: AnyDurable;
  /** The state as it was stored last, where it is stored as a whole; `undefined` once it has events. */
  #text: string | undefined;
  /** Whether the store has a state to which events can be added. */
  #hasState = false;
  #seq = 0;
  /** Events since the last snapshot, and their characters. */
  #eventsSince = 0;
  #lengthSince = 0;
  #snapshotLength = 0;
  /** Answers that wait for the gate. */
  #ahead = 0;
  // Most actors have none of these.
  #timers: Map<string, TimerRow> | undefined;
  #answered: AnsweredKeys | undefined;
  /**
   * Due timers that remain after their handler ran, because it failed or called `leaveTimer`. Tracked so that they do
   * not fire again before every message.
   */
  #passedTimers: Map<string, number> | undefined;
  /** Messages between actors whose turn is not stored yet. */
  #handling: Set<string> | undefined;
  /** Messages that are being handled by the actor's successor. */
  #forwarded: Set<Promise<unknown>> | undefined;
  /** Messages to handle again before any other, and the one that is being handled again. */
  #rolledBack: RolledBack[] | undefined;
  #redoing: RolledBack | undefined;
  /** Only with the test store: the state that a crash would leave. */
  #recovered = "";

  constructor(host: EntityHost, kind: HostedKind, stream: string) {
    super();
    this.#host = host;
    this.#kind = kind;
    this.#stream = stream;
  }

  /** Waits for pending late replies, which would fail if the actor stopped first. */
  override async stopped(): Promise<void> {
    const { isClosing, gate } = this.#host;
    if (this.#ahead > 0) await gate.idle();
    while (this.#rolledBack !== undefined) {
      if (isClosing) await this.#redo();
      // A successor may be running already, and only one instance may write.
      else for (const { late, received } of this.#takeRolledBack()) this.#again(late, received);
      await gate.idle();
    }
    if (this.#forwarded !== undefined) await Promise.allSettled(this.#forwarded);
  }

  /** Handles every message, in order of arrival. */
  [ANY_MESSAGE](received: AnyMessage | Delivery): unknown {
    if (this.#rolledBack !== undefined) return this.#redo().then(() => this[ANY_MESSAGE](received));
    if (received instanceof Reminder) return received.failure && Promise.reject(received.failure.error);
    const { room, closed } = this.#host.gate;
    if (closed?.cause instanceof ShardLostError) return this.#forward(this.#replyTo(received), received);
    // The store is behind: no more messages are taken, so that the mailbox fills and senders wait.
    if (room !== undefined) return room.then(() => this[ANY_MESSAGE](received));
    if (this.#isStale || this.#imports !== this.#host.gate.imports) return this.#recoverFor(received);
    if (this.#timers !== undefined && !(received instanceof Delivery && received.origin.kind === "timer")) {
      // Due timers run before later messages, even if they became due while no process was running.
      for (const timer of this.#dueTimers()) {
        // An earlier timer may have cancelled or replaced this one.
        if (this.#timers?.get(timer.name) === timer) this.#handleDue(timer);
        if (this.#isStale) return this.#recoverFor(received);
      }
    }
    return received instanceof Delivery ? this.#deliver(received) : this.#handle(received, undefined, received);
  }

  // ------------------------------------------------------------------------------------------- from the store

  /** Loads the actor, and then handles the message. */
  async #recoverFor(received: AnyMessage | Delivery): Promise<unknown> {
    const { gate, recoveries, clock, probe } = this.#host;
    // Pending commits of this actor must finish first, so that the read includes them.
    if (gate.hasTurnsOf(this.#stream)) await gate.idle();
    await recoveries.acquire();
    const startedAt = probe === undefined ? 0 : clock.now();
    try {
      await this.#recover();
      probe?.recovered(this.#kind.name, clock.now() - startedAt, undefined);
    } catch (cause) {
      probe?.recovered(this.#kind.name, clock.now() - startedAt, cause);
      if (cause instanceof ShardLostError) return this.#forward(this.#replyTo(received), received);
      return this.#answerError(this.#recoveryError(cause, received), received);
    } finally {
      recoveries.release();
    }
    return this[ANY_MESSAGE](received);
  }

  async #recover(): Promise<void> {
    const { store, gate } = this.#host;
    if (gate.closed !== undefined) throw gate.closed.cause;
    this.#imports = gate.imports;
    const { state, snapshot, timers, events: firstEvents } = await store.load(this.#stream);
    let events = firstEvents;
    this.#begin();
    this.#seq = state?.seq ?? 0;
    const isFromSnapshot = state !== undefined && snapshot !== undefined && this.#restoreSnapshot(snapshot);
    if (state !== undefined && !isFromSnapshot) {
      // The events before an unreadable snapshot are still stored, so they are replayed instead.
      if (snapshot !== undefined) events = await store.eventsAfter(this.#stream, state.seq);
      this.#restoreBase(state, events.length > 0);
    }
    for (;;) {
      for (const event of events) this.#replay(event);
      if (isLastPage(events)) break;
      events = await store.eventsAfter(this.#stream, this.#seq);
    }
    this.#timers = undefined;
    for (const timer of timers) (this.#timers ??= new Map()).set(timer.name, timer);
    this.#answered?.forgetPending();
    if (store.forgets) this.#forget();
    this.#isStale = false;
  }

  /** Returns whether the snapshot could be read. */
  #restoreSnapshot(snapshot: StateRow): boolean {
    try {
      restoreState(this.#actor, this.#kind.readState(snapshot));
    } catch (error) {
      this.#host.unreadable(this.#stream, `the snapshot after event ${snapshot.seq}`, error);
      return false;
    }
    this.#seq = snapshot.seq;
    this.#text = undefined;
    this.#hasState = true;
    this.#snapshotLength = snapshot.text.length;
    return true;
  }

  /** Restores a plain state, or the one that the first events are applied to. */
  #restoreBase(state: StateRow, hasEvents: boolean): void {
    // The tombstone of a deleted actor only provides the sequence number.
    if (state.text === "") return;
    this.#hasState = true;
    this.#snapshotLength = state.text.length;
    // The base state of an actor with events is usually the initial one, which the actor has already.
    if (state.text === this.#text && state.version === this.#kind.version) return;
    try {
      restoreState(this.#actor, this.#kind.readState(state));
    } catch (cause) {
      throw new HeldBy("its state", cause);
    }
    this.#text = hasEvents ? undefined : JSON.stringify(stateOf(this.#actor));
  }

  #replay(event: EventRow): void {
    try {
      this.#kind.replay(stateOf(this.#actor), event);
    } catch (cause) {
      throw new HeldBy(`event ${event.seq} ("${event.name}")`, cause);
    }
    this.#seq = event.seq;
    this.#text = undefined;
    this.#eventsSince++;
    this.#lengthSince += event.text.length;
  }

  /** Resets the actor to its initial state, but keeps `#seq`. */
  #begin(): void {
    this.#actor = this.#kind.make();
    this.#text = JSON.stringify(stateOf(this.#actor));
    this.#hasState = false;
    this.#eventsSince = this.#lengthSince = this.#snapshotLength = 0;
  }

  // ------------------------------------------------------------------------------------------------- a message

  /** A message that must be handled once. */
  #deliver(delivery: Delivery): unknown {
    const { message, origin } = delivery;
    switch (origin.kind) {
      case "timer":
        // The delivery is stale if the timer was rescheduled or cancelled meanwhile.
        if (this.#timers?.get(origin.timer.name)?.dueAt === origin.timer.dueAt) break;
        return this.#settle(undefined, NOTHING, delivery);
      case "tell":
        // Catches a duplicate whose first turn is not stored yet. The store rejects later ones: their row is gone.
        if (!this.#handling?.has(idOf(origin.id))) break;
        return this.#settle(undefined, NOTHING, delivery);
      case "key": {
        // If the key was answered but is not cached, the store rejects the turn.
        const known = this.#answered?.get(origin.id);
        if (known === undefined && this.#answered?.isInDoubt(origin.id)) return this.#lookUp(delivery, origin.id);
        if (known === undefined || known.until <= this.#host.now()) break;
        return this.#settle(undefined, answerAgain(origin, known), delivery);
      }
    }
    return this.#handle(message, origin, delivery);
  }

  /** Asks the store whether a message was answered before the actor was in memory, and then handles it. */
  async #lookUp(delivery: Delivery, id: string): Promise<unknown> {
    try {
      this.#answered!.lookedUp(id, await this.#host.store.answered(this.#stream, id));
    } catch (cause) {
      return this.#answerError(this.#recoveryError(cause, delivery), delivery);
    }
    return this[ANY_MESSAGE](delivery);
  }

  #dueTimers(): TimerRow[] {
    const due: TimerRow[] = [];
    let now: number | undefined;
    for (const timer of this.#timers!.values()) {
      if (timer.dueAt === AT_START || this.#passedTimers?.get(timer.name) === timer.dueAt) continue;
      if (timer.dueAt <= (now ??= this.#host.now())) due.push(timer);
    }
    return due.length < 2 ? due : due.sort((a, b) => a.dueAt - b.dueAt);
  }

  /** Runs a due timer ahead of another message. If it fails, its regular delivery retries it and reports the error. */
  #handleDue(timer: TimerRow): void {
    const message: AnyMessage = JSON.parse(timer.text);
    // Marked first, because the handler may fail and cause a reload, after which the timer is still due.
    this.#pass(timer);
    if (!isHandled(this.#actor, message)) return;
    const { turn, answer, isTimerLeft } = this.#run(message, { kind: "timer", timer });
    if ("failure" in answer || isTimerLeft) return;
    this.#passedTimers!.delete(timer.name);
    this.#settle(turn, answer, undefined);
  }

  #pass({ name, dueAt }: Pick<TimerRow, "name" | "dueAt">): void {
    (this.#passedTimers ??= new Map()).set(name, dueAt);
  }

  #handle(message: AnyMessage, origin: Origin | undefined, received: AnyMessage | Delivery): unknown {
    if (!isHandled(this.#actor, message)) return this.#unhandled(message, received);
    const { turn, answer, isTimerLeft } = this.#run(message, origin);
    if (isTimerLeft && origin?.kind === "timer") this.#pass(origin.timer);
    if (!("failure" in answer)) return this.#settle(turn, answer, received);
    const failed = this.#fail(answer.failure, received);
    if (origin?.kind !== "key") return failed;
    return failed.catch((failure) => this.#failUnlessAnswered(failure, origin, received));
  }

  /** Calls the handler, and collects the turn's writes. If the handler throws, its changes are rolled back. */
  #run(message: AnyMessage, origin: Origin | undefined): {
    readonly turn: Turn | undefined;
    readonly answer: Answer | { readonly failure: unknown };
    /** See {@linkcode TurnContext.leaveTimer}. */
    readonly isTimerLeft?: boolean;
  } {
    const actor = this.#actor;
    const events: PersistedEvent[] = [];
    const context = this.#newContext(origin);
    let answer: Answer;
    try {
      const reply = handleMessage(actor, message, context, events);
      answer = { kind: "reply", value: this.#kind.hasImmutableReplies ? reply : copyOfReply(reply, message.type) };
      if (this.#host.store.forgets && context.turn?.isDeleted !== true) this.#checkEvents(events);
      this.#gather(context, events);
    } catch (failure) {
      context.close();
      if (!(failure instanceof Rejection)) {
        // Any field of the actor may be inconsistent now, so the next message reloads it.
        this.#isStale = true;
        return { turn: undefined, answer: { failure } };
      }
      this.#rollBack(events.length > 0 || hasFailedEvent(actor));
      answer = { kind: "rejection", error: failure };
      return { turn: this.#answeredTurn(this.#newContext(origin), origin, answer), answer };
    }
    const turn = this.#answeredTurn(context, origin, answer);
    context.close();
    if (this.#host.store.forgets) this.#forget();
    return { turn, answer, isTimerLeft: context.isTimerLeft };
  }

  /** Creates the context. The turn that handles a timer or a tell also deletes its row. */
  #newContext(origin: Origin | undefined): TurnContext {
    const context = new TurnContext(this.#stream, this.#host);
    if (origin?.kind === "timer" && origin.timer.dueAt !== AT_START) context.cancelLater(origin.timer.name);
    if (origin?.kind === "tell") context.open("handle a message").handled = origin.id;
    return context;
  }

  /** Adds the answer to the turn if the message has an idempotency key, and updates the cached timers. */
  #answeredTurn(context: TurnContext, origin: Origin | undefined, answer: Answer): Turn | undefined {
    if (origin?.kind === "key") {
      const { id, content, keptMs } = origin;
      const at = Math.floor(context.now);
      const row = { id, content, answer: textFrom(answer), at, until: at + keptMs };
      context.open("answer").answered = row;
      (this.#answered ??= new AnsweredKeys()).add(row);
    }
    const { turn } = context;
    if (turn?.isDeleted) this.#timers = undefined;
    turn?.timers?.forEach((timer, name) => {
      if (timer !== undefined) (this.#timers ??= new Map()).set(name, timer);
      else this.#timers?.delete(name);
    });
    if (this.#timers?.size === 0) this.#timers = undefined;
    return turn;
  }

  /** Adds the changed state, the events and, if due, a snapshot to the turn. */
  #gather(context: TurnContext, events: readonly PersistedEvent[]): void {
    if (context.turn?.isDeleted) return this.#delete(context, events);
    const { version, initial } = this.#kind;
    const state = stateOf(this.#actor);
    if (events.length === 0) {
      if (this.#text === undefined) return;
      const text = JSON.stringify(state);
      if (text === this.#text) return;
      checkLength(text, "the state");
      checkCarried({ ...state }, "the state");
      context.open("change the state").state = stateRow(this.#seq, version, text, state, initial);
      this.#text = text;
      this.#hasState = true;
      return;
    }
    const turn = context.open("store an event");
    // The base state is stored with the first event, because later code may have a different initial state.
    if (!this.#hasState) {
      turn.state = stateRow(this.#seq, version, this.#text!, JSON.parse(this.#text!), initial);
    }
    turn.events = events.map(({ name, text }) => ({
      seq: ++this.#seq,
      version,
      name,
      text,
      at: Math.floor(context.now),
    }));
    this.#hasState = true;
    this.#text = undefined;
    this.#eventsSince += events.length;
    for (const { text } of events) this.#lengthSince += text.length;
    // A snapshot is due once the new events are as large as the last one, so snapshots at most double the writes.
    const isDue = this.#eventsSince >= EVENTS_PER_SNAPSHOT_MIN && this.#lengthSince >= this.#snapshotLength;
    if (!isDue && !turn.isCompacted) return;
    const text = JSON.stringify(state);
    this.#eventsSince = this.#lengthSince = 0;
    this.#snapshotLength = text.length;
    if (text.length > VALUE_LENGTH_MAX || hasLostValues(state, text)) {
      // A snapshot would be too large, or would lose values. The events are kept, so loading is only slower.
      turn.isCompacted = false;
      return;
    }
    const row = stateRow(this.#seq, version, text, state, initial);
    if (turn.isCompacted) turn.state = row;
    else turn.snapshot = row;
  }

  /** Deletes the state. If the actor had events, adds the turn's events and a deletion event for projections. */
  #delete(context: TurnContext, events: readonly PersistedEvent[]): void {
    const turn = context.open("delete the actor");
    const { version } = this.#kind;
    if (this.#seq > 0 || events.length > 0) {
      turn.events = [...events, { name: DELETED, text: "{}" }]
        .map(({ name, text }) => ({ seq: ++this.#seq, version, name, text, at: Math.floor(context.now) }));
      turn.state = { seq: this.#seq, version, text: "", missing: "" };
    }
    this.#begin();
  }

  /** Restores the state from before the turn, after a rejection. */
  #rollBack(hadEvents: boolean): void {
    if (hadEvents) this.#isStale = true;
    else if (this.#text !== undefined && JSON.stringify(stateOf(this.#actor)) !== this.#text) {
      restoreState(this.#actor, stateLike(this.#kind.initial, JSON.parse(this.#text)));
    }
  }

  /** For tests: throws if the state was changed other than by its events. */
  #checkEvents(events: readonly PersistedEvent[]): void {
    if (events.length === 0 && this.#text !== undefined) return;
    const state = stateLike(this.#kind.initial, JSON.parse(this.#recovered));
    for (const { name, text } of events) applyEvent(state, name, JSON.parse(text));
    const [expected, found] = [state, stateOf(this.#actor)].map((value) => JSON.stringify(value));
    if (expected === found) return;
    throw new TypeError(`The events lead to the state ${expected}, and it is ${found}: only an event may change it`);
  }

  /** For tests: replaces the actor with one that has only the stored state, as after a crash. */
  #forget(): void {
    this.#recovered = JSON.stringify(stateOf(this.#actor));
    this.#actor = this.#kind.make();
    restoreState(this.#actor, stateLike(this.#kind.initial, JSON.parse(this.#recovered)));
  }

  // ---------------------------------------------------------------------------------------------- the answer

  /** Replies once all changes that the reply may reveal are stored; immediately if none are pending. */
  #settle(turn: Turn | undefined, answer: Answer, received: AnyMessage | Delivery | undefined): unknown {
    const { gate } = this.#host;
    const isFree = turn === undefined && this.#ahead === 0 && gate.closed === undefined && !gate.confirmsReads;
    if (isFree && answer.kind === "reply") return answer.value;
    const late = this.#replyTo(received);
    this.#ahead++;
    const handling = turn?.handled && idOf(turn.handled);
    if (handling !== undefined) (this.#handling ??= new Set()).add(handling);
    const storing = this.#host.probe?.storing(`/${this.#stream}`);
    gate.push(this.#stream, turn, (outcome) => {
      if (storing !== undefined) "cause" in outcome ? storing.failed(outcome.cause) : storing.replied();
      this.#ahead--;
      if (handling !== undefined) this.#handling!.delete(handling);
      if (outcome.kind !== "stored") {
        this.#isStale = true;
        return this.#notStored(late, outcome, turn, received);
      }
      if (turn !== undefined) {
        if (turn.answered !== undefined) this.#answered?.stored(turn.answered);
        this.#host.stored(turn, outcome.position);
      }
      give(late, answer);
    });
    return late;
  }

  /**
   * Handles a failed handler. The error may reveal earlier turns, so it waits until they are stored. It is then thrown,
   * so that supervision reports it and resumes the actor.
   */
  #fail(failure: unknown, received: AnyMessage | Delivery): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#host.gate.push(this.#stream, undefined, (outcome) => {
        if (outcome.kind === "stored") return reject(failure);
        const late = this.#replyTo(received);
        this.#notStored(late, outcome, undefined, received);
        resolve(late);
      });
    });
  }

  /** A failed turn is not committed, so the store cannot reject it as a duplicate. Its key is looked up instead. */
  async #failUnlessAnswered(
    failure: unknown,
    origin: Extract<Origin, { kind: "key" }>,
    received: AnyMessage | Delivery,
  ): Promise<unknown> {
    let known: AnsweredRow | undefined;
    try {
      known = await this.#host.store.answered(this.#stream, origin.id);
    } catch (cause) {
      return this.#answerError(this.#recoveryError(cause, received), received);
    }
    if (known === undefined || known.until <= this.#host.now()) throw failure;
    return this.#settle(undefined, answerAgain(origin, known), received);
  }

  /** Rejects or redelivers a message whose turn was not stored. */
  #notStored(
    late: LateReply<unknown>,
    outcome: Exclude<TurnOutcome, { position: number }>,
    turn: Turn | undefined,
    received: AnyMessage | Delivery | undefined,
  ): void {
    // A timer that `#handleDue` ran is still in the store, and will be delivered again.
    if (received === undefined) return;
    if ("cause" in outcome && outcome.cause instanceof ShardLostError) return void this.#forward(late, received);
    if ("cause" in outcome) return late.reject(this.#notStoredError(outcome, received));
    if (outcome.kind === "handled") {
      // A duplicate tell needs no answer.
      if (turn?.answered === undefined) return late.resolve(undefined);
      this.#answered!.doubt();
    }
    if ((this.#rolledBack ??= []).push({ late, received }) === 1) {
      this.#host.notify(this.#stream, new Reminder("~redo"));
    }
  }

  /** Handles rolled-back messages again. If some are rolled back once more, a nested call handles those first. */
  async #redo(): Promise<void> {
    const outer = this.#redoing;
    for (const next of this.#takeRolledBack()) {
      const { late, received } = this.#redoing = next;
      if (late.signal.aborted) continue;
      try {
        const reply = await this[ANY_MESSAGE](received);
        if (reply !== late) late.resolve(reply);
      } catch (error) {
        if (!late.isWanted) this.#host.notify(this.#stream, new Reminder(received.type, { error }));
        late.reject(error);
      }
    }
    this.#redoing = outer;
  }

  #takeRolledBack(): RolledBack[] {
    const taken = this.#rolledBack ?? [];
    this.#rolledBack = undefined;
    return taken;
  }

  /** A message that is handled again keeps the reply of its first turn. */
  #replyTo(received: AnyMessage | Delivery | undefined): LateReply<unknown> {
    return (received && this.#redoing?.late) ?? new LateReply();
  }

  /** Forwards a message whose turn was not stored to the shard's new owner. */
  #forward(late: LateReply<unknown>, received: AnyMessage | Delivery): LateReply<unknown> {
    // The row of a timer is still in the store, where the next owner finds it.
    if (received instanceof Delivery && received.origin.kind === "timer") late.resolve(undefined);
    else this.#again(late, received);
    return late;
  }

  /** Sends a message to the actor's successor, on this node or another. */
  #again(late: LateReply<unknown>, received: AnyMessage | Delivery): void {
    const forwarded = this.#forwarded ??= new Set();
    const again = this.#host.again(this.#stream, received, late.signal)
      .then((reply) => late.resolve(reply), (error) => late.reject(error))
      .finally(() => forwarded.delete(again));
    forwarded.add(again);
  }

  /** Why a message cannot be handled: the actor cannot be read, or the store has gone. */
  #recoveryError(cause: unknown, { type: messageType }: { readonly type: string }): MessageError {
    if (!(cause instanceof HeldBy)) return this.#notStoredError({ kind: "refused", cause }, { type: messageType });
    const { what, cause: why } = cause;
    this.#host.unreadable(this.#stream, what, why);
    const target = `/${this.#stream}`;
    const text = `Cannot handle "${messageType}": ${target} is held, because ${what} cannot be read: ${textOf(why)}`;
    return new ActorHeldError(text, { target, messageType, cause: why });
  }

  #notStoredError(
    { kind, cause }: Extract<TurnOutcome, { cause: unknown }>,
    { type: messageType }: AnyMessage,
  ): MessageError {
    const target = `/${this.#stream}`;
    const options = { target, messageType, cause };
    if (kind === "refused") {
      return new NotStoredError(`Cannot store "${messageType}" of ${target}: ${textOf(cause)}`, options);
    }
    return new StoreLostError(
      `Nobody knows whether "${messageType}" of ${target} was stored: ${textOf(cause)}`,
      options,
    );
  }

  #unhandled({ type: messageType }: AnyMessage, received: AnyMessage | Delivery): LateReply<unknown> {
    const target = `/${this.#stream}`;
    const text = `Cannot handle a message of type "${messageType}": ${target} has no handler for it`;
    return this.#answerError(new UnhandledMessageError(text, { target, messageType }), received);
  }

  /** Replies with an error. Timers and tells have no caller to see it, so for them it is thrown to supervision. */
  #answerError(error: MessageError, received: AnyMessage | Delivery): LateReply<unknown> {
    if (received instanceof Delivery && received.origin.kind !== "key") throw error;
    const late = this.#replyTo(received);
    late.reject(error);
    return late;
  }
}

/** A part of what is stored cannot be read. */
class HeldBy extends Error {
  readonly what: string;

  constructor(what: string, cause: unknown) {
    super(`Cannot read ${what}`, { cause });
    this.what = what;
  }
}

/** The reply to a stale timer or a duplicate tell. */
const NOTHING: Answer = { kind: "reply", value: undefined };

function give(late: LateReply<unknown>, answer: Answer): void {
  if (answer.kind === "reply") late.resolve(answer.value);
  else late.reject(answer.error);
}

/** The answer to a message whose idempotency key came before. */
function answerAgain({ content }: { readonly content: string }, known: AnsweredRow): Answer {
  if (known.content === content) return answerFrom(known.answer);
  const text = "Cannot handle the message: its idempotency key came before with another content";
  return { kind: "rejection", error: new Rejection<unknown>(text, undefined) };
}

/** An answer as it is kept beside its idempotency key. */
function textFrom(answer: Answer): string {
  if (answer.kind === "reply") return JSON.stringify({ reply: JSON.stringify(answer.value) });
  const { message, detail } = answer.error;
  return JSON.stringify({ rejection: message, detail });
}

function answerFrom(text: string): Answer {
  const { reply, rejection, detail } = JSON.parse(text);
  if (rejection === undefined) return { kind: "reply", value: decode(reply) };
  return { kind: "rejection", error: new Rejection<unknown>(rejection, detail) };
}
