// What `race`, `map` and `shield` report, show and refuse, and how they meet deployments and repairs.

import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { type Entities, MemoryStore, type StepContext, workflow } from "../../../../src/durable/mod.ts";
import type { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { DAY, HOUR } from "./branch_scenes.ts";
import { at, type Code, delay, type Job, live, newWorld, outcomeOf } from "../jobs.ts";
import { heavyTest } from "../../../support/long.ts";

const NOTE = { type: "note", text: "hello" } as const;
const nothing = () => {};
const refuse = () => Promise.reject(new Rejection("No"));
const fail = () => Promise.reject(new Error("Down"));
const rowsOf = async (job: Job) => (await job.history())!.entries.map(({ name, status }) => `${name}: ${status}`);

/** Starts a workflow, calls `act` after a second, and returns how it stands and what is reported a day later. */
async function observe(
  code: Code,
  act: (job: Job, clock: ManualClock, entities: Entities) => unknown = nothing,
  options: object = {},
) {
  const failures: UnobservedFailure[] = [];
  return await live(code, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(1_000);
    await act(job, clock, entities);
    await clock.advance(DAY);
    const reports = failures.map(({ error }) => (error as Error).message).join("\n");
    return { ...await job.status(), rows: await rowsOf(job), reports, count: failures.length };
  }, { options, failures });
}
const cancel = (job: Job) => job.cancel();

test("the history names each branch, and shows the outcome of a losing branch's steps", async () => {
  const { rows, error, waits, count } = await observe(async (_, { map, race, receive, sleep, step }) => {
    await map([1], () => step("mail", nothing));
    await map([1], () =>
      race([
        () => step("seat", nothing, { undo: nothing }).then(() => Promise.all([receive("note"), step("pay", fail)])),
        () => sleep(10),
      ]));
    await receive("note");
  });
  assertEquals(rows, [
    "map.0/mail: done",
    "map#2.0/race.0/seat: undone",
    "map#2.0/race.1/sleep: done",
    "map#2.0/race.0/receive note: dropped",
    "map#2.0/race.0/pay: refused",
    "undo map#2.0/race.0/seat: done",
    "receive note: pending",
  ]);
  assertEquals([error, waits, count], [undefined, "receive note", 0]);
});

test("race() waits for the running attempt of a losing branch, unless the step has abortOnCancel", async () => {
  for (
    const [abortOnCancel, expected] of [
      [false, "undo 7 at 500, won at 500"],
      [true, "undo undefined at 10, won at 10"],
    ] as const
  ) {
    const [world, log] = [newWorld(), [] as string[]];
    const note = (text: string) => void log.push(`${text} at ${world.clock.now()}`);
    const slow = ({ signal }: StepContext) =>
      new Promise<number>((resolve, reject) => {
        signal.onabort = () => reject(signal.reason);
        world.clock.schedule(500, () => resolve(7));
      });
    await live(async (_, { race, sleep, step }) => {
      await race([() => step("slow", slow, { abortOnCancel, undo: (n) => note(`undo ${n}`) }), () => sleep(10)]);
      await step("after", () => note("won"));
    }, async (job, clock) => {
      await job.start(1);
      await clock.advance(1_000);
    }, world);
    assertEquals(log.join(", "), expected);
  }
});

test("map runs at most its concurrency, and a cancel begins no further item", async () => {
  const world = newWorld();
  let [sent, running, most] = [0, 0, 0];
  const mail = async () => {
    sent++;
    most = Math.max(most, ++running);
    await delay(world.clock, 100);
    running--;
  };
  const code: Code = (_, { map, step }) => map(Array(200).keys(), () => step("mail", mail), { concurrency: 2 });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(450);
    await job.cancel();
    await clock.advance(DAY);
    assertEquals([(await job.status()).kind, sent, most], ["undone", 10, 2]);
  }, world);
});

