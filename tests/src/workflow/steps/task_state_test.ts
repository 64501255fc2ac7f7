// What each occurrence does in each state of a step or an undo.

import { assertEquals } from "@std/assert";
import { HeldError } from "../../../../src/workflow/api/errors.ts";
import type { AttemptRecord } from "../../../../src/workflow/history/attempt_record.ts";
import { CRASHES_MAX } from "../../../../src/workflow/limits.ts";
import { firstState, nextState, type TaskEvent, type TaskState } from "../../../../src/workflow/steps/task_state.ts";
import type { StepAttempt } from "../../../../src/workflow/steps/step_attempt.ts";

const [attempt, error, outcome] = [{} as StepAttempt, new HeldError("wrong"), { value: "1" }];
const [now, ms, retryAt] = [0, 100, 3_600_000];

const STATES = {
  "queued": { is: "queued", isRetry: false, isLast: false },
  "queued, last": { is: "queued", isRetry: false, isLast: true },
  "queued again": { is: "queued", isRetry: true, isLast: false },
  "running": { is: "running", attempt, isLast: false },
  "running, last": { is: "running", attempt, isLast: true },
  "flushing": { is: "flushing", isLast: false },
  "flushing, last": { is: "flushing", isLast: true },
  "failed": { is: "failed", backoff: ms },
  "failed, long": { is: "failed", backoff: retryAt, retryAt },
  "failed, bad backoff": { is: "failed", backoff: error },
  "failed, last": { is: "failed" },
  "pausing": { is: "pausing", ms },
  "dozing": { is: "dozing", retryAt },
  "asleep": { is: "asleep", retryAt },
  "due": { is: "due" },
  "held": { is: "held", error, isRetry: false },
  "held retry": { is: "held", error, isRetry: true },
  "abandoned": { is: "abandoned" },
  "ending": { is: "ending", outcome },
  "giving up": { is: "ending" },
  "aborting": { is: "ending", aborted: attempt },
  "ended": { is: "ended", outcome },
  "given up": { is: "ended", outcome: undefined },
  "stopped": { is: "stopped" },
} satisfies Record<string, TaskState>;

const OCCURRENCES = {
  mayStart: { type: "mayStart", attempt, isLast: false },
  clearedLast: { type: "mayStart", attempt, isLast: true },
  attemptEnded: { type: "attemptEnded" },
  gotOutcome: { type: "gotOutcome", outcome },
  brokeRule: { type: "brokeRule", error },
  threw: { type: "threw", backoff: () => ms, now },
  threwLong: { type: "threw", backoff: () => retryAt, now },
  threwBad: { type: "threw", backoff: () => error, now },
  failureStored: { type: "failureStored", now, task: { step: "s", tries: {}, triesMax: 3, needsOutcome: false } },
  backoffEnded: { type: "backoffEnded" },
  gotTurn: { type: "gotTurn" },
  abortedAttemptsEnded: { type: "abortedAttemptsEnded", lateResult: undefined },
  returnedLate: { type: "abortedAttemptsEnded", lateResult: outcome },
  endRetries: { type: "endRetries" },
  giveUp: { type: "giveUp" },
  settle: { type: "settle", outcome },
  stop: { type: "stop" },
} satisfies Record<string, TaskEvent> & Record<TaskEvent["type"], TaskEvent>;

type Name = keyof typeof STATES;
type Row = Partial<Record<keyof typeof OCCURRENCES, Name>>;

const LIVE: Row = { giveUp: "giving up", settle: "ended", stop: "stopped" };
const QUEUED: Row = { ...LIVE, mayStart: "running", clearedLast: "running, last" };
const FLUSHING: Row = { ...LIVE, gotOutcome: "ending", brokeRule: "held" };
const BACKING_OFF: Row = { ...LIVE, giveUp: "abandoned", endRetries: "abandoned" };
const ENDING: Row = { abortedAttemptsEnded: "given up", returnedLate: "ended", stop: "stopped" };

/** An occurrence that a row lacks changes nothing. */
const TABLE: Record<Name, Row> = {
  "queued": { ...QUEUED, endRetries: "queued, last" },
  "queued, last": { ...QUEUED, mayStart: "running, last" },
  "queued again": { ...QUEUED, endRetries: "giving up" },
  "running": { ...LIVE, attemptEnded: "flushing", giveUp: "aborting", endRetries: "running, last" },
  "running, last": { ...LIVE, attemptEnded: "flushing, last", giveUp: "aborting" },
  "flushing": {
    ...FLUSHING,
    threw: "failed",
    threwLong: "failed, long",
    threwBad: "failed, bad backoff",
    endRetries: "flushing, last",
  },
  "flushing, last": { ...FLUSHING, threw: "failed, last", threwLong: "failed, last", threwBad: "failed, last" },
  "failed": { ...LIVE, failureStored: "pausing", endRetries: "giving up" },
  "failed, long": { ...LIVE, failureStored: "dozing", endRetries: "giving up" },
  "failed, bad backoff": { ...LIVE, failureStored: "held" },
  "failed, last": { ...LIVE, failureStored: "giving up", endRetries: "giving up" },
  "pausing": { ...BACKING_OFF, backoffEnded: "due" },
  "dozing": { ...BACKING_OFF, backoffEnded: "asleep" },
  "asleep": { ...BACKING_OFF, backoffEnded: "due" },
  "due": { ...BACKING_OFF, gotTurn: "queued again" },
  "held": LIVE,
  "held retry": { ...LIVE, endRetries: "giving up" },
  "abandoned": { gotTurn: "giving up", stop: "stopped" },
  "ending": { ...ENDING, abortedAttemptsEnded: "ended" },
  "giving up": ENDING,
  "aborting": ENDING,
  "ended": {},
  "given up": {},
  "stopped": {},
};

Deno.test("nextState() follows the transition table of a step's states", { permissions: "none" }, () => {
  for (const name of Object.keys(TABLE) as Name[]) {
    for (const on of Object.keys(OCCURRENCES) as (keyof Row)[]) {
      assertEquals(nextState(STATES[name], OCCURRENCES[on]), STATES[TABLE[name][on] ?? name], `${on} in "${name}"`);
    }
  }
});

Deno.test("firstState() derives a step's initial state from its stored attempts", { permissions: "none" }, () => {
  const after = (tries: AttemptRecord) => firstState({ step: "s", tries, triesMax: 3, needsOutcome: false }, now);
  assertEquals(after({}), STATES["queued"]);
  assertEquals(after({ failures: 1 }), STATES["queued again"]);
  assertEquals(after({ failures: 1, retryAt }), STATES["dozing"]);
  assertEquals(after({ failures: 1, retryAt: ms }), STATES["pausing"]);
  assertEquals(after({ failures: 1, retryAt: now }), STATES["due"]);
  assertEquals(after({ failures: 3 }), STATES["giving up"]);
  assertEquals(after({ failures: 3, crashes: CRASHES_MAX }).is, "held");
});
