/**
 * Addresses the fields of a state at any depth. Any name is allowed, including `__proto__`.
 * @module
 */

import { type Fields, isEqual, isFields } from "./storable.ts";

/** The names that lead from a state to one of its fields, with numbers for the items of arrays. */
export type Path = readonly (string | number)[];

/** The value of a field; `undefined` if it or one of its parents is absent. */
export function valueAt(root: unknown, path: Path): unknown {
  let value = root;
  for (const name of path) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, name)) return undefined;
    value = (value as Fields)[name];
  }
  return value;
}

/** Sets a field, unless its parent is absent. */
export function setAt(root: object, path: Path, value: unknown): void {
  const parent = valueAt(root, path.slice(0, -1));
  if (typeof parent === "object" && parent !== null) setField(parent, path.at(-1)!, value);
}

/** Makes `name` an ordinary field with this value, even if it was a getter. */
export function setField(parent: object, name: string | number, value: unknown): void {
  Reflect.defineProperty(parent, name, { value, writable: true, enumerable: true, configurable: true });
}

/** Yields the path and value of each nested field, parents first. Skips getters, and does not enter arrays. */
export function* fieldsIn(parent: object, path: Path = []): IterableIterator<[Path, unknown]> {
  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(parent))) {
    if (value === undefined) continue;
    yield [[...path, name], value];
    if (isFields(value)) yield* fieldsIn(value, [...path, name]);
  }
}

/** Whether `path` is `parent` or leads through it. */
export function isWithin(path: Path, parent: Path): boolean {
  return parent.every((name, at) => path[at] === name);
}

/** A path as code would write it: `items[2].when`. */
export function pathText(path: Path): string {
  const steps = path.map((name) =>
    typeof name === "string" && /^[A-Za-z_$][\w$]*$/.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`
  );
  return steps.join("").replace(/^\./, "");
}

/** Yields the paths at which two values differ. Arrays, and nested objects whose keys differ, are reported whole. */
export function* differences(a: unknown, b: unknown, path: Path = []): IterableIterator<Path> {
  if (!isFields(a) || !isFields(b)) {
    if (!isEqual(a, b)) yield path;
    return;
  }
  const names = new Set([...Object.keys(a), ...Object.keys(b)]);
  const hasSameNames = names.size === Object.keys(a).length && names.size === Object.keys(b).length;
  if (path.length > 0 && !hasSameNames) return yield path;
  for (const name of names) yield* differences(valueAt(a, [name]), valueAt(b, [name]), [...path, name]);
}
