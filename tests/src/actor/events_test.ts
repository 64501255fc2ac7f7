import { assert, assertEquals } from "@std/assert";
import { type Addr, SupervisorStrategy, type SystemEvent } from "../../../mod.ts";
import { Events, type TroubleEvent } from "../../../src/actor/events.ts";
import { runtimeOf } from "../../../src/actor/system.ts";
import { recordEvents } from "../../support/record.ts";
import { act, boom, hang, parentOf, Scripted, Stage } from "../../support/scripted.ts";

const SOME = { id: "/some" } as Addr<never>;

/** Event number `n`. */
function event(n: number): SystemEvent {
  return { kind: "blocked", from: undefined, to: SOME, waitedMs: n };
}

Deno.test("system.events emits each kind of event with its fields", async () => {
  await using stage = new Stage();
  const events = recordEvents(stage.system);
  const error = new Error("boom");
  const failing = act(() => Promise.reject(error));
  const addr = await stage.spawn("a", {}, { strategy: SupervisorStrategy.restart(1, 1_000), capacity: 1 });
  addr.doSend(failing);
  await stage.clock.settle();
  addr.doSend(failing);
  await addr.closed;
  await addr.doSend(failing);
  await stage.clock.settle();
  assertEquals(events, [
    { kind: "started", addr },
    { kind: "dead-letter", addr, message: failing, reason: "failed", error },
    { kind: "failed", addr, error },
    { kind: "restarted", addr },
    { kind: "dead-letter", addr, message: failing, reason: "failed", error },
    { kind: "failed", addr, error },
    { kind: "stopped", addr, reason: "restart-limit" },
    { kind: "dead-letter", addr, message: failing, reason: "closed", error: undefined },
  ]);
});

Deno.test("a sender that waits five seconds emits a blocked event that names sender and receiver", async () => {
  await using stage = new Stage();
  const events = recordEvents(stage.system);
  const to = await stage.spawn("to", {}, { capacity: 1, stopTimeout: 0 });
  const from = await stage.spawn("from", {}, { stopTimeout: 0 });
  to.doSend(act(hang));
  to.doSend(act(boom));
  from.doSend(act(() => void to.doSend(act(boom))));
  await stage.clock.advance(4_999);
  assertEquals(events.filter(({ kind }) => kind === "blocked"), []);
  await stage.clock.advance(60_000);
  assertEquals(events.filter(({ kind }) => kind === "blocked"), [{ kind: "blocked", from, to, waitedMs: 5_000 }]);
});

Deno.test("shutdown() emits a stopped event for each actor of a tree, in stop order", async () => {
  const stage = new Stage();
  await stage.spawn("p", parentOf([], new Map(), { a: {}, b: {} }));
  const events = recordEvents(stage.system);
  await stage.system.shutdown();
  await stage.clock.settle();
  const ends = events.map((event) => event.kind === "stopped" ? `${event.addr.id} ${event.reason}` : event.kind);
  assertEquals(ends, ["/p/b shutdown", "/p/a shutdown", "/p shutdown"]);
});

Deno.test("each access to system.events is a new subscription that gets only later events", async () => {
  const stage = new Stage();
  const first = recordEvents(stage.system);
  await stage.spawn("a");
  const second = recordEvents(stage.system);
  await stage.spawn("b");
  await stage.system.shutdown();
  await stage.clock.settle();
  assertEquals(first.map(({ kind }) => kind), ["started", "started", "stopped", "stopped"]);
  assertEquals(second.map(({ kind }) => kind), ["started", "stopped", "stopped"]);
});

Deno.test("system.events closes at shutdown after its buffered events, and a later subscription is empty", async () => {
  const stage = new Stage();
  const unread = stage.system.events;
  await stage.spawn("a");
  await stage.system.shutdown();
  assertEquals((await Array.fromAsync(unread)).map(({ kind }) => kind), ["started", "stopped"]);
  assertEquals(await Array.fromAsync(stage.system.events), []);
});

Deno.test("leaving a loop over system.events does not affect other subscriptions", async () => {
  await using stage = new Stage();
  const events = recordEvents(stage.system);
  const readFirst = async (): Promise<string> => {
    for await (const { kind } of stage.system.events) return kind;
    return "none";
  };
  const first = readFirst();
  await stage.spawn("a");
  assertEquals(await first, "started");
  await stage.spawn("b");
  assertEquals(events.length, 2);
});

Deno.test({
  name: "a lagging event reader loses the oldest events and gets their count",
  permissions: "none",
  async fn() {
    const events = new Events();
    const reader = events.subscribe().getReader();
    for (let n = 0; n < 1_024; n++) events.emit(event(n));
    assertEquals((await reader.read()).value, event(0));
    for (let n = 1_024; n < 1_030; n++) events.emit(event(n));
    assertEquals((await reader.read()).value, { kind: "missed", count: 5 });
    for (let n = 6; n < 1_030; n++) assertEquals((await reader.read()).value, event(n));
    events.emit(event(2_000));
    assertEquals((await reader.read()).value, event(2_000));
  },
});

