/**
 * Messages: plain objects (or instances of a class) with a `type`.
 * @module
 */

/**
 * The base type of a declared message: a `type` that names the handler and, at compile time, the type of the reply. A
 * {@linkcode MethodActor} needs no declared messages.
 *
 * Extend it with an interface or with a class. A message without a reply is a `Message<void>`, which is the default.
 *
 * The handler gets the same object that was sent, not a copy, so do not change a message after sending it.
 *
 * @typeParam R The type of the reply.
 *
 * @example As an interface, or as a base class
 * ```ts
 * import { Actor, ActorSystem, Message } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * interface Count extends Message<number> {
 *   type: "count";
 * }
 * class Add extends Message {
 *   readonly type = "add";
 *   readonly by = 2;
 * }
 * class Counter extends Actor<Count | Add> {
 *   #n = 0;
 *   count(): number {
 *     return this.#n;
 *   }
 *   add({ by }: Add): void {
 *     this.#n += by;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const counter = system.spawn(() => new Counter());
 * await counter.send(new Add());
 * assertEquals(await counter.send({ type: "count" }), 2);
 * ```
 */
export abstract class Message<in R = void> {
  /** The name of the handler method. It must not be a {@linkcode ReservedType}. */
  abstract readonly type: string;
  // A string key, not a unique symbol: `isolatedDeclarations` refuses a computed name in a class and `deno doc --lint`
  // a private symbol. `~` sorts last in completions.
  /**
   * A marker for the compiler, never present at run time. The reply is a parameter because the caller consumes it: a
   * caller that accepts a wider reply type may ask an actor that returns a narrower one, but not the reverse.
   *
   * @ignore
   */
  declare readonly "~reply"?: ((reply: R) => void) | undefined;
}

/**
 * The supertype of all messages, for use as a generic constraint. `Message` is contravariant in its reply, so every
 * message fits `Message<never>`, and no `any` is needed.
 *
 * @example
 * ```ts
 * import type { AnyMessage } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * const describe = (message: AnyMessage): string => `a message of type ${message.type}`;
 * assertEquals(describe({ type: "greet" }), "a message of type greet");
 * ```
 */
export type AnyMessage = Message<never>;

/**
 * The type of the reply of message `M`. For a union of messages, it is the union of their replies. If `type` is any
 * `string`, as in {@linkcode AnyMessage}, it is `unknown`.
 *
 * @example
 * ```ts
 * import type { Message, Reply } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * interface Count extends Message<number> {
 *   type: "count";
 * }
 * const reply: Reply<Count> = 3; // a number, and nothing else compiles
 * assertEquals(reply, 3);
 * ```
 */
export type Reply<M> = M extends Message<infer R> ? string extends M["type"] ? unknown : R : never;

/**
 * The members of the union `M` whose `type` is `K`.
 *
 * @example
 * ```ts
 * import type { Message, MessageOfType } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * interface Count extends Message<number> {
 *   type: "count";
 * }
 * interface Add extends Message {
 *   type: "add";
 *   by: number;
 * }
 * const add: MessageOfType<Count | Add, "add"> = { type: "add", by: 2 };
 * assertEquals(add.by, 2);
 * ```
 */
export type MessageOfType<M extends AnyMessage, K extends M["type"]> =
  // A mapped-type lookup, because comparing each of many messages with `K` takes the compiler seconds. The first two
  // branches cover cases where a lookup fails: `K` is `any`, or `M` is a type parameter, whose `Partial` may be empty.
  unknown extends K ? M
    : Record<never, never> extends Partial<M["type"]> ? Extract<M, { readonly type: K }>
    : { readonly [T in M as T["type"]]: T }[K];
