/**
 * What a handler can do besides changing the state. It is gathered in the turn, and stored with it.
 * @module
 */

import { currentInstrument } from "../../internal/instrument.ts";
import type { AnyMessage, Message } from "../../message.ts";
import { checkKey, type Entity, type Kind, typeIn } from "../kind.ts";
import { type AnsweredId, AT_START, keyOf, streamOf, Turn } from "../store/turn.ts";
import type { DurableContext } from "./durable_actor.ts";
import { encode } from "./state.ts";

/** See the module. */
export class TurnContext implements DurableContext<AnyMessage> {
  readonly #stream: string;
  readonly #clock: { now(): number };
  readonly #dueAtMin: number;
  #now: number | undefined;
  #turn: Turn | undefined;
  #isOver = false;
  #isTimerLeft = false;

  /** Timers are due at `dueAtMin` at the earliest: a test's clock begins at 0, which a store reads as `AT_START`. */
  constructor(stream: string, clock: { now(): number }, dueAtMin: number = AT_START + 1) {
    this.#dueAtMin = dueAtMin;
    this.#stream = stream;
    this.#clock = clock;
  }

  get key(): string {
    return keyOf(this.#stream);
  }

  /** One time for the whole turn. Most turns do not look at it. */
  get now(): number {
    return this.#now ??= this.#clock.now();
  }

  /** What the turn writes; undefined where that is nothing so far. */
  get turn(): Turn | undefined {
    return this.#turn;
  }

  /** See {@linkcode TurnContext.leaveTimer}. */
  get isTimerLeft(): boolean {
    return this.#isTimerLeft;
  }

  runLater(ms: number, msg: AnyMessage): void {
    if (!(typeof ms === "number" && ms >= 0 && ms < Infinity)) {
      throw new RangeError(`Cannot run "${msg?.type}" after ${ms} ms: it must be a finite number >= 0`);
    }
    const name = typeIn(msg);
    const dueAt = Math.max(this.#dueAtMin, Math.ceil(this.now + ms));
    const timer = { name, dueAt, text: encode(msg, `the message "${name}"`)! };
    const turn = this.open("start a timer");
    if (!turn.isDeleted) (turn.timers ??= new Map()).set(name, timer);
  }

  /**
   * Sends `msg` to this actor whenever a process starts hosting its kind, until cancelled. Nothing is stored for the
   * delivery unless the handler changes something.
   */
  runAtStart(msg: AnyMessage): void {
    const timer = { name: typeIn(msg), dueAt: AT_START, text: encode(msg, `the message "${msg.type}"`)! };
    (this.open("start a timer").timers ??= new Map()).set(timer.name, timer);
  }

  /**
   * Leaves the current timer in the store, and writes nothing. A later turn cancels the timer in the same commit as its
   * effects. The handler must make no other changes.
   */
  leaveTimer(): void {
    this.#isTimerLeft = true;
    this.#turn = undefined;
  }

  /** Replaces all events so far with the state. The turn must persist an event. */
  compact(): void {
    this.open("compact the history").isCompacted = true;
  }

  /** Removes answers that other actors have kept for an idempotency key. */
  forgetAnswers(spent: readonly AnsweredId[]): void {
    this.open("forget answers").spent = spent;
  }

  cancelLater(type: string): void {
    (this.open("cancel a timer").timers ??= new Map()).set(type, undefined);
  }

  tell<T extends AnyMessage>(kind: Entity<T>, key: string, msg: NoInfer<T>): void {
    const text = encode(msg, `the message "${typeIn(msg)}"`)!;
    (this.open("send a message").tells ??= []).push({ target: streamOf(kind.name, checkKey(key)), text });
  }

  start(kind: Kind, key: string, input: unknown): void {
    const text = encode(input, "the input");
    // The message is delivered outside the current trace, so it carries the trace context.
    const trace = currentInstrument()?.traceparent() ?? "";
    this.tell(kind as Entity<Message & { input?: string; trace?: string }>, key, {
      type: "start",
      ...text === undefined ? {} : { input: text },
      ...trace === "" ? {} : { trace },
    });
  }

  delete(): void {
    const turn = this.open("delete the actor");
    turn.isDeleted = true;
    turn.timers = undefined;
  }

  /** Returns the turn to add a write to. Throws once the handler has returned. */
  open(action: string): Turn {
    if (!this.#isOver) return this.#turn ??= new Turn(this.#stream);
    throw new TypeError(`Cannot ${action}: the turn is over, and what comes later would not be stored with it`);
  }

  /** The handler has returned. */
  close(): void {
    this.#isOver = true;
  }
}
