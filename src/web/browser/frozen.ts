/**
 * Keeps a store's reducer from changing a value that the page has seen, or that the store will start from again.
 * @module
 */

/** Builds the next value of a store. */
export type Reduce = (value: unknown, item: unknown) => unknown;

/** The objects that are already deeply frozen, and need not be visited again. */
const frozen = new WeakSet<object>();

/** Deeply freezes arrays, plain objects, maps and sets. Skips other classes, which may need to mutate themselves. */
export function freeze(value: unknown): void {
  if (typeof value !== "object" || value === null || frozen.has(value)) return;
  const prototype = Object.getPrototypeOf(value);
  const isCollection = prototype === Map.prototype || prototype === Set.prototype;
  if (!isCollection && ![Array.prototype, Object.prototype, null].includes(prototype)) return;
  frozen.add(value);
  if (isCollection) {
    // `Object.freeze` does not protect the entries of a map or a set.
    for (const name of ["add", "set", "delete", "clear"]) {
      if (name in value) Reflect.defineProperty(value, name, { value: refuseChange });
    }
  }
  Object.freeze(value);
  for (const part of isCollection ? value as Iterable<unknown> : Object.values(value)) freeze(part);
}

/** Calls a reducer. If it fails only because it mutates the frozen value, throws an error that explains this. */
export function reduceFrozen(reduce: Reduce, value: unknown, item: unknown): unknown {
  try {
    return reduce(value, item);
  } catch (cause) {
    try {
      reduce(structuredClone(value), item);
    } catch {
      throw cause;
    }
    throw new TypeError(CANNOT_CHANGE, { cause });
  }
}

const CANNOT_CHANGE =
  "Cannot change the value of a store: make a new one, such as [...items, item] or new Map(map).set(key, item)";

function refuseChange(): never {
  throw new TypeError(CANNOT_CHANGE);
}
