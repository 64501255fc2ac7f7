// The remedies for actors under load. Those for restarts are in `restart_waits_test.ts`.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { test } from "../../support/pure.ts";
import { act, Stage } from "../../support/scripted.ts";

test("an actor that calls its own method finishes a load under which tells to itself reach their ceiling", async () => {
  const rowsOf = async (way: "tell" | "call") => {
    await using stage = new Stage();
    const addr = await stage.spawn("importer");
    let rows = 0;
    const save = () => rows++;
    const file = act(async () => {
      for (let n = 0; n < 1_000; n++) await (way === "tell" ? addr.doSend(act(save)) : save());
    });
    for (let n = 0; n < 20; n++) addr.doSend(file);
    await stage.clock.advance(20_000);
    return rows;
  };
  assertEquals({ tell: await rowsOf("tell"), call: await rowsOf("call") }, { tell: 0, call: 20_000 });
});

test("a drain finishes long handlers with a stopTimeout, and its report says that a timeout is not enough", async () => {
  const drain = async (options: { stopTimeout?: number }) => {
    await using stage = new Stage();
    const worker = await stage.spawn("worker", {}, options);
    let done = 0;
    for (let n = 0; n < 2; n++) worker.doSend(act((ctx) => ctx.sleep(8_000).then(() => done++)));
    stage.system.shutdown({ drain: true, timeout: 60_000 });
    await stage.clock.advance(60_000);
    return { done, reports: stage.unobserved.map(({ error }) => error).join() };
  };
  assertStringIncludes((await drain({})).reports, "The timeout of a shutdown does not raise an actor's default of 5 s");
  assertEquals(await drain({ stopTimeout: 60_000 }), { done: 2, reports: "" });
});

test("a stopTimeout that covers one handler drops the rest of the queue, and the report says why", async () => {
  const drain = async (options: { stopTimeout?: number }) => {
    await using stage = new Stage();
    const worker = await stage.spawn("worker", {}, options);
    let done = 0;
    for (let n = 0; n < 20; n++) worker.doSend(act((ctx) => ctx.sleep(1_000).then(() => done++)));
    stage.system.shutdown({ drain: true, timeout: 60_000 });
    await stage.clock.advance(60_000);
    return { done, isExplained: stage.unobserved.some(({ error }) => `${error}`.includes("the actor's whole drain")) };
  };
  assertEquals(await drain({}), { done: 20, isExplained: false });
  assertEquals(await drain({ stopTimeout: 10_500 }), { done: 10, isExplained: true });
  assertEquals(await drain({ stopTimeout: 30_000 }), { done: 20, isExplained: false });
});
