/**
 * What helps a held workflow, and whether it is held after a repair.
 * @module
 */

import { systemClock } from "../../../mod.ts";
import { WHEN_CAUGHT_UP, type WorkflowRef, type WorkflowStatus } from "../../../src/durable/spi.ts";
import { ignore, keepStart, sleep } from "../../../src/spi.ts";
import { ERROR_CHARS_MAX, REPAIR_ERRORS_MAX, SURVEY_TIMEOUT_MS } from "../limits.ts";
import type { HoldAdvice, RemainingHold, RepairProgress } from "./documents.ts";
import { sharedCauseOf } from "./filter.ts";

type Ref = Pick<WorkflowRef<unknown, unknown, never>, "key" | "status">;

/** A history stores only the text of a hold, so its cause is recognized by the words with which Cinema begins it. */
const MISMATCH = /^its code (asks for "|runs "|does not (ask for|return where)|has no timeout for|lets the function)/;
const MISSING_VERSION = /^it runs version "/;
const CODE_FAULT = /^(its code |the \w+ function of its )/;

/** The pauses between the looks at a held step that was retried. A step that takes longer counts as running. */
const STEP_PAUSES_MS = [10, 40, 150, 300];

const LAST_RESORT = "To end the workflow without its undos, terminate it.";

/** The remedy for a workflow that is held with this error. */
export function adviceFor(error = ""): HoldAdvice {
  if (MISMATCH.test(error)) {
    const remedy = "The deployed code does not match the workflow's history, so a retry cannot help, and a cancel " +
      "may undo nothing. Deploy the code that the workflow started with. If you cannot, terminate the workflow, " +
      "which undoes nothing; a fork can then repeat its steps with the deployed code.";
    return { needsOtherCode: true, remedy };
  }
  if (MISSING_VERSION.test(error)) {
    const remedy = "The workflow's version is not deployed. Deploy that version, or retry with a hosted version " +
      `that matches the history. ${LAST_RESORT}`;
    return { needsOtherCode: true, remedy };
  }
  const remedy = CODE_FAULT.test(error)
    ? "Fix the workflow's code, and deploy it."
    : "Fix the cause and retry, or do the work of the step or undo by hand and skip it.";
  return { needsOtherCode: false, remedy: `${remedy} ${LAST_RESORT}` };
}

/**
 * The status of a workflow once its code has reacted to a repair. `before` is its status before the repair. Never
 * rejects, because the repair has been made.
 */
async function statusAfterRepair(ref: Ref, before: WorkflowStatus): Promise<WorkflowStatus | undefined> {
  const look = () =>
    ref.status({ timeout: SURVEY_TIMEOUT_MS, ...{ [WHEN_CAUGHT_UP]: true } })
      .catch(ignore("The repair must not be reported as failed"));
  const wasHeldAtStep = before.kind === "held" &&
    ![MISMATCH, MISSING_VERSION, CODE_FAULT].some((cause) => cause.test(before.error ?? ""));
  let status = await look();
  for (const pauseMs of wasHeldAtStep ? STEP_PAUSES_MS : []) {
    if (status === undefined || status.isPaused || !isAtSameStep(status, before)) break;
    // This wait must also end in a system whose clock is moved by hand.
    await sleep(systemClock, pauseMs);
    status = await look();
  }
  return status ?? undefined;
}

/** Whether the step or undo that was held may still be in its new attempt. */
function isAtSameStep({ kind, done, tries, waits }: WorkflowStatus, before: WorkflowStatus): boolean {
  return (kind === "undoing" || (kind === "running" && done === before.done)) && (tries ?? waits) === undefined;
}

/** Counts the workflows that are held or paused after a repair, and keeps the first hold of each cause. */
export class HoldTally {
  readonly #firsts: Map<string, RemainingHold> = new Map();
  #held = 0;
  #paused = 0;
  #looks: Promise<unknown> = Promise.resolve();

  /**
   * Begins to look at a workflow that has just been repaired, and had the status `before`. A look can take half a
   * second, so a bulk repair goes on meanwhile.
   */
  look(ref: Ref, before: WorkflowStatus): void {
    this.#looks = Promise.all([this.#looks, this.#count(ref, before)]);
  }

  /** Adds the counts to a line of the response. For the last line, it waits until they are complete. */
  async addTo(line: RepairProgress): Promise<RepairProgress> {
    if (line.isOver) await this.#looks;
    return {
      ...line,
      ...this.#held > 0 && { held: this.#held, holds: [...this.#firsts.values()] },
      ...this.#paused > 0 && { paused: this.#paused },
    };
  }

  async #count(ref: Ref, before: WorkflowStatus): Promise<void> {
    const status = await statusAfterRepair(ref, before);
    if (status?.isPaused) this.#paused++;
    if (status?.kind !== "held") return;
    this.#held++;
    const error = keepStart(status.error ?? "", ERROR_CHARS_MAX);
    const cause = sharedCauseOf(error);
    if (this.#firsts.has(cause) || this.#firsts.size === REPAIR_ERRORS_MAX) return;
    this.#firsts.set(cause, { key: ref.key, error, ...adviceFor(error) });
  }
}
