// Needs its own isolate: fake time moves the system clock for good.

import { assertEquals, assertFalse } from "@std/assert";
import { ActorSystem, LateReply } from "../../../mod.ts";
import { backgroundClock, currentTimers, systemClock } from "../../../src/base/clock.ts";
import { Entities, MemoryStore, workflow } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { withInlineTests } from "../../examples/inline_tests.ts";
import { blockOf } from "../../examples/recipes.ts";
import { needs } from "../../support/permissions.ts";
import { act, Scripted } from "../../support/scripted.ts";
import { FakeTime } from "../../support/std_testing.ts";

needs("read");

const START = 1_000_000;
const PLATFORM = { Date, setTimeout, clearTimeout };

function dateGlobals() {
  const property = Object.getOwnPropertyDescriptor(globalThis, "Date")!;
  return { property, now: Date.now, constructorOfDates: Date.prototype.constructor };
}
const UNTOUCHED = dateGlobals();

/** Installs globals as a hand-written fake does, and puts the platform's back at the end. */
function install(fakes: Partial<typeof PLATFORM>): Disposable {
  Object.assign(globalThis, fakes);
  return { [Symbol.dispose]: () => void Object.assign(globalThis, PLATFORM) };
}

const wrappedSetTimeout = () => PLATFORM.setTimeout.bind(globalThis) as typeof setTimeout;

/** A strict kind, which returns the times before and after a sleep. */
const Naps = workflow("nap", async (_: void, { sleep }) => {
  const before = Date.now();
  await sleep(5_000);
  return [before, Date.now()];
});

Deno.test("workflows read the time of a FakeTime, repeat it if they are strict, and leave Date as it was", async () => {
  const Loose = workflow<void, number>("loose");
  {
    using time = new FakeTime(START);
    await using entities = await Entities.open();
    entities.host(Naps);
    entities.host(Loose, () => Promise.resolve(Date.now()));
    const nap = entities.at(Naps, "a");
    await nap.start();
    while ((await nap.status()).waits !== "sleep") await time.tickAsync(0);
    await time.tickAsync(5_000);
    assertEquals(await nap.result(), [START, START + 5_000]);
    await entities.at(Loose, "a").start();
    assertEquals(await entities.at(Loose, "a").result(), START + 5_000);
  }
  assertEquals(dateGlobals(), UNTOUCHED);
});

Deno.test("a workflow keeps its own time under a proxy of Date that leaves now() alone", async () => {
  // deno-lint-ignore cinema/plain-language -- A proxy is the subject of this test.
  using _fakes = install({ Date: new Proxy(Date, {}) });
  const Loose = workflow<void, number>("loose");
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  entities.host(Loose, async (_, { sleep }) => {
    const before = Date.now();
    await sleep(5_000);
    return Date.now() - before;
  });
  await entities.at(Loose, "a").start();
  await clock.advance(5_000);
  assertEquals(await entities.at(Loose, "a").result(), 5_000);
});

for (const [name, clock] of Object.entries({ systemClock, backgroundClock })) {
  Deno.test(`cancel() of ${name} clears a timer of the installed FakeTime, also inside restoreFor()`, async () => {
    using time = new FakeTime();
    clock.schedule(10, () => {}).cancel();
    const timer = clock.schedule(10, () => {});
    await FakeTime.restoreFor(() => timer.cancel());
    assertFalse(time.next());
  });

  Deno.test(`cancel() of ${name} neither throws nor clears another test's timer after a restore`, async () => {
    const first = new FakeTime();
    const cancelledUnderNext = clock.schedule(10, () => {});
    const cancelledInBetween = clock.schedule(10, () => {});
    first[Symbol.dispose]();
    assertEquals(dateGlobals(), UNTOUCHED);
    cancelledInBetween.cancel();

    using second = new FakeTime();
    let fired = 0;
    setTimeout(() => fired++, 10);
    cancelledUnderNext.cancel();
    await second.tickAsync(10);
    assertEquals(fired, 1);
  });
}

Deno.test("a system shuts down after the FakeTime under which it has set its timers", async () => {
  await using system = new ActorSystem();
  using _time = new FakeTime();
  await system.spawn(() => new Scripted()).send(act((ctx) => void ctx.runLater(1_000, act(() => {}))));
});

Deno.test("a shared system fires its timers and timeouts under each FakeTime, after any number of others", async () => {
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Scripted());
  for (const others of [0, 1, 100]) {
    using time = new FakeTime(START);
    const seen = { others: 0, timers: 0, timeouts: 0 };
    for (let n = 0; n < others; n++) setTimeout(() => seen.others++, 100);
    await addr.send(act((ctx) => void ctx.runLater(1_000, act(() => seen.timers++))));
    addr.send(act(() => new LateReply()), { timeout: 500 }).catch(() => seen.timeouts++);
    await time.tickAsync(1_000);
    // This timer is left set, and is due before that of the next round.
    await addr.send(act((ctx) => void ctx.runLater(200, act(() => {}))));
    assertEquals(seen, { others, timers: 1, timeouts: 1 });
  }
});