test("after downtime, the earlier deadline wins even if it is that of an inner race", async () => {
  const world = newWorld();
  const code: Code = (_, { race, receive, sleep }) =>
    race([() => race([() => sleep(10), () => receive("note"), () => sleep(15)]).then(() => "inner"), () => sleep(20)]);
  await live(code, (job, clock) => job.start(1).then(() => clock.settle()), world);
  await world.clock.advance(HOUR);
  await live(code, async (job) => assertEquals(await job.result(), "inner"), world);
});

test("invalid use of race() or map() holds the workflow with an error that explains the fix", async () => {
  const codes: [Code, RegExp][] = [
    [(_, { map }) => map([], refuse), /^done: \[\]$/],
    [(_, { race, sleep }) => race([sleep(1)] as never), /^held: .*Cannot race: pass a non-empty array of functions/],
    [(_, { race }) => race([]), /^held: .*Cannot race/],
    [(_, { map }) => map(3 as never, nothing), /^held: .*Cannot map: pass an array/],
    [(_, { map }) => map([1], nothing, 5 as never), /^held: .*an object with any of concurrency/],
    [(_, { map }) => map([1], nothing, { limit: 5 } as never), /^held: .*concurrency/],
    [(_, { map }) => map([1], nothing, { concurrency: 0 }), /^held: .*Cannot use 0 as concurrency/],
    [(_, { shield, sleep }) => shield(sleep(1) as never), /^held: .*Cannot shield: pass a function/],
    [(_, { again, race }) => race([() => again(1)]), /^held: its code calls again\(\) within race\(\)/],
    [(_, { race, step }) => step("a", () => race([nothing])), /^held: its code calls race\(\) within a step/],
    [(_, { map }) => map([1], () => new Promise(nothing)), /^held: its code awaits a promise outside/],
  ];
  for (const [code, outcome] of codes) assertMatch(await outcomeOf(code), outcome);
});

heavyTest("map refuses to run too many items at once, but any number one after the other", async () => {
  const codeWith = (concurrency: number): Code => async (_, { map }) =>
    (await map(Array(50_001), nothing, { concurrency })).length;
  assertMatch((await observe(codeWith(Infinity))).error!, /more than 50000 functions.*concurrency/);
  assertEquals((await observe(codeWith(10))).kind, "done");
});

test("a bug in a function of race holds the workflow before anything is cancelled, and fixed code goes on", async () => {
  const [world, undone] = [newWorld(), [] as string[]];
  const codeWith = (read: () => void): Code => (_, { race, receive, sleep, step }) =>
    race([
      () => step("seat", nothing, { undo: () => undone.push("seat") }).then(() => receive("note")),
      () => sleep(10).then(read).then(() => sleep(DAY)),
    ]).catch(String);
  await live(codeWith(() => JSON.parse("null").field), async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
    assertMatch((await job.status()).error!, /^a function of race\(\) has failed/);
    await job.send(NOTE);
  }, world);
  await live(codeWith(nothing), async (job) => assertEquals([await job.result(), undone], [NOTE, []]), world);
});

test("a rejected undo in a losing race() branch holds the workflow until it is skipped", async () => {
  const { kind } = await observe(
    (_, { race, sleep, step }) =>
      race([() => step("seat", nothing, { undo: refuse }).then(() => sleep(DAY)), () => sleep(10)]),
    async (job) => {
      const { step, error } = await job.status();
      assertEquals([step, error], ["undo race.0/seat", '"race.0/seat" cannot be undone: No']);
      await job.skip(step!);
    },
  );
  assertEquals(kind, "done");
});

test("a cancel neither interrupts nor repeats the undo of a losing race() branch", async () => {
  const log: string[] = [];
  const undo = (_: unknown, { attempt }: StepContext) => attempt < 4 ? fail() : log.push("seat");
  const { kind } = await observe(async (_, { race, sleep, step }) => {
    await step("first", nothing, { undo: () => log.push("first") });
    await race([() => step("seat", nothing, { undo }).then(() => sleep(DAY)), () => sleep(10)]);
  }, cancel);
  assertEquals([kind, log], ["undone", ["seat", "first"]]);
});

