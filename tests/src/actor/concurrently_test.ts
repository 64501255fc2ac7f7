import { assert, assertEquals, assertMatch, assertRejects, assertStrictEquals, assertThrows } from "@std/assert";
import {
  ActorFailedError,
  type Addr,
  AskTimeoutError,
  type Context,
  ContextClosedError,
  HandlerAbandonedError,
  pool,
  Rejection,
  SupervisorStrategy,
} from "../../../mod.ts";
import { Inspection } from "../../../src/actor/inspection.ts";
import { deadLetters, recordEvents } from "../../support/record.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { act, boom, type Do, hang, Stage } from "../../support/scripted.ts";

/** A message whose handler returns concurrent work. */
function beside(work: (signal: AbortSignal, ctx: Context<Do>) => unknown): Do {
  return act((ctx) => ctx.concurrently((signal) => work(signal, ctx)));
}

/** Waits without a signal. */
function delay({ clock }: Stage, ms: number): Promise<void> {
  return new Promise((resolve) => clock.schedule(ms, resolve));
}

function errorOf(asked: Promise<unknown>): Promise<Error> {
  return asked.then(() => new Error("It has succeeded"), (error) => error);
}

const RESUME = { strategy: SupervisorStrategy.resume };

Deno.test("ctx.concurrently answers with the work's result, and the actor takes messages meanwhile", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const slow = addr.send(beside((_, ctx) => ctx.sleep(1_000).then(() => "slow")));
  assertEquals(await addr.send(act(() => "quick")), "quick");
  const { status, concurrent, maxConcurrent } = new Inspection(stage.system).topLevel(1)[0]!;
  assertEquals({ status, concurrent, maxConcurrent }, { status: "busy", concurrent: 1, maxConcurrent: 1_000 });
  await stage.clock.advance(1_000);
  assertEquals(await slow, "slow");
});

Deno.test("concurrent work may ask an actor that asks back, while a plain handler is told to use it", async () => {
  await using stage = new Stage();
  const [a, b] = [await stage.spawn("a", {}, RESUME), await stage.spawn("b", {}, RESUME)];
  const events = recordEvents(stage.system);
  const viaB = () => b.send(act(() => a.send(act(() => "back"), { timeout: 100 }).catch(String)));
  assertEquals(await a.send(beside(viaB)), "back");
  assertEquals(events.filter(({ kind }) => kind === "blocked"), []);
  const deadlocked = a.send(act(viaB));
  await stage.clock.advance(100);
  assertMatch(String(await deadlocked), /cycle.*ctx\.concurrently/);
});

Deno.test("at maxConcurrent a producer of tells waits, however slow the work is", async () => {
  for (const isReturned of [true, false]) {
    await using stage = new Stage();
    const addr = await stage.spawn("a", {}, { maxConcurrent: 5, capacity: 10 });
    const counts = { done: 0, lead: 0 };
    const job = act((ctx) => {
      const reply = ctx.concurrently(() => ctx.sleep(4_000).then(() => counts.done++));
      return isReturned ? reply : undefined;
    });
    // The producer is an actor, because only those are ever suspected of a cycle.
    (await stage.spawn("producer")).trySend(act(async () => {
      for (let sent = 1; sent <= 100; sent++) {
        await addr.doSend(job);
        counts.lead = Math.max(counts.lead, sent - counts.done);
      }
    }));
    await stage.clock.advance(80_000);
    assertEquals(counts, { done: 100, lead: 15 });
  }
});

Deno.test("an ask that times out names the concurrent work, and maxConcurrent if that held it back", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { maxConcurrent: 1 });
  const running = errorOf(addr.send(beside(() => delay(stage, 200)), { timeout: 50 }));
  const waiting = errorOf(addr.send(act(() => {}), { timeout: 100 }));
  await stage.clock.advance(100);
  assertMatch((await running).message, /had started.*its concurrent work is running$/);
  // The first work has lost its caller, but still counts.
  assertMatch((await waiting).message, /not started.*maxConcurrent \(1\)/);
});

Deno.test("a cycle of tells through an actor at maxConcurrent overflows instead of hanging", async () => {
  for (const path of ["itself", "a tell", "an ask"]) {
    await using stage = new Stage();
    const crawler = await stage.spawn("crawler", {}, { maxConcurrent: 2, capacity: 2 });
    const relay = await stage.spawn("relay", {}, { capacity: 1 });
    let visits = 0;
    const follow = (link: Do): Promise<unknown> => {
      const passOn = act(() => crawler.doSend(link));
      if (path === "itself") return crawler.doSend(link);
      return path === "a tell" ? relay.doSend(passOn) : relay.send(passOn);
    };
    const visit = (depth: number): Do =>
      beside(async () => {
        visits++;
        for (let link = 0; link < (depth < 3 ? 5 : 0); link++) await follow(visit(depth + 1));
      });
    crawler.trySend(visit(0));
    await stage.clock.advance(60_000);
    assertEquals({ path, visits, unobserved: stage.unobserved }, { path, visits: 156, unobserved: [] });
  }
});

