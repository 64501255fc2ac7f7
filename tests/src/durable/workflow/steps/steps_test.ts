// What a workflow says about itself, and steps with their own back-off, saved progress, and abort on cancel.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { MemoryStore } from "../../../../../src/durable/mod.ts";
import { AuditedStore, killEverywhere } from "../../../../support/audited.ts";
import { test } from "../../../../support/pure.ts";
import {
  at,
  type Code,
  Counters,
  delay,
  hang,
  hostCounters,
  Jobs,
  live,
  liveAndDie,
  newWorld,
  outcomeOf,
} from "../jobs.ts";
import { alarmOf, HOUR, sample } from "../stories.ts";

const fail = (): never => {
  throw new Error("429");
};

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

test("a long backoff keeps its attempt count and idempotency key across restarts, which do not count as crashes", async () => {
  const world = newWorld();
  const tries: string[] = [];
  const keys = new Set<string>();
  let runs = 0;
  const code: Code = (_, { step }) => {
    runs++;
    return step("call", ({ attempt, idempotencyKey }) => {
      keys.add(idempotencyKey);
      tries.push(`${attempt} at ${Math.round(world.clock.now() / HOUR)}`);
      return attempt < 4 ? fail() : "ok";
    }, { backoff: (attempt, error) => (error as Error).message === "429" ? 2 ** attempt * HOUR : undefined });
  };
  await live(code, (job, clock) => job.start(1).then(() => clock.settle()), world);
  runs = 0;
  for (let n = 0; n < 8; n++) await liveAndDie(code, (_, clock) => clock.advance(60_000), world);
  assertEquals(runs, 0);
  await live(code, async (job, clock) => {
    assertEquals((await job.status()).retryAt, 2 * HOUR);
    await clock.advance(15 * HOUR);
    assertEquals(await job.result({ timeout: 0 }), "ok");
  }, world);
  assertEquals([tries, keys.size], [["1 at 0", "2 at 2", "3 at 6", "4 at 14"], 1]);
});

test("a long backoff keeps its due time, attempt count and idempotency key after a kill at any commit", async () => {
  let [tries, keys, endedAt] = [new Set<number>(), new Set<string>(), 0];
  await killEverywhere({
    before: () => [tries, keys] = [new Set(), new Set()],
    run: async (entities) => {
      entities.host(Jobs, (_, { step }) =>
        step("call", ({ attempt, idempotencyKey }) => {
          tries.add(attempt);
          keys.add(idempotencyKey);
          return attempt === 3 || fail();
        }, { backoff: (attempt) => 2 ** attempt * HOUR }));
      await at(entities).start(1);
      await at(entities).result();
      endedAt = (await at(entities).history())!.endedAt!;
    },
    after: () => assertEquals([[...tries], keys.size, endedAt], [[1, 2, 3], 1, 6 * HOUR]),
  }, sample());
});

test("a workflow keeps no code in memory during a long back-off, so it is replayed afterwards", async () => {
  let runs = 0;
  const code: Code = (
    _,
    { step },
  ) => (runs++, step("call", ({ attempt }) => attempt > 1 || fail(), { backoff: () => HOUR }));
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(HOUR);
    assertEquals([await job.result({ timeout: 0 }), runs], [true, 2]);
  }, { store: new MemoryStore({ forgets: false }) });
});

test("during a long back-off other branches go on, and retry() and skip() end it", async () => {
  for (const forgets of [true, false]) {
    const seen: string[] = [];
    const code: Code = (_, { step, sleep, receive }) =>
      Promise.all([
        ...["a", "b", "c"].map((name) => step(name, () => (seen.push(name), fail()), { backoff: () => 24 * HOUR })),
        sleep(HOUR).then(() => receive("note")).then(() => step("d", () => seen.push("d") * 0)),
      ]);
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(2 * HOUR);
      await job.send({ type: "note", text: "" });
      await clock.advance(HOUR);
      await job.retry();
      for (const name of ["c", "a", "b"]) {
        await clock.advance(HOUR);
        assertEquals(await job.skip(name, name), true);
      }
      assertEquals([await job.result(), seen.join("")], [["a", "b", "c", 0], "abcdabc"]);
    }, { store: new AuditedStore({ forgets }), options: { maxSteps: 1 } });
  }
});

test("a negative back-off gets the default pause", async () => {
  let tries = 0;
  const code: Code = (_, { step }) => step("call", () => (tries++, fail()), { backoff: () => -1, tries: 50 });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(100);
    assertEquals(tries, 1);
  });
});

