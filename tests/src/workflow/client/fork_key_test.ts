// What the new key of a fork changes: matches, children that the original has started, and the warnings of fork().

import { assertEquals, assertMatch } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { type Entities, workflow, type WorkflowContext } from "../../../../src/durable/mod.ts";
import type { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { at, type Code, Counters, hang, Jobs, live, newWorld, type Note } from "../jobs.ts";

const MINUTE = 60_000;
const HOUR = 3_600_000;
const Parcels = workflow<unknown, unknown, Note>("parcel" as never);
const note = (text: string): Note => ({ type: "note", text });
const nothing = () => {};

/** The step in which the original is stuck, and from which it is forked. */
const invoice = ({ key, step }: Parameters<Code>[1]) => step("invoice", () => key === "a" ? hang() : undefined);

interface Scene {
  readonly code: (context: Parameters<Code>[1], entities: Entities) => Promise<unknown>;
  /** The code of a deployment between the end of the original and the fork. */
  readonly newCode?: Scene["code"];
  /** What a parcel does before it is sent. */
  readonly parcel?: (context: WorkflowContext<unknown, Note>) => unknown;
  readonly rerun?: "wait" | undefined;
  /** Runs after the original has begun, and before it is terminated. */
  readonly before?: (entities: Entities, clock: ManualClock) => unknown;
  /** Runs a minute after the fork has begun. */
  readonly after?: (entities: Entities, clock: ManualClock) => unknown;
  readonly from?: string;
}

/** Runs the job "a", terminates it, and forks it to "b". `end` is the fork's result or status, or else the refusal. */
async function forked({ code, newCode = code, parcel = nothing, rerun, before, after, from = "invoice" }: Scene) {
  const failures: UnobservedFailure[] = [];
  const world = { ...newWorld(), failures };
  const sent: unknown[] = [];
  let current: Entities;
  const host = (entities: Entities) => {
    current = entities;
    entities.host(Parcels, async (input, context) => {
      await parcel(context as never);
      return await context.step("send", () => (sent.push(input), `sent ${context.key}`));
    }, { rerun });
  };
  await live((input, context) => code({ ...context, input } as never, current), async (job, clock, entities) => {
    host(entities);
    await job.start(1);
    await clock.advance(MINUTE);
    await before?.(entities, clock);
    await clock.advance(MINUTE);
    await job.terminate();
    await clock.advance(MINUTE);
  }, world);
  using log = recordLog();
  const end = await live(
    (input, context) => newCode({ ...context, input } as never, current),
    async (job, clock, entities) => {
      host(entities);
      const refusal = await job.fork("b", { from }).then(nothing, (error) => `${error}`);
      await clock.advance(MINUTE);
      await after?.(entities, clock);
      await clock.advance(2 * HOUR);
      const { kind } = await at(entities, "b").status();
      return refusal ?? (kind === "done" ? await at(entities, "b").result() : kind);
    },
    world,
  );
  const warnings = log.records.filter(({ code }) => code === "entities.warning").map(({ message }) => message);
  const reports = failures.map(({ error }) => `${error}`).filter((text) => /The fork|key-reused|reuse/.test(text));
  return { end, sent, warnings: [...warnings, ...reports.map((text) => `unobserved: ${text}`)] };
}

// ------------------------------------------------------------------------------------------------------------ matches

test("a fork continues after a copied receive() whose match contains the key", async () => {
  const outcome = await forked({
    code: async (context) => {
      const { text } = await context.receive("note", { match: { text: context.key.toUpperCase() } });
      await invoice(context);
      return text;
    },
    before: (entities) => at(entities).send(note("A")),
  });
  assertEquals(outcome, { end: "A", sent: [], warnings: [] });
});

test("a copied receive() that was still waiting takes the message with the new key, also in a fork of a fork", async () => {
  const outcome = await forked({
    code: async (context) => {
      const message = context.receive("note", { match: { text: context.key } });
      await invoice(context);
      return (await message).text;
    },
    after: async (entities) => {
      await at(entities, "b").terminate();
      await at(entities, "b").fork("c", { from: "invoice" });
      for (const key of ["a", "b", "c"]) await at(entities, "c").send(note(key));
      assertEquals(await at(entities, "c").result(), "c");
    },
  });
  assertEquals(outcome.warnings, []);
});

test("a match and an input that only look like a key stay as they are in a fork", async () => {
  const outcome = await forked({
    code: async (context) => {
      const message = context.receive("note", { match: { text: "a" } });
      await context.start(Parcels, context.key, "a or b");
      await invoice(context);
      return [(await message).text, await context.call(Parcels, context.key, "a or b")];
    },
    after: (entities) => Promise.all(["b", "a"].map((text) => at(entities, "b").send(note(text)))),
  });
  assertEquals(outcome, { end: ["a", "sent a"], sent: ["a or b"], warnings: [] });
});

test("a fork is held if a deployment has changed a copied match, even if that match contains the key", async () => {
  const approvedBy = (role: string): Scene["code"] => async (context) => {
    await context.receive("note", { match: { text: `${role} ${context.key}` } });
    await invoice(context);
  };
  const outcome = await forked({
    code: approvedBy("intern"),
    newCode: approvedBy("manager"),
    before: (entities) => at(entities).send(note("intern a")),
  });
  assertEquals(outcome, { end: "held", sent: [], warnings: [] });
});

test("fork() does not run the code over the steps that it leaves out", async () => {
  let passes = 0;
  await live(async (_, { key, step, tell }) => {
    await step("first", nothing);
    await step("second", () => key === "a" ? undefined : hang());
    passes++;
    await tell(Counters, key, { type: "add", n: 1 });
  }, async (job, clock) => {
    await job.start(1);
    await job.result();
    passes = 0;
    await job.fork("b", { from: "second" });
    await clock.advance(MINUTE);
    assertEquals(passes, 0);
  });
});

test("what a fork sends to its own key reaches the fork", async () => {
  const outcome = await forked({
    code: async (context) => {
      const texts = [];
      for (const page of [1, 2]) {
        await context.tell(Jobs, context.key, note(`${context.key}${page}`));
        texts.push((await context.receive("note")).text);
        if (page === 1) await invoice(context);
      }
      return texts;
    },
  });
  assertEquals(outcome, { end: ["a1", "b2"], sent: [], warnings: [] });
});

// -------------------------------------------------------------------------------------------------------------- joins

/** Starts a parcel, gets stuck, and then calls the parcel. */
function joining(inputOf: (key: string) => unknown, callInputOf = inputOf): Scene["code"] {
  return async (context) => {
    const { key, start, call } = context;
    await start(Parcels, key, inputOf(key));
    await invoice(context);
    return await call(Parcels, key, callInputOf(key));
  };
}

for (const rerun of [undefined, "wait"] as const) {
  test(`a fork gets the result of a child that its original has started (rerun: ${rerun})`, async () => {
    for (const inputOf of [nothing, () => "pen", (key: string) => ({ order: key.toUpperCase() })]) {
      const outcome = await forked({ code: joining(inputOf), rerun });
      assertEquals(outcome, { end: "sent a", sent: [inputOf("a")], warnings: [] });
    }
  });
}

test("a fork's call of a started child is rejected if it has other input than the start", async () => {
  const { end, sent } = await forked({ code: joining((key) => `pen ${key}`, (key) => `piano ${key}`) });
  assertEquals({ end, sent }, { end: "undone", sent: ["pen a"] });
});

test("a fork does not take the result of a child whose input a deployment has corrected", async () => {
  const scene = { code: joining((key) => `900 for ${key}`), newCode: joining((key) => `9 for ${key}`) };
  const { end, sent } = await forked(scene);
  assertEquals({ end, sent }, { end: "undone", sent: ["900 for a"] });
  assertEquals(await forked({ ...scene, rerun: "wait" }), {
    end: "sent a",
    sent: ["900 for a", "9 for b"],
    warnings: [],
  });
});

test("a started child that was deleted runs again with the input of the fork's call", async () => {
  const outcome = await forked({
    code: joining((key) => key),
    before: (entities) => entities.at(Parcels, "a").delete(),
  });
  assertEquals(outcome, { end: "sent a", sent: ["a", "b"], warnings: [] });
});

test("a started child with the option rerun runs again for a fork if it has failed", async () => {
  let isDown = true;
  const outcome = await forked({
    code: joining(() => "pen"),
    parcel: ({ step }) => step("label", () => isDown ? Promise.reject(new Rejection("No label")) : undefined),
    before: () => isDown = false,
    rerun: "wait",
  });
  assertEquals(outcome, { end: "sent a", sent: ["pen"], warnings: [] });
});

test("a fork from between a tell and a call of one child gets that child's result", async () => {
  const outcome = await forked({
    code: async ({ key, tell, step, call }) => {
      await tell(Parcels, key, note("Oslo"));
      await step("invoice", nothing);
      return await call(Parcels, key, "pen");
    },
    parcel: ({ receive }) => receive("note"),
  });
  assertEquals({ end: outcome.end, sent: outcome.sent }, { end: "sent a", sent: ["pen"] });
});

/** Starts a parcel, calls it with `options`, and then runs `last`. */
function joiningWith(options: { undo?: () => void }, last = (key: string): unknown => key === "a" && hang()) {
  const code: Scene["code"] = async ({ key, start, step, call }) => {
    await start(Parcels, key, "pen");
    await step("invoice", nothing);
    const result = await call(Parcels, key, "pen", options);
    await step("print", () => last(key));
    return result;
  };
  return code;
}

test("fork() refuses a fork that would join a child whose undo the original has claimed", async () => {
  for (const rerun of [undefined, "wait"] as const) {
    const { end, sent } = await forked({ code: joiningWith({ undo: nothing }), rerun });
    assertMatch(`${end}`, /^Rejection: .*\/parcel\/a again, with an undo, but an earlier call has claimed that undo/);
    assertEquals(sent, ["pen"]);
  }
});

test("fork() refuses such a join also if the original was paused when its child ended", async () => {
  const { end } = await forked({
    code: joiningWith({ undo: nothing }),
    parcel: ({ sleep }) => sleep(1.5 * MINUTE),
    before: (entities) => at(entities).pause(),
  });
  assertMatch(`${end}`, /an earlier call has claimed that undo/);
});

test("fork() accepts a join that has no undo, has lost its undo in a deployment, or was still waiting", async () => {
  const withUndo = joiningWith({ undo: nothing });
  const scenes: Scene[] = [
    { code: joiningWith({}) },
    { code: withUndo, newCode: joiningWith({}) },
    { code: withUndo, parcel: ({ sleep }) => sleep(HOUR) },
    // This child ends between the end of the original and the fork.
    { code: withUndo, parcel: ({ sleep }) => sleep(2.5 * MINUTE) },
  ];
  for (const scene of scenes) assertEquals(await forked(scene), { end: "sent a", sent: ["pen"], warnings: [] });
});

test("fork() accepts a join with an undo after the child was deleted, even if it was started again", async () => {
  for (const isStarted of [false, true]) {
    const { end } = await forked({
      code: joiningWith({ undo: nothing }),
      before: async (entities) => {
        await entities.at(Parcels, "a").delete();
        if (isStarted) await entities.at(Parcels, "a").start("pen");
      },
    });
    assertEquals(end, "sent a");
  }
});

test("a child with the option rerun runs again for a fork if the original has undone its call", async () => {
  const code = joiningWith({ undo: nothing }, (key) => key === "a" && Promise.reject(new Rejection("Declined")));
  assertEquals(await forked({ code, rerun: "wait" }), { end: "sent a", sent: ["pen", "pen"], warnings: [] });
});

/** Waits for a message with the key after the chosen step, and then calls a parcel whose key stays the same. */
function callingAfterMatch(options: { undo?: () => void }): Pick<Scene, "code" | "before" | "after"> {
  return {
    code: async ({ key, step, receive, call }) => {
      await step("invoice", nothing);
      await receive("note", { match: { text: key } });
      return await call(Parcels, "for a", "pen", options);
    },
    before: (entities) => at(entities).send(note("a")),
    after: (entities) => at(entities, "b").send(note("b")),
  };
}

test("after a changed match, fork() refuses a repeated call of a child", async () => {
  const { end } = await forked({ ...callingAfterMatch({ undo: nothing }), after: nothing });
  assertMatch(`${end}`, /^Rejection: .*would call \/parcel\/for a again/);
});

// ----------------------------------------------------------------------------------------------------------- warnings

test("fork() warns of a claimed undo if changed code may or may not call that child", async () => {
  const { end, warnings } = await forked({
    code: joiningWith({ undo: nothing }),
    newCode: async ({ key, start, step }) => {
      await start(Parcels, key, "pen");
      return await step("invoice", () => "invoiced");
    },
  });
  assertEquals(end, "invoiced");
  assertMatch(warnings.join("\n"), /^\/job\/a: .*The fork "b" cannot call \/parcel\/a with an undo.*$/);
});

test("fork() warns that a fork will be held if a copied step's name has the key in a changed form", async () => {
  const named = (nameOf: (key: string) => string): Scene["code"] => async (context) => {
    await context.step(`charge ${nameOf(context.key)}`, nothing);
    await invoice(context);
    return "done";
  };
  const { end, warnings } = await forked({ code: named((key) => key.toUpperCase()) });
  assertEquals(end, "held");
  assertMatch(warnings.join("\n"), /^.*The fork "b" will be held, because its code does not ask for "charge A".*$/);
  assertEquals(await forked({ code: named((key) => key) }), { end: "done", sent: [], warnings: [] });
  const deployed = await forked({ code: named(() => "card"), newCode: named(() => "account") });
  assertEquals(deployed, { end: "held", sent: [], warnings: [] });
});

test("fork() warns once of running children that were given the old key, and of no other running child", async () => {
  const parcel: Scene["parcel"] = ({ sleep }) => sleep(HOUR);
  const { end, warnings } = await forked({
    code: async (context) => {
      const { key, start, tell } = context;
      await start(Parcels, `${key}/1`, { replyTo: key });
      await start(Parcels, `${key}/2`, "pen");
      await tell(Parcels, `${key}/2`, note(key));
      await invoice(context);
      return "done";
    },
    parcel,
  });
  assertEquals(end, "done");
  assertMatch(warnings.join("\n"), /^.*running child \/parcel\/a\/1, which was given the old key.*to 1 more.*$/);
  assertEquals(await forked({ code: joining(() => "pen"), parcel }), { end: "sent a", sent: ["pen"], warnings: [] });
});

const SECOND_CHILD = /^Rejection: .*would run \/parcel\/a a second time, as "b".*delete\(\) it first$/;

/** Starts a parcel in a step, and later calls it. */
const startingInStep: Scene["code"] = async ({ key, step, sleep, call }, entities) => {
  await step("look", nothing);
  await sleep(1);
  await step("order", () => entities.at(Parcels, key).start("pen"));
  await sleep(1);
  await step("invoice", nothing);
  return await call(Parcels, key, "pen");
};

test("fork() refuses to run a child again that a copied step has started, until that child is deleted", async () => {
  const { end, sent } = await forked({ code: startingInStep });
  assertMatch(`${end}`, SECOND_CHILD);
  assertEquals(sent, ["pen"]);
  const deleted = await forked({ code: startingInStep, before: (entities) => entities.at(Parcels, "a").delete() });
  assertEquals(deleted, { end: "sent b", sent: ["pen", "pen"], warnings: [] });
});

test("fork() refuses to start a child again that a route has started, and only warns if it would tell it", async () => {
  const forkedWith = (last: (context: Parameters<Code>[1]) => Promise<void>) =>
    forked({
      code: async (context) => {
        await context.sleep(1.5 * MINUTE);
        await context.step("invoice", nothing);
        await last(context);
      },
      before: (entities) => entities.at(Parcels, "a").start("pen"),
    });
  assertMatch(`${(await forkedWith(({ key, start }) => start(Parcels, key, "pen"))).end}`, SECOND_CHILD);
  const { end, sent, warnings } = await forkedWith(({ key, tell }) => tell(Parcels, key, note("hurry")));
  assertEquals({ end, sent }, { end: undefined, sent: ["pen"] });
  assertMatch(warnings.join("\n"), /will use \/parcel\/b in place of \/parcel\/a/);
});

test("fork() refuses to run a child again that was started before again()", async () => {
  const { end } = await forked({
    code: async (context) => {
      const { key, input, start, again, step, sleep, call } = context as typeof context & { input: number };
      if (input === 1) return await start(Parcels, key, "pen").then(() => again(2));
      await step("invoice", nothing);
      await sleep(1);
      return [await call(Parcels, key, "pen"), await call(Parcels, `${key}/own`, "ink")];
    },
  });
  assertMatch(`${end}`, SECOND_CHILD);
});

test("after again(), fork() repeats the start or call of a child that has begun at the same instant", async () => {
  for (const command of ["start", "call"] as const) {
    const outcome = await forked({
      code: async (context) => {
        const { key, input, again, step } = context as typeof context & { input: number };
        if (input === 1) return await again(2);
        await step("invoice", nothing);
        await context[command](Parcels, key, "pen");
      },
    });
    assertEquals(outcome, { end: undefined, sent: ["pen", "pen"], warnings: [] });
  }
});

test("fork() runs a second child if it repeats the start, or if the first child has failed", async () => {
  const scenes: Scene[] = [
    { code: startingInStep, from: "look" },
    { code: startingInStep, parcel: ({ key }) => key === "a" && Promise.reject(new Rejection("No label")) },
    { code: ({ key, step, call }) => step("invoice", nothing).then(() => call(Parcels, key, "pen")) },
    {
      code: ({ key, step, start }) => step("invoice", nothing).then(() => start(Parcels, key, 1)).then(() => "sent b"),
    },
  ];
  for (const scene of scenes) {
    const { end, warnings } = await forked(scene);
    assertEquals({ end, warnings }, { end: "sent b", warnings: [] });
  }
});

test("fork() does not take a workflow that sends to its own key for its own child", async () => {
  const outcome = await forked({
    code: async ({ key, step, tell, receive }) => {
      await step("invoice", nothing);
      await tell(Jobs, key, note(key));
      return (await receive("note")).text;
    },
  });
  assertEquals(outcome, { end: "b", sent: [], warnings: [] });
});

test("fork() refuses if it cannot read a child that it might run twice, and not if it would only tell it", async () => {
  const outcomes: string[] = [];
  for (const isCalled of [true, false]) {
    await live(async (_, { key, step, call, tell }) => {
      await step("invoice", nothing);
      await (isCalled ? call(Parcels, key, "pen") : tell(Parcels, key, note("hurry")).then(() => step("wait", hang)));
    }, async (job, clock, entities) => {
      await job.start(1);
      await clock.advance(MINUTE);
      await job.terminate();
      const outcome = job.fork("b", { from: "invoice" }).catch((error) => error);
      await clock.advance(MINUTE);
      outcomes.push(`${await outcome}; ${(await at(entities, "b").status()).kind}`);
      if (!isCalled) await at(entities, "b").terminate();
    });
  }
  assertMatch(outcomes[0]!, /^Rejection: .*\/parcel\/a cannot be read.*hosts "parcel".*; none$/);
  assertEquals(outcomes[1], "true; running");
});