Deno.test("a Rejection of concurrent work only answers, and any other error meets the strategy", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: SupervisorStrategy.restart(10, 60_000) });
  const refusal = new Rejection("No");
  assertStrictEquals(await errorOf(addr.send(beside(() => Promise.reject(refusal)))), refusal);
  const other = errorOf(addr.send(beside(hang)));
  const failed = await assertRejects(() => addr.send(beside(boom)), ActorFailedError, "failed while handling");
  await stage.clock.advance(1_000);
  assertEquals(String(failed.cause), "Error: boom");
  assert(await other instanceof HandlerAbandonedError);
  assertEquals({ log: stage.log, unobserved: stage.unobserved }, { log: ["+a", "-a", "+a"], unobserved: [] });
});

Deno.test("work that fails before its async handler has returned it still answers the ask", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const refusal = new Rejection("No");
  const asked = errorOf(addr.send(act(async (ctx) => {
    const reply = ctx.concurrently(() => Promise.reject(refusal));
    await ctx.sleep(100);
    return reply;
  })));
  await stage.clock.advance(2_000);
  assertStrictEquals(await asked, refusal);
  assertEquals(stage.unobserved, []);
});

Deno.test("the error of work that no handler has returned fails the actor, and is reported once", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  assertEquals(await addr.send(act((ctx) => (ctx.concurrently(boom), "begun"))), "begun");
  await stage.clock.settle();
  const reported = stage.unobserved.map(({ error }) => String(error));
  assertEquals({ reported, isAlive: addr.isAlive }, { reported: ["Error: boom"], isAlive: false });
});

Deno.test("the signal aborts when the ask times out or is cancelled, and an error is then only logged", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const failAtAbort = (error: (signal: AbortSignal) => unknown) =>
    beside((signal) => new Promise((_, reject) => signal.addEventListener("abort", () => reject(error(signal)))));
  const cancel = new AbortController();
  const cancelled = errorOf(addr.send(failAtAbort(({ reason }) => reason), { signal: cancel.signal }));
  const late = errorOf(addr.send(failAtAbort(() => new Error("Closed")), { timeout: 10 }));
  await stage.clock.advance(10);
  cancel.abort();
  await stage.clock.settle();
  assert(await late instanceof AskTimeoutError);
  assertEquals((await cancelled).name, "AbortError");
  assertEquals(stage.unobserved.map(({ error }) => String(error)), ["Error: Closed"]);
  assertEquals(new Inspection(stage.system).topLevel(1)[0]!.status, "idle");
});

Deno.test("the signal aborts if the ask has timed out before the handler returns, and never after the end", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const signals: AbortSignal[] = [];
  const slow = act(async (ctx) => {
    await ctx.sleep(20);
    return ctx.concurrently((signal) => (signals.push(signal), ctx.sleep(20)));
  });
  errorOf(addr.send(slow, { timeout: 10 }));
  errorOf(addr.send(beside((signal) => (signals.push(signal), Promise.reject(new Rejection("No"))))));
  await stage.clock.advance(100);
  await stage.system.stop(addr);
  assertEquals(signals.map(({ aborted }) => aborted), [true, false]);
});

Deno.test("a drain and the idle timeout wait for concurrent work, and handlerTimeout does not limit it", async () => {
  for (const end of ["idle", "drain", "shutdown"]) {
    await using stage = new Stage();
    const addr = await stage.spawn("a", {}, { idleTimeout: 1_000, handlerTimeout: 500 });
    addr.trySend(beside((_, ctx) => ctx.sleep(3_000).then(() => stage.log.push("done"))));
    await stage.clock.advance(1);
    if (end === "drain") stage.system.stop(addr, { drain: true });
    if (end === "shutdown") stage.system.shutdown({ drain: true });
    await stage.clock.advance(3_500);
    if (end === "idle") assertEquals(stage.log, ["+a", "done"]);
    await stage.clock.advance(2_000);
    assertEquals({ end, log: stage.log }, { end, log: ["+a", "done", "-a"] });
  }
});

Deno.test("the concurrent work of an interval does not keep its actor from becoming idle", async () => {
  await using stage = new Stage();
  const tick = beside((_, ctx) => ctx.sleep(100));
  await stage.spawn("a", { started: (ctx) => void ctx.runInterval(700, tick) }, { idleTimeout: 1_000 });
  await stage.clock.advance(3_000);
  assertEquals(stage.log, ["+a", "-a"]);
});

