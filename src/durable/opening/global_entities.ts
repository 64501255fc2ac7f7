/**
 * Warns of entities that a program keeps on `globalThis` during development. Hot reload then skips `Entities.open` and
 * `host`, so the code from before an edit keeps running, and no call of this library shows that.
 * @module
 */

// deno-lint-ignore-file no-process-global -- Bundlers would try to resolve an import of `node:process`.

import { backgroundClock } from "../../base/clock.ts";
import { warn } from "../../base/log.ts";

/**
 * The interval between searches of the globals, since a program may assign one at any time. It is shorter than a code
 * edit takes, so the warning comes before the first reload.
 */
const SEARCH_INTERVAL_MS = 500;

/** How deep the search goes below a global, and how many properties of one object it looks at. */
const DEPTH_MAX = 3;
const BREADTH_MAX = 50;

/** Searches the globals until it finds the entities, or they are closed. It does not keep the process alive. */
export function warnIfGlobal(entities: object, isClosed: () => boolean): void {
  backgroundClock.schedule(SEARCH_INTERVAL_MS, () => {
    if (isClosed()) return;
    const name = Reflect.ownKeys(globalThis).find((name) =>
      containsEntities(ownValueOf(globalThis, name), entities, DEPTH_MAX)
    );
    if (name === undefined) return warnIfGlobal(entities, isClosed);
    warn(
      "stale-code",
      String(name),
      `The entities are kept in the global ${String(name)}. If that keeps hot reload from opening them again, they ` +
        "keep running the code from before your edits. Call Entities.open(pathOrUrl) and host() each time that " +
        "their module runs, and export the entities from there",
    );
  });
}

function containsEntities(value: unknown, entities: object, depth: number): boolean {
  if (value === entities) return true;
  if (depth === 0 || typeof value !== "object" || value === null || value === globalThis) return false;
  const { types } = process.getBuiltinModule("node:util");
  if (types.isProxy(value) || ArrayBuffer.isView(value)) return false;
  if (types.isPromise(value)) return isFulfilledWith(value, entities, depth - 1);
  const parts = types.isMap(value)
    ? value.values().take(BREADTH_MAX).toArray()
    : Object.keys(value).slice(0, BREADTH_MAX).map((name) => ownValueOf(value, name));
  return parts.some((part) => containsEntities(part, entities, depth - 1));
}

/** Reads a property without invoking a getter, which might load a module or print a warning. */
function ownValueOf(parent: object, name: PropertyKey): unknown {
  return Object.getOwnPropertyDescriptor(parent, name)?.value;
}

/** Looks into a promise with `inspect`, because attaching a handler would suppress an unhandled rejection. */
function isFulfilledWith(promise: Promise<unknown>, entities: object, depth: number): boolean {
  const { inspect } = process.getBuiltinModule("node:util");
  let isSeen = false;
  Object.defineProperty(entities, inspect.custom, { value: () => (isSeen = true, ""), configurable: true });
  try {
    inspect(promise, { depth, maxArrayLength: BREADTH_MAX });
  } catch {
    // Inspecting some other object threw. Ignore that, since the search only serves a warning.
  }
  Reflect.deleteProperty(entities, inspect.custom);
  return isSeen;
}
