/**
 * Warns about getters and symbol-keyed fields in a state or row, which do not survive storage. Neither is visible in
 * the encoded text, so finding them takes a separate traversal that costs as much as encoding.
 * @module
 */

import { addNew } from "../../base/data/add_new.ts";
import { warnedOf, warnOnce } from "../../base/log.ts";
import { checkArray } from "../../values/array_fields.ts";
import { MAP } from "../../values/built_ins.ts";
import { typeOfValue } from "../../values/classes.ts";
import { type Path, pathText } from "../../keyed/value/paths.ts";
import { isFields } from "../../keyed/value/storable.ts";

/** Tests whether a getter is recreated when its object is loaded, in which case it needs no warning. */
export type IsRestored = (parent: object, name: string) => boolean;

/** The library's own getters that merely wrap a value. Storing that value loses nothing, so they get no warning. */
export const wrapperGetters: WeakSet<object> = new WeakSet();

/** Caps the number of warnings, because field names can come from data and so be unbounded. */
const WARNINGS_MAX = 20;

/** Looks up a property's getter. Unlike `Object.getOwnPropertyDescriptor`, it allocates nothing. */
const getterOf: (this: object, name: string) => object | undefined = Reflect.get(Object.prototype, "__lookupGetter__");

function needsWarning(name: string | symbol): boolean {
  const names = warnedOf("lost-field");
  return names === undefined || (names.size < WARNINGS_MAX && !names.has(String(name)));
}

function warn(name: string | symbol, text: string): void {
  if (needsWarning(name)) warnOnce("lost-field", String(name), text);
}

/** Warns, once per getter name, that a getter is stored as a plain value. `what` describes the state or row. */
export function warnOfGetter(path: Path, getter: object, what: string): void {
  if (wrapperGetters.has(getter)) return;
  warn(
    String(path.at(-1)),
    `The getter ${pathText(path)} in ${what} is stored as its current value, and is not computed again after it is ` +
      "loaded. Use a function that takes the object, or a class that is passed to registerClass()",
  );
}

/** A shallow check for a getter or symbol-keyed field that `warnOfLostFields` may warn about. */
export function hasLostField(part: object, isRestored: IsRestored): boolean {
  if (!isFields(part)) return false;
  for (const name in part) {
    if (getterOf.call(part, name) === undefined) continue;
    if (Object.hasOwn(part, name) && needsWarning(name) && !isRestored(part, name)) return true;
  }
  return symbolsOf(part).some(needsWarning);
}

/**
 * Traverses a storable value, and warns about its getters and symbol-keyed fields. `what` describes the value in the
 * warnings. Returns whether the value contains a getter.
 */
export function warnOfLostFields(value: object, what: () => string, isRestored?: IsRestored): boolean {
  const path: (string | number)[] = [];
  const seen = new Set<object>();
  let hasGetter = false;

  function searchAt(name: string | number, part: unknown): void {
    if (typeof part !== "object") return;
    path.push(name);
    search(part);
    path.pop();
  }

  function search(part: unknown): void {
    if (typeof part !== "object" || part === null || !addNew(seen, part)) return;
    const type = typeOfValue(part);
    if (type === MAP) searchEntries(part as Map<unknown, unknown>);
    else if (type !== undefined) search(type.encode(part as never));
    else if (!Array.isArray(part)) searchFields(part);
    else {
      checkArray(part);
      for (let at = 0; at < part.length; at++) searchAt(at, part[at]);
    }
  }

  function searchEntries(map: Map<unknown, unknown>): void {
    for (const [at, [key, item]] of [...map].entries()) {
      searchAt(at, key);
      searchAt(at, item);
    }
  }

  function searchFields(parent: object): void {
    for (const name of Object.keys(parent)) {
      const { get, value } = Object.getOwnPropertyDescriptor(parent, name)!;
      hasGetter ||= get !== undefined;
      if (get === undefined) searchAt(name, value);
      else if (!isRestored?.(parent, name)) warnOfGetter([...path, name], get, what());
    }
    for (const symbol of symbolsOf(parent)) {
      warn(symbol, `The field ${pathText(path)}[${String(symbol)}] in ${what()} is not stored. Name it by a string`);
    }
  }

  search(value);
  return hasGetter;
}

/** Returns an object's enumerable symbol keys. Non-enumerable fields are not meant to be stored. */
function symbolsOf(fields: object): symbol[] {
  const symbols = Object.getOwnPropertySymbols(fields);
  if (symbols.length === 0) return symbols;
  return symbols.filter((key) => Object.getOwnPropertyDescriptor(fields, key)!.enumerable);
}
