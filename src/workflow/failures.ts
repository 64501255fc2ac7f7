/**
 * Describes the events of workflows and schedules that are reported as failures.
 * @module
 */

import { textOf } from "../base/data/error_text.ts";
import type { DurableEvent, Failure } from "../keyed/events.ts";
import { entityIdOf } from "../keyed/entity_id.ts";
import { CODE_FAILED } from "./api/errors.ts";

const NOT_A_BUG_ADVICE = ". If that is no bug, throw a Rejection to end the workflow, or throw inside a step to retry";

const SKIP_REASONS = {
  busy: "an earlier run has not ended",
  missed: "no process ran it in time",
  replaced: "a later one was due",
} as const;

/** Converts an event of a workflow or a schedule to a failure report. Returns undefined for other events. */
export function failureOf(event: DurableEvent): Failure | undefined {
  switch (event.kind) {
    case "step-failed": {
      const { workflow, key, step, isUndo, tries, error: cause } = event;
      return {
        entityId: entityIdOf(workflow, key),
        text: `The ${isUndo ? "undo of" : "step"} "${step}" failed on attempt ${tries}`,
        cause,
      };
    }
    case "held": {
      const remedy = textOf(event.error).startsWith(CODE_FAILED) ? NOT_A_BUG_ADVICE : "";
      return {
        entityId: entityIdOf(event.workflow, event.key),
        text: "The workflow is held",
        cause: event.error,
        remedy,
      };
    }
    case "warning":
      return { entityId: entityIdOf(event.workflow, event.key), text: event.text, cause: undefined };
    case "schedule-skipped": {
      const { workflow, name, reason, from, to, count } = event;
      const first = new Date(from).toISOString();
      const last = new Date(to).toISOString();
      const runs = count === 1 ? `its run of ${first}` : `${count} runs from ${first} to ${last}`;
      const text = `The schedule "${name}" has skipped ${runs}, because ${SKIP_REASONS[reason]}`;
      return { entityId: entityIdOf(workflow, name), text, cause: undefined };
    }
    case "schedule-failed": {
      const text = `The scheduled run was undone: ${event.reason}`;
      return { entityId: entityIdOf(event.workflow, event.key), text, cause: undefined };
    }
    case "key-reused": {
      const { workflow, key, by, reason } = event;
      const sender = by === undefined ? "a durable actor" : `/${entityIdOf(by.kind, by.key)}`;
      const text = `The workflow does not run again for ${sender}: ${reason}; use a new key`;
      return { entityId: entityIdOf(workflow, key), text, cause: undefined };
    }
    default:
      return undefined;
  }
}
