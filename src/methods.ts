/**
 * Method calls: actors whose messages are their methods, and another way to write `send`.
 * @module
 */

import { Actor, type ReservedType } from "./actor.ts";
import type { SendOptions, SendResult } from "./addr.ts";
import type { Context } from "./context.ts";
import { TAKES_FIELDS } from "./internal/dispatch.ts";
import { stubOf } from "./internal/method_stub.ts";
import type { LateReply } from "./late_reply.ts";
import type { AnyMessage, Message, Reply } from "./message.ts";

/**
 * An actor whose messages are its public methods, so that it needs no message types. Call it with {@linkcode ask}.
 *
 * A method takes one object with named fields, or nothing, and then its {@linkcode ContextOf}. The message
 * `{ type: "add", n: 1 }` calls `add({ n: 1 })`, so no field may be named `type`. Make other methods `#private`.
 * Everything else is as in an {@linkcode Actor}.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Counter extends MethodActor {
 *   #total = 0;
 *   add({ n }: { n: number }): number {
 *     return this.#total += n;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const counter = system.spawn(() => new Counter());
 * assertEquals(await ask(counter).add({ n: 2 }), 2);
 * assertEquals(await counter.send({ type: "add", n: 1 }), 3); // the same message
 * ```
 */
export abstract class MethodActor extends Actor {
  static {
    Object.defineProperty(this.prototype, TAKES_FIELDS, { value: true });
  }

  /** Phantom: never present at run time. */
  declare readonly "~messages": (m: MethodMessages<this>) => void;
}

/**
 * The context of a {@linkcode MethodActor}, as in `tick(_: object, ctx: ContextOf<Ticker>)`.
 *
 * @typeParam A The class of the actor.
 */
// An interface is resolved late. `Context<MessagesOf<A>>` would be circular within the class.
export interface ContextOf<A> extends Context<MethodMessages<A>> {}

/**
 * Lets you call an actor by its methods: `ask(addr).add({ n: 1 }, options)` is
 * `addr.send({ type: "add", n: 1 }, options)`. It works for every address: local, remote, durable, or of a pool.
 *
 * A call rejects with a `TypeError` if its argument is not a plain object, or has a field named `type`.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet({ name }: { name: string }): string {
 *     return `Hello, ${name}!`;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = ask(system.spawn(() => new Greeter()));
 * assertEquals(await greeter.greet({ name: "Ada" }, { timeout: 1_000 }), "Hello, Ada!");
 * ```
 */
export function ask<M extends AnyMessage>(addr: { doSend(msg: M): Promise<SendResult> }): Methods<M> {
  if (typeof addr?.doSend === "function") return stubOf(addr) as Methods<M>;
  const given = typeof addr === "object" && addr !== null ? "this object" : String(addr);
  throw new TypeError(
    `Cannot ask ${given}: pass the address of an actor, as spawn() or entities.at() returns it`,
  );
}

/**
 * What {@linkcode ask} returns: one method for each message.
 *
 * @typeParam M The messages.
 */
export type Methods<M extends AnyMessage> = {
  readonly [T in M as Exclude<T["type"], "then" | "toJSON">]: Record<never, never> extends ArgumentOf<T>
    ? (fields?: ArgumentOf<T>, options?: SendOptions) => Promise<Reply<T>>
    : (fields: ArgumentOf<T>, options?: SendOptions) => Promise<Reply<T>>;
};

/**
 * The fields of a message besides its `type`.
 *
 * @internal
 */
export type ArgumentOf<M> = M extends unknown ? { [P in keyof M as P extends "type" | "~reply" ? never : P]: M[P] }
  : never;

/**
 * One message for each public method of a class.
 *
 * @internal
 */
export type MethodMessages<A, K = Exclude<keyof A, ReservedType | `~${string}`>> = K extends keyof A & string
  ? A[K] extends (...args: never) => unknown ? CallOf<A, K> : never
  : never;

/** The message that calls a method. It has a name so that the compiler's errors are short. */
type CallOf<A, K extends keyof A & string> = { readonly type: K } & ParameterOf<K, A[K]> & Returning<A[K]>;

/**
 * The message of a method that cannot be called. The compiler shows `Why` where the actor is spawned or hosted.
 *
 * @internal
 */
export interface Uncallable<Why extends string> {
  readonly "~uncallable": Why;
}

// `| object` makes the condition true without a look at the context, whose type is made from this one.
type ParameterOf<K extends string, F> = K extends "then" | "toJSON"
  ? Uncallable<`${K}() cannot be a message, because JavaScript itself calls a method of this name`>
  : F extends ((fields: infer A) => void) | object
    ? unknown extends A ? unknown : [A] extends [undefined | void] ? unknown : NamedFields<K, NonNullable<A>>
  : never;

type NamedFields<K extends string, A> = [A] extends [object] ? [A] extends [Iterable<unknown> | Date] ? NoFields<K>
  : "type" extends keyof A ? string extends keyof A ? A : TypeTaken<K>
  : A
  : NoFields<K>;

type NoFields<K extends string> = Uncallable<`${K}() must take one object with named fields, such as { id }`>;
type TypeTaken<K extends string> = Uncallable<`${K}() cannot take a field 'type', which holds the name of the method`>;

// An interface is resolved late, so that the inferred result of a method may depend on its context.
interface Returning<F> extends Message<F extends (...args: never) => infer R ? Settled<Awaited<R>> : never> {}

type Settled<R> = R extends LateReply<infer V> ? V : R;
