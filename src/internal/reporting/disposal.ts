/**
 * Explains a call that comes after `await using` has ended its target.
 * @module
 */

/** What to append to the error of such a call: nothing if the program has closed the target in another way. */
export function disposalHint({ isDisposed }: { readonly isDisposed: boolean }): string {
  if (!isDisposed) return "";
  return ". The cause is `await using`, which shuts down at the end of its block or module. " +
    "If a server or a timer runs on after that, use `const` instead";
}
