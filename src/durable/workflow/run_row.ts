/**
 * What a journal writes into the `run` table.
 * @module
 */

import { RUN_ERROR_LENGTH_MAX } from "../limits.ts";
import { isEnded, type RunChange } from "../store/runs.ts";
import type { History } from "./history.ts";
import type { WorkflowStatus } from "./kind.ts";
import { textOfRefusal } from "./refusal.ts";
import { kindOf } from "./status.ts";

/** The row of a workflow that has started. `before` is its status before the turn. */
export function runRowOf(history: History, before: WorkflowStatus["kind"]): RunChange | undefined {
  const { version, startedAt, endedAt, held, end } = history;
  const status = kindOf(history, held);
  if (status === "none") return undefined;
  const refusal = status === "undone" ? end?.refusal : undefined;
  const error = status === "held" ? held!.error : refusal && textOfRefusal(refusal).slice(0, RUN_ERROR_LENGTH_MAX);
  return {
    status,
    version: JSON.stringify(version),
    startedAt: startedAt && Math.floor(startedAt),
    endedAt: endedAt && Math.floor(endedAt),
    text: error === undefined ? "" : JSON.stringify(error),
    added: Number(!isEnded(status)) - Number(before !== "none" && !isEnded(before)),
  };
}
