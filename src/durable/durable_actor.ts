/**
 * The class that users extend, and what its handlers get.
 * @module
 */

import type { AnyMessage, Reply } from "../message.ts";
import { EVENTS_PER_TURN_MAX } from "./limits.ts";
import { copyOf, encode, stateLike } from "./state.ts";
import type { Workflow } from "./workflow/kind.ts";
import { type Entity, type JsonSafe, typeIn } from "./kind.ts";

/**
 * The events of a state: one for each of its methods that returns nothing. The method is named by the `type`, and gets
 * the other fields.
 *
 * @typeParam S The state.
 */
export type EventOf<S> = {
  [K in keyof S & string]: [EventArgs<S[K]>] extends [never] ? never
    : EventArgs<S[K]> extends readonly [] ? { readonly type: K }
    : EventArgs<S[K]> extends readonly [infer F] ? F & { readonly type: K }
    : never;
}[keyof S & string];

/**
 * What belongs to the turn of a durable actor besides the changes of its state: all of it is stored with them, or
 * nothing is.
 *
 * @typeParam M The messages of the actor.
 */
export interface DurableContext<in M extends AnyMessage> {
  /** The key by which the actor is reached. */
  readonly key: string;
  /** The time of the turn in ms since 1970; it is virtual where the clock of the system is. */
  readonly now: number;
  /**
   * Sends `msg` to the actor itself after `ms` ms, also if everything is off meanwhile. There is one for each `type` of
   * message: the last one counts.
   *
   * @throws {RangeError} When `ms` is no finite number >= 0.
   */
  runLater(ms: number, msg: M): void;
  /** Takes back what {@linkcode DurableContext.runLater} was told for this type of message. */
  cancelLater(type: M["type"]): void;
  /**
   * Sends a message to another durable actor, or to this one, when the turn is stored. It is handled exactly once, also
   * if everything is off meanwhile. Where its handler fails it is tried again, later and later; a `Rejection` is an
   * answer, and ends that.
   */
  tell<T extends AnyMessage>(kind: Entity<T>, key: string, msg: NoInfer<T>): void;
  /**
   * Begins a workflow when the turn is stored. Of several starts with one key the first counts. Take the key from the
   * message or the state, so that it is the same where the turn runs again.
   */
  start<I, R, T extends AnyMessage>(kind: Workflow<I, R, T>, key: string, input: NoInfer<I>): void;
  /** Forgets the actor when the turn is over: its state and its timers. The next message finds a new one. */
  delete(): void;
}

/**
 * The methods that a durable actor must have: one for each message, named by its `type`. They return the reply, never a
 * promise: a turn is a transaction, and may run again. What waits belongs to whoever calls the actor.
 *
 * @typeParam M The messages.
 */
export type DurableHandlers<M extends AnyMessage> = {
  // The text is what the compiler shows for a promise; with `void` alone it would take one.
  [K in M as K["type"]]: (
    msg: K,
    ctx: DurableContext<M>,
  ) => Reply<K> | "no promise: a durable actor decides at once, and what waits belongs to its caller";
};

/** The events of a turn, as the engine stores them. */
export interface PersistedEvent {
  readonly name: string;
  readonly text: string;
}

/** Gives an actor where to put the events of its turn; `undefined` outside of turns. */
let beginTurn: (actor: AnyDurable, events: PersistedEvent[] | undefined) => void;

/** The state of an actor, also where its class says that it is read-only. */
export let stateOf: (actor: AnyDurable) => object;

/** Gives an actor the state that the store has. */
export let restoreState: (actor: AnyDurable, state: object) => void;

/** A durable actor as the engine sees it. */
export type AnyDurable = DurableActor<never, object>;

