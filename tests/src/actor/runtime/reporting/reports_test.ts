import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ActorSystem, type Addr, AskTimeoutError, LateReply, Rejection } from "../../../../../mod.ts";
import { ManualClock } from "../../../../../src/testing/manual_clock.ts";
import { recordEvents } from "../../../../support/record.ts";
import { act, boom, type Do, hang, parentOf, Scripted, Stage } from "../../../../support/scripted.ts";

const nothing = act(() => {});

/** The reports of dropped tells since the last call. */
function drops({ unobserved }: Stage): string[] {
  const reports = unobserved.splice(0).filter(({ dropped }) => dropped !== undefined);
  assertEquals(reports.filter(({ isFatal }) => isFatal !== false), []);
  return reports.map(({ addr, dropped }) => `${addr.id} ${dropped!.count} ${dropped!.reason}`);
}

/** Queues jobs that take `ms` each, and returns what counts those that were finished. */
function queueJobs(addr: Addr<Do>, count: number, ms: number): { done: number } {
  const jobs = { done: 0 };
  for (let i = 0; i < count; i++) addr.trySend(act((ctx) => ctx.sleep(ms).then(() => jobs.done++)));
  return jobs;
}

Deno.test("dropped tells are reported with count and reason, but a refused trySend() or ask is not", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { capacity: 1, maxWaiting: 1 });
  for (let i = 0; i < 50; i++) addr.doSend(nothing);
  assertEquals(addr.trySend(nothing), "full");
  await assertRejects(() => addr.send(nothing));
  await stage.clock.settle();
  assertMatch(
    `${stage.unobserved[0]!.error}`,
    /48 tells \(the first is "do"\) were dropped, because the mailbox was full/,
  );
  assertEquals(drops(stage), ["/a 48 full"]);
  const rejection = new Rejection("No");
  await addr.doSend(act(() => Promise.reject(rejection)));
  await addr.doSend({ type: "unknown" } as never);
  await assertRejects(() => addr.send({ type: "unknown" } as never));
  await stage.clock.settle();
  assertEquals((stage.unobserved[0]!.error as Error).cause, rejection);
  assertEquals(drops(stage), ["/a 1 rejected", "/a 1 unhandled"]);
  addr.trySend(nothing);
  await stage.system.stop(addr);
  assertEquals(drops(stage), ["/a 1 stopped"]);
});

Deno.test("tells that keep being dropped are reported once a second, and the rest at the shutdown", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  await stage.system.stop(addr);
  for (let i = 0; i < 25; i++) {
    addr.doSend(nothing);
    await stage.clock.advance(100);
  }
  await stage.clock.runUntilIdle();
  assertEquals(stage.clock.now(), 2_500);
  await stage.system.shutdown();
  assertEquals(drops(stage), ["/a 1 closed", "/a 10 closed", "/a 10 closed", "/a 4 closed"]);
});

Deno.test("a program that reads the events still gets the reports of dropped tells", async () => {
  await using stage = new Stage();
  recordEvents(stage.system);
  const addr = await stage.spawn("a");
  addr.trySend(nothing);
  await stage.system.stop(addr);
  await stage.system.shutdown();
  await addr.doSend(nothing);
  await stage.clock.settle();
  assertEquals(drops(stage), ["/a 1 stopped", "/a 1 closed"]);
});

Deno.test("the default logger summarizes the tells that many actors have dropped", async () => {
  const { error } = console;
  const lines: string[] = [];
  console.error = (line) => lines.push(line);
  try {
    const system = new ActorSystem({ clock: new ManualClock(), stopOrder: "together" });
    for (let i = 0; i < 500; i++) {
      const addr = system.spawn(() => new Scripted());
      for (let n = 0; n < 3; n++) addr.trySend(nothing);
    }
    await system.shutdown({ drain: false });
  } finally {
    console.error = error;
  }
  assertEquals(lines.length, 4);
  assertMatch(lines[0]!, /^Actor \S+ lost messages: CinemaError: 3 tells .* stopped without a drain/);
  assertMatch(lines.at(-1)!, /1500 in all\]$/);
});

