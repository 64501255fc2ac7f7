import { assertEquals, assertStringIncludes } from "@std/assert";
import { killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Jobs, live, newWorld, outcomeOf } from "../jobs.ts";
import { alarmOf, HOUR, sample } from "../stories.ts";

test("show() and tag() values survive restarts, again() and completion, and may be added to running workflows", async () => {
  const world = newWorld();
  await live((_, { receive }) => receive("note"), (job, clock) => job.start(1).then(() => clock.settle()), world);
  const code: Code = async (round, { show, tag, receive, again }) => {
    if (round === 1) tag({ customer: "ada", stage: "new" });
    else tag({ stage: undefined, ["__proto__"]: "x" });
    show({ waits: round as number });
    await receive("note");
    if (round === 1) await again(2);
    show("finished");
  };
  await live(code, async (job, clock) => {
    await job.send({ type: "note", text: "" });
    await clock.settle();
    assertEquals((await job.status()).shown, { waits: 2 });
    await job.send({ type: "note", text: "" });
    await job.result();
  }, world);
  const { shown, tags } = await live(code, (job) => job.status(), world);
  assertEquals([shown, JSON.stringify(tags)], ["finished", '{"customer":"ada","__proto__":"x"}']);
});

test("show() and tag() values are stored and listed after a kill at any commit, even if only the new code sets them", async () => {
  for (const isAdded of [false, true]) {
    let [processes, seen] = [0, [] as unknown[]];
    await killEverywhere({
      before: () => processes = 0,
      run: async (entities) => {
        const hasLabels = !isAdded || processes > 0;
        processes++;
        entities.host(Jobs, async (_, { show, tag, step, sleep, receive }) => {
          await step("open", () => {});
          if (hasLabels) tag({ customer: "ada", stage: "new" });
          await sleep(HOUR);
          if (hasLabels) tag({ stage: undefined }), show("waiting");
          await receive("note");
        });
        await at(entities).start(1);
        await alarmOf(entities)(2);
        if (isAdded && processes === 1) return void (seen = []);
        // New code runs when the workflow wakes.
        if (isAdded) await at(entities).send({ type: "note", text: "" }).then(() => at(entities).result());
        const listed = await Array.fromAsync(entities.list(Jobs, { tags: { customer: "ada" } }));
        seen = [(await at(entities).status()).shown, listed.map(({ tags }) => tags)];
      },
      after: () => assertEquals(seen, isAdded && processes === 1 ? [] : ["waiting", [{ customer: "ada" }]]),
    }, sample());
  }
});

test("a workflow that is held has the tags that it set before", async () => {
  await live((_, { tag }) => {
    tag({ customer: "ada" });
    throw new Error("a bug");
  }, async (job, clock) => {
    await job.start(1);
    await clock.settle();
    const { kind, tags } = await job.status();
    assertEquals([kind, tags], ["held", { customer: "ada" }]);
  });
});

test("a wrong call of show or tag holds the workflow, and says why", async () => {
  const cases: [Code, string][] = [
    [async (_, { tag }) => await tag({ id: 7 as never }), 'type number as the tag "id": pass a string'],
    [async (_, { tag }) => await tag({ id: "x".repeat(257) }), "the limit is 256"],
    [async (_, { tag }) => await tag({ id: "\0" }), "it has \\0"],
    [async (_, { show }) => await show("x".repeat(20_000)), "the limit is 16384"],
    [(_, { step, show }) => step("copy", () => show(1)), "calls show() within a step"],
    [(n, { tag, again }) => (tag({ [`tag ${n}`]: "" }), again(n as number + 1)), "more than 32 tags"],
  ];
  for (const [code, text] of cases) assertStringIncludes(await outcomeOf(code), text);
});
