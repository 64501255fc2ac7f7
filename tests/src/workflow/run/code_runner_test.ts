// A `CodeRunner` without a journal or steps. The tests of whole workflows cover its replays.

import { assertEquals } from "@std/assert";
import { HeldError } from "../../../../src/workflow/api/errors.ts";
import type { Entry } from "../../../../src/workflow/history/commands.ts";
import type { Summary } from "../../../../src/workflow/history/summary.ts";
import type { Progress } from "../../../../src/workflow/journal/requests.ts";
import { CodeRunner, type CodeRunnerHost, type CodeRunnerParts } from "../../../../src/workflow/run/code_runner.ts";
import { HistoryCursor } from "../../../../src/workflow/run/history_cursor.ts";
import type { RunHost } from "../../../../src/workflow/run/run.ts";
import { test } from "../../../support/pure.ts";

const ENDED = { isStarted: true, isOver: true, done: 0 } as unknown as Summary;

/** A page of the history of a workflow that has ended, and so needs no replay. */
function page(round: number, length: number, isLast: boolean): Progress {
  const entries = new Array<Entry>(length);
  return {
    summary: ENDED,
    hasCodeEnded: true,
    round,
    entries,
    isLast,
    expired: [],
    arrived: [],
    isTaken: true,
  };
}

/** A runner whose journal replies with `pages`. */
function newRunner(pages: Progress[] = []) {
  const requests: unknown[] = [];
  const events: unknown[] = [];
  const run = {
    isStopped: false,
    record(request: unknown) {
      requests.push(request);
      return Promise.resolve(pages.shift());
    },
    codeHeld: () => events.push("woken"),
    slotRead() {},
  };
  const host = { hostedWorkflow: { name: "order" }, emit: (event: unknown) => events.push(event) };
  const cursor = new HistoryCursor(undefined);
  const parts = { cursor, steps: { tasks: new Map(), counts: { read() {} }, forgetHistory() {} } };
  const code = new CodeRunner(
    host as unknown as RunHost,
    "a",
    run as unknown as CodeRunnerHost,
    parts as unknown as CodeRunnerParts,
  );
  return { code, cursor, events, requests, run };
}

test("read() asks for each page from its position, and starts over when the round changes", async () => {
  const { code, cursor, requests } = newRunner([page(0, 2, false), page(1, 3, false), page(1, 1, true)]);
  await code.read();
  assertEquals(requests, [
    { type: "read", round: 0, after: 0 },
    { type: "read", round: 0, after: 2 },
    { type: "read", round: 1, after: 3 },
  ]);
  const { position, hasUnread, summary } = cursor;
  assertEquals(
    { position, hasUnread, summary, hasEnded: code.hasEnded },
    { position: 4, hasUnread: false, summary: ENDED, hasEnded: true },
  );
});

test("hold() reports only the first error, and then wakes the run", () => {
  const { code, events } = newRunner();
  const error = new HeldError("it has failed");
  code.hold(error);
  code.hold(new HeldError("it has failed again"));
  assertEquals(
    { error: code.error, events },
    { error, events: [{ kind: "held", workflow: "order", key: "a", error }, "woken"] },
  );
});

test("hold() does nothing once the run has stopped", () => {
  const { code, events, run } = newRunner();
  run.isStopped = true;
  code.hold(new HeldError("it has failed"));
  assertEquals({ error: code.error, events }, { error: undefined, events: [] });
});
