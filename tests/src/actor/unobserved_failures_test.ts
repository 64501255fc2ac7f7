import { assertEquals, assertRejects } from "@std/assert";
import {
  Actor,
  ActorFailedError,
  ActorSystem,
  type Addr,
  AskTimeoutError,
  type Message,
  SupervisorStrategy,
} from "../../../mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { act, boom, type Do, parentOf, Stage } from "../../support/scripted.ts";

const { escalate, restart, resume } = SupervisorStrategy;

/** What was told since the last time. */
async function told({ clock, unobserved }: Stage): Promise<string[]> {
  await clock.settle();
  return unobserved.splice(0).map(({ addr, reason, error, isFatal }) =>
    `${addr.id} ${isFatal === false ? "goes on" : reason}: ${(error as Error).message}`
  );
}

for (const [name, strategy] of Object.entries({ resume, restart: restart(Infinity, 1_000) })) {
  Deno.test(`each failure under ${name} is reported as unobserved, unless an asker sees it`, async () => {
    await using stage = new Stage();
    const addr = await stage.spawn("a", {}, { strategy });
    for (let i = 0; i < 3; i++) addr.doSend(act(boom));
    assertEquals(await told(stage), Array(3).fill("/a goes on: boom"));
    await assertRejects(() => addr.send(act(boom)), ActorFailedError);
    assertEquals(await told(stage), []);
    const reader = stage.system.events.getReader();
    addr.doSend(act(boom));
    assertEquals(await told(stage), ["/a goes on: boom"]);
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

interface Go extends Message<string> {
  type: "go";
}

Deno.test("a failure reaches onUnobservedFailure if its ask has already timed out", async () => {
  const told: unknown[] = [];
  await using system = new ActorSystem({ onUnobservedFailure: ({ error }) => told.push(error) });
  const failing = Promise.withResolvers<string>();
  class Late extends Actor<Go> {
    go(): Promise<string> {
      return failing.promise;
    }
  }
  const addr = system.spawn(() => new Late());
  await assertRejects(() => addr.send({ type: "go" }, { timeout: 1 }), AskTimeoutError);
  failing.reject("late");
  await system.stop(addr);
  assertEquals(told, ["late"]);
});

Deno.test("an error in the stopped hook of an unwatched actor reaches onUnobservedFailure", async () => {
  const told: unknown[] = [];
  class Sore extends Actor {
    override stopped(): void {
      throw new Error("sore");
    }
  }
  const system = new ActorSystem({ onUnobservedFailure: ({ error }) => told.push(String(error)) });
  system.spawn(() => new Sore());
  await new Promise<void>((resolve) => queueMicrotask(resolve));
  await system.shutdown();
  await undefined;
  assertEquals(told, ["Error: sore"]);
});

Deno.test("an unobserved failure is logged even if the thrown value cannot be converted to a string", async () => {
  const clock = new ManualClock();
  const lines: unknown[] = [];
  const { error: write } = console;
  console.error = (line: unknown) => lines.push(line);
  try {
    await using system = new ActorSystem({ clock });
    system.spawn(() => {
      throw Object.create(null);
    }, { name: "hostile" });
    await clock.settle();
  } finally {
    console.error = write;
  }
  assertEquals(lines.map((text) => `${text}`.split("\n")[0]), ["Actor /hostile ended (failed): (unreadable)"]);
});
