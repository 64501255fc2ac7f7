/**
 * Declares kinds of durable actors, and validates kind names, keys and message types.
 * @module
 */

import type { MessagesOf, ReservedType } from "../actor/actor.ts";
import type { JsonCarries, LiveStream } from "../values/types.ts";
import type { LiveAddress } from "../actor/addr.ts";
import type { AnyMessage, Reply } from "../actor/message.ts";
import { refuseMisplaced } from "../base/options/check_options.ts";
import { declared } from "./declarations.ts";
import { KEY_LENGTH_MAX, KIND_LENGTH_MAX } from "./limits.ts";

/** A named type of durable actor or workflow, as returned by {@linkcode entity} or {@linkcode workflow}. */
export interface Kind {
  /** The name under which the kind is stored. */
  readonly name: string;
}

/**
 * A kind of durable actor, as returned by {@linkcode entity}: its stored name, and the types of its messages.
 *
 * @typeParam M The messages.
 */
export interface Entity<in out M extends AnyMessage> extends Kind {
  /**
   * Phantom: never present at run time.
   *
   * @ignore
   */
  readonly "~messages"?: ((m: M) => M) | undefined;
}

/**
 * A compile-time error message for a type that cannot be stored; otherwise `unknown`.
 *
 * @ignore
 */
export type JsonSafe<T> = JsonCarries<T> extends "JSON" ? unknown : JsonCarries<T>;

/**
 * A compile-time error message for messages that cannot be stored; otherwise `unknown`.
 *
 * @typeParam M The messages.
 * @typeParam X The live values that are allowed too.
 * @ignore
 */
export type MessagesCheck<M extends AnyMessage, X = never> = [M] extends [never]
  ? 'name the messages: entity<Add | Read>("counter")'
  : [ReservedCheck<M["type"]> | MessageLoss<M, X>] extends [never] ? unknown
  : ReservedCheck<M["type"]> | MessageLoss<M, X> | InMemoryHint<M>;

/**
 * A further compile-time error message, if an in-memory actor could take the messages.
 *
 * @ignore
 */
type InMemoryHint<M extends AnyMessage> = [ReservedCheck<M["type"]> | MessageLoss<M, LiveAddress | LiveStream>] extends
  [never] ? "addresses and streams need hostInMemory(), and a kind that is declared from the actor's class"
  : never;

/**
 * A compile-time error message for a message type that is a reserved name.
 *
 * @typeParam T The type of the message.
 * @ignore
 */
export type ReservedCheck<T> = T extends ReservedType | "state" | "persist"
  ? `'${T}' is reserved and cannot be the type of a message`
  : never;

/**
 * Describes the parts of messages and replies that cannot be stored; `never` if there are none.
 *
 * @typeParam M The messages.
 * @typeParam X The live values that are allowed too.
 * @ignore
 */
export type MessageLoss<M extends AnyMessage, X = never> = M extends AnyMessage ?
    | `${Exclude<JsonCarries<MessageFields<M>, X>, "JSON">}, in ${M["type"]}()`
    | `${Exclude<JsonCarries<Reply<M>, X>, "JSON">}, in the reply of ${M["type"]}()`
  : never;

/**
 * A message without its phantom reply.
 *
 * @ignore
 */
type MessageFields<M> = { [P in keyof M as P extends "~reply" ? never : P]: M[P] };

/**
 * Narrows the kind of a class that has a method which takes a stream; otherwise `unknown`. Such a method is for the
 * actor's own address, so calling it by key must not compile, but hosting the class must. The phantom `"~own"` keeps
 * the messages of the class for `hostInMemory`.
 *
 * @ignore
 */
type StreamsRefused<M extends AnyMessage> = [M] extends [KeyedMessage<M>] ? unknown
  : Entity<KeyedMessage<M>> & { readonly "~own"?: (m: M) => M };

/**
 * A message as it is sent by key. One with a stream requires an impossible field, whose name is the remedy.
 *
 * @ignore
 */
type KeyedMessage<M> = M extends AnyMessage ? JsonCarries<MessageFields<M>, LiveAddress> extends "JSON" ? M
  : JsonCarries<MessageFields<M>, LiveAddress | LiveStream> extends "JSON"
    ? M & { "a call by key takes no stream: let the actor return ctx.address, and send the stream to that": never }
  : M
  : never;

/**
 * Declares a kind of durable actor from explicit message types. The compiler checks that the messages and replies can
 * be stored. Prefer to pass a {@linkcode DurableMethodActor} class, as in `entity<Counter>("counter")`.
 *
 * @typeParam M The union of the actor's messages.
 * @param name The name under which the actors are stored. Do not change it once data exists.
 * @returns The kind, for {@linkcode Entities.host} and {@linkcode Entities.at}.
 * @throws {TypeError} If the name is empty, contains a `/`, or is longer than 100 characters.
 *
 * @example
 * ```ts
 * import type { Message } from "@cinema/cinema";
 * import { entity } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * interface Add extends Message<number> {
 *   type: "add";
 *   n: number;
 * }
 * const Counters = entity<Add>("counter");
 * assertEquals(Counters.name, "counter");
 * ```
 */
