/**
 * Compile-time checks that JSON can represent a type.
 * @module
 */

import type { ActorRef } from "../addr.ts";

/**
 * The parts of `T` that JSON cannot represent, as strings that begin with the path: `.items[].when is a Date`. It is
 * `never` if there are none, or if only a run-time check can tell: for `unknown`, a type parameter, or a class that has
 * only fields. In a tuple, `undefined` may stand for an omitted item.
 *
 * @typeParam T The type to encode.
 * @typeParam N How deep to check: seven levels by default, because a type may be recursive.
 */
export type JsonLoss<T, N extends readonly 1[] = [1, 1, 1, 1, 1, 1, 1]> = unknown extends T ? never
  : N extends readonly [1, ...infer B extends readonly 1[]]
    ? T extends string | number | boolean | null | undefined | void ? never
    : T extends bigint ? " is a bigint"
    : T extends symbol ? " is a symbol"
    : T extends ActorRef<never> ? " is the address of an actor: register that, and send its name"
    : T extends ((...args: never) => unknown) | (abstract new (...args: never) => unknown) ? " is a function"
    : T extends Date ? " is a Date"
    : T extends ReadonlyMap<unknown, unknown> ? " is a Map"
    : T extends ReadonlySet<unknown> ? " is a Set"
    : T extends ArrayBufferView | ArrayBufferLike ? " is bytes"
    : T extends { toJSON: (...args: never) => unknown } ? " has a toJSON() of its own"
    : T extends readonly unknown[] ?
        | (number extends T["length"] ? unknown extends T[number] ? never
          : undefined extends T[number] ? "[] may be undefined"
          : never
          : never)
        | (JsonLoss<T[number], B> extends infer L extends string ? `[]${L}` : never)
    : {
      [K in keyof T]-?: K extends string | number
        ? JsonLoss<T[K], B> extends infer L extends string ? `.${K}${L}` : never
        : never;
    }[keyof T]
  : never;

/**
 * The tag that `json()` must have to encode a `T`. If JSON can represent `T`, this is `"JSON"`, which matches.
 * Otherwise it is a text that shows up in the compiler's error: `JSON cannot carry this: items[].when is a Date`.
 *
 * @typeParam T The type to encode.
 */
// Testing for a loss first makes the compiler assume that a type parameter has none.
export type JsonCarries<T> = [[JsonLoss<T>] extends [never] ? false : true] extends [true]
  ? JsonLoss<T> extends infer L extends string
    ? `JSON cannot carry this: ${L extends `.${infer P}` ? P : L extends `[${string}` ? L : `it${L}`}`
  : never
  : "JSON";