Deno.test({
  name: "a closed event stream delivers the missed count before its buffered events",
  permissions: "none",
  async fn() {
    const events = new Events();
    const readable = events.subscribe();
    for (let n = 0; n < 1_026; n++) events.emit(event(n));
    events.close();
    const read = await Array.fromAsync(readable);
    assertEquals(read.length, 1_025);
    assertEquals([read[0], read[1], read.at(-1)], [{ kind: "missed", count: 2 }, event(2), event(1_025)]);
  },
});

Deno.test({
  name: "a flood of one kind evicts no event of another kind, and keeps their order",
  permissions: "none",
  async fn() {
    const events = new Events<{ kind: "down" | "unregistered" | "up" }>();
    const readable = events.subscribe();
    events.emit({ kind: "down" });
    for (let n = 0; n < 2_000; n++) events.emit({ kind: "unregistered" });
    events.emit({ kind: "up" });
    events.close();
    const kept = Array.from({ length: 1_024 }, () => ({ kind: "unregistered" as const }));
    const expected = [{ kind: "down" }, { kind: "missed", count: 976 }, ...kept, { kind: "up" }];
    assertEquals<unknown>(await Array.fromAsync(readable), expected);
  },
});

Deno.test({
  name: "a reader that gets an event does not miss the one that undid it",
  permissions: "none",
  async fn() {
    const topics = [
      ["started", "restarted", "stopped"],
      ["connected", "disconnected"],
      ["registered", "unregistered"],
      ["up", "suspect", "down", "left"],
      ["shard-taken", "shard-given-up", "shard-lost"],
      ["store-silent", "store-answers"],
    ];
    for (const kinds of topics) {
      const events = new Events<{ kind: string }>();
      const readable = events.subscribe();
      for (const kind of kinds) events.emit({ kind });
      const flood = Array.from({ length: 1_024 }, () => ({ kind: kinds.at(-1)! }));
      for (const event of flood) events.emit(event);
      events.close();
      assertEquals<unknown>(await Array.fromAsync(readable), [{ kind: "missed", count: kinds.length }, ...flood]);
    }
  },
});

Deno.test({
  name: "a slow event reader does not delay a fast one",
  permissions: "none",
  async fn() {
    const events = new Events();
    const slow = events.subscribe();
    const fast = events.subscribe().getReader();
    for (let n = 0; n < 3_000; n++) {
      events.emit(event(n));
      assertEquals((await fast.read()).value, event(n));
    }
    assertEquals((await slow.getReader().read()).value, { kind: "missed", count: 3_000 - 1_024 });
  },
});

Deno.test({
  name: "Events.isObserved is true only while there is a subscriber",
  permissions: "none",
  async fn() {
    const events = new Events();
    assert(!events.isObserved);
    const [first, second] = [events.subscribe(), events.subscribe()];
    await first.cancel();
    assert(events.isObserved);
    await second.cancel();
    assert(!events.isObserved);
    events.emit(event(1));
    events.close();
  },
});

Deno.test("a pending read of system.events gets the last events and then done at shutdown", async () => {
  const stage = new Stage();
  const reader = stage.system.events.getReader();
  const waiting = reader.read();
  const addr = await stage.spawn("a");
  assertEquals(await waiting, { done: false, value: { kind: "started", addr } });
  const next = reader.read();
  await stage.system.shutdown();
  assertEquals([(await next).done, (await reader.read()).done], [false, true]);
});

/** What a listener of troubles has heard, `"closed"` at the end. */
function listen(events: Pick<Events, "listenForTroubles">): { heard: unknown[]; ear: Disposable } {
  const heard: unknown[] = [];
  const ear = events.listenForTroubles({
    heard: (trouble) => void heard.push(trouble),
    closed: () => void heard.push("closed"),
  });
  return { heard, ear };
}

const blocked = (n: number): SystemEvent & TroubleEvent => event(n) as SystemEvent & TroubleEvent;

Deno.test({
  name: "Events.emitTrouble() notifies listeners synchronously and also reaches stream readers",
  permissions: "none",
  async fn() {
    const events = new Events();
    const reader = events.subscribe().getReader();
    const { heard, ear } = listen(events);
    events.emitTrouble(blocked(1));
    events.emit(event(2));
    assertEquals(heard, [event(1)]);
    ear[Symbol.dispose]();
    events.emitTrouble(blocked(3));
    assertEquals(heard, [event(1)]);
    for (const n of [1, 2, 3]) assertEquals((await reader.read()).value, event(n));
    await reader.cancel();
  },
});

