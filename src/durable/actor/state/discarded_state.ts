/**
 * Detects the use of a state that an actor has replaced by a copy. A private field of the actor may still refer to one
 * of its objects, and nothing else would show that.
 * @module
 */

import { addNew } from "../../../base/data/add_new.ts";
import { isFields } from "../../../keyed/value/storable.ts";

/** Called before each use of a watched object. Returns whether to keep watching that object. */
export type OnUse = (isChange: boolean) => boolean;

/** Watches the fields of all objects in a state, and the methods that add to its arrays, maps and sets. */
export function watchDiscarded(state: object, onUse: OnUse): void {
  const parts = new Set<object>([state]);
  const add = (value: unknown): unknown => typeof value === "object" && value !== null && addNew(parts, value);
  for (const part of parts) {
    if (Array.isArray(part) || part instanceof Map || part instanceof Set) {
      for (const item of part.values()) add(item);
      watchMethod(part, Array.isArray(part) ? "push" : part instanceof Map ? "set" : "add", onUse);
    } else if (isFields(part)) {
      for (const name of Object.keys(part)) add(watchField(part, name, onUse));
    }
  }
}

/** Replaces a writable field with accessors that call `onUse`, and returns the field's value. */
function watchField(parent: object, name: string, onUse: OnUse): unknown {
  let { value, writable } = Object.getOwnPropertyDescriptor(parent, name)!;
  if (!writable) return value;
  const use = (isChange: boolean, next: unknown): unknown => {
    // If watching should stop, restore the ordinary field. The object may be a constant that the program keeps using.
    if (!onUse(isChange)) Reflect.defineProperty(parent, name, { value: next, writable });
    return value = next;
  };
  Reflect.defineProperty(parent, name, { get: () => use(false, value), set: (next) => use(true, next) });
  return value;
}

function watchMethod(parent: object, name: string, onUse: OnUse): void {
  const get = (): unknown => {
    if (!onUse(true)) Reflect.deleteProperty(parent, name);
    return Reflect.get(Object.getPrototypeOf(parent), name);
  };
  Reflect.defineProperty(parent, name, { get, configurable: true });
}
