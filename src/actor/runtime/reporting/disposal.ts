/**
 * Explains a call that comes after `await using` has ended its target.
 * @module
 */

const HINT = ". Note that `await using` closes its object at the end of the block or module. " +
  "If a server or a timer needs it for longer, use `const`";

/** The error text for a call on closed entities. It always has the hint, because how they were closed is unknown. */
export const ENTITIES_CLOSED: string = /* @__PURE__ */ "the entities are closed".concat(HINT);

/** What to append to an error of a system: nothing, unless `await using` has shut it down. */
export function disposalHint({ isDisposed }: { readonly isDisposed: boolean }): string {
  return isDisposed ? `. The system was disposed of${HINT}` : "";
}
