/**
 * Derives the public `WorkflowStatus` from a summary.
 *
 * @module
 */

import { optional } from "../../keyed/optional.ts";
import { decode } from "../../keyed/value/storable.ts";
import type { WorkflowStatus } from "../api/kind.ts";
import type { Hold } from "./history.ts";
import {
  cancelReasonOf,
  irreversibleMarkOf,
  isPaused,
  isTerminated,
  type Lifecycle,
  outcomeOf,
  phaseOf,
} from "./lifecycle.ts";
import { textOfRejection } from "./refusal.ts";
import type { Summary } from "./summary.ts";

/** The status of a workflow. `held` may be newer than the summary. */
export function statusOf(summary: Summary, held: Hold | undefined): WorkflowStatus {
  const { done, version, waits, since, until } = summary;
  const hasEnded = phaseOf(summary) === "ended";
  const hold = hasEnded ? undefined : held;
  const failure = hold === undefined ? summary.failure : undefined;
  return {
    kind: statusKindOf(summary, held),
    done,
    ...optional("step", hold?.step ?? failure?.step ?? summary.step),
    ...optional("error", hold?.error ?? failure?.error ?? rejectionTextOf(summary)),
    ...optional("tries", failure?.tries),
    ...optional("retryAt", failure?.retryAt),
    ...optional("version", version === undefined || version === 0 ? undefined : `${version}`),
    ...hasEnded ? {} : { ...optional("waits", waits), ...optional("since", since), ...optional("until", until) },
    ...optional("irreversibleStep", irreversibleMarkOf(summary)?.step),
    ...optional("isCancelPending", isCancelPending(summary, hold) || undefined),
    ...optional("isPaused", isPaused(summary) || undefined),
    ...optional("isTerminated", isTerminated(summary) || undefined),
    ...optional("parent", summary.parent),
    ...optional("shown", summary.shown && decode(summary.shown)),
    ...optional("tags", summary.tags && { ...summary.tags }),
  };
}

export function statusKindOf(lifecycle: Lifecycle, held: Hold | undefined): WorkflowStatus["kind"] {
  switch (phaseOf(lifecycle)) {
    case "unstarted":
      return "none";
    case "queued":
    case "running":
    case "returned":
      return held === undefined ? "running" : "held";
    case "cancelling":
    case "undoing":
      return held === undefined ? "undoing" : "held";
    case "ended":
      return outcomeOf(lifecycle)?.refusal === undefined ? "done" : "undone";
  }
}

/** Whether a workflow was cancelled, which its status hides because it is held. */
export function isCancelPending(lifecycle: Lifecycle, held: Hold | undefined): boolean {
  return held !== undefined && cancelReasonOf(lifecycle) !== undefined;
}

function rejectionTextOf(summary: Summary): string | undefined {
  const outcome = outcomeOf(summary);
  if (outcome === undefined) return cancelReasonOf(summary) ?? summary.refusal;
  // Report only the final rejection. Earlier ones were handled by the code, or lost a race.
  return outcome.refusal && textOfRejection(outcome.refusal);
}
