import { assertEquals, assertRejects } from "@std/assert";
import { type Context, LateReply, MailboxClosedError, SupervisorStrategy, whenIdle } from "../../../mod.ts";
import { act, boom, type Do, Stage } from "../../support/scripted.ts";

Deno.test("idleTimeout stops an idle actor, counting from the end of its last message", async () => {
  await using stage = new Stage();
  const { clock } = stage;
  const addr = await stage.spawn("a", {}, { idleTimeout: 100 });
  await clock.advance(90);
  addr.doSend(act((ctx) => ctx.sleep(250))); // busy until 340
  await clock.advance(349);
  assertEquals([clock.now(), addr.isAlive], [439, true]);
  await clock.advance(1);
  assertEquals([addr.isAlive, (await addr.closed).reason, stage.take()], [false, "stopped", ["+a", "-a"]]);
  assertEquals([await addr.doSend(act(boom)), addr.trySend(act(boom))], ["closed", "closed"]);
  await assertRejects(() => addr.send(act(boom)), MailboxClosedError);
});

Deno.test("idleTimeout ignores timer ticks, but stream items and a pending LateReply keep the actor alive", async () => {
  await using stage = new Stage();
  const { clock } = stage;
  const beating = await stage.spawn("beating", {}, { idleTimeout: 100 });
  let beats = 0;
  await beating.send(act((ctx) => void ctx.runInterval(30, act(() => beats++))));
  await clock.advance(1_000);
  assertEquals([beating.isAlive, beats], [false, 3]);

  const reading = await stage.spawn("reading", {}, { idleTimeout: 100 });
  let controller!: ReadableStreamDefaultController<number>;
  const stream = new ReadableStream<number>({ start: (given) => void (controller = given) });
  await reading.send(act((ctx) => void ctx.addStream(stream, { item: () => {} })));
  for (let i = 0; i < 5; i++) {
    await clock.advance(60);
    controller.enqueue(i);
    await clock.settle();
  }
  assertEquals(reading.isAlive, true);
  await clock.advance(100);
  assertEquals(reading.isAlive, false);

  const owing = await stage.spawn("owing", {}, { idleTimeout: 100 });
  const reply = new LateReply<unknown>();
  const answer = owing.send(act(() => reply), { timeout: 1_000 });
  await clock.advance(500);
  assertEquals(owing.isAlive, true);
  reply.resolve("at last");
  assertEquals(await answer, "at last");
  await clock.advance(100);
  assertEquals(owing.isAlive, false);
});

Deno.test("idleTimeout stops an actor as soon as the tick of an interval that outlasts the timeout has ended", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { idleTimeout: 100 });
  await addr.send(act((ctx) => void ctx.runInterval(40, act((ctx) => ctx.sleep(30)))));
  await stage.clock.advance(115);
  assertEquals(addr.isAlive, false);
});

Deno.test("idleTimeout waits for a chain of runLater, but not for a cancelled one", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { idleTimeout: 100 });
  let pages = 0;
  const next: Do = act((ctx) => void (++pages < 3 && ctx.runLater(250, next)));
  await addr.send(act((ctx) => ctx.runLater(10_000, next).cancel()));
  await addr.send(next);
  await stage.clock.advance(501);
  assertEquals({ pages, isAlive: addr.isAlive }, { pages: 3, isAlive: false });
});

Deno.test("a pending runLater delays neither whenIdle() nor a drain", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { idleTimeout: 100 });
  await addr.send(act((ctx) => void ctx.runLater(10_000, act(boom))));
  assertEquals(await whenIdle(addr), true);
  await stage.system.shutdown({ drain: true });
  assertEquals({ now: stage.clock.now(), isAlive: addr.isAlive }, { now: 0, isAlive: false });
});

Deno.test("idleTimeout does not stop an actor during its restart backoff, and leaks no timer", async () => {
  await using stage = new Stage();
  const { clock } = stage;
  const strategy = SupervisorStrategy.restart(1, 1_000, { backoff: 300 });
  const addr = await stage.spawn("a", {}, { idleTimeout: 100, strategy });
  addr.doSend(act(boom));
  await clock.advance(350);
  assertEquals([addr.isAlive, stage.take()], [true, ["+a", "-a", "+a"]]);
  await clock.advance(100);
  assertEquals(addr.isAlive, false);
  const stopped = await stage.spawn("b", {}, { idleTimeout: 100 });
  await stage.system.stop(stopped);
  const before = clock.now();
  await clock.runUntilIdle();
  assertEquals(clock.now(), before);
});

Deno.test("no tell is lost when an actor stops on idleTimeout and is respawned under the same name", async () => {
  await using stage = new Stage();
  const { clock, system } = stage;
  let handled = 0;
  let made = 0;
  let addr = await stage.spawn("entity", {}, { idleTimeout: 10 });
  const send = async (): Promise<void> => {
    const note = (_: Context<Do>) => void handled++;
    if (await addr.doSend(act(note)) === "sent") return;
    await addr.closed;
    if (system.actors.length === 0) {
      made++;
      addr = await stage.spawn("entity", {}, { idleTimeout: 10 });
    }
    return send();
  };
  for (let i = 0; i < 500; i++) {
    const sent = send();
    await clock.advance(i % 12);
    await sent;
  }
  await clock.settle();
  assertEquals([handled, made > 50], [500, true]);
});
