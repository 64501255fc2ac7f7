import { assertEquals, assertInstanceOf, assertRejects, assertStrictEquals } from "@std/assert";
import { Actor, ActorFailedError, ActorSystem, AskTimeoutError, MailboxClosedError } from "../../../../../mod.ts";
import { PendingAsk } from "../../../../../src/actor/runtime/sending/ask.ts";
import type { Cell } from "../../../../../src/actor/runtime/life/cell.ts";
import { Scheduler } from "../../../../../src/actor/runtime/running/scheduler.ts";
import { Deadlines } from "../../../../../src/base/waiting/deadlines.ts";
import { ManualClock } from "../../../../../src/testing/manual_clock.ts";
import { recordEvents } from "../../../../support/record.ts";
import { CountingSignal, watch } from "../../../../support/signals.ts";
import { spawnTaker, type Take, take } from "../../../../support/taker.ts";
import { VirtualSystem } from "../../../../support/virtual.ts";

Deno.test({
  name: "PendingAsk settles once and ignores later results",
  permissions: "none",
  async fn() {
    const runtime = { deadlines: new Deadlines(new ManualClock()), scheduler: new Scheduler(new ManualClock()) };
    const target = {
      id: "/a",
      loop: {},
      queued: 0,
      busyMs: undefined,
      runtime,
      survive: () => {},
    } as unknown as unknown as Cell;
    const answered = new PendingAsk(target, take(1), 100);
    const answer = answered.promise();
    assertEquals(answered.begin(), true);
    answered.succeed(1);
    answered.fail(new Error("late"));
    answered.expire();
    assertEquals([await answer, answered.isDone, answered.begin()], [1, true, false]);
    const failed = new PendingAsk(target, take(1), 100);
    const failure = failed.promise().catch((error) => error);
    assertEquals([failed.fail("first"), failed.fail("second")], [true, false]);
    failed.succeed(2);
    assertEquals(await failure, "first");
  },
});

Deno.test("Addr.send() times out after exactly 5 s unless askTimeout or timeout overrides that", async () => {
  for (const [askTimeout, timeout, ms] of [[undefined, undefined, 5_000], [300, undefined, 300], [300, 70, 70]]) {
    await using system = new VirtualSystem({ ...(askTimeout === undefined ? {} : { askTimeout }) });
    const { clock } = system;
    const { addr, ledger } = spawnTaker(system, { held: true });
    const reply = watch(addr.send(take(1), timeout === undefined ? {} : { timeout }));
    await clock.advance(ms! - 1);
    assertEquals(reply.ended, "pending");
    await clock.advance(1);
    assertInstanceOf(reply.ended, AskTimeoutError);
    assertEquals(reply.ended.timeoutMs, ms);
    ledger.release();
  }
});

Deno.test("Addr.send() on the real clock never times out early, and at most a few ticks late", async () => {
  await using system = new ActorSystem();
  const { addr, ledger } = spawnTaker(system, { held: true });
  for (const timeout of [0, 1, 20]) {
    const start = performance.now();
    // Lateness is counted in beats of an interval, which a busy machine holds up as much as the ask.
    let beats = 0;
    const interval = setInterval(() => beats++, 10);
    await assertRejects(() => addr.send(take(1), { timeout }), AskTimeoutError).finally(() => clearInterval(interval));
    const tookMs = performance.now() - start;
    assertEquals([tookMs >= timeout, beats < 50], [true, true], `${timeout} ms took ${tookMs} ms, ${beats} beats`);
  }
  ledger.release();
});

Deno.test("AskTimeoutError distinguishes a running handler from a queued or blocked message", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const { addr, ledger } = spawnTaker(system, { capacity: 1, held: true });
  const running = watch(addr.send(take(1), { timeout: 100 }));
  await clock.advance(40);
  const queued = watch(addr.send(take(2), { timeout: 100 }));
  const waiting = watch(addr.send(take(3), { timeout: 100 }));
  await clock.advance(100);
  const seen = [running, queued, waiting].map(({ ended }) => {
    assertInstanceOf(ended, AskTimeoutError);
    return [ended.target, ended.messageType, ended.timeoutMs, ended.started, ended.queued, ended.busyMs];
  });
  assertEquals(seen, [
    [addr.id, "take", 100, true, 1, 100],
    [addr.id, "take", 100, false, 1, 140],
    [addr.id, "take", 100, false, 1, 140],
  ]);
  ledger.release();
});

Deno.test("a timed-out ask is skipped if still queued, and runs to completion if already started", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const { addr, ledger } = spawnTaker(system, { capacity: 1, held: true });
  const replies = [1, 2, 3].map((n) => watch(addr.send(take(n), { timeout: 100 })));
  await clock.advance(100);
  for (const { ended } of replies) assertInstanceOf(ended, AskTimeoutError);
  ledger.release();
  await clock.settle();
  // The late reply of the first is dropped; the two others never reach the handler.
  assertEquals([ledger.started, ledger.handled], [[1], [1]]);
  assertEquals(await addr.send(take(4)), 4);
});

