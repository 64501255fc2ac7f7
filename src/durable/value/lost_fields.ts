/**
 * Warns of getters, and of fields that are named by symbols, in a state or a row. Neither shows in the text of a value,
 * so only a search of their own finds them, and it costs as much as encoding the value.
 * @module
 */

import { addNew } from "../../internal/add_new.ts";
import { checkArray } from "../../values/array_fields.ts";
import { typeOfValue } from "../../values/classes.ts";
import { type Path, pathText } from "./paths.ts";
import { isFields } from "./storable.ts";

/** Whether a getter is defined again when its value is loaded. */
export type IsRestored = (parent: object, name: string) => boolean;

/** Fields may be named after data, so there may be no end of names. */
const WARNINGS_MAX = 20;

/** Unlike `Object.getOwnPropertyDescriptor`, it allocates nothing. */
const getterOf: (this: object, name: string) => unknown = Reflect.get(Object.prototype, "__lookupGetter__");

const warnedOf: Set<string | number | symbol> = new Set();

function isDue(name: string | number | symbol): boolean {
  return warnedOf.size < WARNINGS_MAX && !warnedOf.has(name);
}

function warn(name: string | number | symbol, text: string): void {
  if (!isDue(name)) return;
  warnedOf.add(name);
  console.warn(text);
}

/** Warns once for each name of a getter. `what` names the state or the row. */
export function warnOfGetter(path: Path, what: string): void {
  warn(
    path.at(-1)!,
    `The getter ${pathText(path)} in ${what} is stored as its current value, and is not computed again after it is ` +
      "loaded. Use a function that takes the object, or a class that is passed to registerClass()",
  );
}

/** Whether `warnOfLostFields` would warn of a field of this object itself. */
export function hasLostField(part: object, isRestored: IsRestored): boolean {
  if (!isFields(part)) return false;
  for (const name in part) {
    if (getterOf.call(part, name) === undefined) continue;
    if (Object.hasOwn(part, name) && isDue(name) && !isRestored(part, name)) return true;
  }
  return symbolsOf(part).some(isDue);
}

/** Searches a storable value, which `what` names, and warns of what it finds. It calls no getter. */
export function warnOfLostFields(value: object, what: () => string, isRestored?: IsRestored): void {
  const path: (string | number)[] = [];
  const seen = new Set<object>();

  function searchPart(name: string | number, part: unknown): void {
    if (typeof part !== "object" || part === null || !addNew(seen, part)) return;
    path.push(name);
    search(part);
    path.pop();
  }

  function search(parent: object): void {
    if (Array.isArray(parent) || parent instanceof Map || parent instanceof Set) {
      if (Array.isArray(parent)) checkArray(parent);
      let at = 0;
      for (const item of parent.values()) searchPart(at++, item);
    } else if (isFields(parent)) {
      for (const name of Object.keys(parent)) {
        const field = Object.getOwnPropertyDescriptor(parent, name)!;
        if (field.get === undefined) searchPart(name, field.value);
        else if (!isRestored?.(parent, name)) warnOfGetter([...path, name], what());
      }
      for (const symbol of symbolsOf(parent)) {
        warn(symbol, `The field ${pathText(path)}[${String(symbol)}] in ${what()} is not stored. Name it by a string`);
      }
    } else {
      const data = typeOfValue(parent)!.encode(parent as never);
      if (typeof data === "object" && data !== null && addNew(seen, data)) search(data);
    }
  }

  search(value);
}

/** A field that is not enumerable is not meant to be stored. */
function symbolsOf(fields: object): symbol[] {
  const symbols = Object.getOwnPropertySymbols(fields);
  return symbols.length === 0
    ? symbols
    : symbols.filter((key) => Object.getOwnPropertyDescriptor(fields, key)!.enumerable);
}