export function entity<M extends AnyMessage = never>(name: string & MessagesCheck<M>): Entity<M>;
/**
 * Declares a _kind_, a named type of durable actor, from the actor's class. The compiler checks that its messages and
 * replies can be stored. A caller that must not load the class can use `import type`. The class of an ordinary actor,
 * for {@linkcode Entities.hostInMemory}, may also take addresses, and return addresses and streams.
 *
 * @typeParam A The actor's class.
 * @param name The name under which the actors are stored. Do not change it once data exists.
 * @returns The kind, for {@linkcode Entities.host} and {@linkcode Entities.at}.
 * @throws {TypeError} If the name is empty, contains a `/`, or is longer than 100 characters.
 *
 * @example
 * ```ts
 * import { DurableMethodActor, entity } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * class Counter extends DurableMethodActor<{ total: number }> {
 *   add(): number {
 *     return ++this.state.total;
 *   }
 * }
 * const Counters = entity<Counter>("counter");
 *
 * assertEquals(Counters.name, "counter");
 * ```
 */
// This overload also accepts message types, so that `typeof entity<Add>` matches both signatures.
export function entity<A extends { readonly "~messages": unknown } | AnyMessage>(
  name:
    & string
    & ([A] extends [AnyMessage] ? MessagesCheck<A>
      : AnyMessage extends A ? MessagesCheck<never>
      : [MessagesOf<A>] extends [never] ? "this class takes no messages: give it a public method"
      : MessagesCheck<MessagesOf<A>, A extends { "~durable": unknown } ? never : LiveAddress | LiveStream>),
): Entity<[A] extends [AnyMessage] ? A : MessagesOf<A>> & StreamsRefused<MessagesOf<A>>;
export function entity(name: string, misplaced?: unknown): Kind {
  refuseMisplaced("entity()", misplaced);
  return declared({ name: checkKindName(name) });
}

/** Whether the kind was declared with `workflow()`. */
export function isWorkflow(kind: Kind): boolean {
  return (kind as { readonly "~workflow"?: true })["~workflow"] === true;
}

/** Returns the name of a kind or a topic, or throws if it is invalid. */
export function checkKindName(name: unknown, what: "kind" | "topic" = "kind"): string {
  const isValid = typeof name === "string" && name !== "" && name.length <= KIND_LENGTH_MAX && !/[/\0]/.test(name);
  if (isValid && name.isWellFormed()) return name;
  const start = String(name).slice(0, KIND_LENGTH_MAX);
  throw new TypeError(
    `Cannot name a ${what} "${start}": the name must have 1 to ${KIND_LENGTH_MAX} characters, and no "/"`,
  );
}

/**
 * Validates and returns a message's `type`, which is stored as the name of a row.
 *
 * @throws {TypeError} If the value is not a message.
 */
export function typeIn(msg: AnyMessage): string {
  const type: unknown = msg?.type;
  if (typeof type === "string" && !type.includes("\0") && type.isWellFormed()) return type;
  const hint = typeof msg === "string" ? `. Write { type: ${shown(msg)}, ...fields }` : "";
  throw new TypeError(
    `A message must be an object whose type is a well-formed string without \\0, but its type is ${shown(type)}${hint}`,
  );
}

/** Returns the key, or throws if it is invalid. A store could map two malformed keys to the same row. */
export function checkKey(key: string): string {
  if (typeof key !== "string" || key.includes("\0") || !key.isWellFormed()) {
    throw new TypeError(`A key must be a well-formed string without \\0, but is ${shown(key)}`);
  }
  if (key.length <= KEY_LENGTH_MAX) return key;
  throw new RangeError(`Cannot use a key of ${key.length} characters: the limit is ${KEY_LENGTH_MAX}`);
}

/** Formats an invalid value for an error message. */
export function shown(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 100));
  return typeof value === "object" && value !== null ? "an object" : String(value);
}

/**
 * A kind of workflow, as returned by {@linkcode workflow}: its stored name, and the types of its input, result and
 * messages.
 *
 * @typeParam I The input.
 * @typeParam R The result.
 * @typeParam M The messages that the workflow receives while it runs.
 */
export interface Workflow<in out I, in out R, in out M extends AnyMessage = never> extends Kind {
  /**
   * Distinguishes a workflow from a kind of actor.
   *
   * @ignore
   */
  readonly "~workflow": true;
  /**
   * Phantom: makes the compiler reject a workflow where a kind of actor is expected.
   *
   * @ignore
   */
  readonly "~messages"?: "this is a kind of workflow, but a kind of durable actor is expected" | undefined;
  /**
   * Phantom: never present at run time.
   *
   * @ignore
   */
  readonly "~types"?: ((input: I, result: R, message: M) => [I, R, M]) | undefined;
}

/** Returns the idle timeout, or throws if it is invalid. */
export function checkIdleTimeout(kind: string, idleTimeout: number): number {
  if (typeof idleTimeout === "number" && idleTimeout > 0) return idleTimeout;
  throw new RangeError(`Cannot host "${kind}": idleTimeout must be a number greater than 0, but is ${idleTimeout}`);
}
