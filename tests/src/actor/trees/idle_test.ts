import { assert, assertEquals, assertLess } from "@std/assert";
import { ActorSystem, type Clock, LateReply, replyStream, SupervisorStrategy, whenIdle } from "../../../../mod.ts";
import { ManualClock } from "../../../../src/testing/manual_clock.ts";
import { test } from "../../../support/pure.ts";
import { act, Scripted } from "../../../support/scripted.ts";
import { fail, type Job, TreeStage } from "./stage.ts";

test("whenIdle() before a drain lets a child finish handlers of over 5 s", async () => {
  await using stage = new TreeStage();
  stage.add("parent", { started: stage.inOrder({ mailer: {} }) });
  await stage.after(0);
  let sent = 0;
  for (let n = 0; n < 2; n++) stage.tell("mailer", (ctx) => ctx.sleep(6_000).then(() => sent++));
  const { ms } = await stage.settle(whenIdle(stage.system).then(() => stage.system.shutdown({ drain: true })));
  assertEquals(
    { sent, log: await stage.after(0), reported: stage.reported },
    { sent: 2, log: "mailer- parent-", reported: [] },
  );
  assertLess(ms, 12_100);
});

/** Ways in which a parent gets a result after 100 ms. A drain alone loses each of them. */
const LATE_RESULTS: Record<string, (stage: TreeStage, receive: () => void) => unknown> = {
  "a child's tell": (stage, receive) =>
    stage.tell("child", (ctx) => ctx.sleep(100).then(() => stage.tell("parent", receive))),
  "a piped promise": (stage, receive) =>
    stage.tell("parent", (ctx) => ctx.pipeToSelf(ctx.sleep(100), () => act(receive))),
  "a late reply": (stage, receive) => {
    const reply = new LateReply<void>();
    stage.clock.schedule(100, () => reply.resolve());
    return stage.at("parent").send(act(() => reply)).then(receive);
  },
  "a pending read of a reply stream": async (stage, receive) => {
    const open: Job = (ctx) =>
      replyStream(ctx, async function* () {
        yield await stage.wait(100);
      });
    for await (const _ of await stage.at("parent").send(act(open)) as ReadableStream) receive();
  },
};

for (const [name, start] of Object.entries(LATE_RESULTS)) {
  test(`whenIdle() waits for ${name}`, async () => {
    await using stage = new TreeStage();
    stage.add("parent", { started: stage.inOrder({ child: {} }) });
    await stage.after(0);
    let results = 0;
    start(stage, () => results++);
    assertEquals((await stage.settle(whenIdle(stage.system).then(() => results))).value, 1);
  });
}

test("whenIdle() waits through a slow start, a bad message and a back-off", async () => {
  await using stage = new TreeStage();
  stage.add("importer", {
    strategy: SupervisorStrategy.restart(3, 10_000, { backoff: 50 }),
    started: (ctx) => ctx.sleep(20).then(() => ctx.system.register("importer", ctx.address)),
  });
  let rows = 0;
  for (let n = 0; n < 1_000; n++) stage.tell("importer", n === 3 ? fail : () => rows++);
  assertEquals((await stage.settle(whenIdle(stage.system).then(() => rows))).value, 999);
});

test("whenIdle() does not resolve between a reply and the asker's next message, in real time", async () => {
  await using system = new ActorSystem();
  const source = system.spawn(() => new Scripted());
  const sink = system.spawn(() => new Scripted());
  let saved = 0;
  async function copy(): Promise<void> {
    for (let n = 0; n < 5_000; n++) await source.send(act(() => n)).then(() => sink.doSend(act(() => saved++)));
  }
  const [, savedWhenIdle] = await Promise.all([copy(), whenIdle(system).then(() => saved)]);
  assertEquals(savedWhenIdle, 5_000);
});

test("whenIdle() waits for a message that a microtask is about to send", async () => {
  await using stage = new TreeStage();
  const worker = stage.add("worker", {});
  await stage.after(0);
  queueMicrotask(() => stage.tell("worker", (ctx) => ctx.sleep(95)));
  assertEquals(await stage.settle(whenIdle(worker)), { value: true, ms: 100 });
});

