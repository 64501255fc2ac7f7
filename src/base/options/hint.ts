/**
 * Hints for common API mistakes, shown in compiler errors.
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
 * The second argument of `ask` and `tell`. It refuses options, and takes the index that `addresses.map(ask)` passes.
 *
 * @internal
 */
export type NoOptions =
  | { readonly [K in "timeout" | "signal"]?: `options go with each call: .method(fields, { ${K} })` }
  | PropertyKey;
