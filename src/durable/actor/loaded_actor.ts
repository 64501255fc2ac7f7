/**
 * A durable actor in memory: its state, and the instance of the user's class that works on it.
 * @module
 */

import { isRejection } from "../../errors.ts";
import type { AnyMessage } from "../../message.ts";
import type { TurnResult } from "./answers.ts";
import { SeenParts } from "./audit.ts";
import {
  type AnyDurable,
  handleMessage,
  hasFailedEvent,
  hasReadState,
  isHandled,
  makeWith,
  type PersistedEvent,
  restoreState,
  startActor,
  stateOf,
} from "./durable_actor.ts";
import type { HostedKind } from "./hosted_kind.ts";
import type { Recovered } from "./recovery.ts";
import { detachRejection } from "./rejections.ts";
import { copyForSender, copyOf } from "./state.ts";
import { type EncodedState, encodeSnapshot, isUnchanged, textOfState } from "./state_codec.ts";
import { StateWriter } from "./state_writer.ts";
import type { TurnContext } from "./turn_context.ts";

/** Calls the handlers of one actor, so that each either changes the state and has that stored, or changes nothing. */
export class LoadedActor {
  /** Whether a rejected turn has applied events to the state, so that the actor must be loaded again. */
  isSpoilt = false;
  /** Whether the last handler that replied has changed nothing and sent nothing. */
  hasOnlyRead = false;
  readonly #kind: HostedKind;
  /** For tests: whether only what is stored outlives a turn. */
  readonly #forgets: boolean;
  #state: object;
  #writer: StateWriter;
  /** Undefined once the state was replaced, because its fields may depend on the earlier one. */
  #instance: AnyDurable | undefined;
  #isStarted = false;
  #seenParts: SeenParts | undefined;

  constructor(kind: HostedKind, recovered: Recovered, forgets: boolean) {
    this.#kind = kind;
    this.#forgets = forgets;
    this.#instance = recovered.fresh;
    this.#state = recovered.stored?.state ?? stateOf(recovered.fresh);
    this.#writer = new StateWriter(kind, recovered, forgets);
  }

  /** Whether the actor has a handler for a message. */
  handles(message: AnyMessage): boolean {
    return isHandled(this.#instance ??= this.#kind.make(), message);
  }

  /**
   * Calls the handler, and adds the changes of the state to the turn. A rejection is a result, and changes nothing.
   *
   * @throws What else the handler throws, and {@linkcode TypeError} or {@linkcode RangeError} if the result cannot be
   * stored. The actor must then be loaded again.
   */
  handle(message: AnyMessage, context: TurnContext): TurnResult {
    const writer = this.#writer;
    writer.begin(this.#state, message.type);
    if (!this.#isStarted) this.#start();
    const events: PersistedEvent[] = [];
    const result = !writer.isStored && this.#kind.watchesNewActors
      ? this.#callWatched(message, context, events)
      : this.#call(message, context, events);
    const { whole } = writer;
    if (result.kind === "rejection") {
      if (events.length > 0 || hasFailedEvent(this.#instance!)) this.isSpoilt = true;
      else if (whole !== undefined && !isUnchanged(this.#state, whole)) this.#replaceState(whole);
      return result;
    }
    this.#seenParts?.check(this.#state);
    const hasEffects = context.turn !== undefined;
    if (context.turn?.isDeleted) this.#delete(context, events);
    else writer.write(context, this.#state, events);
    this.hasOnlyRead = !hasEffects && events.length === 0 && writer.whole === whole;
    if (this.#forgets) this.#replaceState(this.#writer.whole ?? encodeSnapshot(this.#state));
    return result;
  }

  /** Adds to the turn of a rejection what that may reveal and the store lacks, such as a drawn initial value. */
  writeRevealed(context: TurnContext): void {
    this.#writer.writeOwed(context);
  }

  #call(message: AnyMessage, context: TurnContext, events: PersistedEvent[]): TurnResult {
    const actor = this.#instance!;
    try {
      if (this.#kind.isBuiltIn) return { kind: "reply", value: handleMessage(actor, message, context, events) };
      // A copy, because the handler may change the message or keep it in the state, and then have to run again.
      const reply = handleMessage(actor, copyOf(message), context, events);
      return { kind: "reply", value: copyForSender(reply, `the reply to "${message.type}"`, this.#state) };
    } catch (error) {
      if (!isRejection(error)) throw error;
      detachRejection(error, this.#state);
      return { kind: "rejection", error };
    }
  }

  /** An actor that was never stored is stored once its initial state matters, even if the handler leaves it equal. */
  #callWatched(message: AnyMessage, context: TurnContext, events: PersistedEvent[]): TurnResult {
    const { initial } = this.#kind;
    const watch = initial.watch(this.#state);
    try {
      const result = this.#call(message, context, events);
      // A field of the actor may hold a drawn value, and reveal it unnoticed.
      const isRevealed = watch.hasReadDrawn || (this.#seenParts !== undefined && initial.drawn.length > 0);
      if (isRevealed || (watch.hasAssigned && result.kind === "reply")) this.#writer.oweInitialState();
      return result;
    } finally {
      watch.end();
    }
  }

  /** Gives the instance the current state, and calls its `started()`. */
  #start(): void {
    let actor = this.#instance ?? this.#kind.make();
    if (hasReadState(actor) && stateOf(actor) !== this.#state) actor = this.#remake() ?? actor;
    const seen = hasReadState(actor) ? stateOf(actor) : this.#state;
    restoreState(actor, this.#state);
    startActor(actor);
    this.#seenParts = hasReadState(actor) ? new SeenParts(seen, this.#state) : undefined;
    this.#instance = actor;
    this.#isStarted = true;
  }

  /** An instance whose constructor sees the current state; undefined if the constructor would overwrite that. */
  #remake(): AnyDurable | undefined {
    const encoded = encodeSnapshot(this.#state);
    const before = encoded?.text ?? textOfState(this.#state);
    const actor = makeWith(this.#state, this.#kind.make);
    if (textOfState(this.#state) === before) return actor;
    if (encoded === undefined) {
      throw new TypeError("The actor's constructor changes the stored state: pass the initial values to super()");
    }
    this.#state = this.#kind.initial.decode(encoded);
    return undefined;
  }

  #replaceState(encoded: EncodedState | undefined): void {
    if (encoded !== undefined) this.#state = this.#kind.initial.decode(encoded);
    this.#instance = undefined;
    this.#isStarted = false;
  }

  #delete(context: TurnContext, events: readonly PersistedEvent[]): void {
    const seq = this.#writer.writeDeletion(context, events);
    const fresh = this.#kind.make();
    this.#writer = new StateWriter(this.#kind, { fresh, seq, isComplete: true }, this.#forgets);
    this.#state = stateOf(fresh);
    this.#instance = fresh;
    this.#isStarted = false;
  }
}
