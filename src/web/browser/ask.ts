/**
 * Method calls from a page.
 * @module
 */

import { isMethodName, methodOf } from "../../internal/method_stub.ts";
import type { CallOptions, Listing } from "./types.ts";

/**
 * Lets you call an actor by its methods: `ask(room).say({ text })` is `room.send({ type: "say", text })`. It has the
 * messages that the gateway lists.
 *
 * @example
 * ```ts
 * import { ask, type ClientRef, type Listing } from "@cinema/cinema/client";
 *
 * type Room = Listing & { send: { say: [{ text: string }, number] } }; // `connect<typeof api>` infers this
 * export const greet = (room: ClientRef<Room>): Promise<number> => ask(room).say({ text: "Hello" });
 * ```
 */
export function ask<S extends Listing["send"]>(ref: { readonly send: unknown; readonly "~send"?: S }): {
  readonly [K in keyof S]: Record<never, never> extends S[K][0]
    ? (fields?: S[K][0], options?: CallOptions) => Promise<S[K][1]>
    : (fields: S[K][0], options?: CallOptions) => Promise<S[K][1]>;
} {
  // deno-lint-ignore cinema/plain-language -- An address does not know the names of its messages at run time.
  return new Proxy({}, {
    get: (base, name) => isMethodName(name) ? methodOf(ref as never, name) : Reflect.get(base, name),
  }) as never;
}
