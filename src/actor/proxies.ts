/**
 * The types of the proxies that `ask` and `tell` return.
 *
 * An editor goes from a key of a mapped type to a method only if the type maps over the method's name, taken from
 * `keyof` something that the method declares. But generic code needs a type that maps over the messages, and a second
 * type for editors would not be interchangeable with the first. So there is one mapped type, {@linkcode Calls}, whose
 * keys are names if the messages are known, and the messages themselves otherwise. The methods are the same either way.
 *
 * `tests/types/proxies.ts` and `tests/runtimes/types/` have the programs that simpler forms break. The types that are
 * hidden from the reference are exported because the declaration files of users may have to name them.
 *
 * @module
 */

import type { SendOptions, SendResult } from "./addr.ts";
import type { AnyMessage, Reply } from "./message.ts";

/**
 * The proxy that {@linkcode ask} returns, with one method for each message. For a class, write
 * `Methods<MessagesOf<MyActor>>`.
 *
 * @typeParam M The messages.
 */
export type Methods<M extends AnyMessage> = Calls<M, 0>;

/**
 * The proxy that {@linkcode tell} returns, with one method for each message.
 *
 * @typeParam M The messages.
 */
export type Tells<M extends AnyMessage> = {
  readonly [K in keyof Methods<M>]: Methods<M>[K] extends (...args: infer P) => unknown
    ? (...args: P) => Promise<SendResult>
    : never;
};

/**
 * One method for each message.
 *
 * The compiler computes the keys of a mapped type wherever it is named, which is too early for a message that names
 * its own proxy. The last argument of `Keys` prevents that. It is `unknown`, but its 0 is narrowed by `K`, so it stays
 * unresolved until the compiler replaces `K`, as it does once it needs the keys. An alias would resolve it at once.
 *
 * @internal
 */
type Calls<M extends AnyMessage, Z extends 0 | 1> = {
  readonly [
    K in Keys<M, Z, [[0]] extends [[0 | K]] ? never extends 0 ? unknown : never : never> as Exclude<
      NameAt<M, K, Z>,
      "then" | "toJSON"
    >
  ]: MethodCall<IsKnown<M, Z> extends true ? ByName<M>[Later<K, Z>] : K>;
};

/**
 * The method that sends a message.
 *
 * @typeParam T The message.
 * @ignore
 */
export type MethodCall<T> =
  (T extends unknown ? { [P in keyof T as P extends "type" | "~reply" ? never : P]: T[P] } : never) extends infer F
    ? Record<never, never> extends F ? (fields?: F, options?: SendOptions) => Promise<Reply<T>>
    : (fields: F, options?: SendOptions) => Promise<Reply<T>>
    : never;

/**
 * The keys of {@linkcode MethodKeys}, once `Now` is resolved. The condition is always true. It mentions `M` so that
 * a condition of the user's about a generic proxy is not decided early.
 *
 * @internal
 */
type Keys<M extends AnyMessage, Z extends 0 | 1, Now> = keyof (Now extends M | Later<unknown, Z> ? MethodKeys<M, Z>
  : never);

/**
 * An object whose keys are the names of the messages if those are known, and otherwise the messages.
 *
 * @typeParam M The messages.
 * @typeParam Z Always 0.
 * @ignore
 */
// The last key adds no method. With a bare `M`, a declaration file that spells out a proxy would split it by message.
export type MethodKeys<M extends AnyMessage, Z extends 0 | 1> = Linked<
  M,
  Later<IsKnown<M, Z> extends true ? M["type"] : M | M & string & { type: "then" }, Z>
>;

/**
 * The name of the method for a key of {@linkcode MethodKeys}. The compiler keeps a link only if this seems to fit `K`.
 *
 * @internal
 */
type NameAt<M extends AnyMessage, K, Z extends 0 | 1> = Later<
  IsKnown<M, Z> extends true ? K : IsNever<K & object, Z> extends true ? never : Later<K, Z>["type"],
  Z
>;

/**
 * The messages by their names.
 *
 * @internal
 */
type ByName<M extends AnyMessage> = { [T in M as T["type"]]: T };

/**
 * Whether no message is generic, or has a `type` such as `string`.
 *
 * @internal
 */
type IsKnown<M extends AnyMessage, Z extends 0 | 1> = IsNever<
  M extends unknown ? Record<never, never> extends Record<M["type"], unknown> ? M : never : never,
  Z
>;

/**
 * Whether `T` is `never`. For a generic `T`, this is `false` instead of unresolved, because `any` fits all else.
 *
 * @internal
 */
// deno-lint-ignore no-explicit-any
type IsNever<T, Z extends 0 | 1> = Later<any[], Z> extends T[] ? false : true;

/**
 * This is `T`, because `Z` is always 0. But within the declarations of this module, it is unresolved and fits every
 * type. So it serves as a cast, and makes the compiler decide {@linkcode IsKnown} anew for each `M`.
 *
 * @internal
 */
// deno-lint-ignore no-explicit-any
type Later<T, Z extends 0 | 1> = { 0: T; 1: any }[Z];

/**
 * An object with the keys `K`, each of which leads to its method. The compiler takes that from the constraint of `K`.
 *
 * @internal
 */
type Linked<M, K extends keyof Links<M>> = { [P in K]: unknown };

/**
 * The intersection of the links in the messages.
 *
 * @internal
 */
// `| object` makes each condition true without examining the reply, which may be this proxy, or each pair of links.
type Links<M> = (M extends { readonly "~reply"?: LinkedReply<never, infer L> | undefined } | object ? (link: L) => void
  : never) extends ((link: infer All) => void) | object ? All
  : unknown;

/**
 * The reply marker of a method's message. The compiler can infer `_Link` from the arguments of this alias, but the link
 * is not part of the type's structure, so it never affects which messages fit.
 *
 * @typeParam R The reply.
 * @typeParam _Link An object whose only key is declared by the method.
 * @ignore
 */
export type LinkedReply<R, _Link> = (reply: R) => void;