test("a backoff function that throws or returns a non-finite number holds the workflow", async () => {
  const outcome = (backoff: () => number) => outcomeOf((_, { step }) => step("call", fail, { backoff }));
  assertStringIncludes(await outcome(() => NaN), 'held: the backoff of "call" has returned NaN');
  assertStringIncludes(await outcome(() => Infinity), "has returned Infinity");
  assertStringIncludes(await outcome(fail), 'held: the backoff of "call" has failed: 429');
});

test("a step goes on from what it has saved, and each of its messages is handled once, wherever it is killed", async () => {
  let [total, pages, processes] = [0, [0], 0];
  await killEverywhere({
    before: () => pages = [],
    run: async (entities) => {
      hostCounters(entities);
      const every = 2 + processes++ % 2;
      entities.host(Jobs, (_, { step, show }) => {
        show("copying");
        return step("copy", async ({ saved, save, attempt, at }) => {
          for (let page = (saved as number | undefined ?? 0) + 1; page <= 7; page++) {
            pages.push(page);
            await at(Counters, "a").send({ type: "add", n: page });
            if (page === 5 && attempt === 1) fail();
            if (page % every === 0) await save(page);
          }
        }, { backoff: () => HOUR });
      });
      await at(entities).start(1);
      await at(entities).result();
      total = await entities.at(Counters, "a").send({ type: "read" });
    },
    after: () => assertEquals([total, pages.length <= 12], [28, true]),
  });
});

test("a step that calls save() regularly outlives its timeout, after a kill at any commit", async () => {
  let result: unknown;
  await killEverywhere({
    run: async (entities) => {
      const until = alarmOf(entities);
      entities.host(Jobs, (_, { step }) =>
        step("copy", async ({ attempt, saved, save }) => {
          for (let hour = (saved as number | undefined ?? 0) + 1; hour <= 3; hour++) {
            await until(hour);
            await save(hour);
          }
          return attempt;
        }, { timeout: 1.5 * HOUR }));
      await at(entities).start(1);
      result = await at(entities).result();
    },
    after: () => assertEquals(result, 1),
  }, sample());
});

test("status() explains that a failing undo got undefined because the workflow timed out before the step's result", async () => {
  const code: Code = (_, { step }) => step("book", (): { id: string } => fail(), { undo: ({ id }) => id });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(10_000);
    assertStringIncludes(
      (await job.status()).error!,
      'The undo of "book" got undefined, because the step has no result',
    );
    await job.skip("book");
    await assertRejects(() => job.result(), Error, "timed out");
  }, { options: { timeout: 5_000 } });
});

test("a save starts the timeout anew, and an attempt that has timed out saves nothing", async () => {
  const world = newWorld();
  const errors: string[] = [];
  await live((_, { step }) =>
    step("copy", async ({ attempt, saved, save }) => {
      if (attempt === 2) return await delay(world.clock, 900).then(() => fail());
      if (attempt === 3) return saved as number;
      for (const ms of [800, 801, 802, 2_500]) {
        await delay(world.clock, ms).then(() => save(ms)).catch((e) => errors.push(e.message));
      }
      return 0;
    }, { timeout: 1_000 }), async (job, clock) => {
    await job.start(1);
    await clock.advance(60_000);
    assertEquals([await job.result({ timeout: 0 }), errors], [802, ["There was no answer within 1000 ms"]]);
  }, world);
  const unstorable: Code = (_, { step }) => step("copy", ({ save }) => void save(new Date(NaN)));
  assertStringIncludes(await outcomeOf(unstorable), 'held: Cannot store the progress of "copy"');
});

test("a cancel aborts a step with abortOnCancel, running or backing off, and undoes it first, wherever it is killed", async () => {
  for (const run of [hang, fail]) {
    let [undone, signals] = [[""], [] as AbortSignal[]];
    let began = Promise.withResolvers<void>();
    await killEverywhere({
      before: () => [undone, signals, began] = [[], [], Promise.withResolvers()],
      run: async (entities) => {
        entities.host(Jobs, async (_, { step }) => {
          await step("open", () => 1, { undo: (n) => undone.push(`open ${n}`) });
          await step("render", ({ signal }) => (signals.push(signal), began.resolve(), run()), {
            abortOnCancel: true,
            backoff: () => 10_000 * HOUR,
            undo: (n) => undone.push(`render ${n}`),
          });
        });
        await at(entities).start(1);
        const before = signals.length;
        await began.promise;
        await at(entities).cancel("no");
        await at(entities).result().catch(({ message }) => assertEquals(message, "no"));
        if (run === hang) assertEquals(signals.slice(before).filter(({ aborted }) => !aborted), []);
      },
      after: () => assertEquals([...new Set(undone)], ["render undefined", "open 1"]),
    });
  }
});
