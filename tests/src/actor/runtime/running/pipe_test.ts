import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { type Context, ContextClosedError, SupervisorStrategy } from "../../../../../mod.ts";
import { act, boom, type Do, Stage } from "../../../../support/scripted.ts";

/** Makes the message that notes a result in the log of the stage. */
const noteIn = (stage: Stage) => (result: unknown) => act(() => stage.log.push(`${result}`));

Deno.test("pipeToSelf() does not block the actor, and delivers the value or error as a message", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { capacity: 1 });
  const note = noteIn(stage);
  await addr.send(act((ctx) => {
    ctx.pipeToSelf(ctx.sleep(10).then(() => "value"), note);
    ctx.pipeToSelf(ctx.sleep(20).then(boom), note, note);
  }));
  await addr.send(note("free"));
  addr.trySend(act((ctx) => ctx.sleep(30).then(() => stage.log.push("busy"))));
  await stage.clock.settle();
  addr.trySend(note("full"));
  await stage.clock.advance(30);
  assertEquals(stage.take(), ["+a", "free", "busy", "full", "value", "Error: boom"]);
});

Deno.test("pipeToSelf() fails the actor on a rejection without onError, or if the mapper returns no message", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: SupervisorStrategy.resume });
  await addr.send(act((ctx) => {
    ctx.pipeToSelf(Promise.resolve(), () => undefined as never);
    ctx.pipeToSelf(Promise.resolve().then(boom), noteIn(stage));
  }));
  await stage.clock.settle();
  assertEquals(stage.unobserved.map(({ error }) => (error as Error).name), ["TypeError", "Error"]);
});

Deno.test("a pipeToSelf() result is dropped after a restart, and reported unless the restart cancelled it", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: SupervisorStrategy.restart(1, 1_000) });
  const note = noteIn(stage);
  const late = Promise.withResolvers<string>();
  let old!: Context<Do>;
  await assertRejects(() =>
    addr.send(act(async (ctx) => {
      old = ctx;
      ctx.pipeToSelf(Promise.resolve("queued"), note);
      ctx.pipeToSelf(late.promise, note);
      ctx.pipeToSelf(ctx.sleep(1_000), note, note);
      await Promise.resolve().then().then(boom);
    }))
  );
  await stage.clock.settle();
  late.resolve("late");
  await stage.clock.settle();
  await stage.clock.settle();
  assertEquals(stage.take(), ["+a", "-a", "+a"]);
  assertEquals(stage.unobserved.map(({ dropped }) => dropped), [
    { count: 1, reason: "stopped" },
    { count: 1, reason: "abandoned" },
  ]);
  assertThrows(() => old.pipeToSelf(late.promise, note), ContextClosedError);
});

Deno.test("a pending pipeToSelf() suspends idleTimeout, and its result resets it", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { idleTimeout: 100 });
  await addr.send(act((ctx) => ctx.pipeToSelf(ctx.sleep(250), noteIn(stage))));
  await stage.clock.advance(349);
  assertEquals(addr.isAlive, true);
  await stage.clock.advance(1);
  assertEquals(addr.isAlive, false);
});