test("a deployment may add an undo to a branch that already lost, and shield() around a pending call", async () => {
  const [world, log] = [newWorld(), [] as string[]];
  const codeOf = (isNew: boolean): Code => async (_, { race, shield, sleep, step }) => {
    const options = isNew ? { undo: () => log.push("undone") } : {};
    await race([() => step("seat", nothing, options).then(() => sleep(DAY)), () => sleep(10)]);
    const rest = () => sleep(HOUR).then(() => step("last", () => void log.push("last")));
    await (isNew ? shield(rest) : rest());
  };
  await live(codeOf(false), (job, clock) => job.start(1).then(() => clock.advance(100)), world);
  await live(codeOf(true), (job, clock) => job.cancel().then(() => clock.advance(DAY)), world);
  assertEquals(log, ["last", "undone"]);
});

test("fork() refuses to copy an undone step of a losing branch, but may start after that undo", async () => {
  let undos = 0;
  await observe(async (_, { race, sleep, step }) => {
    const booking = () => step("seat", nothing, { undo: () => undos++ }).then(() => step("meal", fail));
    await race([booking, () => sleep(10)]);
    await step("mail", nothing);
  }, async (job, clock, entities) => {
    await assertRejects(() => job.fork("b", { from: "race.0/meal" }), Rejection, '"race.0/seat" was undone');
    await job.fork("b", { from: "mail" });
    await clock.settle();
    assertEquals([(await at(entities, "b").status()).kind, undos], ["done", 1]);
  });
});

test("a fork from a step after the workflow's return keeps the original's strict cancellation", async () => {
  const log: string[] = [];
  await observe((_, { shield, sleep, step }) => {
    shield(() => step("a", nothing).then(() => step("b", () => void log.push("b"))));
    Promise.race([step("c", nothing).then(() => step("late", () => void log.push("late"))), undefined]);
    shield(() => sleep(10).then(() => step("d", () => void log.push("d"))));
    return Promise.resolve();
  }, (job) => job.fork("b", { from: "d" }));
  assertEquals(log, ["b", "d", "d"]);
});

test("cleanup without shield() after a cancel shows as dropped in the history, and is reported once per kind", async () => {
  const { rows, reports, count } = await observe(async (_, { race, shield, sleep, step }) => {
    await sleep(2 * DAY).catch(String);
    await step("unlock", nothing).catch(String);
    await shield(() => step("log", nothing));
    await race([nothing]).catch(() => sleep(1));
  }, async (job, clock, entities) => {
    await at(entities, "b").start(1);
    await clock.settle();
    await Promise.all([job.cancel(), at(entities, "b").cancel()]);
  });
  assertEquals(rows.slice(1), ["cancelled: done", "unlock: dropped", "log: done", "race(): dropped", "sleep: dropped"]);
  assertMatch(reports, /"unlock" was not run.*put it into shield\(\)/);
  assertEquals(count, 1);
});

test("an endless loop that catches its cancel ends, and is reported", async () => {
  const { kind, rows, reports } = await observe(async (_, { sleep }) => {
    for (;;) await sleep(2 * DAY).catch(String);
  }, cancel);
  assertEquals([kind, rows.length], ["undone", 102]);
  assertMatch(reports, /has made 10000 calls after a cancel/);
});

test("a cancelled workflow is reported if it awaits a promise that the cancel cannot interrupt", async () => {
  const { kind, reports } = await observe(async (_, { receive }) => {
    await new Promise((resolve) => receive("note").then(resolve));
  }, cancel);
  assertEquals(kind, "undone");
  assertMatch(reports, /a finally or a shield\(\) has not finished/);
});