Deno.test("Addr.send() never times out with Infinity, and can still get an immediate reply with timeout 0", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const { addr, ledger } = spawnTaker(system, { held: true });
  const endless = watch(addr.send(take(1), { timeout: Infinity }));
  await clock.advance(1e9);
  assertEquals(endless.ended, "pending");
  ledger.release();
  await clock.settle();
  assertEquals(endless.ended, 1);
  assertEquals(await addr.send(take(2), { timeout: 0 }), 2);
});

Deno.test("Addr.send() rejects with RangeError for a negative or NaN timeout", async () => {
  await using system = new ActorSystem();
  const { addr, ledger } = spawnTaker(system);
  for (const timeout of [-1, NaN, -Infinity]) {
    await assertRejects(() => addr.send(take(1), { timeout }), RangeError, `Cannot use ${timeout} as timeout`);
  }
  assertEquals(await addr.send(take(2)), 2);
  assertEquals(ledger.handled, [2]);
});

Deno.test("Addr.send() with a signal that has aborted is not sent", async () => {
  await using system = new ActorSystem();
  const { addr, ledger } = spawnTaker(system);
  const reason = new RangeError("enough");
  const signal = AbortSignal.abort(reason);
  assertStrictEquals(await addr.send(take(1), { signal }).catch((error) => error), reason);
  await addr.send(take(2));
  assertEquals(ledger.handled, [2]);
});

Deno.test("Addr.send() rejects when its signal aborts, whether it is blocked, queued or running", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const { addr, ledger } = spawnTaker(system, { capacity: 1, held: true });
  const controllers = [1, 2, 3].map(() => new AbortController());
  const replies = controllers.map(({ signal }, i) => watch(addr.send(take(i + 1), { signal })));
  await clock.settle();
  // 1 is in its handler, 2 has taken its place in the mailbox, 3 waits.
  const last = watch(addr.send(take(4)));
  for (const [i, controller] of controllers.entries()) controller.abort(`reason ${i + 1}`);
  await clock.settle();
  assertEquals(replies.map(({ ended }) => ended), ["reason 1", "reason 2", "reason 3"]);
  ledger.release();
  await clock.settle();
  assertEquals([ledger.handled, last.ended], [[1, 4], 4]);
});

Deno.test("Addr.send() leaves no listener on its signal, however it ends", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const { addr, ledger } = spawnTaker(system, { capacity: 1, maxWaiting: 2, held: true });
  const counting = new CountingSignal();
  const { signal } = counting;
  const replies = [
    addr.send(take(1), { signal, timeout: 50 }),
    addr.send(take(2), { signal }),
    addr.send(take(3), { signal, timeout: 50 }),
    addr.send(null as never, { signal }),
  ].map(watch);
  await clock.advance(50);
  const stopped = watch(addr.send(take(4), { signal }));
  ledger.release();
  await clock.settle();
  assertEquals([replies[1]?.ended, stopped.ended, await counting.listenersLeft()], [2, 4, 0]);
  ledger.hold();
  const queued = [5, 6, 7, 8].map((n) => watch(addr.send(take(n), { signal })));
  const ended = system.stop(addr);
  ledger.release();
  await ended;
  assertInstanceOf(queued[2]?.ended, MailboxClosedError);
  assertEquals(await counting.listenersLeft(), 0);
});

Deno.test("an aborted Addr.send() emits no dead letter and leaves the actor running", async () => {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  const { clock } = system;
  const events = recordEvents(system);
  const { addr, ledger } = spawnTaker(system, { held: true });
  const controller = new AbortController();
  const { signal } = controller;
  const replies = [1, 2].map((n) => watch(addr.send(take(n), { signal })));
  await clock.settle();
  controller.abort("enough");
  ledger.release();
  await clock.settle();
  assertEquals(replies.map(({ ended }) => ended), ["enough", "enough"]);
  assertEquals(events.filter(({ kind }) => kind !== "started"), []);
  assertEquals([ledger.handled, addr.isAlive], [[1], true]);
});

class Boom extends Actor<Take> {
  take(): Promise<number> {
    return Promise.reject(new RangeError("boom"));
  }
}

Deno.test("a failure rejects its ask with ActorFailedError, and queued asks with MailboxClosedError", async () => {
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Boom(), { capacity: 1 });
  const [failed, ...others] = await Promise.allSettled([1, 2, 3].map((n) => addr.send(take(n))));
  assertEquals(failed?.status, "rejected");
  assertInstanceOf((failed as PromiseRejectedResult).reason, ActorFailedError);
  for (const other of others) assertInstanceOf((other as PromiseRejectedResult).reason, MailboxClosedError);
});
