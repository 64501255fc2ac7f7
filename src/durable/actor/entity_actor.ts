/**
 * Runs one durable actor on an ordinary one: reads it from the store, handles a message at a time, and answers when the
 * change is stored.
 * @module
 */

import { Actor } from "../../actor.ts";
import type { Cell } from "../../internal/cell.ts";
import { ANY_MESSAGE } from "../../internal/dispatch.ts";
import { runningCell } from "../../internal/sender.ts";
import { LateReply } from "../../late_reply.ts";
import type { AnyMessage } from "../../message.ts";
import type { MessageError } from "../../message_errors.ts";
import { ActorRows } from "../collection/actor_rows.ts";
import type { RowRun } from "../collection/row_run.ts";
import { HeldBy } from "../common/errors.ts";
import { DEFERRED_MAX, LARGE_STATE_LENGTH, LOADS_ADVISED } from "../common/limits.ts";
import { type AnsweredRow, AT_START, idOf, type TimerRow, Turn, UNKNOWN_VERSION } from "../store/turn.ts";
import { decode } from "../value/storable.ts";
import {
  adviseOfLargeState,
  adviseOfLateUse,
  adviseOfLoads,
  adviseOfReruns,
  adviseOfStaleField,
  reportRenamed,
  reportUnmoved,
} from "./advice.ts";
import { AnsweredKeys } from "./answered_keys.ts";
import { answerAgain, encodeAnswer, isTemporary, NOTHING, type TurnResult, wrapRead } from "./answers.ts";
import { AsyncTurn, importError, repeatedAnswer } from "./async_turn.ts";
import { Backlog, reject, Reminder } from "./backlog.ts";
import { Delivery, hasBegun, isQuery, markBegun, type Origin, SEND_AGAIN, type TellOrigin } from "./delivery.ts";
import type { EntityHost } from "./entity_host.ts";
import { ShardLostError, type TurnOutcome } from "./gate.ts";
import type { Hook } from "./handlers.ts";
import type { HostedKind } from "./hosted_kind.ts";
import { type ActorOwner, LoadedActor } from "./loaded_actor.ts";
import { recover, type Recovered } from "./recovery.ts";
import { Timers } from "./timers.ts";
import { TurnContext } from "./turn_context.ts";
import { heldError, notStoredError, queryError, unhandledError } from "./turn_errors.ts";

/** The ordinary actor that runs the durable one of a stream. With its first message it reads the store. */
export function runEntity(host: EntityHost, kind: HostedKind, stream: string): Actor<AnyMessage> {
  return new EntityActor(host, kind, stream);
}

/** A run of a handler that has come to its end. */
interface Ran {
  readonly turn: Turn | undefined;
  readonly answer: TurnResult | { readonly failure: unknown };
  /** See {@linkcode TurnContext.leaveTimer}. */
  readonly isTimerLeft?: boolean;
}

/** A run that was discarded, because it needs rows from the store. */
interface Stopped {
  readonly message: AnyMessage;
  readonly origin: Origin | undefined;
  readonly now: number;
  readonly rows: RowRun;
}

/** The origin of a message that is stored as a row. */
type StoredOrigin = Exclude<Origin, { kind: "key" }>;

class EntityActor extends Actor<AnyMessage> implements ActorOwner {
  readonly #host: EntityHost;
  readonly #kind: HostedKind;
  readonly #stream: string;
  /** Whether the actor must be loaded: it is new, or has changes in memory that were not stored. */
  #isStale = true;
  /** The import count when the actor was loaded. Another import forces a reload. */
  #imports = 0;
  /** Made when the store is read. */
  #actor!: LoadedActor;
  /** Answers that wait for the gate. */
  #ahead = 0;
  // Most actors have none of these.
  #rows: ActorRows | undefined;
  #timers: Timers | undefined;
  #answered: AnsweredKeys | undefined;
  /**
   * The id of the last tell that it took from each shard, or from the only one of a store that is not shared; unless a
   * turn has failed to be stored since.
   */
  #lastTells: Map<string | undefined, string> | string | undefined;
  /** Messages between actors whose turn is not stored yet. */
  #handling: Set<string> | undefined;
  #backlog: Backlog | undefined;
  /** Set while an async handler waits for the actor's earlier turns. It gets the outcome of the last one. */
  #onSettled: ((outcome: TurnOutcome) => void) | undefined;
  /** Known from the first message on. */
  #cell!: Cell;
  /** The failure of a hook while the actor stops. */
  #lastFailure: { readonly error: unknown } | undefined;

