import { assertEquals, assertRejects } from "@std/assert";
import { ActorFailedError, type Addr, SupervisorStrategy, type SystemEvent } from "../../mod.ts";
import { act, boom, type Do, hang, parentOf, Scripted, Stage } from "../support/scripted.ts";

const { escalate, restart, resume } = SupervisorStrategy;

/** What was told since the last time. */
async function told({ clock, unobserved }: Stage): Promise<string[]> {
  await clock.settle();
  return unobserved.splice(0).map(({ addr, reason, error, isFatal }) =>
    `${addr.id} ${isFatal === false ? "goes on" : reason}: ${(error as Error).message}`
  );
}

for (const [name, strategy] of Object.entries({ resume, restart: restart(Infinity, 1_000) })) {
  Deno.test(`each failure under ${name} is reported as unobserved, unless an asker or event reader sees it`, async () => {
    await using stage = new Stage();
    const addr = await stage.spawn("a", {}, { strategy });
    for (let i = 0; i < 3; i++) addr.doSend(act(boom));
    assertEquals(await told(stage), Array(3).fill("/a goes on: boom"));
    await assertRejects(() => addr.send(act(boom)), ActorFailedError);
    assertEquals(await told(stage), []);
    const reader = stage.system.events.getReader();
    addr.doSend(act(boom));
    assertEquals(await told(stage), []);
    await reader.cancel();
    // The asker has given up before.
    const asked = assertRejects(() => addr.send(act((ctx) => ctx.sleep(50).then(boom)), { timeout: 20 }));
    await stage.clock.advance(50);
    await asked;
    assertEquals(await told(stage), ["/a goes on: boom"]);
  });
}

Deno.test("secondary failures during a stop or restart are also reported as unobserved", async () => {
  await using stage = new Stage();
  const fail = (message: string) => () => {
    throw new Error(message);
  };
  // A back-off function that throws.
  const strategy = restart(5, 1_000, { backoff: fail("no time") });
  (await stage.spawn("backoff", {}, { strategy })).doSend(act(boom));
  assertEquals(await told(stage), ["/backoff goes on: no time", "/backoff failed: boom"]);
  // `stopped` of an actor that restarts, and of one that ends by a failure.
  (await stage.spawn("closer", { stopped: fail("not closed") }, { strategy: restart(1, 1_000) })).doSend(act(boom));
  assertEquals(await told(stage), ["/closer goes on: boom", "/closer goes on: not closed"]);
  (await stage.spawn("ender", { stopped: fail("not closed") })).doSend(act(boom));
  assertEquals(await told(stage), ["/ender goes on: not closed", "/ender failed: boom"]);
  // What a handler does after it was abandoned.
  const late = await stage.spawn("late", {}, { stopTimeout: 10 });
  late.doSend(act(() => new Promise((resolve) => void stage.clock.schedule(20, () => resolve(undefined))).then(boom)));
  await stage.clock.settle();
  const stopped = stage.system.stop(late);
  await stage.clock.advance(20);
  await stopped;
  assertEquals(await told(stage), [
    '/late goes on: 1 tell ("do") was dropped, because the actor was stopping or restarting before its work had finished',
    "/late goes on: boom",
  ]);
  // Two children that hand up their failures at once: the parent restarts for the first.
  const addrs = new Map<string, Addr<Do>>();
  const children = { one: { strategy: escalate }, two: { strategy: escalate } };
  const parent = await stage.spawn("p", parentOf([], addrs, children), { strategy: restart(5, 1_000) });
  const gate = Promise.withResolvers<void>();
  parent.doSend(act(() => gate.promise));
  await stage.clock.settle();
  const first = [addrs.get("one")!, addrs.get("two")!];
  first[0]!.doSend(act(fail("one")));
  first[1]!.doSend(act(fail("two")));
  await stage.clock.settle();
  gate.resolve();
  assertEquals(await told(stage), ["/p goes on: one", "/p goes on: two"]);
});

Deno.test("a failure is reported as unobserved even if a caller awaits Addr.closed", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const ended = addr.closed;
  addr.doSend(act(boom));
  assertEquals(await told(stage), ["/a failed: boom"]);
  assertEquals((await ended).reason, "failed");
});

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