/**
 * An actor whose `state` survives. A turn is a transaction: what a handler changes is stored as a whole before anybody
 * hears of it, and when the handler throws, nothing has changed.
 *
 * - **A state of plain data** is changed in place, and stored as a whole after each turn that has changed it.
 * - **A state with methods** keeps its history: each method that returns nothing is an event. `this.persist` stores one
 *   and calls its method, now and whenever the actor is started again. Nothing else may change such a state. Methods
 *   that return something only read it.
 *
 * Everything else that the object holds is gone when the actor rests. Handlers are synchronous, see
 * {@linkcode DurableHandlers}. Methods that are no handlers are `#private`.
 *
 * @typeParam M The messages, one method each.
 * @typeParam S The state: fields that JSON can carry.
 *
 * @example With a history
 * ```ts
 * import { ActorSystem, type Message, Rejection } from "@cinema/cinema";
 * import { DurableActor, Entities, entity, MemoryStore } from "@cinema/cinema/durable";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * interface Withdraw extends Message<number> {
 *   type: "withdraw";
 *   cents: number;
 * }
 * const Accounts = entity<Withdraw>("account");
 * class Balance { // each method is an event
 *   cents = 10_000;
 *   withdrawn({ cents }: { cents: number }): void {
 *     this.cents -= cents;
 *   }
 * }
 * class Account extends DurableActor<Withdraw, Balance> {
 *   withdraw({ cents }: Withdraw): number {
 *     if (cents > this.state.cents) throw new Rejection("Not enough money");
 *     this.persist({ type: "withdrawn", cents }); // what is stored is what has happened
 *     return this.state.cents;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * await using entities = await Entities.open(system, { store: new MemoryStore() });
 * entities.host(Accounts, () => new Account(new Balance()));
 * const ada = entities.at(Accounts, "ada");
 * assertEquals(await ada.send({ type: "withdraw", cents: 3_000 }), 7_000);
 * await assertRejects(() => ada.send({ type: "withdraw", cents: 8_000 }), Rejection, "Not enough money");
 * ```
 */
export abstract class DurableActor<in out M extends AnyMessage, S extends object> {
  static {
    beginTurn = (actor, events) => {
      actor.#events = events;
    };
    stateOf = (actor) => actor.#state;
    restoreState = (actor, state) => {
      actor.#state = state;
    };
  }
  /** Phantom: what `Entities.host` asks for. */
  declare readonly "~durable": (m: M) => S;
  /** Phantom: what the compiler says where `spawn`, which keeps nothing, is given a durable actor. */
  declare readonly "~messages": "a durable actor is run by entities.host(), which keeps its state";
  #state: S;
  #events: PersistedEvent[] | undefined;

  /** Takes the state of an actor that nobody has sent anything yet: a copy, so that many may be given the same. */
  constructor(initial: unknown extends StateCheck<S> ? S : StateCheck<S>) {
    this.#state = stateLike(initial as S, copyOf(initial as S)) as S;
  }

  /** What is kept. Where it has events, it is read-only here. */
  protected get state(): [EventOf<S>] extends [never] ? S : Frozen<S> {
    return this.#state as [EventOf<S>] extends [never] ? S : Frozen<S>;
  }

