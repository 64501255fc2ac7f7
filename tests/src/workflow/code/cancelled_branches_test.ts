// What code that was cancelled must not lose in silence: messages, refused clean-up, and the reason of a hold.

import { assertEquals, assertMatch } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { type Code, delay, type Job, live, newWorld } from "../jobs.ts";

type Context = Parameters<Code>[1];

const options = { strict: true };
const nothing = () => {};
const refuse = () => Promise.reject(new Rejection("Cannot release"));
const send = (job: Job) => job.send({ type: "note", text: "hello" });
const cancel = (job: Job) => job.cancel("Stop");

/** Calls `act` two seconds after the start. Returns the end and the reports, which must not depend on replays. */
async function observe(code: Code, act: (job: Job) => unknown = nothing) {
  const outcomes = [];
  for (const forgets of [true, false]) {
    const failures: UnobservedFailure[] = [];
    const end = await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(2_000);
      await act(job);
      await clock.advance(60_000);
      const { kind, error } = await job.status();
      return `${kind}: ${kind === "done" ? await job.result() : error}`;
    }, { options, failures, store: new AuditedStore({ forgets }) });
    outcomes.push({ end, reports: failures.map(({ error }) => (error as Error).message).join("\n") });
  }
  assertEquals(outcomes[0], outcomes[1]);
  return outcomes[0]!;
}

test("a receive() that only losing branches await consumes no message until it is awaited again", async () => {
  const uses: ((note: Promise<unknown>, ctx: Context) => () => unknown)[] = [
    (note) => () => note,
    // deno-lint-ignore require-await
    (note) => async () => note,
    (note) => async () => void await note,
    (note) => () => note.then(nothing),
    (note) => () => Promise.all([note]),
    (note, { race }) => () => race([() => note]),
    (note) => {
      const mapped = note.then(nothing);
      return () => mapped;
    },
  ];
  for (const use of uses) {
    for (const awaitsAgain of [false, true]) {
      const outcome = await observe(async (_, ctx) => {
        const note = ctx.receive("note");
        await ctx.race([use(note, ctx), () => ctx.sleep(1_000)]);
        return (await (awaitsAgain ? note : ctx.receive("note"))).text;
      }, send);
      assertEquals(outcome, { end: "done: hello", reports: "" });
    }
  }
});

test("a receive() that lost a race gets its message in a later race, or if other code awaits it", async () => {
  const codes: Code[] = [async (_, { race, receive, sleep }) => {
    const note = receive("note");
    while (!await race([() => note, () => sleep(300)]));
    return (await note).text;
  }, async (_, { race, receive, sleep }) => {
    const note = receive("note");
    const text = (async () => (await note).text)();
    await race([() => note, () => sleep(300)]);
    return await text;
  }];
  for (const code of codes) assertEquals(await observe(code, send), { end: "done: hello", reports: "" });
});

test("a received message is reported if its branch loses the race and its handling is interrupted or undone", async () => {
  const handlers: [(ctx: Context) => unknown, boolean][] = [
    [({ step }) => step("book", nothing, { undo: nothing }), true],
    [({ sleep }) => sleep(50_000), true],
    [nothing, false],
    [({ step }) => step("book", nothing), false],
  ];
  for (const [handle, isWasted] of handlers) {
    const { end, reports } = await observe((_, ctx) =>
      ctx.race([async () => {
        await ctx.step("open", nothing, { undo: nothing });
        while (await ctx.receive("note")) await handle(ctx);
      }, () => ctx.sleep(5_000)]), send);
    assertEquals(end, "done: undefined");
    assertMatch(reports, isWasted ? /"race" has received the message "note" and then lost.*after the race/ : /^$/);
  }
});

test("a Rejection in shield() cleanup is reported once, unless the workflow catches it", async () => {
  const ways: [(work: () => Promise<unknown>, ctx: Context) => unknown, typeof cancel | undefined, string][] = [
    [(work) => work(), cancel, "undone"],
    [(work, { race, sleep }) => race([work, () => sleep(1_000)]), undefined, "done"],
    [(work, { map }) => map([1], work), cancel, "undone"],
    [(work, { receive }) => (work(), receive("add")), cancel, "undone"],
  ];
  for (const [run, act, expected] of ways) {
    for (const catches of [false, true]) {
      const { end, reports } = await observe(async (_, ctx) =>
        await run(async () => {
          try {
            await ctx.receive("note");
          } finally {
            await ctx.shield(() => ctx.step("release", refuse)).catch(catches ? nothing : undefined);
          }
        }, ctx), act);
      assertEquals(end.split(":")[0], expected);
      assertMatch(reports, catches ? /^$/ : /^.*A shield\(\) has thrown a Rejection.*: Cannot release\..*$/);
    }
  }
});

