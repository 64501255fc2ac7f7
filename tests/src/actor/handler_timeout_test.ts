import { assertEquals, assertInstanceOf, assertRejects, assertStringIncludes } from "@std/assert";
import {
  ActorFailedError,
  ActorSystem,
  type Context,
  HandlerTimeoutError,
  LateReply,
  SupervisorStrategy,
} from "../../../mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { act, boom, type Do, hang, type Script, Scripted, Stage } from "../../support/scripted.ts";

/** What heeds the signal of its actor, as `fetch` does. */
const heeding = ({ signal }: Context<Do>) =>
  new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

Deno.test("handlerTimeout fails a handler that does not settle and rejects its ask immediately", async () => {
  await using stage = new Stage();
  const { clock, unobserved } = stage;
  const addr = await stage.spawn("a", {}, { handlerTimeout: 100 });
  assertEquals(await addr.send(act(() => "quick")), "quick");
  const asked = assertRejects(() => addr.send(act(heeding)), ActorFailedError);
  await clock.advance(99);
  assertEquals(addr.isAlive, true);
  await clock.advance(1);
  const { cause } = await asked;
  assertInstanceOf(cause, HandlerTimeoutError);
  assertEquals([cause.target, cause.messageType, cause.timeoutMs], ["/a", "do", 100]);
  // The handler has heeded the signal, so `stopped` has run.
  assertEquals([(await addr.closed).reason, stage.take(), unobserved], ["failed", ["+a", "-a"], []]);
});

Deno.test("a restart after handlerTimeout waits for the handler for at most stopTimeout", async () => {
  await using stage = new Stage();
  const { clock } = stage;
  const strategy = SupervisorStrategy.restart(5, 10_000);
  const addr = await stage.spawn("a", {}, { handlerTimeout: 100, stopTimeout: 50, strategy });
  addr.doSend(act(hang));
  const next = addr.send(act(() => clock.now()));
  await clock.advance(149);
  assertEquals(stage.take(), ["+a"]);
  await clock.advance(1);
  assertEquals(await next, 150);
  // `stopped` is skipped: the handler may still use what it closes.
  assertEquals(stage.take(), ["+a"]);
  addr.doSend(act(heeding));
  const after = addr.send(act(() => clock.now()));
  await clock.advance(100);
  assertEquals([await after, stage.take()], [250, ["-a", "+a"]]);
  assertEquals(stage.unobserved.map(({ error }) => (error as Error).name), Array(2).fill("HandlerTimeoutError"));
});

Deno.test("handlerTimeout ends an actor whose hook, handler or stream callback hangs, even under resume", async () => {
  await using stage = new Stage();
  const { clock } = stage;
  const options = { handlerTimeout: 100, stopTimeout: 0, strategy: SupervisorStrategy.resume };
  const starting = await stage.spawn("starting", { started: hang }, options);
  const reading = await stage.spawn("reading", {
    started: (ctx) => void ctx.addStream(ReadableStream.from([1]), { item: hang }),
  }, options);
  const handling = await stage.spawn("handling", {}, options);
  handling.doSend(act(hang));
  const failing = await stage.spawn("failing", {}, options);
  failing.doSend(act(boom));
  await clock.advance(100);
  for (const addr of [starting, reading, handling]) {
    const { reason, error } = await addr.closed;
    assertEquals([reason, (error as Error).name], ["failed", "HandlerTimeoutError"]);
  }
  // One that has failed in time goes on as ever.
  assertEquals(await failing.send(act(() => "well")), "well");
});

Deno.test("an error thrown after handlerTimeout is reported and does not settle the ask again", async () => {
  await using stage = new Stage();
  const { clock, unobserved } = stage;
  const addr = await stage.spawn("a", {}, { handlerTimeout: 100, stopTimeout: 1_000 });
  const asked = assertRejects(
    () => addr.send(act(() => clockSleep(150).then(boom)), { timeout: 500 }),
    ActorFailedError,
  );
  const clockSleep = (ms: number) => new Promise<void>((resolve) => void clock.schedule(ms, resolve));
  await clock.advance(150);
  await asked;
  assertEquals([(await addr.closed).reason, stage.take()], ["failed", ["+a", "-a"]]);
  assertEquals(unobserved.map(({ error, isFatal }) => [`${error}`, isFatal]), [["Error: boom", false]]);
});