  constructor(host: EntityHost, kind: HostedKind, stream: string) {
    super();
    this.#host = host;
    this.#kind = kind;
    this.#stream = stream;
  }

  get forgets(): boolean {
    return this.#host.store.forgets;
  }

  /** Has supervision report the failure: with the next message, or as that of `stopped`. */
  hookFailed(hook: Hook, error: unknown): void {
    if (!this.#host.notify(this.#stream, new Reminder(hook, { error }))) this.#lastFailure = { error };
  }

  usedLate(messageType: string): void {
    adviseOfLateUse(this.#host, this.#kind, this.#stream, messageType);
  }

  usedStaleField(): void {
    adviseOfStaleField(this.#host, this.#kind, this.#stream);
  }

  /** Waits for pending late replies, which would fail if the actor stopped first. */
  override async stopped(): Promise<void> {
    const { isClosing, gate } = this.#host;
    if (this.#ahead > 0) await gate.idle();
    // Replies that it only passes back have their askers' time-outs, and need not come within that of the stop.
    if (this.#backlog !== undefined) await this.#backlog.finish(isClosing, () => this.#cell.handlerWait.lift());
    this.#actor?.end();
    this.#rows?.drop();
    if (this.#lastFailure !== undefined) throw this.#lastFailure.error;
  }

  /** Handles every message, in order of arrival. */
  [ANY_MESSAGE](received: AnyMessage | Delivery): unknown {
    this.#cell ??= runningCell()!;
    if (this.#backlog?.isDue) return this.#takeAfter(this.#backlog.redo(), received);
    if (received instanceof Reminder) return received.failure && Promise.reject(received.failure.error);
    const { room, closed } = this.#host.gate;
    if (closed?.cause instanceof ShardLostError) return this.#forward(this.#replyTo(received), received);
    // The store is behind: no more messages are taken, so that the mailbox fills and senders wait.
    if (room !== undefined) return this.#takeAfter(room, received);
    if (this.#isOutdated) return this.#recoverFor(received);
    if (this.#rows?.isFull) return this.#dropRowsFor(received, this.#rows);
    const row = received instanceof Delivery && received.origin.kind !== "key" ? received.origin : undefined;
    if (row?.kind === "tell" && row.after !== undefined && row.after !== this.#lastTellFrom(row.id.shard)) {
      return SEND_AGAIN;
    }
    if (row === undefined && this.#backlog?.isDeferring) return this.#defer(received, this.#backlog);
    if (this.#timers === undefined) return this.#take(received);
    const sentAt = row?.kind === "timer" ? row.timer.dueAt - 1 : row?.at;
    return this.#takeAfterTimers(received, row, this.#timers, { mark: this.#timers.mark, sentAt });
  }

  /** A method of its own, because the variables of a closure are allocated by every call of the method around it. */
  #takeAfter(wait: Promise<unknown>, received: AnyMessage | Delivery): Promise<unknown> {
    return wait.then(() => this[ANY_MESSAGE](received));
  }

  /** Whether the actor must be loaded before it handles a message. */
  get #isOutdated(): boolean {
    return this.#isStale || this.#imports !== this.#host.gate.imports;
  }

  #take(received: AnyMessage | Delivery): unknown {
    return received instanceof Delivery ? this.#deliverOnce(received) : this.#handle(received, undefined, received);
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
      this.#host.loaded(this.#stream);
      probe?.recovered(this.#kind.name, clock.now() - startedAt, undefined);
    } catch (cause) {
      if (cause instanceof HeldBy) this.#host.loaded(this.#stream, cause);
      probe?.recovered(this.#kind.name, clock.now() - startedAt, cause);
      return this.#notRead(cause, received);
    } finally {
      recoveries.release();
    }
    return this[ANY_MESSAGE](received);
  }

  async #recover(): Promise<void> {
    const { store, gate } = this.#host;
    if (gate.closed !== undefined) throw gate.closed.cause;
    this.#isStale = true;
    this.#imports = gate.imports;
    const [loaded, collections] = this.#kind.collections.length === 0
      ? [await store.load(this.#stream)]
      : await Promise.all([store.load(this.#stream), store.collections(this.#stream)]);
    this.#replaceActor(await recover(this.#kind, this.#stream, loaded, this.#host));
    if (collections !== undefined) {
      this.#rows?.drop();
      this.#rows = new ActorRows(this.#host, this.#kind, this.#stream, collections);
      reportRenamed(this.#host, this.#kind, this.#stream, collections);
    }
    const migrated = this.#migrateTimers(loaded.timers);
    if (loaded.timers.length === 0) this.#timers = undefined;
    else (this.#timers ??= new Timers()).reset(loaded.timers);
    this.#answered?.forgetPending();
    this.#isStale = false;
    if (migrated === undefined) return;
    this.#timers!.apply(migrated);
    this.#replyWhenStored(migrated, NOTHING, undefined);
  }

  #replaceActor(recovered: Recovered): void {
    if (recovered.stored !== undefined) reportUnmoved(this.#host, this.#kind, this.#stream, recovered.stored.state);
    this.#actor?.end();
    this.#actor = new LoadedActor(this.#kind, recovered, this);
  }

  /** Answers a message for which the store could not be read. */
  #notRead(cause: unknown, received: AnyMessage | Delivery): LateReply<unknown> {
    // The next tell must not be taken in the place of one that is to come again.
    this.#lastTells = undefined;
    if (cause instanceof ShardLostError) return this.#forward(this.#replyTo(received), received);
    return this.#answerError(this.#recoveryError(cause, received), received);
  }

  /** Drops the cached rows once the store has all of them, and then handles the message. */
  async #dropRowsFor(received: AnyMessage | Delivery, rows: ActorRows): Promise<unknown> {
    if (this.#host.gate.hasTurnsOf(this.#stream)) await this.#host.gate.idle();
    rows.drop();
    return this[ANY_MESSAGE](received);
  }

  /**
   * Loads what a handler has missed and runs it again, until a run comes to its end. `finish` gets that run at once,
   * because no earlier turn may fail before its turn is at the gate. `received` is the message that waits meanwhile.
   */
  async #rerun(stopped: Stopped, received: AnyMessage | Delivery, finish: (ran: Ran) => unknown): Promise<unknown> {
    const { message, origin, now } = stopped;
    const rows = this.#rows!;
    let ran: Ran | Stopped | undefined = stopped;
    try {
      while (ran !== undefined && "rows" in ran) {
        const failure: RangeError | undefined = rows.loading.refusal(ran.rows, message.type);
        if (failure !== undefined) ran = this.#failed(failure);
        else {
          await this.#loadFor(ran, rows);
          ran = this.#isOutdated ? undefined : this.#run(message, origin, now);
        }
      }
    } catch (cause) {
      this.#isStale = true;
      rows.endLoading();
      rows.settle();
      return this.#notRead(cause, received);
    }
    rows.endLoading();
    return ran === undefined ? this.#startOver(received) : finish(ran);
  }

  /** Takes a message from the start, because an earlier turn was not stored, or there was an import. */
  #startOver(received: AnyMessage | Delivery): unknown {
    this.#lastTells = undefined;
    return this[ANY_MESSAGE](received);
  }

  /** Loads the rows that a run has missed; and the state too, if the run has applied events to it. */
  async #loadFor({ message, rows: { miss } }: Stopped, rows: ActorRows): Promise<void> {
    const { store, gate } = this.#host;
    if (gate.closed !== undefined) throw gate.closed.cause;
    if (rows.loading.loads === LOADS_ADVISED) adviseOfLoads(this.#host, this.#kind, this.#stream, message.type, miss!);
    await rows.load(miss!);
    if (!this.#actor.isSpoilt) return;
    if (gate.hasTurnsOf(this.#stream)) await gate.idle();
    this.#replaceActor(await recover(this.#kind, this.#stream, await store.load(this.#stream), this.#host));
  }

  /** The turn that stores the timers which a migration changes, if there are any. */
  #migrateTimers(stored: readonly TimerRow[]): Turn | undefined {
    try {
      const timers = this.#kind.messages.readTimers(stored);
      return timers && Object.assign(new Turn(this.#stream), { timers });
    } catch (cause) {
      throw new HeldBy("its timers", cause);
    }
  }

  // ------------------------------------------------------------------------------------------------- a message

  /** A message that must be handled once. */
  #deliverOnce(delivery: Delivery): unknown {
    const { message, origin } = delivery;
    switch (origin.kind) {
      case "timer":
        return this.#deliverTimer(delivery, origin);
      case "tell":
        return this.#deliverTell(delivery, origin);
      case "key": {
        // If the key was answered but is not cached, the store rejects the turn.
        const known = this.#answered?.get(origin.id);
        if (known === undefined && this.#answered?.isInDoubt(origin.id)) return this.#lookUp(delivery, origin.id);
        if (known === undefined || known.until <= this.#host.now()) break;
        return this.#replyWhenStored(undefined, answerAgain(known, message, origin), delivery);
      }
    }
    return this.#handle(message, origin, delivery);
  }

  #deliverTimer(delivery: Delivery, origin: Extract<Origin, { kind: "timer" }>): unknown {
    const timer = this.#timers?.get(origin.timer.name);
    // The delivery is stale if the timer was rescheduled or cancelled meanwhile.
    if (timer?.dueAt !== origin.timer.dueAt) return this.#replyWhenStored(undefined, NOTHING, delivery);
    if (origin.isGivenUp) return this.#discard(delivery);
    const kept = this.#timers!.takeFailure(timer);
    if (kept !== undefined) return this.#answer({ turn: undefined, answer: kept }, origin, delivery);
    return this.#handle(decode(timer.text), origin, delivery);
  }

  #deliverTell(delivery: Delivery, origin: TellOrigin): unknown {
    let message: AnyMessage | undefined;
    try {
      message = this.#kind.messages.read(delivery.message, origin.version ?? UNKNOWN_VERSION);
    } catch (cause) {
      throw this.#recoveryError(new HeldBy("the stored message", cause), delivery);
    }
    const id = idOf(origin.id);
    if (origin.id.shard === undefined) this.#lastTells = id;
    else if (this.#lastTells instanceof Map) this.#lastTells.set(origin.id.shard, id);
    else this.#lastTells = new Map([[origin.id.shard, id]]);
    // Catches a duplicate whose first turn is not stored yet. The store rejects later ones: their row is gone.
    if (this.#handling?.has(id)) return this.#replyWhenStored(undefined, NOTHING, delivery);
    return message === undefined || origin.isGivenUp
      ? this.#discard(delivery)
      : this.#handle(message, origin, delivery);
  }

  #lastTellFrom(shard: string | undefined): string | undefined {
    return this.#lastTells instanceof Map ? this.#lastTells.get(shard) : this.#lastTells;
  }

  /** Deletes the row of a timer or a tell without handling it. */
  #discard(delivery: Delivery): unknown {
    return this.#replyWhenStored(this.#finishedTurn(this.#newContext(delivery.origin)), NOTHING, delivery);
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

  /**
   * Handles a message after the timers that were due before it was sent, even if no process was running then. Timers
   * that are set meanwhile come after `mark`, and do not delay it.
   */
  #takeAfterTimers(
    received: AnyMessage | Delivery,
    row: StoredOrigin | undefined,
    timers: Timers,
    { mark, sentAt }: { readonly mark: number; readonly sentAt: number | undefined },
  ): unknown {
    const { earlierTells, isClosing } = this.#host;
    for (let timer; !this.#isStale && (timer = timers.firstDue(mark)) !== undefined;) {
      if (timer.dueAt > (sentAt ??= this.#host.now())) break;
      // The delivery of a timer has waited already, and the tells of one shard come in their order.
      if (row?.kind !== "timer" && earlierTells?.exist(this.#stream, timer.dueAt, row?.id)) {
        // No tell will come before the end, so only a message that the store keeps can wait for it.
        if (isClosing && row === undefined) break;
        return this.#awaitEarlierTells(received, timer, row);
      }
      const message: AnyMessage = decode(timer.text);
      const due: TimerRow = timer;
      const goOn = (ran: Ran): unknown => {
        this.#timerRan(due, message, ran);
        return this.#takeAfterTimers(received, row, timers, { mark, sentAt });
      };
      const mode = this.#actor.modeOf(message);
      if (mode === "async") {
        return this.#runAsync(message, { kind: "timer", timer }, received, (ran) => {
          if ("failure" in ran.answer) timers.keepFailure(due, ran.answer.failure);
          return goOn(ran);
        });
      }
      const ran = mode === "sync" ? this.#run(message, { kind: "timer", timer }) : undefined;
      if (ran !== undefined && "rows" in ran) return this.#rerun(ran, received, goOn);
      this.#timerRan(timer, message, ran);
    }
    return this.#isStale ? this.#recoverFor(received) : this.#take(received);
  }

  /** Stores a timer that has run ahead of a message. If it has failed, its own delivery retries it and reports that. */
  #timerRan(timer: TimerRow, message: AnyMessage, ran: Ran | undefined): void {
    if (ran === undefined || "failure" in ran.answer || ran.isTimerLeft) return this.#timers?.pass(timer);
    if (ran.answer.kind === "rejection") this.#host.dropped(this.#stream, "timer", message, ran.answer.error);
    this.#replyWhenStored(ran.turn, ran.answer, undefined);
  }

  /** Puts a message off until the tells before `timer` are handled. They come through the mailbox, which must go on. */
  #awaitEarlierTells(received: AnyMessage | Delivery, timer: TimerRow, tell: TellOrigin | undefined): unknown {
    const handled = this.#host.earlierTells!.handled(this.#stream, timer.dueAt, tell?.id);
    const backlog = this.#needBacklog();
    if (tell === undefined) {
      backlog.deferUntil(handled);
      return this.#defer(received, backlog);
    }
    const late = this.#replyTo(received);
    handled.then(() => late.resolve(SEND_AGAIN), (cause) => backlog.refuse({ late, received }, cause));
    return late;
  }

  #defer(received: AnyMessage | Delivery, backlog: Backlog): LateReply<unknown> {
    if (backlog.isFull) {
      const cause = new Error(`${DEFERRED_MAX} messages already wait for an overdue timer and the tells before it`);
      return this.#answerError(notStoredError(this.#stream, received, { kind: "refused", cause }), received);
    }
    const late = this.#replyTo(received);
    backlog.defer({ late, received });
    return late;
  }

  #handle(message: AnyMessage, origin: Origin | undefined, received: AnyMessage | Delivery): unknown {
    const mode = this.#actor.modeOf(message);
    if (mode === undefined) return this.#answerError(unhandledError(this.#stream, message), received);
    const ran = mode === "sync" ? this.#run(message, origin) : undefined;
    if (ran !== undefined && !("rows" in ran)) return this.#answer(ran, origin, received);
    return this.#handleLater(message, origin, received, ran);
  }

  /** Calls an async handler, or runs a synchronous one again that was stopped. */
  #handleLater(
    message: AnyMessage,
    origin: Origin | undefined,
    received: AnyMessage | Delivery,
    ran?: Stopped,
  ): unknown {
    const finish = (ran: Ran): unknown => this.#answer(ran, origin, received);
    return ran === undefined ? this.#runAsync(message, origin, received, finish) : this.#rerun(ran, received, finish);
  }

  #answer({ turn, answer }: Ran, origin: Origin | undefined, received: AnyMessage | Delivery): unknown {
    // A timer that is still there has failed, or was left.
    const timer = origin?.kind === "timer" && turn === undefined ? this.#timers?.get(origin.timer.name) : undefined;
    if (timer !== undefined) this.#timers!.pass(timer);
    if (!("failure" in answer)) return this.#replyWhenStored(turn, answer, received);
    this.#rows?.settle();
    if (answer.failure instanceof HeldBy) return this.#notRead(answer.failure, received);
    const failed = this.#fail(answer.failure, received);
    return origin?.kind === "key" ? this.#failUnlessAnswered(failed, origin, received) : failed;
  }

  /**
   * Calls the handler, and collects the turn's writes. If the handler throws, its changes are rolled back. `now` is the
   * time of an earlier run of this turn.
   */
  #run(message: AnyMessage, origin: Origin | undefined, now?: number): Ran | Stopped {
    const context = this.#newContext(origin, now);
    const rows = this.#rows?.newRun();
    let result: TurnResult | undefined;
    try {
      result = this.#actor.handle(message, context, rows);
      if (rows !== undefined) adviseOfReruns(this.#host, this.#kind, this.#stream, message.type, rows);
      if (result?.kind === "reply") this.#checkTurn(message, context);
    } catch (failure) {
      context.close();
      return this.#failed(failure);
    }
    if (result !== undefined) return this.#complete(message, origin, context, result, now);
    context.close();
    return { message, origin, now: context.now, rows: rows! };
  }

  /**
   * Runs an async handler. It may have effects outside, so it begins only when the actor's earlier turns are stored and
   * its message is known to be no duplicate. `received` and `finish` are as for `#rerun`.
   */
  async #runAsync(
    message: AnyMessage,
    origin: Origin | undefined,
    received: AnyMessage | Delivery,
    finish: (ran: Ran) => unknown,
  ): Promise<unknown> {
    const { gate } = this.#host;
    let repeated: TurnResult | undefined;
    try {
      while (gate.hasTurnsOf(this.#stream)) await this.#awaitEarlierTurns();
      if (origin !== undefined) repeated = await repeatedAnswer(this.#host, this.#stream, message, origin);
    } catch (cause) {
      return this.#notRead(cause, received);
    }
    if (repeated !== undefined && !this.#isOutdated) return this.#replyWhenStored(undefined, repeated, received);
    const turn = new AsyncTurn(this.#host, this.#cell, message.type, this.#kind.handlerTimeout);
    for (let wait; (wait = turn.tryToBegin()) !== undefined;) await wait;
    this.#isStale ||= turn.voided !== undefined;
    if (this.#isOutdated) {
      turn.end();
      return this.#startOver(received);
    }
    // The store keeps timers and tells until they are handled, and a query has no effects.
    if (origin === undefined ? !isQuery(message) : origin.kind === "key") markBegun(received);
    const context = this.#newContext(origin);
    const rows = this.#rows?.newAwaitedRun();
    let result: Ran["answer"];
    try {
      result = await this.#actor.handleAsync(message, { turn, context, rows });
      if (result.kind === "reply") this.#checkTurn(message, context);
    } catch (failure) {
      result = { failure };
    }
    turn.end();
    if (rows !== undefined) this.#rows!.endAwaitedRun(rows, "value" in result);
    const voided = turn.voided ?? rows?.awaited?.failure;
    if (voided === undefined && "kind" in result) return finish(this.#complete(message, origin, context, result));
    context.close();
    const failed = this.#failed("failure" in result ? result.failure : undefined);
    if (voided === undefined) return finish(failed);
    this.#rows?.settle();
    return this.#notRead(voided.cause, received);
  }

  /** Throws if they have failed. A message that builds on them then fails too, as it would in their commit. */
  async #awaitEarlierTurns(): Promise<void> {
    // A repair writes turns of its own.
    if (this.#ahead === 0) return await this.#host.gate.idle();
    const outcome = await new Promise<TurnOutcome>((resolve) => this.#onSettled = resolve);
    this.#onSettled = undefined;
    if ("cause" in outcome) throw outcome.cause;
  }

  /** Throws if the turn of a handler that has replied must not be stored. */
  #checkTurn(message: AnyMessage, { turn }: TurnContext): void {
    if (!this.#actor.hasOnlyRead && isQuery(message)) throw queryError(this.#stream, message);
    if (turn?.timers) (this.#timers ??= new Timers()).check(turn);
  }

  /** Completes the turn of a handler that has replied or rejected. */
  #complete(
    message: AnyMessage,
    origin: Origin | undefined,
    context: TurnContext,
    result: TurnResult,
    now?: number,
  ): Ran {
    if (result.kind !== "reply") context.close();
    this.#isStale ||= this.#actor.isSpoilt;
    const { stateLength } = this.#actor;
    if (stateLength > LARGE_STATE_LENGTH) adviseOfLargeState(this.#host, this.#kind, this.#stream, stateLength);
    if (result.kind === "rejection") this.#actor.writeRevealed(context = this.#newContext(origin, now));
    const isRead = origin?.kind === "key" && origin.marksReads === true && this.#actor.hasOnlyRead;
    if (origin?.kind === "key" && !isTemporary(result)) {
      this.#keepAnswer(context, origin, encodeAnswer(result, message, isRead));
    }
    const turn = this.#finishedTurn(context);
    context.close();
    return { turn, answer: isRead ? wrapRead(result) : result, isTimerLeft: context.isTimerLeft };
  }

  #failed(failure: unknown): Ran {
    // Any field of the actor may be inconsistent now, so the next message reloads it.
    this.#isStale = true;
    return { turn: undefined, answer: { failure } };
  }

  /** Creates the context. The turn that handles a timer or a tell also deletes its row. */
  #newContext(origin: Origin | undefined, now?: number): TurnContext {
    const context = new TurnContext(this.#stream, this.#host);
    if (now !== undefined) context.now = now;
    if (origin?.kind === "timer" && origin.timer.dueAt !== AT_START) context.cancelLater(origin.timer.name);
    if (origin?.kind === "tell") context.open("handle a message").handled = origin.id;
    return context;
  }

  /** Adds the answer to a message with an idempotency key to its turn. */
  #keepAnswer(context: TurnContext, { id, content, keptMs }: Extract<Origin, { kind: "key" }>, answer: string): void {
    const at = Math.floor(context.now);
    const row = { id, content, answer, at, until: at + keptMs };
    context.open("answer").answered = row;
    (this.#answered ??= new AnsweredKeys()).add(row);
  }

  /** The turn of a handler that has returned. Updates the cached timers. */
  #finishedTurn({ turn }: TurnContext): Turn | undefined {
    if (turn !== undefined) this.#timers?.apply(turn);
    if (this.#timers?.size === 0) this.#timers = undefined;
    return turn;
  }

  // ---------------------------------------------------------------------------------------------- the answer

  /** Replies once all changes that the reply may reveal are stored; immediately if none are pending. */
  #replyWhenStored(turn: Turn | undefined, answer: TurnResult, received: AnyMessage | Delivery | undefined): unknown {
    const { gate } = this.#host;
    const isFree = turn === undefined && this.#ahead === 0 && gate.closed === undefined && !gate.confirmsReads;
    if (!isFree || answer.kind !== "reply") return this.#replyAtGate(turn, answer, received);
    this.#rows?.settle();
    return answer.value;
  }

  #replyAtGate(turn: Turn | undefined, answer: TurnResult, received: AnyMessage | Delivery | undefined): unknown {
    const { gate } = this.#host;
    const late = this.#replyTo(received);
    this.#ahead++;
    const handling = turn?.handled && idOf(turn.handled);
    if (handling !== undefined) (this.#handling ??= new Set()).add(handling);
    const storing = this.#host.probe?.storing(`/${this.#stream}`);
    gate.push(this.#stream, turn, (outcome) => {
      if (storing !== undefined) "cause" in outcome ? storing.failed(outcome.cause) : storing.replied();
      this.#ahead--;
      this.#rows?.settle();
      if (handling !== undefined && this.#handling?.delete(handling) && this.#handling.size === 0) {
        this.#handling = undefined;
      }
      if (this.#onSettled && (this.#ahead === 0 || !gate.hasTurnsOf(this.#stream))) this.#onSettled(outcome);
      if (outcome.kind !== "stored") {
        this.#isStale = true;
        return this.#notStored(late, outcome, turn, received);
      }
      if (turn !== undefined) {
        if (turn.answered !== undefined) this.#answered?.stored(turn.answered);
        this.#host.stored(turn, outcome.position);
      }
      if (answer.kind === "reply") late.resolve(answer.value);
      else this.#reject(late, received, answer.error);
    });
    this.#rows?.settle();
    return late;
  }

  /**
   * Handles a failed handler. The error may reveal earlier turns, so it waits until they are stored. It is then thrown,
   * so that supervision reports it and resumes the actor.
   */
  #fail(failure: unknown, received: AnyMessage | Delivery): Promise<unknown> {
    return new Promise((resolve, fail) => {
      this.#host.gate.push(this.#stream, undefined, (outcome) => {
        if (outcome.kind === "stored") return fail(failure);
        const late = this.#replyTo(received);
        this.#notStored(late, outcome, undefined, received);
        resolve(late);
      });
    });
  }

  /** A failed turn is not committed, so the store cannot reject it as a duplicate. Its key is looked up instead. */
  async #failUnlessAnswered(
    failed: Promise<unknown>,
    origin: Extract<Origin, { kind: "key" }>,
    received: AnyMessage | Delivery,
  ): Promise<unknown> {
    let failure: unknown;
    try {
      return await failed;
    } catch (error) {
      failure = error;
    }
    let known: AnsweredRow | undefined;
    try {
      known = await this.#host.store.answered(this.#stream, origin.id);
    } catch (cause) {
      return this.#answerError(this.#recoveryError(cause, received), received);
    }
    if (known === undefined || known.until <= this.#host.now()) throw failure;
    return this.#replyWhenStored(undefined, answerAgain(known, (received as Delivery).message, origin), received);
  }

  /** Rejects or redelivers a message whose turn was not stored. */
  #notStored(
    late: LateReply<unknown>,
    outcome: Exclude<TurnOutcome, { position: number }>,
    turn: Turn | undefined,
    received: AnyMessage | Delivery | undefined,
  ): void {
    // The next tell must not be taken in the place of one that is to come again.
    this.#lastTells = undefined;
    // A timer that ran ahead of a message is still in the store, and will be delivered again.
    if (received === undefined) return;
    if ("cause" in outcome && outcome.cause instanceof ShardLostError) return void this.#forward(late, received);
    if ("cause" in outcome) return this.#reject(late, received, notStoredError(this.#stream, received, outcome));
    if (outcome.kind === "undone" && hasBegun(received)) {
      return this.#needBacklog().refuse({ late, received }, importError());
    }
    if (outcome.kind === "duplicate") {
      // A duplicate tell needs no answer.
      if (turn?.answered === undefined) return late.resolve(undefined);
      this.#answered!.doubt();
    }
    this.#needBacklog().rollBack({ late, received });
  }

  #needBacklog(): Backlog {
    return this.#backlog ??= new Backlog(this.#host, this.#stream, (received) => this[ANY_MESSAGE](received));
  }

  /** A message that is handled again keeps the reply of its first turn. */
  #replyTo(received: AnyMessage | Delivery | undefined): LateReply<unknown> {
    return (received && this.#backlog?.currentReply) ?? new LateReply();
  }

  /** Forwards a message whose turn was not stored to the shard's new owner. */
  #forward(late: LateReply<unknown>, received: AnyMessage | Delivery): LateReply<unknown> {
    // The row of a timer is still in the store, where the next owner finds it.
    if (received instanceof Delivery && received.origin.kind === "timer") late.resolve(undefined);
    else if (!hasBegun(received)) this.#needBacklog().forward({ late, received });
    else this.#needBacklog().refuse({ late, received }, new Error("Its shard was lost after its handler had begun"));
    return late;
  }

  /** Why a message cannot be handled: the actor cannot be read, which is also reported, or the store has gone. */
  #recoveryError(cause: unknown, received: AnyMessage | Delivery): MessageError {
    if (!(cause instanceof HeldBy)) return notStoredError(this.#stream, received, { kind: "refused", cause });
    this.#host.unreadable(this.#stream, cause.what, cause.cause);
    return heldError(this.#stream, received, cause);
  }

  /** Replies with an error. Timers and tells have no caller to see it, so for them it is thrown to supervision. */
  #answerError(error: MessageError, received: AnyMessage | Delivery): LateReply<unknown> {
    if (received instanceof Delivery && received.origin.kind !== "key") throw error;
    const late = this.#replyTo(received);
    this.#reject(late, received, error);
    return late;
  }

  #reject(late: LateReply<unknown>, received: AnyMessage | Delivery | undefined, error: unknown): void {
    if (received === undefined) late.reject(error);
    else reject(this.#host, this.#stream, { late, received }, error);
  }
}
