// What a program is told when it meets the commonest trouble in one process.

import { assert, assertEquals, assertMatch, assertRejects, assertStrictEquals, assertThrows } from "@std/assert";
import { ActorSystem, type Addr, LateReply, MailboxClosedError, Rejection, SupervisorStrategy } from "../../mod.ts";
import { Entities, workflow } from "../../src/durable/mod.ts";
import { recordLog } from "../support/recorded_log.ts";
import { act, type Do, hang, Scripted, Stage } from "../support/scripted.ts";

const error = new Error("Down");
const failing = act(() => Promise.reject(error));
const nothing = act(() => {});

Deno.test("a fatal error is logged with advice even if an asker gets it, and is the cause of later errors", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const open = act(() => new LateReply());
  const errors = await Promise.all([open, failing, nothing].map((msg) => assertRejects(() => addr.send(msg), Error)));
  await stage.clock.settle();
  errors.push(await assertRejects(() => addr.send(nothing), MailboxClosedError));
  for (const { cause } of errors) assertStrictEquals(cause, error);
  assertEquals(log.records.map(({ code, error }) => [code, error]), [["actor-ended", error]]);
  assertMatch(log.records[0]!.message, /^Actor \/a ended \(failed\): Error: Down\. .*strategy.*Rejection/);
  assertEquals(stage.unobserved, []);
});

Deno.test("a failed ask is not logged if the actor survives or has a watcher", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const resuming = await stage.spawn("a", {}, { strategy: SupervisorStrategy.resume });
  const watched = await stage.spawn("b");
  await stage.spawn("watcher", { started: (ctx) => ctx.watch(watched), terminated: () => {} });
  await assertRejects(() => watched.send(act(() => Promise.reject(new Rejection("No")))));
  for (const addr of [resuming, watched]) await assertRejects(() => addr.send(failing));
  await stage.clock.settle();
  assertEquals(log.records, []);
});

Deno.test("an actor that runs out of restarts is logged, without the advice to use a strategy", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: SupervisorStrategy.restart(1, 1_000) });
  for (let i = 0; i < 2; i++) await assertRejects(() => addr.send(failing));
  await stage.clock.settle();
  assertMatch(log.records.map(({ message }) => message).join(), /^Actor \/a ended \(\S+\): Error: Down$/);
});

Deno.test("errors after disposal mention `await using`, unless shutdown() was called explicitly", async () => {
  for (const isShutDown of [false, true]) {
    const dropped = Promise.withResolvers<unknown>();
    const system = new ActorSystem({ onUnobservedFailure: ({ error }) => dropped.resolve(error) });
    const spawn = () => system.spawn(() => new Scripted({}));
    const addr = spawn();
    if (isShutDown) await system.shutdown();
    await system[Symbol.asyncDispose]();
    await addr.doSend(nothing);
    const errors = [await assertRejects(() => addr.send(nothing)), await dropped.promise, assertThrows(spawn)];
    for (const error of errors) assertEquals(`${error}`.includes("await using"), !isShutDown, `${error}`);
  }
});

Deno.test("a call to disposed Entities rejects with an error that mentions `await using`", async () => {
  const Jobs = workflow("job", (_: void) => Promise.resolve());
  const entities = await Entities.open();
  entities.host(Jobs);
  await entities[Symbol.asyncDispose]();
  await assertRejects(() => entities.at(Jobs, "a").start(), MailboxClosedError, "await using");
});

Deno.test("a drain logs the pipeToSelf() work that it cancels, and a plain stop does not", async () => {
  for (const drain of [true, false]) {
    using log = recordLog();
    const stage = new Stage();
    const addr = await stage.spawn("a");
    for (let i = 0; i < 5; i++) await addr.send(act((ctx) => ctx.pipeToSelf(ctx.sleep(300), () => nothing)));
    await stage.system.shutdown({ drain });
    await stage.clock.settle();
    assert(log.records.every(({ code, subject }) => code === "pipe-cancelled" && subject === "/a"));
    assertEquals(log.records.reduce((sum, { repeats = 1 }) => sum + repeats, 0), drain ? 5 : 0);
    assertEquals(stage.unobserved, []);
  }
});

Deno.test("a LateReply error with no caller is a failed event, or is logged after shutdown", async () => {
  using log = recordLog();
  const stage = new Stage();
  const events = Array.fromAsync(stage.system.events);
  const addr = await stage.spawn("a");
  const [early, late] = [new LateReply(), new LateReply()];
  for (const reply of [early, late]) await addr.doSend(act(() => reply));
  await stage.clock.settle();
  early.reject(error);
  await stage.system.shutdown();
  late.reject(new Error("Later"));
  await stage.clock.settle();
  assertEquals((await events).filter(({ kind }) => kind === "failed"), [{ kind: "failed", addr, error }]);
  assertEquals(log.records.map(({ message }) => message), ["Actor /a failed: Error: Later"]);
  assertEquals(stage.unobserved, []);
});

Deno.test("an ask that times out names the handler that is ahead of it, and the senders that wait for room", async () => {
  await using stage = new Stage();
  const timeOut = async (addr: Addr<Do>, message = nothing): Promise<string> => {
    const failure = addr.send(message, { timeout: 100 }).catch(({ message }) => message);
    await stage.clock.advance(100);
    return await failure as string;
  };
  const slow = await stage.spawn("slow", {}, { capacity: 1 });
  assertMatch(await timeOut(slow, act(hang)), /a handler has run for 100 ms$/);
  assertMatch(await timeOut(slow), /200 ms\. The running handler is that of "do"$/);
  assertMatch(await timeOut(slow), /"do"\. 1 sender waits for room in its mailbox$/);
  const reader = await stage.spawn("reader", {
    started: (ctx) => void ctx.addStream(ReadableStream.from([1]), { item: hang }),
  });
  assertMatch(await timeOut(reader), /100 ms\. The running handler is a callback of addStream$/);
  assertMatch(
    await timeOut(await stage.spawn("new", { started: hang })),
    /100 ms\. Its started hook has not finished$/,
  );
});
