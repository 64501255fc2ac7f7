/**
 * How an address looks in a log, and in JSON.
 * @module
 */

import { LOGGED_CHARS_MAX } from "../../../base/limits.ts";
import { lineOf } from "../../../base/data/short_text.ts";

/** The id of the last address that was written as JSON; read only by {@linkcode jsonWithoutAddress}. */
let written: string | undefined;

/**
 * Makes an address print as `Addr(/boss/worker)` on the console, always on one line, and as its id in JSON. These are
 * not class methods, because a computed name would need a declared symbol, and no code calls them directly.
 */
export function showAs(kind: string, prototype: { readonly id: string }): void {
  for (const name of ["Deno.customInspect", "nodejs.util.inspect.custom"]) {
    Object.defineProperty(prototype, Symbol.for(name), {
      value(this: { readonly id: string }): string {
        return `${kind}(${lineOf(this.id, LOGGED_CHARS_MAX)})`;
      },
    });
  }
  Object.defineProperty(prototype, "toJSON", {
    value(this: { readonly id: string }): string {
      return written = this.id;
    },
  });
}

/**
 * Encodes a value as JSON for another process, and refuses addresses, which would arrive as useless strings. Unlike a
 * replacer, the check costs nothing for values without an address.
 *
 * @throws {TypeError} When the value contains an address, or cannot be encoded as JSON.
 */
export function jsonWithoutAddress(
  value: unknown,
  replacer?: (key: string, value: unknown) => unknown,
  remedy?: string,
): string | undefined {
  written = undefined;
  const text: string | undefined = JSON.stringify(value, replacer);
  if (written === undefined) return text;
  throw addressRefusal(written, remedy);
}

/** The error for an address that cannot travel. `remedy` is what else the program could do. */
export function addressRefusal(id: string, remedy: string | undefined): TypeError {
  const text = `Cannot send the address of ${id} to another process: register the actor, and send its name`;
  return new TypeError(remedy === undefined ? text : `${text}. ${remedy}`);
}
