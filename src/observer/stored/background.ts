/**
 * The routes that read queues and schedules.
 * @module
 */

import {
  type QueueDetails,
  type QueueStatus,
  type ScheduleStatus,
  WAITING_NAMED,
  workflow,
} from "../../entities/spi.ts";
import { EXCERPT_ROW_CHARS, READ_TIMEOUT_MS } from "../limits.ts";
import { type Inventory, type ReachedKind, reachesQueue, unhostedError } from "./inventory.ts";
import type { Disclosure } from "./disclosure.ts";
import type { OverridesDocument, QueueLimits, QueueRow, ScheduleRow, SchedulesDocument } from "./documents.ts";
import { type RequestFields, RouteError, straySpaceIn } from "./query.ts";

/** How many running runs of a schedule are listed by key, and how many waiting ones. */
const RUN_KEYS_MAX = 20;

/** Reads `queues.json`. */
export async function listQueues(
  inventory: Inventory,
  query: RequestFields,
  shown: Disclosure,
): Promise<{ queues: QueueRow[] }> {
  const name = query.text("kind");
  const options = groupOption(query);
  if (options.group !== undefined) {
    if (name === undefined) throw new RouteError(400, '"group" needs a "kind"');
    shown.demandGroups();
  }
  const kinds = name === undefined ? await inventory.kinds() : [await inventory.kind(name, "workflow")];
  const queues = kinds.filter((kind) => kind.hasQueue && reachesQueue(kind)).map(async ({ name: kind, view }) => {
    return queueRowOf(kind, await view.queue(kind, options), shown);
  });
  return { queues: await Promise.all(queues) };
}

/** Reads `overrides.json`. */
export async function listOverrides(
  kind: ReachedKind,
  query: RequestFields,
  shown: Disclosure,
): Promise<OverridesDocument> {
  shown.demandGroups();
  if (!reachesQueue(kind)) throw unhostedError(kind);
  const { limit } = query;
  const found = await kind.view.ruledGroups(kind.name, query.text("after"), limit + 1);
  const groups = found.slice(0, limit).map((one) => ({ ...one, overrides: one.overrides && limitsOf(one.overrides) }));
  return { groups, next: found.length > limit ? groups.at(-1)!.name : undefined };
}

/** The option `group` for a call about a queue, if the request has that parameter. */
export function groupOption(query: RequestFields): { readonly group?: string } {
  const group = query.text("group");
  if (group === "") throw new RouteError(400, '"group" is empty: name a group, or leave it out for the whole queue');
  return group === undefined ? {} : { group };
}

function queueRowOf(kind: string, details: QueueDetails, shown: Disclosure): QueueRow {
  const { status, hosted, pausedGroups, overriddenGroups, countAgeMs, hasGroups } = details;
  const { limit, groupLimit, concurrency, groupConcurrency, overrides, groups, ...rest } = status;
  return {
    kind,
    limit: finite(limit),
    groupLimit: finite(groupLimit),
    concurrency: concurrency === Infinity ? undefined : concurrency,
    groupConcurrency: groupConcurrency === Infinity ? undefined : groupConcurrency,
    ...rest,
    overrides: overrides && limitsOf(overrides),
    hosted: overrides && limitsOf(hosted, Object.keys(overrides)),
    countAgeMs: countAgeMs || undefined,
    hasGroups,
    pausedGroups: pausedGroups || undefined,
    overriddenGroups: overriddenGroups || undefined,
    groups: shown.isComplete
      ? groups.map((group) => ({ ...group, overrides: group.overrides && limitsOf(group.overrides) }))
      : undefined,
  };
}

function limitsOf(limits: NonNullable<QueueStatus["overrides"]>, names = Object.keys(limits)): QueueLimits {
  return Object.fromEntries(names.map((name) => {
    const value = limits[name as keyof QueueLimits] ?? Infinity;
    return [name, value === Infinity ? null : value];
  }));
}

/** Reads `schedules.json`: a page of the schedules of one kind, or the first page of each. */
export async function listSchedules(
  inventory: Inventory,
  query: RequestFields,
  shown: Disclosure,
): Promise<SchedulesDocument> {
  const { limit } = query;
  const prefix = query.text("prefix") ?? "";
  const after = query.text("after");
  const only = query.text("kind");
  if (after !== undefined && only === undefined) throw new RouteError(400, '"after" needs a "kind"');
  const kinds = only === undefined ? await inventory.scheduledKinds() : [await inventory.scheduledKind(only)];
  const pages = await Promise.all(kinds.map(async (kind) => {
    const names = await Array.fromAsync(kind.view.entities.schedules(kind, { prefix, after, limit: limit + 1 }));
    const rows = await Promise.all(names.slice(0, limit).map((name) => scheduleOf(kind, name, shown)));
    return { rows: rows.flat(), next: names.length > limit ? [{ kind: kind.name, after: names[limit - 1]! }] : [] };
  }));
  const schedules = pages.flatMap(({ rows }) => rows);
  const hint = schedules.length === 0 ? straySpaceIn("prefix", prefix) : undefined;
  return { schedules, next: pages.flatMap(({ next }) => next), hint };
}

/** The row of a schedule, or no row if it has just been deleted. */
async function scheduleOf({ name: kind, view }: ReachedKind, name: string, shown: Disclosure): Promise<ScheduleRow[]> {
  const status: (ScheduleStatus & Pick<ScheduleRow, "waitingKeys">) | undefined = await view.schedule(
    workflow(kind),
    name,
  )
    .status({ timeout: READ_TIMEOUT_MS, ...{ [WAITING_NAMED]: RUN_KEYS_MAX } });
  if (status === undefined) return [];
  const { cron, every, from, until, timeZone, busy, missed, isPaused, next, last, waiting, waitingKeys, skipped } =
    status;
  const input = shown.excerpt("input", status.input, EXCERPT_ROW_CHARS);
  const rules = { cron, every, from, until, timeZone, busy, missed };
  const isEnded = (!isPaused && next === undefined) || undefined;
  const runningKeys = status.running.slice(0, RUN_KEYS_MAX);
  const runs = { last, running: status.running.length, runningKeys, waiting, waitingKeys, skipped };
  const row = { kind, name, ...rules, isPaused, isEnded, next, ...runs, input };
  return [view.isHosted(kind) ? row : { ...row, isUnhosted: true }];
}

function finite(limit: number): number | null {
  return limit === Infinity ? null : limit;
}
