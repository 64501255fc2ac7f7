// Group restarts that wait for a full mailbox. The first warning of an id is never grouped, so every test has
// names of its own.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { ActorSystem, type Addr, type Context, type SendOptions, SupervisorStrategy } from "../../../../../mod.ts";
import { backgroundClock, type Clock } from "../../../../../src/base/clock.ts";
import { ManualClock } from "../../../../../src/testing/manual_clock.ts";
import { test } from "../../../../support/pure.ts";
import { recordLog } from "../../../../support/recorded_log.ts";
import { act, boom, type Do, hang, parentOf, Scripted, Stage } from "../../../../support/scripted.ts";

const TINY = { capacity: 1, maxWaiting: 2 };
const nothing = act(() => {});

async function tellMany(to: Addr<Do>, count: number, message = nothing, options: SendOptions = {}) {
  for (let n = 0; n < count; n++) await to.doSend(message, options);
}

/** Restarts a group whose older member then runs `started`, which gets the address of the younger one. */
async function restartGroup(stage: Stage, name: string, started: (younger: Addr<Do>) => unknown) {
  const addrs = new Map<string, Addr<Do>>();
  const script = parentOf([], addrs, {
    older: { script: { started: (ctx: Context<Do>) => ctx.restarts > 0 && started(addrs.get("younger")!) } },
    younger: { capacity: 1, strategy: SupervisorStrategy.restart(3, 10_000) },
  });
  await stage.spawn(name, script, { children: "one-for-all" });
  addrs.get("younger")!.doSend(act(boom));
}

test("a group restart that still waits for a full mailbox is logged once after 30 s", async () => {
  using log = recordLog();
  await using stage = new Stage();
  await restartGroup(stage, "group", (younger) => tellMany(younger, 100));
  await stage.clock.advance(29_999);
  assertEquals(log.records, []);
  await stage.clock.advance(600_000);
  assertEquals(log.records.map(({ code, subject }) => `${code} ${subject}`), ["tells-stuck /group/older"]);
  assertStringIncludes(log.records[0]!.message, "the mailbox of /group/younger");
});

test("a group restart that waits for a slow receiver with many senders is not logged", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const slow = await stage.spawn("slow", {}, { capacity: 1 });
  for (let n = 0; n < 10; n++) slow.doSend(act((ctx) => ctx.sleep(10_000)));
  await restartGroup(stage, "patient", () => slow.doSend(nothing));
  await stage.clock.advance(200_000);
  assertEquals(log.records, []);
});

test("a member that waits for a stalled receiver after its group has restarted is not logged", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const stalled = await stage.spawn("stalled", {}, TINY);
  stalled.doSend(act(hang));
  await restartGroup(stage, "restarted", (younger) => younger.doSend(act(() => tellMany(stalled, 6))));
  await stage.clock.advance(60_000);
  assertEquals(log.records, []);
});

test("a member that waits for a stalled receiver is not logged while its group waits for another", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const stalled = await stage.spawn("stalled", {}, TINY);
  stalled.doSend(act(hang));
  const addrs = new Map<string, Addr<Do>>();
  const started = (ctx: Context<Do>) => ctx.restarts > 0 && ctx.sleep(100_000);
  const slow = { script: { started }, strategy: SupervisorStrategy.restart(3, 10_000) };
  await stage.spawn("rest", parentOf([], addrs, { bystander: {}, slow }), { children: "rest-for-one" });
  addrs.get("slow")!.doSend(act(boom));
  addrs.get("bystander")!.doSend(act(() => tellMany(stalled, 6)));
  await stage.clock.advance(60_000);
  assertEquals(log.records, []);
});

test("a feed that was waiting before a slow started hook is not logged", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const stalled = await stage.spawn("stalled", {}, TINY);
  stalled.doSend(act(hang));
  const addrs = new Map<string, Addr<Do>>();
  const started = (ctx: Context<Do>) => ctx.restarts > 0 && ctx.sleep(100_000);
  const slow = { script: { started }, strategy: SupervisorStrategy.restart(3, 10_000) };
  await stage.spawn("fed", parentOf([], addrs, { slow }), { children: "one-for-all" });
  addrs.get("slow")!.doSend(act((ctx) => {
    tellMany(stalled, 6);
    return ctx.sleep(10_000).then(boom);
  }));
  await stage.clock.advance(60_000);
  assertEquals(log.records, []);
});

test("runUntilIdle does not wait for the check of a stuck tell", async () => {
  await using stage = new Stage();
  const sink = await stage.spawn("idle-sink", {}, TINY);
  const source = await stage.spawn("idle-source");
  sink.doSend(act(hang));
  source.doSend(act(() => tellMany(sink, 6)));
  await stage.clock.runUntilIdle();
  assertEquals(stage.clock.now(), 5_000);
});

test("in real time, the check uses a background timer, which a shutdown cancels", async () => {
  const manual = new ManualClock();
  const clock: Clock = {
    tickMs: 5,
    now: () => manual.now(),
    schedule: (ms, callback) => manual.schedule(ms, callback),
    yield: () => manual.yield(),
  };
  const { schedule } = backgroundClock;
  let timers = 0;
  backgroundClock.schedule = () => {
    timers++;
    return { cancel: () => timers-- };
  };
  try {
    const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
    const sink = system.spawn(() => new Scripted(), TINY);
    sink.doSend(act((ctx) => ctx.sleep(60_000)));
    system.spawn(() => new Scripted()).doSend(act(() => tellMany(sink, 6)));
    await manual.advance(6_000);
    assertEquals(timers, 1);
    await Promise.all([system.shutdown({ drain: false }), manual.advance(10_000)]);
    assertEquals(timers, 0);
  } finally {
    backgroundClock.schedule = schedule;
  }
});