Deno.test("the error of a late reply is reported even if its handler had timed out or was abandoned", async () => {
  for (const options of [{ handlerTimeout: 10 }, { handlerTimeout: 10, stopTimeout: 10 }]) {
    await using stage = new Stage();
    const { clock, unobserved } = stage;
    const reply = new LateReply();
    const addr = await stage.spawn("a", {}, options);
    addr.trySend(act(() => new Promise((resolve) => clock.schedule(100, () => resolve(reply)))));
    await clock.advance(200);
    const before = unobserved.length;
    reply.reject(new Error("Too late"));
    await clock.settle();
    assertEquals(unobserved.length, before + 1);
  }
});

Deno.test("the error of a hook or a stream's callback that takes too long says which one it is", async () => {
  const scripts: Record<string, Script> = {
    "the started hook": { started: hang },
    "the stopped hook": { stopped: hang },
    "the terminated hook": {
      started: (ctx) => void ctx.spawnChild(() => new Scripted({ started: (ctx) => ctx.stop() })),
      terminated: hang,
    },
    "a callback of addStream": { started: (ctx) => void ctx.addStream(ReadableStream.from([1]), { item: hang }) },
  };
  for (const [code, script] of Object.entries(scripts)) {
    for (const handlerTimeout of [Infinity, 100]) {
      await using stage = new Stage();
      const addr = await stage.spawn("a", script, { handlerTimeout });
      await stage.clock.advance(1_000);
      await Promise.all([stage.system.stop(addr), stage.clock.runUntilIdle()]);
      const error = stage.unobserved[0]!.error as HandlerTimeoutError;
      for (const text of [error.message, error.stack!]) assertStringIncludes(text, `. That handler is ${code}`);
      assertEquals(error.messageType, "(hook or stream)");
    }
  }
});

const { resume } = SupervisorStrategy;

Deno.test("with resume, a handlerTimeout aborts only the late handler, and the actor goes on", async () => {
  await using stage = new Stage();
  const signals: AbortSignal[] = [];
  const keep = act(({ signal }) => signals.push(signal));
  const options = { strategy: resume, handlerTimeout: 100, stopTimeout: 200 };
  const addr = await stage.spawn("a", { started: ({ signal }) => signals.push(signal) }, options);
  await addr.send(keep);
  const late = act((ctx) => (signals.push(ctx.signal), ctx.sleep(1_000)));
  const asked = assertRejects(() => addr.send(late), ActorFailedError);
  await stage.clock.advance(1_000);
  await asked;
  await addr.send(keep);
  assertEquals(signals.map(({ aborted }) => aborted), [false, false, true, false]);
  // The time that the late handler had for its end is no limit for later ones.
  const next = addr.send(act((ctx) => ctx.sleep(50).then(() => "done")));
  await stage.clock.advance(50);
  assertEquals([await next, stage.unobserved], ["done", []]);
  await stage.system.stop(addr);
  assertEquals(signals.map(({ aborted }) => aborted), [true, true, true, true]);
});

Deno.test("with resume and a handlerTimeout, a later turn can remove an abort listener, or add it again", async () => {
  await using stage = new Stage();
  const heard: string[] = [];
  const [kept, removed] = [() => heard.push("kept"), () => heard.push("removed")];
  const addr = await stage.spawn("a", {}, { strategy: resume, handlerTimeout: 100 });
  for (const listener of [kept, removed, kept]) {
    await addr.send(act(({ signal }) => signal.addEventListener("abort", listener)));
  }
  await addr.send(act(({ signal }) => signal.removeEventListener("abort", removed)));
  await stage.system.stop(addr);
  assertEquals(heard, ["kept"]);
});

Deno.test("with resume, a late handler that never settles ends the actor, so that no two handlers overlap", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: resume, handlerTimeout: 100 });
  addr.trySend(act(hang));
  await stage.clock.advance(5_100);
  assertEquals((await addr.closed).reason, "failed");
});

Deno.test("the log says that an abandoned handler's error is late, and not so of an ordinary failure", async () => {
  for (const { ms, isLate } of [{ ms: 5, isLate: false }, { ms: 100, isLate: true }]) {
    using log = recordLog();
    const clock = new ManualClock();
    await using system = new ActorSystem({ clock });
    const addr = system.spawn(() => new Scripted({}), { handlerTimeout: 10, stopTimeout: 10 });
    const error = new Error("The socket is closed");
    addr.trySend(act(() => new Promise((_, reject) => clock.schedule(ms, () => reject(error)))));
    await clock.advance(200);
    const { message } = log.records.find((record) => record.error === error)!;
    assertEquals(message.includes("late error of a handler or hook that was abandoned"), isLate);
  }
});
