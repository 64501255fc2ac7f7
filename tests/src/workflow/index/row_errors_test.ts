// The stored forms of a workflow's errors in its row, which every later release must read.

import { assertEquals } from "@std/assert";
import { groupsOf } from "../../../../src/observer/stored/trouble_groups.ts";
import { errorIdOf, findErrors, sharedCauseOf } from "../../../../src/workflow/index/error_search.ts";
import { toListedWorkflow } from "../../../../src/workflow/index/list.ts";
import { identicalCallsText } from "../../../../src/workflow/history/hold_causes.ts";
import { test } from "../../../support/pure.ts";

function listed(text: string, tags: readonly string[]) {
  const row = { stream: "order/17", status: "running", version: "0", startedAt: 0, endedAt: undefined } as const;
  return toListedWorkflow({ ...row, text: JSON.stringify(text), tags: JSON.stringify(["failing", ...tags]) });
}

test("a row pairs its errors with its steps", () => {
  const row = listed("Down\u2029Declined\u2028Down", ["irreversible", 'step "charge"', 'step "undo reserve"']);
  const { error, otherErrors, stepErrors, isIrreversible } = row;
  assertEquals(
    { error, otherErrors, isIrreversible },
    { error: "Down", otherErrors: ["Declined"], isIrreversible: true },
  );
  assertEquals(stepErrors, [
    { step: "charge", error: "Down" },
    { step: "charge", error: "Declined" },
    { step: "undo reserve", error: "Down" },
  ]);
});

test("a row keeps each of its flags beside the others", () => {
  const { isForked, isIrreversible, isCancelPending, hasCaller } = listed("", [
    "forked",
    "irreversible",
    "cancelled",
    "called",
  ]);
  assertEquals([isForked, isIrreversible, isCancelPending, hasCaller], [true, true, true, true]);
});

test("holds for identical calls have one cause, whichever actor got the calls", () => {
  const [ada, bob] = ["card/ada", "card/bob"].map((id) => sharedCauseOf(identicalCallsText("points", "add", id)));
  assertEquals(ada, bob);
});

test("a row without steps keeps its errors, and keeps its cause from being split by step", () => {
  const { error, otherErrors, stepErrors } = listed("Down\u2028again\u2029Declined", []);
  assertEquals(
    { error, otherErrors, stepErrors },
    { error: "Down\u2028again", otherErrors: ["Declined"], stepErrors: undefined },
  );
  const failing = { source: "failing", kind: "order", error: "Down" } as const;
  const groups = groupsOf([{ ...failing, key: "new", step: "charge" }, { ...failing, key: "old" }]);
  assertEquals(groups.map(({ name, count }) => ({ name, count })), [{ name: undefined, count: 2 }]);
});

test("the id of a row that has only the beginning of a long error selects the whole error", () => {
  const error = `${"Dear customer, ".repeat(80)}quota`;
  assertEquals(findErrors([{ error }], { errorId: errorIdOf(error.slice(0, 1_000)) }), [{ error }]);
});
