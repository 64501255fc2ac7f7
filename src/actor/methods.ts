/**
 * Method calls: actors whose messages are their methods, and another way to write `send` and `doSend`.
 * @module
 */

import { Actor, type ReservedType } from "./actor.ts";
import type { Addr, SendOptions, SendResult } from "./addr.ts";
import type { Context } from "./context.ts";
import { refuseMisplaced } from "../base/options/check_options.ts";
import type { NoOptions } from "../base/options/hint.ts";
import { markTakesFields } from "./runtime/running/dispatch.ts";
import { MethodCaller } from "./runtime/sending/method_caller.ts";
import type { LateReply } from "./late_reply.ts";
import type { AnyMessage } from "./message.ts";
import type { LinkedReply, Methods, Tells } from "./proxies.ts";

/**
 * The recommended base class for actors. Its public methods are its message handlers, so it needs no message types.
 * Start it with {@linkcode ActorSystem.spawn}, and call it with {@linkcode ask} or {@linkcode tell}.
 *
 * A method takes one object with named fields, or nothing. Its optional second parameter is the actor's
 * {@linkcode ContextOf}. The message `{ type: "add", n: 1 }` calls `add({ n: 1 })`, so no field may be named `type`.
 * Make all other methods `#private`.
 *
 * The actor handles one call at a time, even if a method is `async`. Throw a {@linkcode Rejection} to return an error
 * to the caller. Any other error fails the actor, which stops unless it has another {@linkcode SupervisorStrategy}. See
 * {@linkcode Actor} for the lifecycle hooks `started`, `stopped` and `terminated`.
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
    markTakesFields(this);
  }

  /**
   * A marker for the compiler, never present at run time.
   *
   * @ignore
   */
  declare readonly "~messages": (m: MethodMessages<this>) => void;
}

/**
 * The {@linkcode Context} of a {@linkcode MethodActor}, as in `tick(_: object, ctx: ContextOf<Ticker>)`.
 *
 * The context of a subclass fits where that of its base is wanted.
 *
 * @typeParam A The class of the actor.
 */
// The compiler resolves an interface lazily. `Context<MessagesOf<A>>` would be circular within the class.
export interface ContextOf<A> extends Context<MethodMessages<A>> {
  // Because of the mapped type, the compiler compares the contexts of two classes by their members. Otherwise it would
  // demand equal classes, and a subclass could not pass its context to its base.
  /**
   * A marker for the compiler, never present at run time.
   *
   * @ignore
   */
  readonly "~takes"?: ((_: { [K in keyof A as never]: never }, m: MethodMessages<A>) => void) | undefined;
}

/**
 * The address ({@linkcode Addr}) of a {@linkcode MethodActor}, as in `constructor(boss: AddrOf<Boss>)`. Two classes may
 * name each other. It also accepts the address of a subclass.
 *
 * @typeParam A The class of the actor.
 */
export interface AddrOf<A> extends Addr<MethodMessages<A>> {
  // See `ContextOf`.
  /**
   * A marker for the compiler, never present at run time.
   *
   * @ignore
   */
  readonly "~takes"?: ((_: { [K in keyof A as never]: never }, m: MethodMessages<A>) => void) | undefined;
}

/**
 * Returns a typed proxy for request-reply calls to an actor. `ask(addr).add({ n: 1 }, options)` is equivalent to
 * `addr.send({ type: "add", n: 1 }, options)`.
 *
 * {@linkcode SendOptions} are always the second argument, so a method without fields takes them as
 * `report({}, { timeout })`. The default timeout is 5 seconds.
 *
 * A call rejects with the errors of {@linkcode ActorRef.send}, or with a `TypeError` if its argument is not a plain
 * object or has a field named `type`.
 *
 * @param addr The address of a local, remote, cluster or durable actor, or of a pool.
 * @param misplaced Omit this argument. Pass options to each call instead.
 * @returns An object with the actor's methods, each of which returns a promise of its reply.
 * @throws {TypeError} If `addr` is not the address of an actor.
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
export function ask<M extends AnyMessage>(
  addr: { doSend(msg: M): Promise<SendResult> },
  misplaced?: NoOptions,
): Methods<M> {
  if (misplaced !== undefined) refuseMisplaced("ask()", misplaced, hintsOf("ask"));
  if (typeof addr?.doSend === "function") return new MethodCaller(addr as never) as unknown as Methods<M>;
  // A browser client's address of an actor also has `start`, but unlike a workflow's address it has no `id`.
  if (typeof (addr as { start?: unknown } | undefined)?.start === "function") {
    throw new TypeError(
      "id" in addr
        ? "Cannot call methods on a workflow: use address.ask(message) or address.send(message)"
        : 'Cannot ask through a gateway with this function: import ask from "@cinema/cinema/client"',
    );
  }
  throw notAnAddress("ask", addr);
}

/**
 * Returns a typed proxy for one-way messages to an actor. Unlike with {@linkcode ask}, a call waits only for space in
 * the mailbox, not for a reply. `tell(addr).add({ n: 1 }, options)` is equivalent to
 * `addr.doSend({ type: "add", n: 1 }, options)`.
 *
 * A failed delivery does not reject the call. An argument that is not a plain object, or has a field named `type`,
 * rejects it with a `TypeError`.
 *
 * @param addr The address of a local, remote, cluster or durable actor, or of a pool.
 * @param misplaced Omit this argument. Pass options to each call instead.
 * @returns An object with the actor's methods, each of which resolves with a {@linkcode SendResult}: `"sent"`, or the
 * reason why the message was not sent.
 * @throws {TypeError} If `addr` is not the address of an actor.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MethodActor, tell } from "@cinema/cinema";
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
 * assertEquals(await tell(counter).add({ n: 2 }), "sent");
 * assertEquals(await ask(counter).add({ n: 1 }), 3);
 * ```
 */
