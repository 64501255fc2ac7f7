/**
 * Reports the ends of workflows, their aborted steps, and the lines that their code logs.
 * @module
 */

import { Rejection } from "../../values/rejection.ts";
import { lineOf } from "../../base/data/short_text.ts";
import type { Reports } from "../../actor/runtime/reporting/reports.ts";
import { LOGGED_CHARS_MAX } from "../../base/limits.ts";
import { writeLog } from "../../base/log.ts";
import { optional } from "../../keyed/optional.ts";
import { formatSteps, type RunningStep } from "../../keyed/event_loop.ts";
import { SCHEDULE_KIND } from "../../store/turn.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { LogLine } from "../code/side_outputs.ts";
import { rejectionFrom, type StoredRejection, textOfRejection } from "../history/refusal.ts";
import type { RunEnd } from "../journal/turn.ts";
import type { RunHost } from "./run.ts";

/** Counts a finished workflow. Emits an event if it did not succeed, and logs a failure that no watcher reports. */
export function reportEnd({ hostedWorkflow, shard, emit }: RunHost, reports: Reports, end: RunEnd): void {
  const { name: workflow } = hostedWorkflow;
  const { key, cause, refusal, watchers } = end;
  hostedWorkflow.ended[cause]++;
  shard.probe?.ended(workflow, cause);
  if (cause === "done") return;
  const error = errorFromRejection(refusal!);
  emit({ kind: "undone", workflow, key, cause, ...optional("step", refusal!.step), error });
  if (cause === "cancelled" || watchers.some(({ kind }) => kind !== SCHEDULE_KIND)) return;
  const subject = `/${entityIdOf(workflow, key)}`;
  const message = `Workflow ${oneLine(subject)} has failed: ${oneLine(textOfRejection(refusal!))}`;
  const log = (): void =>
    reports.log({ level: "error", code: "entities.undone", subject, message, error }, `${workflow} ${cause}`);
  const [schedule] = watchers;
  if (schedule === undefined) return log();
  // A schedule that still exists reports the failure. If the store cannot tell, a second report is better than none.
  shard.isStored(SCHEDULE_KIND, schedule.key).then((exists) => exists || log(), log);
}

/** Reports the steps that are running in a shard that stops. */
export function reportAbortedSteps(host: RunHost, reports: Reports): void {
  reportStepsThatMayRepeat(host, reports, {
    steps: [...host.attempts.running],
    what: "Steps were aborted, and will run again",
  });
}

/** Reports the finished steps whose commits were unconfirmed when their shard stopped. */
export function reportUnstoredSteps(host: RunHost, reports: Reports, steps: readonly RunningStep[]): void {
  const what = "Steps have ended, but the store has not confirmed that, so they may run again";
  reportStepsThatMayRepeat(host, reports, { steps, what });
}

/** Counts discarded attempts, and logs them unless the program closed without a grace period. */
function reportStepsThatMayRepeat(
  { hostedWorkflow: { name, process }, shard }: RunHost,
  reports: Reports,
  { steps, what }: { readonly steps: readonly RunningStep[]; readonly what: string },
): void {
  shard.counts.abortedSteps += steps.length;
  if (steps.length === 0 || process.isClosedAtOnce) return;
  const error = shard.gate.closed?.cause;
  process.eventLoop.explain(error);
  const advice = shard.isMoving && !process.isDraining
    ? "It is moving to another node: check whether the store is slow, or this process overloaded"
    : "To wait longer, raise the timeout of entities.close()";
  const reason = error instanceof Error
    ? error.message
    : `They had not ended when this process gave up their shard. ${advice}`;
  const message = `${what}: ${oneLine(formatSteps(steps))}. ${reason}`;
  reports.log({ level: "warn", code: "steps-aborted", subject: name, message }, `${name} ${what} ${reason}`);
}

/** Writes a message that a workflow has logged through its context. */
export function writeWorkflowLog(workflow: string, key: string, { level, message, fields }: LogLine): void {
  const subject = `/${entityIdOf(workflow, key)}`;
  const error = Object.values(fields ?? {}).find((value) => value instanceof Error);
  writeLog(
    { level, code: "workflow", subject, message, ...fields && { fields }, ...error && { error } },
    `${oneLine(subject)}: ${message}`,
  );
}

function errorFromRejection(refusal: StoredRejection): Error {
  try {
    return rejectionFrom(refusal);
  } catch {
    // The rejection's detail may be an instance of a class that this process cannot deserialize.
    return new Rejection(textOfRejection(refusal));
  }
}

function oneLine(text: string): string {
  return lineOf(text, LOGGED_CHARS_MAX);
}