  /**
   * This has happened: stores the event and changes the state by its method. `state` knows it at once, everybody else
   * when the turn is stored.
   *
   * @throws {TypeError} When the state has no method of this name, the event has something that JSON cannot carry, or
   * no message is being handled.
   * @throws {RangeError} When there are too many events in one turn, or this one is too large.
   */
  protected persist(event: EventOf<S>): void {
    const { type, ...fields } = event as { readonly type: string };
    if (this.#events === undefined) throw new TypeError(`Cannot persist "${type}": no message is being handled`);
    if (this.#events.length === EVENTS_PER_TURN_MAX) {
      throw new RangeError(`Cannot persist "${type}": a turn may have ${EVENTS_PER_TURN_MAX} events`);
    }
    const text = encode(fields, `the event "${typeIn({ type })}"`)!;
    // What is applied is what is stored, so that it has the same effect when the actor is started again.
    applyEvent(this.#state, type, JSON.parse(text));
    this.#events.push({ name: type, text });
  }
}

/** Changes a state by the method of an event. */
export function applyEvent(state: object, name: string, fields: unknown): void {
  const method: unknown = Object.hasOwn(Object.prototype, name) ? undefined : state[name as keyof typeof state];
  if (typeof method !== "function") throw new TypeError(`The state has no method for the event "${name}"`);
  method.call(state, fields);
}

/** A handler as the engine sees it. */
type AnyDurableHandler = (this: AnyDurable, msg: AnyMessage, ctx: DurableContext<never>) => unknown;

/** What no message may ever call. */
const RESERVED: ReadonlySet<string> = new Set([
  "started",
  "stopped",
  "terminated",
  "state",
  "persist",
  ...Object.getOwnPropertyNames(Object.prototype),
]);

const tables: WeakMap<object, ReadonlyMap<string, AnyDurableHandler>> = new WeakMap();

/** The handlers of an actor: the methods of its user's classes, and none of the base class. */
function durableHandlersOf(actor: AnyDurable): ReadonlyMap<string, AnyDurableHandler> {
  const prototype = Object.getPrototypeOf(actor) as object;
  let table = tables.get(prototype);
  if (table === undefined) {
    const found = new Map<string, AnyDurableHandler>();
    for (let at = prototype; at !== DurableActor.prototype; at = Object.getPrototypeOf(at)) {
      for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
        if (typeof value === "function" && !RESERVED.has(name) && !found.has(name)) found.set(name, value);
      }
    }
    tables.set(prototype, table = found);
  }
  return table;
}

/** Whether an actor has a method for a message. */
export function isHandled(actor: AnyDurable, { type }: AnyMessage): boolean {
  return durableHandlersOf(actor).has(type);
}

/**
 * Lets an actor handle a message that it has a method for. Adds what it persists to `events`, and returns its reply.
 *
 * @throws What the handler throws, and {@linkcode TypeError} when it returns a promise.
 */
export function handleMessage(
  actor: AnyDurable,
  message: AnyMessage,
  context: DurableContext<never>,
  events: PersistedEvent[],
): unknown {
  beginTurn(actor, events);
  try {
    const result = durableHandlersOf(actor).get(message.type)!.call(actor, message, context);
    if (typeof (result as PromiseLike<unknown> | undefined)?.then === "function") throw waits(message, result);
    return result;
  } finally {
    beginTurn(actor, undefined);
  }
}

/** The error for a handler that waits; what its promise comes to is of no interest any more. */
function waits({ type }: AnyMessage, result: unknown): TypeError {
  Promise.resolve(result).catch(isRefusedAlready);
  return new TypeError(
    `Cannot take a promise for the reply to "${type}": a durable actor decides at once. What waits belongs to its caller`,
  );
}

function isRefusedAlready(): void {}

/**
 * The arguments of a method that returns nothing; `never` for anything else.
 *
 * @typeParam F The type of the method.
 */
export type EventArgs<F> = F extends (...args: infer A extends readonly unknown[]) => infer R
  ? [R] extends [void] ? A : never
  : never;

/**
 * A state that has events, as handlers see it: read-only to the last field, and its events cannot be called.
 *
 * @typeParam T The state, or a part of it.
 */
export type Frozen<T> = T extends (...args: never) => unknown ? T
  : T extends readonly unknown[] ? { readonly [K in keyof T]: Frozen<T[K]> }
  : T extends object ? {
      readonly [K in keyof T]: [EventArgs<T[K]>] extends [never] ? Frozen<T[K]>
        : { readonly [P in `an event: this.persist({ type: "${K & string}" })`]: never };
    }
  : T;

/**
 * The fields of a state, without its methods.
 *
 * @typeParam S The state.
 */
export type FieldsOf<S> = { [K in keyof S as S[K] extends (...args: never) => unknown ? never : K]: S[K] };

/**
 * What the compiler says of a state that cannot be kept; `unknown` where it can.
 *
 * @typeParam S The state.
 */
export type StateCheck<S> = S extends readonly unknown[] ? "a state has fields: { list: [] }"
  : { [K in keyof S]: S[K] } extends S ? JsonSafe<FieldsOf<S>> & JsonSafe<EventOf<S>> & EventsCheck<S>
  : "a private field is not kept";

/**
 * What the compiler says of a method that returns nothing and cannot be an event; `unknown` where there is none.
 *
 * @typeParam S The state.
 */
export type EventsCheck<S> = {
  [K in keyof S & string]: [EventArgs<S[K]>] extends [never] ? never
    : EventArgs<S[K]> extends readonly [] | readonly [object] ? never
    : `${K}() returns nothing, so it is an event: it takes one object, or nothing`;
}[keyof S & string] extends infer L ? [L] extends [never] ? unknown : L : never;