test("at a cancel, a failing step is retried only if its undo needs the result, in a branch too", async () => {
  for (const isInMap of [false, true]) {
    const log: string[] = [];
    const flaky = (name: string) => ({ attempt }: StepContext) => attempt < 5 ? fail() : (log.push(name), name);
    const { kind } = await observe((_, { map, step }) => {
      const both = () =>
        Promise.all([step("mail", flaky("mail")), step("pay", flaky("pay"), { undo: (id) => log.push(`-${id}`) })]);
      return isInMap ? map([1], both) : both();
    }, cancel);
    assertEquals([kind, log], ["undone", ["pay", "-pay"]]);
  }
});

test("a timeout ends the retries of a child that was cancelled before, but spares one in a shield", async () => {
  const [Children, log] = [workflow<void>("child"), [] as string[]];
  await live(async (_, { call, shield }) => {
    shield(() => call(Children, "shielded", undefined));
    await call(Children, "failing", undefined);
  }, async (job, clock, entities) => {
    entities.host(Children, async (_, { key, sleep, step }) => {
      if (key === "failing") await step("pay", fail, { undo: () => log.push(`refund at ${clock.now()}`) });
      await sleep(30_000);
      await step("work", () => void log.push("worked"));
    });
    await job.start(1);
    await clock.advance(1_000);
    await job.cancel();
    await clock.advance(HOUR);
    assertEquals([(await job.status()).kind, log], ["undone", ["refund at 20000", "worked"]]);
  }, { options: { timeout: 20_000 } });
});

test("a shield() aborted by a timeout is reported and frees the queue slot, and terminate() ends one immediately", async () => {
  const code: Code = (_, { shield, step }) => step("upload", fail).finally(() => shield(() => step("log out", fail)));
  const { kind, reports } = await observe(code, nothing, { timeout: 5_000, queue: { limit: 1 } });
  assertEquals(kind, "undone");
  assertMatch(reports, /A shield\(\) was cut short/);
  const terminated = await observe(code, async (job, clock) => {
    await job.cancel();
    await clock.advance(10_000);
    await job.terminate();
  });
  assertEquals([terminated.isTerminated, terminated.rows.at(-1)], [true, "log out: dropped"]);
});

test("result() resolves when the workflow returns, while a shield() still receives and replies", async () => {
  const { kind } = await observe((_, { receive, reply, shield }) => {
    shield(async () => reply(await receive("add"), 7));
    return Promise.resolve("ok");
  }, async (job) => {
    assertEquals([await job.result(), (await job.status()).kind], ["ok", "running"]);
    assertEquals(await job.ask({ type: "add", n: 1 }), 7);
  });
  assertEquals(kind, "done");
});

test("a bug in a side branch holds a workflow at once", async () => {
  const { kind, error, rows } = await observe(async (_, { receive, sleep, step }) => {
    receive("note").then(() => JSON.parse("null").field);
    await sleep(HOUR);
    await step("bill", nothing);
  }, (job) => job.send(NOTE));
  assertEquals([kind, rows.length], ["held", 2]);
  assertMatch(error!, /^a part of its code that nothing awaits has failed/);
});

test("an unawaited promise in a losing race() branch does not hold a workflow", async () => {
  const code: Code = (_, { race, sleep, step }) =>
    race([() => (sleep(DAY).then(nothing), sleep(DAY)), () => step("a", () => 1)]);
  assertEquals(await outcomeOf(code), "done: 1");
});

test("the branches of two workflows do not mix, though they share a helper", async () => {
  const code: Code = (_, { key, map, sleep, step }) =>
    map([2, 1], (ms) => sleep(ms).then(() => step("a", () => key + ms)));
  await live(code, async (job, clock, entities) => {
    await Promise.all([job.start(1), at(entities, "b").start(1)]);
    await clock.advance(10);
    assertEquals([await job.result(), await at(entities, "b").result()], [["a2", "a1"], ["b2", "b1"]]);
  }, { store: new MemoryStore({ forgets: false }) });
});
