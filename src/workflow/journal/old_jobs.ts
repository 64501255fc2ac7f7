/**
 * Gives a job of the formats 3 to 5 its row in the `job` table; see `queue/migration.ts`. Until then, such a job
 * continues under its old admission, and records its changes only in its history.
 * @module
 */

import { QUEUE_SEARCH_MAX } from "../queue/limits.ts";
import { type Adopt, type OldJob, QUEUE_KIND, shortIdOf } from "../queue/messages.ts";
import type { QueueMessage } from "../queue/queue_actor.ts";
import { isAdmitted, type JobRow, type JobState, type LenderField } from "../../store/jobs.ts";
import { HeldError } from "../api/errors.ts";
import {
  type HistoryView,
  isDelayed,
  needsOf,
  queueStateOf,
  runTimeOf,
  type WorkflowNeeds,
  workStateOf,
} from "../history/lifecycle.ts";
import { changeJob, enqueueJob, lendersOf, withTopPriority } from "./jobs.ts";
import type { FindLender, LenderFound } from "./requests.ts";
import type { JournalTurn } from "./turn.ts";

/** A place consists of a start time and a rank. Times are counted back from the year 2109, to precede the place 0. */
const RANKS = 1_024;
const LAST_TIME = 2 ** 42;

/** Stores the row of a job that lacks one. `caller` may share its slot with a job that has not begun. */
export function adoptJob(turn: JournalTurn, { job: old, caller }: Omit<Adopt, "type"> = {}): void {
  const { history, host } = turn;
  const lacksRow = history.job === undefined && needsOf(history).job;
  // A kind without a queue can have delays too.
  if (lacksRow && (host.admission.limits !== undefined || !isDelayed(history))) {
    turn.change(() => enqueueOldJob(turn, old?.run === runTimeOf(history) ? old : guessJob(turn), caller));
  }
  const { job } = history;
  if (caller === undefined || job === undefined || job.lender !== undefined || isAdmitted(job.state)) return;
  changeJob(turn, lendersOf(turn, [{ kind: host.name, key: caller }], job.group));
}

/** Starts the migration of a kind that has lost the option `queue`, once one of its old jobs changes. */
export function wakeOldQueue({ ctx, host }: JournalTurn, before: WorkflowNeeds): void {
  if (!before.job || before.delay || host.admission.limits !== undefined) return;
  ctx.tell<QueueMessage>({ name: QUEUE_KIND }, host.name, { type: "proceed" });
}

/** Passes the search for a job's nearest caller in its group up the chain of callers, which old histories lack. */
export function findLender(turn: JournalTurn, request: FindLender): void {
  const { ctx, history, host: { name } } = turn;
  adoptJob(turn);
  const isLender = history.job?.group === request.group;
  const next = history.ancestors?.find(({ kind }) => kind === name);
  if (!isLender && next !== undefined && request.depth < QUEUE_SEARCH_MAX) {
    return ctx.tell<FindLender>({ name }, next.key, { ...request, depth: request.depth + 1 });
  }
  const groupLender = isLender ? shortIdOf(ctx.key) : undefined;
  ctx.tell<LenderFound>({ name }, request.key, { type: "lenderFound", guess: request.guess, groupLender });
}

/** Replaces the guess of `lendersOf` by the result of its search. */
export function correctLender(turn: JournalTurn, { guess, groupLender }: LenderFound): void {
  const { job } = turn.history;
  if (job?.groupLender === guess && groupLender !== guess) changeJob(turn, { groupLender });
}

function enqueueOldJob(turn: JournalTurn, old: OldJob, caller: string | undefined): void {
  const { history, host } = turn;
  const { run, group, priority, rank = RANKS, isDismissed } = old;
  const lenders = old.lenders ?? oldLendersOf(turn, group, caller);
  // The old queue has applied the `busy` policy only to the jobs in its collection.
  const isAccepted = old.lenders !== undefined || lenders.groupLender !== undefined ||
    (host.admission.limits?.busy ?? "wait") === "wait";
  const state = stateOf(history, isAccepted);
  // Without `concurrency`, jobs made no reports. This wakes the run, which reports whether the job is idle.
  if (state === "working" && workStateOf(history) === undefined) turn.persistImmutable("workChanged", { work: state });
  const place = (run - LAST_TIME) * RANKS + Math.min(rank, RANKS - 1);
  const position = state === "ready" ? old.wait ?? { place: run, since: turn.now } : { place };
  const goesFirst = (old.goesFirst && state !== "working") || (old.hadSlot && state === "waiting");
  const first = goesFirst ? withTopPriority({ priority }) : undefined;
  enqueueJob(turn, { state, group, priority, ...first, ...position, ...lenders, isDismissed });
}

function stateOf(history: HistoryView, isAccepted: boolean): JobState {
  if (isDelayed(history)) return "delayed";
  if (queueStateOf(history) === "waiting") return isAccepted ? "waiting" : "new";
  const isPostponed = queueStateOf(history) === "stalled" && history.postponements !== undefined;
  return workStateOf(history) ?? (isPostponed ? "aside" : "working");
}

/** Describes a job that the old queue did not know. It has to run even if a function of its queue fails by now. */
function guessJob({ history, host }: JournalTurn): OldJob {
  const place = host.admission.placeOf(history);
  return { run: runTimeOf(history), ...place instanceof HeldError ? { group: "", priority: 0 } : place };
}

function oldLendersOf(turn: JournalTurn, group: string, caller: string | undefined): Pick<JobRow, LenderField> {
  const { ancestors = [], delay } = turn.history;
  const key = caller ?? delay?.lender;
  return lendersOf(turn, key === undefined ? ancestors : [...ancestors, { kind: turn.host.name, key }], group);
}
