/**
 * Runs the queries that the function of a `transaction` step returns. Many clients run a query only when it is awaited,
 * so `(tx) => [first, second]` would otherwise commit without either.
 * @module
 */

import { isForeign } from "../../values/json_loss.ts";
import { HeldError } from "../api/errors.ts";

/**
 * Awaits every promise in a value, also within arrays, plain objects, maps and sets, and returns the value with their
 * results in their places. They begin in their order, and have all ended before the first error is thrown.
 *
 * @throws {HeldError} For a query that only its `execute()` would run.
 */
export async function awaitQueries(value: unknown, step: string, ancestors: readonly unknown[] = []): Promise<unknown> {
  if (!isObject(value) || ancestors.includes(value)) return value;
  const { then, execute } = value as { readonly then?: unknown; readonly execute?: unknown };
  if (typeof then === "function") return await awaitQueries(await value, step, ancestors);
  if (typeof execute === "function") {
    throw new HeldError(`a function of the transaction "${step}" has returned a query that has not run: execute() it`);
  }
  const parts = partsOf(value);
  if (!parts.some(isObject)) return value;
  const path = [...ancestors, value];
  const results = (await Promise.allSettled(parts.map((part) => awaitQueries(part, step, path)))).map((ended) => {
    if (ended.status === "rejected") throw ended.reason;
    return ended.value;
  });
  return results.every((result, at) => Object.is(result, parts[at])) ? value : withParts(value, results);
}

function partsOf(value: object): unknown[] {
  if (value instanceof Map || value instanceof Set) return [...value.values()];
  const prototype: unknown = Object.getPrototypeOf(value);
  const isPlain = prototype === null || prototype === Object.prototype || isForeign(prototype, Object);
  return isPlain || Array.isArray(value) ? Object.values(value) : [];
}

function withParts(value: object, parts: readonly unknown[]): object {
  if (value instanceof Set) return new Set(parts);
  if (value instanceof Map) return new Map([...value.keys()].map((key, at) => [key, parts[at]]));
  const fields = Object.fromEntries(Object.keys(value).map((name, at) => [name, parts[at]]));
  return Array.isArray(value) ? Object.assign(value.slice(), fields) : { ...value, ...fields };
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
