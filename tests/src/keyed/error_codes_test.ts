import { assertEquals } from "@std/assert";
import { HandlerAbandonedError, Rejection } from "../../../mod.ts";
import { codeOf, withCode } from "../../../src/keyed/error_codes.ts";
import { errorOf, responseOf } from "../../../src/sharding/protocol/peer_response.ts";
import { codeOfRejection, NOT_BEGUN } from "../../../src/workflow/history/commands.ts";
import { AuditedStore } from "../../support/audited.ts";
import { test } from "../../support/pure.ts";
import { engineOf } from "../durable/engines.ts";
import { at, Counters, live, outcomeOf } from "../workflow/jobs.ts";

const ABOUT = { target: "/job/a", messageType: "note" };

/** The error as another node gets it. */
function carried(error: Error): Error {
  const response = JSON.parse(JSON.stringify(responseOf(error)));
  return errorOf(response, ABOUT, 1);
}

/** What `cafcb1a` and `b955204` say. */
const OLDER = [
  ["key-conflict", new Rejection('Cannot handle "add": its idempotency key came before with another content')],
  [
    "key-conflict",
    new Rejection(
      'Cannot handle "add": its idempotency key was used before for a message with other content; ' +
        "use a new key for a new message",
    ),
  ],
  ["inbox-full", new Rejection("1000 messages wait for the workflow to take them, which is the limit")],
  ["workflow-not-started", new Rejection("The workflow has not begun: start it first, or send with { early: true }")],
  [
    "repeat-refused",
    new HandlerAbandonedError('Cannot repeat "add": an in-memory actor does not know whether it has handled it', ABOUT),
  ],
  ["not-a-workflow", new TypeError("Cannot do that with /room/a: it is no workflow")],
  ["not-a-workflow", new TypeError('Cannot use /room/a as a workflow: "room" is hosted as a kind of actor')],
] as const;

Deno.test("the code of an error reaches another node, whatever its text", () => {
  for (const error of [new Rejection("a"), new HandlerAbandonedError("b", ABOUT), new TypeError("c")]) {
    assertEquals(codeOf(carried(withCode("key-conflict", error))), "key-conflict");
  }
});

test("a step's own rejection undoes its workflow, even if it has the text of one of the library's", async () => {
  for (const [, { message }] of OLDER) {
    const outcome = await outcomeOf((_, { step }) => step("pay", () => Promise.reject(new Rejection(message))));
    assertEquals(outcome, `undone: ${message}`);
  }
});

test("the internal error code is not an enumerable field of a Rejection", async () => {
  await live(async () => {}, async (job, _, entities) => {
    const counter = entities.at(Counters, "a", { idempotencyKey: "k" });
    await counter.send({ type: "add", n: 1 });
    const sends = [counter.send({ type: "add", n: 2 }), job.send({ type: "note", text: "" })];
    const errors = await Promise.all(sends.map((sent) => sent.catch((error) => error)));
    assertEquals(errors.map(codeOf), ["key-conflict", "workflow-not-started"]);
    for (const error of errors) assertEquals({ ...error }, { ...new Rejection(error.message) });
  });
});

Deno.test("codeOfRejection() finds the error code of rejections stored by this release or an older one", () => {
  const refusals = [
    NOT_BEGUN.refusal,
    { text: "The step was cancelled before it began" },
    { text: "Reworded", code: "skipped-by-queue" as const },
    { text: "The workflow was skipped, because its group is busy" },
    { text: "Not enough money" },
  ];
  assertEquals(
    refusals.map(codeOfRejection),
    ["step-not-begun", "step-not-begun", "skipped-by-queue", "skipped-by-queue", undefined],
  );
});

test("a workflow that its queue skips is stored with the code skipped-by-queue", async () => {
  const store = new AuditedStore();
  await live((_, { sleep }) => sleep(1_000), async (job, clock, entities) => {
    await job.start(1);
    await at(entities, "b").start(1);
    await clock.advance(10);
    const { state } = await engineOf(store).load("job/b");
    assertEquals(state!.text.match(/"code":"(.*?)"/)?.[1], "skipped-by-queue");
  }, { store, options: { queue: { limit: 1, busy: "skip" } } });
});