Deno.test("the system clock does not jump when the next FakeTime starts at a later date", () => {
  function readAt(start: number): number {
    using _time = new FakeTime(start);
    return systemClock.now();
  }
  const first = readAt(Date.UTC(2020, 0));
  assertEquals(readAt(Date.UTC(2030, 0)), first);
});

Deno.test("the system clock follows a FakeTime across an async restoreFor(), and notices its restore", async () => {
  const time = new FakeTime();
  const timer = systemClock.schedule(10_000, () => {});
  const start = systemClock.now();
  await FakeTime.restoreFor(() => new Promise((resolve) => setTimeout(resolve, 1)));
  await time.tickAsync(1_000);
  const elapsedMs = Math.round(systemClock.now() - start);
  await time.tickAsync(0);
  time[Symbol.dispose]();
  timer.cancel();
  assertEquals(elapsedMs, 1_000);
});

Deno.test("the restore of a FakeTime is noticed although other fakes were put back just before", async () => {
  {
    using _fakes = install({ Date: shiftedDate, setTimeout: wrappedSetTimeout() });
    systemClock.now();
  }
  const time = new FakeTime();
  const timer = systemClock.schedule(10, () => {});
  await undefined;
  FakeTime.restoreFor(() => {});
  time[Symbol.dispose]();
  await undefined;
  timer.cancel();
  assertEquals(dateGlobals(), UNTOUCHED);
});

Deno.test("asks under a FakeTime share one timer", async () => {
  using _time = new FakeTime();
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Scripted());
  for (let n = 0; n < 100; n++) await addr.send(act(() => {}));
  const nextId = Number(setTimeout(() => {}));
  assertEquals(nextId, 2);
});

Deno.test("the manual's test of a timer passes with a FakeTime", async () => {
  const [actor] = (await blockOf("development/testing", "class Light")).split("Deno.test(");
  const test = withInlineTests(await blockOf("development/testing", "new FakeTime"));
  const code = actor + test.replace("@std/testing/time", import.meta.resolve("../../support/std_testing.ts"));
  await import(`data:application/typescript,${encodeURIComponent(code)}`);
});

Deno.test("the global Date stays a plain property under fakes that are no proxies", () => {
  using _fakes = install({ Date: class extends Date {} as DateConstructor, setTimeout: wrappedSetTimeout() });
  systemClock.schedule(10, () => {}).cancel();
  assertEquals(dateGlobals().property.writable, true);
});

// deno-lint-ignore cinema/plain-language -- A proxy is the subject of these tests.
const shiftedDate = new Proxy(Date, { get: (real, name) => name === "now" ? () => START : Reflect.get(real, name) });

Deno.test("later fake timers are told apart after a proxy of Date whose removal went unnoticed", () => {
  function timersUnder(fakeDate: DateConstructor): unknown {
    using _fakes = install({ Date: fakeDate, setTimeout: wrappedSetTimeout() });
    return currentTimers();
  }
  const subclass = class extends Date {} as DateConstructor;
  assertEquals(new Set([shiftedDate, subclass, subclass].map(timersUnder)).size, 3);
});

Deno.test("the global Date is a plain property again after a hand-written proxy was removed", async () => {
  {
    using _fakes = install({ Date: shiftedDate, setTimeout: wrappedSetTimeout() });
    systemClock.schedule(10, () => {}).cancel();
  }
  await undefined;
  assertEquals(dateGlobals(), UNTOUCHED);
});

Deno.test("fake timers are told apart under one hand-written proxy of Date", () => {
  // deno-lint-ignore cinema/plain-language -- A proxy is the subject of this test.
  using _date = install({ Date: new Proxy(shiftedDate, {}) });
  function newTimers(): unknown {
    globalThis.setTimeout = wrappedSetTimeout();
    return currentTimers();
  }
  assertEquals(new Set([newTimers(), newTimers(), newTimers()]).size, 3);
});

// This test leaves the global `Date` locked, so it must stay at the end.
Deno.test("an ask is answered under a proxy of Date that the program has locked", async () => {
  // deno-lint-ignore cinema/plain-language -- A proxy is the subject of this test.
  const value = new Proxy(shiftedDate, {});
  Object.defineProperty(globalThis, "Date", { value, writable: true, configurable: false });
  using _fakes = install({ setTimeout: wrappedSetTimeout() });
  await using system = new ActorSystem();
  assertEquals(await system.spawn(() => new Scripted()).send(act(() => "hello")), "hello");
});

Deno.test("await using ends a handler that sleeps on a FakeTime, and handles the work that needs no time", async () => {
  using _time = new FakeTime(START);
  const log: string[] = [];
  {
    await using system = new ActorSystem();
    system.spawn(() => new Scripted({ stopped: () => log.push("stopped") })).trySend(act((ctx) => ctx.sleep(1_000)));
    system.spawn(() => new Scripted()).trySend(act(() => log.push("handled")));
  }
  assertEquals(log, ["handled", "stopped"]);
});
