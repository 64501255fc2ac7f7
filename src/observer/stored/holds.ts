/**
 * What helps a held workflow, and the status of workflows after a repair.
 * @module
 */

import { systemClock } from "../../../mod.ts";
import {
  holdCauseOf,
  sharedCauseOf,
  WHEN_CAUGHT_UP,
  withoutAdvice,
  type WorkflowRef,
  type WorkflowStatus,
} from "../../entities/spi.ts";
import { type Clock, ignore, keepStart, sleep } from "../../actor/spi.ts";
import { ERROR_CHARS_MAX, REPAIR_ERRORS_MAX, SURVEY_TIMEOUT_MS } from "../limits.ts";
import type { HoldAdvice, RemainingHold, RepairProgress } from "./documents.ts";

type Ref = Pick<WorkflowRef<unknown, unknown, never>, "key" | "status">;

/** A history stores only the text of a hold, so its cause is recognized by the words with which Cinema begins it. */
const MISMATCH = /^its code (asks for "|runs "|does not (ask for|return where)|has no timeout for|lets the function)/;
const MISSING_VERSION = /^it runs version "/;
const CODE_FAULT = /^(its code |the \w+ function of its )/;

/** The pauses between the looks at a repaired workflow. One that works for longer is reported as it is then. */
const STEP_PAUSES_MS = [10, 40, 150, 300];

/** How many of these pauses a queue with a free slot gets to admit a job. */
const QUEUE_PAUSES = 2;

const LAST_RESORT = "To end the workflow without its undos, terminate it.";

/** The remedies for the holds that only an operator's decision ends. */
const DECISIONS: Readonly<Record<NonNullable<HoldAdvice["decision"]>, string>> = {
  "unknown-effect":
    "Check in the other system whether the step has taken effect. If it has, skip it with its result. " +
    "If it has not, and cannot any more, fail it, which may undo the earlier steps. A retry makes one more attempt, " +
    "with the same idempotency key.",
  "identical-calls": "If each attempt of the step repeats all its calls, retry, and the step continues. If it skips " +
    "work that is done, a retry loses changes: correct the actor by hand, and skip the step or its undo.",
  "unmarked-call": "If the steps before the child must be undone all the same, as after a mail, retry. If they must " +
    "stay, as after a shipment, skip the undo, which keeps them all.",
};

/** The remedy for a workflow that is held with this error. */
export function adviceFor(error = ""): HoldAdvice {
  const decision = holdCauseOf(error);
  if (decision !== undefined) return { needsOtherCode: false, decision, remedy: DECISIONS[decision] };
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

/** A workflow's error as the observer shows it. That of a hold lacks its advice, which `adviceFor` replaces. */
export function shownErrorOf(error: string): string {
  return keepStart(withoutAdvice(error), ERROR_CHARS_MAX);
}

/** The status of a workflow once it has reacted to a repair. Never rejects, because the repair has been made. */
async function statusAfterRepair(ref: Ref, clock: Clock): Promise<WorkflowStatus | undefined> {
  const look = () =>
    ref.status({ timeout: SURVEY_TIMEOUT_MS, ...{ [WHEN_CAUGHT_UP]: true } })
      .catch(ignore("The repair must not be reported as failed"));
  let status = await look();
  for (const [looks, pauseMs] of STEP_PAUSES_MS.entries()) {
    if (status === undefined || !(isWorking(status) || (looks < QUEUE_PAUSES && isQueued(status)))) break;
    await pause(clock, pauseMs);
    status = await look();
  }
  return status ?? undefined;
}

/** Waits by the system's clock, but no longer in real time, because a clock that is moved by hand may stand still. */
async function pause(clock: Clock, ms: number): Promise<void> {
  const over = new AbortController();
  await Promise.race([sleep(clock, ms, over.signal), sleep(systemClock, ms, over.signal)]);
  over.abort("The pause is over");
}

/** Whether the workflow may be about to end or be held. That includes a failing step, which may have no tries left. */
function isWorking({ kind, isPaused, retryAt, waits }: WorkflowStatus): boolean {
  return !isPaused && (kind === "undoing" || (kind === "running" && (retryAt ?? waits) === undefined));
}

function isQueued({ kind, waits }: WorkflowStatus): boolean {
  return kind === "running" && waits === "queue";
}

function nameOf(status: WorkflowStatus | undefined): string {
  if (status === undefined) return "unknown";
  if (status.tries !== undefined) return status.kind === "undoing" ? "undoing,failing" : "failing";
  return isQueued(status) ? "queued" : status.kind;
}

/** Counts the statuses of workflows after a repair, and keeps the first hold of each cause. */
export class HoldTally {
  readonly #clock: Clock;
  readonly #firsts: Map<string, RemainingHold> = new Map();
  readonly #statuses: Map<string, number> = new Map();
  #paused = 0;
  #looks: Promise<unknown> = Promise.resolve();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Begins to look at a workflow that has just been repaired. A look can take half a second, so a bulk repair goes on
   * meanwhile.
   */
  look(ref: Ref): void {
    this.#looks = Promise.all([this.#looks, this.#count(ref)]);
  }

  /** Adds the counts to a line of the response. For the last line, it waits until they are complete. */
  async addTo(line: RepairProgress): Promise<RepairProgress> {
    if (line.isOver) await this.#looks;
    const held = this.#statuses.get("held");
    return {
      ...line,
      ...this.#statuses.size > 0 && { statuses: Object.fromEntries(this.#statuses) },
      ...held !== undefined && { held, holds: [...this.#firsts.values()] },
      ...this.#paused > 0 && { paused: this.#paused },
    };
  }

  async #count(ref: Ref): Promise<void> {
    const status = await statusAfterRepair(ref, this.#clock);
    const name = nameOf(status);
    this.#statuses.set(name, (this.#statuses.get(name) ?? 0) + 1);
    if (status?.isPaused) this.#paused++;
    if (status?.kind !== "held") return;
    const { error = "" } = status;
    const cause = sharedCauseOf(error);
    if (this.#firsts.has(cause) || this.#firsts.size === REPAIR_ERRORS_MAX) return;
    this.#firsts.set(cause, { key: ref.key, error: shownErrorOf(error), ...adviceFor(error) });
  }
}
