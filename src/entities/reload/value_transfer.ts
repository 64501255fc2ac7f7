/**
 * Converts values that pass between two loads of the program's modules, each of which has its own classes.
 * @module
 */

import { isRejection } from "../../values/rejection.ts";
import { CLASS_PREFIX, hasOwnClasses, registeredName } from "../../values/classes.ts";
import { valueOfText } from "../../values/decode.ts";
import { textOfValue } from "../../values/encode.ts";
import { TAGGED } from "../../values/tags.ts";
import { matchByName } from "../../keyed/value/rejections.ts";

/** Rebuilds instances of registered classes with this load's classes, so that their `#private` fields work here. */
export function withOwnClasses<T>(value: T): T {
  if (typeof value !== "object" || value === null || !hasOwnClasses()) return value;
  try {
    const text = textOfValue(value);
    return text?.includes(`"${TAGGED}${CLASS_PREFIX}`) ? valueOfText(text) as T : value;
  } catch {
    // An in-memory actor's reply may not be serializable. `instanceof` still recognizes registered classes in it.
    return value;
  }
}

/** Throws the error of a call so that `instanceof` recognizes it with the classes of this load. */
export function throwWithOwnClass(error: unknown): never {
  if (!isRejection(error)) throw error;
  if (registeredName(Object.getPrototypeOf(error)) !== undefined) {
    const own = withOwnClasses(error);
    Reflect.set(own, "stack", error.stack);
    throw own;
  }
  Reflect.set(error, "detail", withOwnClasses(error.detail));
  matchByName(error);
  throw error;
}
