/**
 * Advice for the usual wrong guesses, in the errors of the compiler and in those at run time.
 * @module
 */

/**
 * Puts a text into an error of the compiler. Every value fits this type, so it changes no constraint.
 *
 * @internal
 */
// deno-lint-ignore no-empty-interface
export interface CompilerHint<_Text extends string> {}

/**
 * A method that does not exist. A call of it is an error of the compiler that shows the text. It fits every method of
 * that name in a program's own types, and every such method fits it.
 *
 * @internal
 */
// deno-lint-ignore no-explicit-any -- No other type fits in both directions.
export type AbsentMethod<Text extends string> = (this: Text, ...args: any[]) => any;

/**
 * The second argument of `ask` and `tell`. It refuses options, and takes the index that `addresses.map(ask)` passes.
 *
 * @internal
 */
export type NoOptions =
  | { readonly [K in "timeout" | "signal"]?: `options go with each call: .method(fields, { ${K} })` }
  | PropertyKey;

/** Appended to the error for a message without a handler, if its name suggests that the caller meant Cinema's call. */
export function unhandledHint(type: string): string {
  if (type === "stop") return ". To stop an ordinary actor, call system.stop(address)";
  if (type === "subscribe" || type === "follow") return `. To read a durable actor, call entities.${type}(Kind, key)`;
  return "";
}
