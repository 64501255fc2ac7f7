import { assertEquals, assertLess } from "@std/assert";
import type { Addr, SendResult } from "../../../../mod.ts";
import { WAITING_MAX } from "../../../../src/base/limits.ts";
import { BurstAllowance } from "../../../../src/base/waiting/burst.ts";
import { ManualClock } from "../../../../src/testing/manual_clock.ts";
import { test } from "../../../support/pure.ts";
import { act, type Do, hang, Scripted, Stage } from "../../../support/scripted.ts";

const nothing = act(() => {});

function burst(to: Addr<Do>, length: number): Promise<SendResult[]> {
  return Promise.all(Array.from({ length }, () => to.doSend(nothing)));
}

test("a burst of tells waits beyond the default maxWaiting, also a second time", async () => {
  await using stage = new Stage();
  const table = await stage.spawn("table");
  for (const length of [12_000, 30_000]) {
    assertEquals(new Set(await burst(table, length)), new Set(["sent"]));
    await stage.clock.settle();
  }
});

test("a burst of tells does not exceed a maxWaiting that the program has set", async () => {
  await using stage = new Stage();
  const table = await stage.spawn("table", {}, { maxWaiting: WAITING_MAX });
  const results = await burst(table, 12_000);
  assertEquals(results.filter((result) => result === "sent").length, WAITING_MAX + 256);
});

test("a flood that lasts for many turns of the event loop is refused", async () => {
  await using stage = new Stage();
  const sink = await stage.spawn("sink");
  sink.doSend(act(hang));
  for (let second = 0; second < 15; second++) {
    burst(sink, 2_000);
    await stage.clock.advance(1_000);
  }
  assertLess(-sink.desiredSize!, 2 * WAITING_MAX + 2_001);
});

test("a lasting overload returns to the bound, and a new burst needs a queue that has drained", async () => {
  await using stage = new Stage();
  const sink = await stage.spawn("overloaded");
  let handled = 0;
  const slow = act((ctx) => ++handled % 1_000 === 0 && ctx.sleep(250));
  let mostWaiting = 0;
  for (let step = 0; step < 56; step++) {
    for (let n = 0; n < 2_000; n++) sink.doSend(slow);
    if (step >= 48) mostWaiting = Math.max(mostWaiting, -sink.desiredSize!);
    await stage.clock.advance(250);
  }
  assertEquals(mostWaiting, WAITING_MAX);
  await stage.clock.advance(5_000);
  assertEquals(new Set(await burst(sink, 30_000)), new Set(["sent"]));
});

test("a queue that dips below its bound does not prolong its burst", async () => {
  const clock = new ManualClock();
  const bursts = new BurstAllowance(clock);
  bursts.admits(1.1);
  await clock.advance(900);
  bursts.fellTo(0.9);
  bursts.admits(1.1);
  await clock.advance(200);
  assertEquals(bursts.admits(3), false);
  bursts.fellTo(0);
});

test("a tell may wait behind a burst that is draining, and so may a second burst once there is room", async () => {
  await using stage = new Stage();
  const table = await stage.spawn("slow-table");
  let handled = 0;
  const slow = act((ctx) => ++handled % 1_000 === 0 && ctx.sleep(1_000));
  const results = Array.from({ length: 15_000 }, () => table.doSend(slow));
  await stage.clock.advance(2_000);
  results.push(table.doSend(slow));
  await stage.clock.advance(6_000);
  results.push(...Array.from({ length: 25_000 }, () => table.doSend(nothing)));
  await stage.clock.advance(10_000);
  assertEquals(new Set(await Promise.all(results)), new Set(["sent"]));
});

/** Keeps an actor busy for a minute, and floods it until senders are refused. */
async function flood(stage: Stage, sink: Addr<Do>): Promise<void> {
  sink.doSend(act((ctx) => ctx.sleep(60_000)));
  burst(sink, WAITING_MAX + 300);
  await stage.clock.advance(1_000);
  burst(sink, 2 * WAITING_MAX);
}

test("an actor has one place above the bound, also if it does not await its tells", async () => {
  await using stage = new Stage();
  const sink = await stage.spawn("flooded");
  await flood(stage, sink);
  const router = await stage.spawn("router");
  const results: SendResult[] = [];
  for (let n = 0; n < 3; n++) router.doSend(act(() => void sink.doSend(nothing).then((it) => results.push(it))));
  await stage.clock.advance(60_000);
  assertEquals(results, ["full", "full", "sent"]);
});

test("an actor has no place above a maxWaiting that the program has set", async () => {
  await using stage = new Stage();
  const sink = await stage.spawn("exact", {}, { maxWaiting: WAITING_MAX });
  await flood(stage, sink);
  assertEquals(await (await stage.spawn("sender")).send(act(() => sink.doSend(nothing))), "full");
});

test("an actor whose tell was released from a cycle has its place above the bound again", async () => {
  await using stage = new Stage();
  const [boss, worker] = [await stage.spawn("boss"), await stage.spawn("worker")];
  const results: SendResult[] = [];
  const report = act(async (ctx) => {
    results.push(await boss.doSend(nothing));
    ctx.runLater(10, act(async () => results.push(await boss.doSend(nothing))));
  });
  boss.doSend(act((ctx) => ctx.sleep(2_000).then(() => worker.send(report)).then(() => ctx.sleep(100))));
  await flood(stage, boss);
  await stage.clock.advance(70_000);
  assertEquals(results, ["sent", "sent"]);
});

test("actors that have ended leave a limited number of places above the bound behind, until those are free", async () => {
  await using stage = new Stage();
  const sink = await stage.spawn("flooded");
  await flood(stage, sink);
  const before = sink.desiredSize!;
  for (let n = 0; n < WAITING_MAX + 10; n++) {
    const request = stage.system.spawn(() => new Scripted());
    await request.send(act(() => void sink.doSend(nothing)));
    await stage.system.stop(request);
  }
  assertEquals(before - sink.desiredSize!, WAITING_MAX);
  await stage.clock.advance(60_000);
  await flood(stage, sink);
  const result = (await stage.spawn("patient")).send(act(() => sink.doSend(nothing)), { timeout: Infinity });
  await stage.clock.advance(60_000);
  assertEquals(await result, "sent");
});