test("whenIdle() waits for a stop, and resolves immediately for an actor that has ended", async () => {
  await using stage = new TreeStage();
  const worker = stage.add("worker", { stopped: () => stage.wait(95) });
  await stage.after(0);
  stage.tell("worker", fail);
  assertEquals(await stage.settle(whenIdle(worker)), { value: true, ms: 100 });
  assertEquals(await stage.settle(whenIdle(worker)), { value: true, ms: 0 });
});

test("whenIdle() with an address waits for its descendants, and for no other actor", async () => {
  await using stage = new TreeStage();
  const root = stage.add("root", { started: stage.inOrder({ child: { started: stage.inOrder({ leaf: {} }) } }) });
  stage.add("other", { started: (ctx) => ctx.sleep(5_000) });
  await stage.after(0);
  stage.tell("leaf", (ctx) => ctx.sleep(95));
  assertEquals(await stage.settle(whenIdle(root)), { value: true, ms: 100 });
});

test("whenIdle() resolves with false at its timeout, and the work continues", async () => {
  await using stage = new TreeStage();
  stage.add("worker", { started: (ctx) => ctx.sleep(1_000) });
  assertEquals(await stage.settle(whenIdle(stage.system, { timeout: 25 })), { value: false, ms: 25 });
  assertEquals(await stage.after(0), "worker? worker+");
});

test("whenIdle() waits neither for a timer nor for the rest of a stream", async () => {
  await using stage = new TreeStage();
  stage.add("timer", { started: (ctx) => ctx.runLater(1_000, act(() => {})) });
  stage.add("reader", { started: (ctx) => ctx.addStream(new ReadableStream(), { item(): void {} }) });
  assertEquals(await stage.settle(whenIdle(stage.system)), { value: true, ms: 0 });
});

test("whenIdle() needs no advance of a ManualClock for handlers that take no time, and leaves no timer", async () => {
  await using stage = new TreeStage();
  stage.add("worker", { capacity: 5_000 });
  let done = 0;
  for (let n = 0; n < 5_000; n++) stage.tell("worker", () => done++);
  assert(await whenIdle(stage.system, { timeout: 60_000 }));
  assertEquals(done, 5_000);
  await stage.clock.runUntilIdle();
  assertLess(stage.clock.now(), 60_000);
});

test("whenIdle() checks less often in a large system", async () => {
  await using stage = new TreeStage();
  for (let n = 0; n < 2_000; n++) stage.system.spawn(() => new Scripted());
  stage.add("worker", { started: (ctx) => ctx.sleep(1) });
  assertEquals(await stage.settle(whenIdle(stage.system)), { value: true, ms: 30 });
});

test("whenIdle() waits for a stop that has to wait for its turn behind many others", async () => {
  await using stage = new TreeStage();
  const others = Array.from({ length: 5_000 }, () => stage.system.spawn(() => new Scripted()));
  const last = stage.add("last", {});
  await stage.after(0);
  const stops = [...others, last].map((addr) => stage.system.stop(addr));
  assertEquals((await stage.settle(whenIdle(last).then(() => stage.take()))).value, ["last-"]);
  await Promise.all(stops);
});

test("whenIdle() pauses between its checks in real time, even while actors make progress", async () => {
  const manual = new ManualClock();
  const clock: Clock = {
    tickMs: 1,
    now: () => manual.now(),
    schedule: (ms, callback) => manual.schedule(ms, callback),
    yield: () => manual.yield(),
  };
  const system = new ActorSystem({ clock });
  const worker = system.spawn(() => new Scripted());
  for (let n = 0; n < 20; n++) worker.doSend(act(() => clock.yield()));
  const idleAt = whenIdle(system).then(() => clock.now());
  await manual.advance(100);
  assertEquals(await idleAt, 10);
  await system.shutdown();
});