test("an `await using` disposer in a workflow behaves like a finally block, and masks no error", async () => {
  const bug = () => Promise.reject(new TypeError("Oops"));
  const cases: [(ctx: Context) => Promise<void>, (ctx: Context) => unknown, RegExp, RegExp][] = [
    [({ step }) => step("release", nothing), ({ receive }) => receive("note"), /^undone/, /"release" was not run/],
    [({ shield }) => shield(refuse), ({ receive }) => receive("note"), /^undone/, /Cannot release/],
    [bug, ({ receive }) => receive("note"), /^held: .*Oops/, /Oops/],
  ];
  const using = (dispose: typeof cases[0][0], body: typeof cases[0][1]): Code => async (_, ctx) => {
    await ctx.step("charge", nothing, { undo: nothing });
    await using _lock = { [Symbol.asyncDispose]: () => dispose(ctx) };
    await body(ctx);
  };
  for (const [dispose, body, expectedEnd, expectedReports] of cases) {
    const { end, reports } = await observe(using(dispose, body), cancel);
    assertMatch(end, expectedEnd);
    assertMatch(reports, expectedReports);
  }
  assertMatch((await observe(using(refuse, refuse))).end, /^undone: Cannot release/);
  assertMatch((await observe(using(refuse, bug))).end, /^held: .*Oops/);
});

test("awaiting a promise created in a losing race() branch holds the workflow, with advice on sharing it", async () => {
  const { end } = await observe(async (_, { race, receive, sleep }) => {
    let note: Promise<unknown> | undefined;
    await race([() => note = receive("note"), () => sleep(10)]);
    await note;
  });
  assertMatch(end, /^held: its code awaits a promise that a loser of "race" has made.*call it before race\(\)/);
});

test("a deployment that swaps the deadlines of a finished race is reported, but other changes to them are not", async () => {
  for (const [times, expected] of [[[5_000, 1_000], /swapped the deadlines/], [[9_000, 5_000], /^$/]] as const) {
    const code = (times: readonly number[]): Code => async (_, { race, receive, sleep }) => {
      await race(times.map((ms) => () => sleep(ms)));
      await receive("note");
    };
    const failures: UnobservedFailure[] = [];
    const world = { ...newWorld(), options, failures };
    await live(code([1_000, 5_000]), (job, clock) => job.start(1).then(() => clock.advance(2_000)), world);
    await live(code(times), (job) => send(job).then(() => job.result()), world);
    assertMatch(failures.map(({ error }) => (error as Error).message).join("\n"), expected);
  }
});

test("after a cancel, a workflow undoes nothing before the first try of a running step has ended", async () => {
  const cases = [
    [{ strict: true }, 0, "shipped, recalled, refunded"],
    [{ strict: true }, 1, "failed, refunded, shipped, recalled"],
    [{ timeout: 200 }, 0, "refunded, shipped, recalled"],
  ] as const;
  for (const [options, failures, expected] of cases) {
    for (const forgets of [true, false]) {
      const [{ clock }, log] = [newWorld(), [] as string[]];
      await live(async (_, { step }) => {
        await step("charge", nothing, { undo: () => log.push("refunded") });
        await step("ship", async ({ attempt }) => {
          await delay(clock, 500);
          log.push(attempt > failures ? "shipped" : "failed");
          if (attempt <= failures) throw new Error("Down");
        }, { undo: () => log.push("recalled") });
      }, async (job) => {
        await job.start(1);
        await clock.advance(100);
        if (!("timeout" in options)) await job.cancel();
        await clock.advance(60_000);
        assertEquals([(await job.status()).kind, log.join(", ")], ["undone", expected]);
      }, { clock, options, store: new AuditedStore({ forgets }) });
    }
  }
});
