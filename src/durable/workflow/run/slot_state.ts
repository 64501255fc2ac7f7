/**
 * What a run knows of its slot under a `concurrency`, and what each occurrence does to that. `queue/work.ts` explains
 * the states of work, and `queue/slot_dispatcher.ts` the pass, which lets a job work while its journal says `idle`.
 *
 * ```text
 * none ─ gets a pass ─▶ given ─ reads that it is on a pass ─▶ in use ─ returns it, or keeps the slot ─▶ gone
 *   └─ reads that it is on a pass, which an earlier run had ────────────────────────────────────────────▲
 * ```
 *
 * A report to the queue leads back to `none` from everywhere. The functions here change nothing: `run.ts` acts.
 * @module
 */

import type { WorkState } from "../../queue/work.ts";
import type { ReportWork } from "../journal/requests.ts";

/**
 * The slot and the pass of a run. `work` is undefined without a `concurrency`. It changes before the journal knows, so
 * that no attempt begins meanwhile.
 */
export type SlotState =
  /** Only what is stored counts. */
  | { readonly pass: "none"; readonly work: WorkState | undefined }
  /** The run has got a pass, and the history that it has read does not show one. */
  | { readonly pass: "given"; readonly work: WorkState | undefined }
  /** The run works on its pass. The queue knows the job by `startedAt`. */
  | { readonly pass: "in use"; readonly work: "working"; readonly startedAt: number }
  /** The run has no pass, but the queue counts the job as working until its next report. */
  | { readonly pass: "gone"; readonly work: WorkState | undefined };

/** What can happen to the slot of a run. */
export type SlotOccurrence =
  | { readonly type: "gotPass" }
  /** The journal has answered with the stored state of work, and with `Progress.onPassAs`. */
  | { readonly type: "read"; readonly work: WorkState | undefined; readonly onPassAs: number | undefined }
  /** The run stops or is parked, and a pass ends with the run that has it. */
  | { readonly type: "runLeft" }
  /** The job is about to end, and has given its pass to the next one. */
  | { readonly type: "returnedPass" }
  | { readonly type: "reported"; readonly need: ReportWork["need"] };

/** The state in which a run begins. */
export const NO_SLOT: SlotState = { pass: "none", work: undefined };

/** The state after an occurrence. */
export function nextSlot(slot: SlotState, on: SlotOccurrence): SlotState {
  switch (on.type) {
    case "gotPass":
      return hasPass(slot) ? slot : { pass: "given", work: slot.work };
    case "read":
      if (on.onPassAs === undefined) return { pass: hasPass(slot) ? "given" : "none", work: on.work };
      if (!hasPass(slot)) return { pass: "gone", work: on.work };
      return { pass: "in use", work: "working", startedAt: on.onPassAs };
    case "runLeft":
      return hasPass(slot) ? { pass: slot.pass === "given" ? "none" : "gone", work: slot.work } : slot;
    case "returnedPass":
      return slot.pass === "in use" ? { pass: "gone", work: "idle" } : slot;
    case "reported":
      return { pass: "none", work: on.need === "nothing" ? "idle" : "ready" };
  }
}

/** Whether the run has got a pass, and has not given it up. */
export function hasPass({ pass }: SlotState): boolean {
  return pass === "given" || pass === "in use";
}

/**
 * What the queue must be told, if anything. `need` is `StepRunner.workNeed`. Steps that a standstill keeps back need
 * nothing. A job that loses its slot through a standstill, or with its pass, gets the next free one.
 */
export function reportOf(
  { pass, work }: SlotState,
  need: ReportWork["need"] | "kept back" | undefined,
): Pick<ReportWork, "need" | "goesFirst"> | undefined {
  if (need === undefined) return undefined;
  const isIdle = need === "nothing" || need === "kept back";
  if (isIdle === (work === "idle") && pass !== "gone") return undefined;
  if (isIdle) return { need: "nothing", goesFirst: need === "kept back" && work === "working" };
  return { need, goesFirst: pass === "gone" };
}
