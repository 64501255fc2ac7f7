/**
 * The overrides that `limitQueue` stores on top of a queue's hosted limits: their validation, and how they combine.
 * @module
 */

import { checkNumber, shown } from "../../base/options/check_number.ts";
import { type KnownOptions, refuseUnknown } from "../../base/options/check_options.ts";
import { DELAY_MAX_MS } from "../limits.ts";
import type { Limits, QueueOverrides } from "./options.ts";

/** A change of some fields of `T`. `null` removes a field, and a field that is not named keeps its value. */
export type Patch<T> = { readonly [K in keyof T]?: T[K] | null | undefined };

/** What a queue stores while any of its limits is overridden. The field names must not change. */
export interface OverrideRecord {
  readonly overrides: QueueOverrides;
  /** The limits that the nodes host. They apply again when the overrides are removed. */
  readonly hosted: Limits;
  /** The hosted value of each limit at the time when its override was set. */
  readonly hostedThen: QueueOverrides;
}

/** How an override of `Infinity` is sent and stored, because JSON has no such number. */
export const UNLIMITED: number = Number.MAX_SAFE_INTEGER;

/**
 * Validates the limits that were passed to `limitQueue`, and returns them in the form that is sent to the queue.
 *
 * @throws {TypeError | RangeError} If a limit is invalid or not among the `known` ones, or if no limit is named.
 */
export function checkOverrides(kind: string, given: Patch<QueueOverrides>, known: KnownOptions): Patch<QueueOverrides> {
  refuseUnknown(known, given);
  const entries = typeof given === "object" ? Object.entries(given ?? {}) : [];
  const named = entries.filter(([, value]) => value !== undefined);
  if (named.length === 0) {
    throw new TypeError(
      `Cannot limit the queue of "${kind}": name a limit, as in { ${known.names[0]}: 2 }, or set one to null`,
    );
  }
  return Object.fromEntries(named.map(([name, value]) => [name, checkOverride(kind, name, value)]));
}

function checkOverride(kind: string, name: string, value: unknown): QueueOverrides[keyof QueueOverrides] | null {
  if (value === null) return null;
  if (value === 0) throw new RangeError(`Cannot use 0 as ${name} of "${kind}": to stop jobs, call pauseQueue()`);
  if (name === "rate" || name === "groupRate") return checkRate(kind, name, value);
  const limit = checkNumber(`${name} of "${kind}"`, value, { min: 1, isWhole: true, orInfinity: true });
  return Math.min(limit, UNLIMITED);
}

function checkRate(kind: string, name: string, value: unknown): QueueOverrides["rate"] {
  if (typeof value !== "object") {
    throw new TypeError(
      `Cannot use ${shown(value)} as ${name} of "${kind}": pass { count, per }, or null for the hosted rate`,
    );
  }
  refuseUnknown({ call: `${name} in limitQueue()`, names: ["count", "per"] }, value);
  const given = value as { readonly count?: unknown; readonly per?: unknown };
  const count = checkNumber(`${name}.count of "${kind}"`, given.count, { min: 1, isWhole: true });
  const per = checkNumber(`${name}.per of "${kind}"`, given.per, { above: 0 });
  // Limit `per`, because the end of a period becomes a timer, and a store cannot hold every number as a time.
  if (per > DELAY_MAX_MS) throw new RangeError(`Cannot use ${per} as ${name}.per of "${kind}": the limit is ten years`);
  return { count, per };
}

/** Applies a patch. Returns undefined if no field is left. */
export function applyPatch<T extends object>(before: T | undefined, patch: Patch<T>): T | undefined {
  const remaining = Object.entries({ ...before, ...patch }).filter(([, value]) =>
    value !== null && value !== undefined
  );
  return remaining.length === 0 ? undefined : Object.fromEntries(remaining) as T;
}

/** Returns what a queue stores after a call of `limitQueue`, or undefined if no override is left. */
export function withOverrides(
  before: OverrideRecord | undefined,
  hosted: Limits,
  change: Patch<QueueOverrides>,
): OverrideRecord | undefined {
  const overrides = applyPatch(before?.overrides, change);
  const hostedNow = Object.fromEntries(limitNamesOf(change).map((name) => [name, hosted[name]]));
  return overrides && { overrides, hosted, hostedThen: applyPatch(before?.hostedThen, hostedNow) ?? {} };
}

/**
 * Returns the overrides whose hosted limit a deployment has changed since the override was set. Such a deployment has
 * no effect while the override stays, so the operator gets a warning.
 */
export function overridesHidingNewLimits({ overrides, hosted, hostedThen }: OverrideRecord): QueueOverrides {
  const names = limitNamesOf(overrides).filter((name) =>
    !isSameJson(hosted[name], hostedThen[name]) && !isSameJson(hosted[name] ?? UNLIMITED, overrides[name])
  );
  return Object.fromEntries(names.map((name) => [name, overrides[name]]));
}

/** Converts stored overrides to those that a user sees. */
export function shownOverrides(overrides: QueueOverrides): QueueOverrides {
  const entries = Object.entries(overrides).map(([name, value]) => [name, value === UNLIMITED ? Infinity : value]);
  return structuredClone(Object.fromEntries(entries));
}

/** Formats the value of a limit for a log message or an event. */
export function limitText(value: QueueOverrides[keyof QueueOverrides] | null): string {
  return typeof value === "object" ? JSON.stringify(value) : `${value ?? Infinity}`;
}

/** Whether two stored values are equal. Their fields must be in the same order. */
export function isSameJson(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}

/** Returns the names of the limits that an object has. */
export function limitNamesOf(limits: Patch<QueueOverrides>): (keyof QueueOverrides)[] {
  return Object.keys(limits) as (keyof QueueOverrides)[];
}
