// What is heard of jobs: their ends, the lines that they log, and a single attempt that a crash repeats.

import { assert, assertEquals } from "@std/assert";
import { type LogRecord, Rejection, setLogger, type UnobservedFailure } from "../../../../mod.ts";
import type { DurableEvent, Entities } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, hang, Jobs, live, liveAndDie, newWorld } from "../jobs.ts";

async function logOf(act: () => Promise<unknown>, alsoOnEach = () => {}): Promise<LogRecord[]> {
  const records: LogRecord[] = [];
  setLogger((record) => (records.push(record), alsoOnEach()));
  await act().finally(() => setLogger(undefined));
  return records;
}

function eventsOf(entities: Entities): DurableEvent[] {
  const events: DurableEvent[] = [];
  entities.events.pipeTo(new WritableStream({ write: (event) => void events.push(event as DurableEvent) }));
  return events;
}

const down = () => Promise.reject(new Error("down"));

test("a workflow that ends without a result emits one event with the cause, and only unreceived failures are logged", async () => {
  const world = { ...newWorld(), options: { timeout: 60_000, strict: true } };
  const code: Code = async (_, { key, step, sleep, call }) => {
    if (key === "parent") return await call(Jobs, "child", 0).catch(String);
    if (key === "gives up") return await step("a", down, { tries: 2 });
    if (key === "slow undo") await step("a", () => {}, { undo: () => delay(world.clock, 90_000), timeout: Infinity });
    if (key === "child" || key === "slow undo") throw new Rejection("no");
    return await sleep(1e6);
  };
  const records = await logOf(() =>
    live(code, async (_, clock, entities) => {
      const events = eventsOf(entities);
      await at(entities, "early").cancel("no", { early: true });
      for (const key of ["parent", "gives up", "slow undo", "late", "cancel", "terminate", "early"]) {
        await at(entities, key).start(0);
      }
      await clock.advance(10);
      await at(entities, "cancel").cancel();
      await at(entities, "terminate").terminate();
      await clock.advance(200_000);
      assertEquals(events.flatMap((event) => event.kind === "undone" ? `${event.key}: ${event.cause}` : []).sort(), [
        "cancel: cancelled",
        "child: failed",
        "early: cancelled",
        "gives up: failed",
        "late: timeout",
        "slow undo: failed",
        "terminate: cancelled",
      ]);
      const named = events.flatMap((event) =>
        event.kind === "undone" && "step" in event ? [event.key, event.step] : []
      );
      assertEquals(named, ["gives up", "a"]);
    }, world)
  );
  assertEquals(records.map(({ subject }) => subject), ["/job/gives up", "/job/late", "/job/slow undo"]);
  assert(records[0]!.message.includes("down"));
});

test("a failed workflow that wrote output is logged, unless a caller receives the failure", async () => {
  const code: Code = async (_, { key, step, call }) => {
    if (key === "parent") return await call(Jobs, "child", 0).catch(String);
    await step("write", ({ output }) => output.getWriter().write("text"));
    throw new Rejection("no");
  };
  const records = await logOf(() =>
    live(code, async (_, clock, entities) => {
      for (const key of ["parent", "alone"]) await at(entities, key).start(0);
      await clock.advance(1_000);
    })
  );
  assertEquals(records.map(({ code, subject }) => [code, subject]), [["entities.undone", "/job/alone"]]);
});

test("many failed jobs are aggregated into a few log lines, and do not reach onUnobservedFailure", async () => {
  const failures: UnobservedFailure[] = [];
  const records = await logOf(() =>
    live((_, { step }) => step("a", down, { tries: 1 }), async (_, clock, entities) => {
      for (let n = 0; n < 30; n++) await at(entities, `${n}`).start(0);
      await clock.advance(1_000);
    }, { failures })
  );
  assertEquals([records.length, records.reduce((sum, { repeats = 1 }) => sum + repeats, 0), failures], [5, 30, []]);
});

test("ctx.log writes each line once across replays and restarts, and a logger's UUIDs do not affect replay", async () => {
  const world = { ...newWorld(), failures: [] };
  const code: Code = async (_, { log, step, sleep }) => {
    log.info("begins", { n: 1 });
    const id = crypto.randomUUID();
    const seen = await step("a", () => (log.warn("in a step"), id));
    log.info("sleeps");
    await sleep(1_000);
    log.error("ends");
    return seen === id;
  };
  const records = await logOf(async () => {
    await live(code, (job, clock) => job.start(0).then(() => clock.advance(10)), world);
    assert(await live(code, (job, clock) => clock.advance(2_000).then(() => job.result()), world));
  }, () => crypto.randomUUID());
  assertEquals(records[0], { level: "info", code: "workflow", subject: "/job/a", message: "begins", fields: { n: 1 } });
  assertEquals(records.slice(1).map(({ level, message }) => `${level} ${message}`), [
    "warn in a step",
    "info sleeps",
    "error ends",
  ]);
  assertEquals(world.failures, []);
});

test("ctx.log accepts an error or a number as its fields, and fields before the message", async () => {
  const error = new Error("down");
  const code: Code = (_, { log, sleep }) => {
    for (const args of [["a", error], ["a", 0], [{ n: 1 }, "a"]]) log.info(...args as [string, object]);
    return sleep(0);
  };
  const records = await logOf(() => live(code, (job, clock) => job.start(0).then(() => clock.advance(10))));
  assertEquals(records.map(({ message, fields }) => [message, fields]), [
    ["a", { error }],
    ["a", { value: 0 }],
    ["a", {
      n: 1,
    }],
  ]);
});

test("a step with one try that a crash repeats is reported, unless it saves its progress", async () => {
  for (const [tries, saves, isReported] of [[1, false, true], [1, true, false], [2, false, false]] as const) {
    const world = newWorld();
    await liveAndDie((_, { step }) => step("a", hang), (job, clock) => job.start(0).then(() => clock.settle()), world);
    const code: Code = (_, { step }) => step("a", async ({ save }) => void (saves && await save(true)), { tries });
    const records = await logOf(() => live(code, (job) => job.result(), world));
    assertEquals(records.map(({ code }) => code), isReported ? ["entities.step-repeated"] : []);
  }
});

test("the step-repeated report says that the step may only have been waiting to start", async () => {
  const world = { ...newWorld(), options: { maxSteps: 1, steps: { tries: 1 } } };
  await liveAndDie((_, { step }) => step("a", hang), async (job, clock, entities) => {
    await job.start(0);
    await at(entities, "b").start(0);
    await clock.settle();
  }, world);
  let events: DurableEvent[] = [];
  const [record] = await logOf(() =>
    live(
      (_, { step }) => step("a", () => 1),
      (_, clock, entities) => (events = eventsOf(entities), clock.advance(1_000)),
      world,
    )
  );
  // Nothing is stored when a step begins, so the next process cannot tell the two apart.
  assertEquals(events.filter(({ kind }) => kind === "step-repeated").length, 2);
  assert(record!.message.includes("was running or waiting to begin"), record!.message);
});

test("ctx.log sets the record's error from an Error passed alone or among the fields", async () => {
  const error = new Error("down");
  const code: Code = (_, { log }) => {
    for (const fields of [error, { to: "ada", err: error }, { error: "a text" }]) log.error("Cannot send", fields);
    return Promise.resolve();
  };
  const records = await logOf(() => live(code, (job) => job.start(0).then(() => job.result())));
  assertEquals(records.map((record) => record.error), [error, error, undefined]);
  assertEquals(records[1]!.fields, { to: "ada", err: error });
});