export function tell<M extends AnyMessage>(
  addr: { doSend(msg: M, options?: SendOptions): Promise<SendResult> },
  misplaced?: NoOptions,
): Tells<M> {
  if (misplaced !== undefined) refuseMisplaced("tell()", misplaced, hintsOf("tell"));
  if (typeof addr?.doSend !== "function") throw notAnAddress("tell", addr);
  const send = (message: M, options?: SendOptions) => addr.doSend(message, options);
  return new MethodCaller({ send }) as unknown as Tells<M>;
}

function hintsOf(verb: "ask" | "tell"): Record<string, string> {
  const inCall = (option: string) => `${verb}(address).method(fields, { ${option} })`;
  return { timeout: inCall("timeout"), signal: inCall("signal") };
}

function notAnAddress(verb: "ask" | "tell", value: unknown): TypeError {
  const given = typeof value === "object" && value !== null ? "this object" : String(value);
  return new TypeError(`Cannot ${verb} ${given}: pass the address of an actor, as spawn() or entities.at() returns it`);
}

/**
 * One message for each public method of a class. Use {@linkcode MessagesOf} to name them.
 *
 * @typeParam A The class.
 * @typeParam K The names of its members.
 * @ignore
 */
export type MethodMessages<A, K = Exclude<keyof A, ReservedType | `~${string}`>> = K extends keyof A & string
  ? A[K] extends (...args: never) => unknown ? MethodMessage<A, K> : never
  : never;

/**
 * The message that calls a method. If the method cannot be called by a message, the type holds the reason, which the
 * compiler shows at `spawn` or `host`.
 *
 * @typeParam A The class.
 * @typeParam K The name of the method.
 * @ignore
 */
// `| object` makes the condition true without examining the context, whose type is derived from this one.
export type MethodMessage<A, K extends keyof A & string> =
  & { readonly type: K }
  & (K extends "then" | "toJSON" ? { "~uncallable": `${K}() cannot be a message, because JavaScript itself calls it` }
    : A[K] extends ((fields: infer F) => void) | object ? unknown extends F ? unknown
      : [F] extends [undefined | void] ? unknown
      // Without `strictNullChecks`, every type takes `undefined`.
      : (undefined extends string ? false : undefined extends F ? true : false) extends true ? {
          "~uncallable": `${K}() always gets an object, so its parameter cannot be optional: make its fields optional`;
        }
      : ([F] extends [Iterable<unknown> | Date] ? false : [F] extends [object] ? true : false) extends false
        ? { "~uncallable": `${K}() must take one object with named fields, such as { id }` }
      : string extends keyof F ? F
      : "runLater" extends keyof F ? { "~uncallable": `${K}() gets its context second: write ${K}(_: object, ctx)` }
      : "type" extends keyof F
        ? { "~uncallable": `${K}() cannot take a field 'type': wrap such an object, as in { payload }` }
      : F
    : never)
  // A mapped key leads an editor to the method only if its constraint is exactly `keyof A`. This is not a `Pick`,
  // because the declaration files of users would then have to name the class.
  & MethodReply<A[K], K extends infer Name extends keyof A ? { [P in Name]-?: unknown } : never>;

/**
 * The reply of a {@linkcode MethodMessage}.
 *
 * @typeParam F The type of the method.
 * @typeParam Link An object whose only key leads an editor to the method.
 * @ignore
 */
// The compiler resolves an interface lazily, so that the inferred result of a method may depend on its context.
// The reply is in a property, and not in the base type, so that reading `type` does not compute it.
export interface MethodReply<F, Link = object> extends AnyMessage {
  /**
   * A marker for the compiler, never present at run time.
   *
   * @ignore
   */
  readonly "~reply"?:
    | LinkedReply<
      // A context would fit options whose fields are all optional.
      (F extends ((fields: never, ctx: infer C) => void) | object ? [keyof NonNullable<C>] extends [never] ? false
        : unknown extends C ? false
        : Record<never, never> extends NonNullable<C> ? true
        : false
        : false) extends true ? "its second parameter is the context: put options into the first"
        : F extends (...args: never) => infer R
          ? R extends Generator<unknown, unknown, never> | AsyncGenerator<unknown, unknown, never>
            ? "a generator method would run outside of its actor: return a replyStream() from a plain method"
          : Awaited<R> extends infer V ? V extends LateReply<infer L> ? L : V
          : never
        : never,
      Link
    >
    | undefined;
}
