/**
 * The laws about the queue and the schedule.
 * @module
 */

import type { History } from "../runner/history.ts";
import { STORE_EPOCH } from "../world/setup.ts";
import { CHAOS_TO_MS } from "../world/weather.ts";
import type { Law } from "./laws.ts";
import type { Setup } from "./plan.ts";
import type { Dossier, WorkflowRecord } from "./record.ts";

type Judged = History<Law>;

export const TICK_SECONDS = 4;

/** The ticks between which a queued job has certainly worked. */
interface Span {
  readonly dossier: Dossier;
  readonly began: number;
  readonly ended: number;
}

/** Counts only what is certain: the attempts whose results were stored. */
export function checkLimits(history: Judged, record: WorkflowRecord, { queue }: Setup): void {
  const steps = record.attempts
    .filter(({ id, isUndo, began }) => !isUndo && record.valueOf(id) === began)
    .map(({ key, began, ended }): Span => ({ dossier: record.dossiers.get(key)!, began, ended: ended! }))
    .filter(({ dossier }) => dossier.job.kind === "queued");
  const jobs = [...Map.groupBy(steps, ({ dossier }) => dossier).values()]
    .map((own) => ({ ...own[0]!, ended: Math.max(...own.map(({ ended }) => ended)) }));

  function check(limit: "limit" | "groupLimit" | "concurrency", spans: readonly Span[]): void {
    for (const { began } of spans) {
      const open = spans.filter((span) => span.began <= began && began < span.ended);
      const keys = new Set(open.map(({ dossier }) => limit === "concurrency" ? dossier.key : slotOf(dossier, record)));
      if (keys.size === queue[limit]) history.cover("a queue's limits hold");
      if (keys.size <= (queue[limit] ?? Infinity)) continue;
      return history.violate("a queue's limits hold", `${[...keys]} exceed the ${limit} of ${queue[limit]}`, ...keys);
    }
  }

  check("limit", jobs);
  for (const group of Map.groupBy(jobs, ({ dossier }) => dossier.job.group).values()) check("groupLimit", group);
  check("concurrency", steps);
}

/** A tree of calls shares the slot of its outermost queued job. */
function slotOf(dossier: Dossier, { dossiers }: WorkflowRecord): string {
  let holder = dossier;
  let ancestor = dossier;
  while (ancestor.parent?.is === "call") {
    ancestor = dossiers.get(ancestor.parent.key)!;
    if (ancestor.job.kind === "queued") holder = ancestor;
  }
  return holder.key;
}

/** Whether the schedule's workflow has run for a time after the last fault's start. */
export function isPastFaults(ids: readonly string[]): boolean {
  return ids.some((id) => Number(id) > STORE_EPOCH + CHAOS_TO_MS);
}

/** `ids` are the times for which the schedule's workflow has run. They must last until the faults have ended. */
export function checkSchedule(history: Judged, ids: readonly string[]): void {
  const times = ids.map((id) => Number(id) - STORE_EPOCH).sort((a, b) => a - b);
  const isRegular = times.every((time, index) => time === times[0]! + index * TICK_SECONDS * 1_000);
  history.cover("each scheduled time runs once");
  if (isRegular && isPastFaults(ids)) return;
  history.violate("each scheduled time runs once", `It has run for ${times}`);
}