Deno.test("a drain that cuts concurrent work off makes its tell a dead letter, and logs it by name", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const events = recordEvents(stage.system);
  const told = beside(hang);
  const asked = beside(hang);
  addr.trySend(told);
  const answer = errorOf(addr.send(asked, { timeout: Infinity }));
  await stage.clock.settle();
  stage.system.stop(addr, { drain: true, timeout: 60_000 });
  await stage.clock.advance(60_000);
  assert(await answer instanceof HandlerAbandonedError);
  assertEquals(deadLetters(events), [["abandoned", told], ["abandoned", asked]]);
  assertEquals(stage.unobserved.length, 1);
  const texts = log.records.map(({ message }) => message).join("\n");
  assertMatch(texts, /concurrent work of \/a[^]*Concurrent work of \/a was cut off/);
  assert(!/LateReply|pipe/.test(texts), texts);
});

Deno.test("an actor at maxConcurrent with endless work still ends in time, with its stopped hook", async () => {
  const stops = [
    ({ system }: Stage, addr: Addr<Do>) => system.stop(addr, { drain: true }),
    ({ system }: Stage, addr: Addr<Do>) => system.stop(addr, { drain: true, timeout: 8_000 }),
    ({ system }: Stage) => system.shutdown({ drain: true }),
  ];
  for (const stop of stops) {
    using _log = recordLog();
    await using stage = new Stage();
    const addr = await stage.spawn("a", {}, { maxConcurrent: 2 });
    for (let count = 0; count < 5; count++) addr.trySend(beside(() => (stage.log.push("taken"), hang())));
    await stage.clock.settle();
    stop(stage, addr);
    await stage.clock.advance(10_000);
    assertEquals(stage.log, ["+a", "taken", "taken", "-a"]);
  }
});

Deno.test("ctx.concurrently throws for a promise, for options, and once its instance has ended", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const ctx = await addr.send(act((ctx) => ctx)) as Context<Do>;
  const start = ctx.concurrently.bind(ctx) as (...args: unknown[]) => unknown;
  assertThrows(() => start(Promise.resolve()), TypeError, "must be a function");
  assertThrows(() => start(() => {}, { limit: 1 }), TypeError, "limit");
  await assertRejects(() => stage.spawn("b", {}, { maxConcurrent: 0 }), RangeError, "maxConcurrent");
  await stage.system.stop(addr);
  assertThrows(() => start(boom), ContextClosedError);
});

Deno.test("a handlerTimeout aborts the concurrent work of its own handler, and no other", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { ...RESUME, handlerTimeout: 50 });
  const other = addr.send(beside((_, ctx) => delay(stage, 10).then(() => ctx.sleep(100)).then(() => "done")));
  let own!: AbortSignal;
  errorOf(addr.send(act((ctx) => (ctx.concurrently((signal) => (own = signal, hang())), ctx.sleep(80)))));
  await stage.clock.advance(200);
  assertEquals({ other: await other, isAborted: own.aborted }, { other: "done", isAborted: true });
});

Deno.test("a least-busy pool counts the concurrent work of tells", async () => {
  await using stage = new Stage();
  const workers = [await stage.spawn("a"), await stage.spawn("b")];
  workers[0]!.trySend(beside((_, ctx) => ctx.sleep(600)));
  await stage.clock.settle();
  const both = pool(workers, { routing: "least-busy" });
  for (let count = 0; count < 3; count++) assertEquals(await both.send(act((ctx) => ctx.id)), "/b");
});

Deno.test("work that no handler has returned frees its place when it fails, also during a later handler", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, RESUME);
  addr.trySend(act((ctx) => void ctx.concurrently(() => ctx.sleep(10).then(boom))));
  addr.trySend(act((ctx) => ctx.sleep(500)));
  await stage.clock.advance(10);
  assertEquals(new Inspection(stage.system).topLevel(1)[0]!.concurrent, 0);
});

Deno.test("concurrent work that returns a LateReply fails its call", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const error = await errorOf(addr.send(beside((_, ctx) => ctx.concurrently(() => 1))));
  assertMatch(String(error.cause), /^TypeError: Cannot return a LateReply/);
});

Deno.test("an actor that reaches maxConcurrent lets waiting senders fill the room in its mailbox", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { maxConcurrent: 1, capacity: 64 });
  let sent = 0;
  for (let count = 0; count < 70; count++) addr.doSend(beside((_, ctx) => ctx.sleep(100))).then(() => sent++);
  await stage.clock.advance(50);
  assertEquals(sent, 65);
});