Deno.test({
  name: "an Events listener sets isTroubleHeard only, while a reader also sets isObserved",
  permissions: "none",
  async fn() {
    const events = new Events();
    assertEquals([events.isObserved, events.isTroubleHeard], [false, false]);
    const [one, two] = [listen(events), listen(events)];
    assertEquals([events.isObserved, events.isTroubleHeard], [false, true]);
    one.ear[Symbol.dispose]();
    one.ear[Symbol.dispose]();
    assertEquals([events.isObserved, events.isTroubleHeard], [false, true]);
    two.ear[Symbol.dispose]();
    assertEquals([events.isObserved, events.isTroubleHeard], [false, false]);
    const readable = events.subscribe();
    assertEquals([events.isObserved, events.isTroubleHeard], [true, true]);
    await readable.cancel();
  },
});

Deno.test({
  name: "Events.close() notifies each listener once, and a later listener immediately",
  permissions: "none",
  fn() {
    const events = new Events();
    const [early, gone] = [listen(events), listen(events)];
    gone.ear[Symbol.dispose]();
    events.close();
    const late = listen(events);
    late.ear[Symbol.dispose]();
    assertEquals([early.heard, gone.heard, late.heard], [["closed"], [], ["closed"]]);
    assert(!events.isTroubleHeard);
  },
});

Deno.test("a listenForTroubles() listener gets each problem event without marking failures as observed", async () => {
  const stage = new Stage();
  const { heard } = listen(runtimeOf(stage.system).events);
  const error = new Error("boom");
  const failing = act(() => Promise.reject(error));
  const addr = await stage.spawn("a", {}, { strategy: SupervisorStrategy.restart(1, 1_000), capacity: 1 });
  addr.doSend(failing);
  await stage.clock.settle();
  addr.doSend(act(hang));
  await stage.clock.settle();
  addr.doSend(act(boom));
  addr.doSend(act(boom));
  await stage.clock.advance(5_000);
  await stage.system.stop(addr, { timeout: 0 });
  const failed = await stage.spawn("b", {}, { strategy: SupervisorStrategy.stop });
  failed.doSend(failing);
  await stage.clock.settle();
  await stage.system.shutdown();
  // Neither a start nor an end is among them.
  assertEquals(
    heard.map((trouble) => {
      const { kind, addr, reason } = trouble as { kind?: string; addr?: { id: string }; reason?: string };
      return trouble === "closed" ? trouble : `${kind} ${addr?.id ?? ""} ${reason ?? ""}`.trim();
    }),
    [
      "dead-letter /a failed",
      "failed /a",
      "restarted /a",
      "blocked",
      "dead-letter /a closed",
      "dead-letter /a abandoned",
      "dead-letter /a stopped",
      "dead-letter /b failed",
      "failed /b",
      "closed",
    ],
  );
  const failures = stage.unobserved.filter(({ dropped }) => dropped === undefined);
  assertEquals(failures.map(({ addr: { id }, reason }) => `${id} ${reason}`), ["/a failed", "/b failed"]);
  assertEquals(failures.map(({ isFatal }) => isFatal), [false, undefined]);
});

const { resume } = SupervisorStrategy;

Deno.test("a burst of other events neither evicts a failure from the event buffer nor reorders it", async () => {
  const stage = new Stage();
  const { events } = stage.system;
  const bank = await stage.spawn("bank", {}, { strategy: resume });
  bank.doSend(act(boom));
  await stage.clock.settle();
  for (let i = 0; i < 2_000; i++) stage.system.spawn(() => new Scripted());
  await stage.clock.settle();
  bank.doSend(act(boom));
  bank.doSend(act(hang));
  await stage.clock.settle();
  for (let i = 0; i < 2_000; i++) bank.doSend({ type: "none" } as never, { timeout: 0 });
  const shutdown = stage.system.shutdown();
  await stage.clock.runUntilIdle();
  await shutdown;
  const seen: SystemEvent[] = [];
  for await (const event of events) seen.push(event);
  const failed = seen.filter(({ kind }) => kind === "failed");
  assertEquals(failed.length, 2);
  // Each gap says how many events were lost in it, so that all are accounted for: 2,001 starts and ends, and the rest.
  const missed = seen.reduce((sum, event) => sum + (event.kind === "missed" ? event.count : 0), 0);
  const known = seen.filter(({ kind }) => kind !== "missed").length;
  assertEquals(known, 2 * 1_024 + failed.length);
  assertEquals(missed + known, 2 * 2_001 + 2 * 2 + 2_000 + 1);
  assertEquals(seen.findIndex(({ kind }) => kind === "failed"), 1);
});

Deno.test("an event buffer that holds only failures evicts the oldest", async () => {
  const stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: resume, capacity: Infinity });
  const { events } = stage.system;
  for (let n = 0; n < 3_000; n++) addr.doSend(act(() => Promise.reject(n)));
  await stage.clock.settle();
  await stage.system.shutdown();
  const errors: unknown[] = [];
  for await (const event of events) if (event.kind === "failed") errors.push(event.error);
  assertEquals([errors.length, errors.at(-1)], [1_024, 2_999]);
});
