/**
 * The state machine for a run's `queue.concurrency` slot. `queue/work.ts` explains the stored states, and
 * `queue/slot_dispatcher.ts` the _pass_: an in-memory slot that lets a job run while its journal says `idle`.
 *
 * ```text
 * none ─ gets a pass ─▶ given ─ reads that it is on a pass ─▶ in use ─ returns it, or keeps the slot ─▶ gone
 *   └─ reads that it is on a pass, which an earlier run had ────────────────────────────────────────────▲
 * ```
 *
 * A report to the queue resets any state to `none`. The functions here are pure, and `run.ts` performs the effects.
 * @module
 */

import type { WorkState } from "../../queue/work.ts";
import type { ReportWork } from "../journal/requests.ts";

/**
 * A run's view of its `queue.concurrency` slot. `pass` is the state of the in-memory token that lets a pre-admitted job
 * run. `work` is undefined if the queue has no `concurrency`. The run changes `work` as soon as it reports to the
 * queue, without waiting for the commit, so that no attempt starts meanwhile.
 */
export type SlotState =
  /** The run has no pass (in-memory queue slot), so only the stored state applies. */
  | { readonly pass: "none"; readonly work: WorkState | undefined }
  /** The run has received a pass (in-memory queue slot), which the history that it has read does not reflect. */
  | { readonly pass: "given"; readonly work: WorkState | undefined }
  /** The run is using its pass (in-memory queue slot). The queue identifies the job by `startedAt`. */
  | { readonly pass: "in use"; readonly work: "working"; readonly startedAt: number }
  /** The run's in-memory slot is gone, but the queue counts the job as working until its next report. */
  | { readonly pass: "gone"; readonly work: WorkState | undefined };

/** An input event of the state machine for a run's queue slot. */
export type SlotEvent =
  | { readonly type: "gotPass" }
  /** The run has read the stored slot state and `Progress.onPassAs` from the journal. */
  | { readonly type: "read"; readonly work: WorkState | undefined; readonly onPassAs: number | undefined }
  /** The run stops or is parked, which ends its pass (in-memory queue slot). */
  | { readonly type: "runLeft" }
  /** The job is about to end, and has handed its in-memory queue slot to the next job. */
  | { readonly type: "returnedPass" }
  | { readonly type: "reported"; readonly need: ReportWork["need"] };

/** The state in which a run begins. */
export const NO_SLOT: SlotState = { pass: "none", work: undefined };

/** The transition function for a run's queue slot. */
export function nextSlotState(slot: SlotState, event: SlotEvent): SlotState {
  switch (event.type) {
    case "gotPass":
      return holdsPreAdmissionToken(slot) ? slot : { pass: "given", work: slot.work };
    case "read":
      if (event.onPassAs === undefined) {
        return { pass: holdsPreAdmissionToken(slot) ? "given" : "none", work: event.work };
      }
      if (!holdsPreAdmissionToken(slot)) return { pass: "gone", work: event.work };
      return { pass: "in use", work: "working", startedAt: event.onPassAs };
    case "runLeft":
      return holdsPreAdmissionToken(slot) ? { pass: slot.pass === "given" ? "none" : "gone", work: slot.work } : slot;
    case "returnedPass":
      return slot.pass === "in use" ? { pass: "gone", work: "idle" } : slot;
    case "reported":
      return { pass: "none", work: event.need === "nothing" ? "idle" : "ready" };
  }
}

/** Whether the run holds a pass: a queue slot that was granted in memory only. */
export function holdsPreAdmissionToken({ pass }: SlotState): boolean {
  return pass === "given" || pass === "in use";
}

/**
 * Returns the report to send to the queue, if any. `need` is `StepRunner.workNeed`, or `"kept back"` if a shard drain
 * blocks the steps. The report asks for the next free slot (`goesFirst`) if the job has lost its slot while it still
 * had work: to a drain, or because its pre-admission has ended.
 */
export function workReportFor(
  { pass, work }: SlotState,
  need: ReportWork["need"] | "kept back" | undefined,
): Pick<ReportWork, "need" | "goesFirst"> | undefined {
  if (need === undefined) return undefined;
  const isIdle = need === "nothing" || need === "kept back";
  if (isIdle === (work === "idle") && pass !== "gone") return undefined;
  if (isIdle) return { need: "nothing", goesFirst: need === "kept back" && work === "working" };
  return { need, goesFirst: pass === "gone" };
}