Deno.test("a LateReply error with no waiting caller is reported, unless it is an abort or a Rejection", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const replies: LateReply<unknown>[] = [];
  const later = act(() => replies[replies.push(new LateReply()) - 1]);
  const asked = [1, 2, 3].map(() => assertRejects(() => addr.send(later, { timeout: 10 }), AskTimeoutError));
  await addr.doSend(later);
  await stage.clock.advance(10);
  await Promise.all(asked);
  replies[0]!.reject(new Error("after the timeout"));
  replies[1]!.reject(replies[1]!.signal.reason);
  replies[2]!.reject(new Rejection("No"));
  replies[3]!.reject(new Error("of a tell"));
  await stage.clock.settle();
  assertEquals(stage.unobserved.map(({ addr, error, isFatal }) => [addr.id, `${error}`, isFatal]), [
    ["/a", "Error: after the timeout", false],
    ["/a", "Error: of a tell", false],
  ]);
});

for (const how of ["shutdown", "stop", "stop with a timeout"]) {
  Deno.test(`a drain by ${how} handles long queues of an actor and its child, and runs stopped()`, async () => {
    await using stage = new Stage();
    const addrs = new Map<string, Addr<Do>>();
    let isStopped = false;
    const parent = await stage.spawn("p", {
      ...parentOf([], addrs, { c: {} }),
      stopped: () => void (isStopped = true),
    });
    const [own, ofChild] = [queueJobs(parent, 10, 1_000), queueJobs(addrs.get("c")!, 30, 1_000)];
    const options = { drain: true, timeout: how === "stop" ? undefined : 60_000 };
    const ended = how === "shutdown" ? stage.system.shutdown(options) : stage.system.stop(parent, options);
    await stage.clock.advance(30_000);
    await ended;
    assertEquals([own.done, ofChild.done, isStopped, stage.unobserved], [10, 30, true, []]);
  });
}

Deno.test("the timeout of a stop also bounds the drain of a child", async () => {
  await using stage = new Stage();
  const addrs = new Map<string, Addr<Do>>();
  const parent = await stage.spawn("p", parentOf([], addrs, { c: {} }));
  const jobs = queueJobs(addrs.get("c")!, 30, 1_000);
  const ended = stage.system.stop(parent, { drain: true, timeout: 8_500 });
  await stage.clock.advance(8_500);
  await ended;
  assertEquals([jobs.done, drops(stage)], [6, ["/p/c 1 abandoned", "/p/c 23 stopped"]]);
});

const cuts = {
  "its timeout": { timeout: 3_000, second: act((ctx) => ctx.sleep(2_000)), options: {}, text: /ran out of time/ },
  "a handler that hangs": { timeout: 10_000, second: act(hang), options: {}, text: /ran out of time/ },
  "a failure": {
    timeout: 60_000,
    second: act(boom),
    options: {},
    text: /ended with a failure/,
  },
};
for (const [name, { timeout, second, options, text }] of Object.entries(cuts)) {
  Deno.test(`a drain that is ended by ${name} has reported what it dropped when it resolves`, async () => {
    await using stage = new Stage();
    const addr = await stage.spawn("a", {}, options);
    queueJobs(addr, 1, 1_000);
    addr.trySend(second);
    queueJobs(addr, 7, 1_000);
    const reports = stage.system.shutdown({ drain: true, timeout }).then(() => [...stage.unobserved]);
    await stage.clock.advance(10_000);
    assertMatch(`${(await reports).find(({ dropped }) => dropped?.reason === "stopped")?.error}`, text);
    assertEquals(drops(stage), [...name === "a failure" ? [] : ["/a 1 abandoned"], "/a 7 stopped"]);
  });
}

Deno.test("a tell whose signal has aborted is blamed on the mailbox only if that is full", async () => {
  await using stage = new Stage();
  const [empty, full] = [await stage.spawn("empty"), await stage.spawn("full", {}, { capacity: 1 })];
  const abort = new AbortController();
  for (let i = 0; i < 2; i++) await full.doSend(act(hang));
  const waiting = full.doSend(act(hang), { signal: abort.signal });
  abort.abort();
  assertEquals([await waiting, await empty.doSend(act(hang), { signal: abort.signal })], ["aborted", "aborted"]);
  await stage.clock.settle();
  const ends = stage.unobserved.map(({ error }) => (error as Error).message.split(" aborted ")[1]);
  assertEquals(ends, ["before the mailbox had room", "before the message could be sent"]);
});
