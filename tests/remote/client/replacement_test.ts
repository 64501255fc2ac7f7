import { assertAlmostEquals, assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, type AddrOf, ask, type ContextOf, MethodActor, replyStream, tell } from "../../../mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { recordAll } from "../../support/record.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { drain } from "../stage.ts";
import "../../support/dirty_buffers.ts";

class Chat extends MethodActor {
  readonly notes: string[] = [];
  answer({ seconds }: { seconds: number }, ctx: ContextOf<Chat>): ReadableStream<number> {
    return replyStream(ctx, async function* () {
      for (let n = 0; n < seconds; n++) yield await ctx.sleep(1_000).then(() => n);
    });
  }
  async note({ text, afterMs = 0 }: { text: string; afterMs?: number }, ctx: ContextOf<Chat>): Promise<void> {
    await ctx.sleep(afterMs);
    this.notes.push(text);
  }
  job({ ms }: { ms: number }, ctx: ContextOf<Chat>): AddrOf<Chat> {
    return ctx.spawnChild(() => new Chat(), { idleTimeout: ms });
  }
}
const Chats = protocol(Chat, ["answer", "note", "job"]);

/** Keeps the streams that a test does not read, because a client cancels one that is garbage collected. */
const streams: ReadableStream[] = [];

/** A client with an answer of 20 s from a server that `replace` shuts down. */
async function answering() {
  const sim = new Simulation({ seed: 1 });
  const there = await sim.start("server", (process) => process);
  async function deploy() {
    const actor = new Chat();
    const server = await sim.run(RemoteServer.bind(there.addr, there));
    server.register("chat", new ActorSystem(there).spawn(() => actor), Chats);
    server.expose(Chat, Chats);
    return { server, notes: actor.notes };
  }
  const old = await deploy();
  const client = await sim.start("client", (process) => RemoteClient.connect(there.addr, process));
  const chat = client.remoteAddr("chat", Chats);
  const stream = await sim.run(ask(chat).answer({ seconds: 20 }));
  streams.push(stream);
  const shutDown = () => old.server.shutdown({ timeout: 60_000 });
  async function replace() {
    shutDown();
    await sim.advance(50);
    return await deploy();
  }
  return { sim, old, client, chat, stream, deploy, shutDown, replace };
}

test("a client asks the replacement of its server while the old connection finishes a stream", async () => {
  const { sim, client, chat, stream, replace } = await answering();
  const events = recordAll(client.events);
  const { notes } = await replace();
  await sim.run(ask(chat).note({ text: "during" }));
  assertEquals(await sim.run(drain(stream)), { chunks: [...Array(20).keys()] });
  await sim.advance(1_000);
  await sim.run(ask(chat).note({ text: "after" }));
  assertEquals(
    { notes, isConnected: client.isConnected, events: events.map(({ kind }) => kind) },
    { notes: ["during", "after"], isConnected: true, events: ["closing", "disconnected", "connected"] },
  );
});

test("a message to a replacement does not overtake an ask that the old server still handles", async () => {
  const { sim, old, chat, replace } = await answering();
  const first = ask(chat).note({ text: "first", afterMs: 2_500 });
  await sim.advance(50);
  await replace();
  await sim.run(ask(chat).note({ text: "second" }));
  assertEquals(old.notes, ["first"]);
  await first;
});

test("a tell waits for a replacement that comes later than outageTimeout, while a stream is open", async () => {
  const { sim, chat, deploy, shutDown } = await answering();
  shutDown();
  await sim.advance(50);
  const told = tell(chat).note({ text: "early" });
  await sim.advance(15_000);
  const { notes } = await deploy();
  await sim.advance(2_000);
  assertEquals({ result: await sim.run(told), notes }, { result: "sent", notes: ["early"] });
});

test("a tell waits for the rollback of a failed replacement, while the old stream is open", async () => {
  const { sim, chat, stream, deploy, replace } = await answering();
  const { server } = await replace();
  await sim.advance(2_000);
  await sim.run(server.shutdown());
  const told = tell(chat).note({ text: "early" });
  await sim.advance(10_000);
  const { notes } = await deploy();
  await sim.run(drain(stream));
  await sim.advance(30_000);
  await sim.run(ask(chat).note({ text: "late" }));
  assertEquals({ result: await told, notes }, { result: "sent", notes: ["early", "late"] });
});

test("a tell reaches a rollback that starts when the old server has ended", async () => {
  for (const afterMs of [500, 1_000, 1_500, 2_000]) {
    const { sim, chat, stream, deploy, replace } = await answering();
    const drained = drain(stream);
    const { server } = await replace();
    await sim.advance(2_000);
    await sim.run(server.shutdown());
    const told = tell(chat).note({ text: "early" });
    await sim.run(drained);
    await sim.advance(afterMs);
    await deploy();
    assertEquals(await sim.run(told, 2_000), "sent");
  }
});

test("without a rollback, a failed replacement's actors are down in time, and tells fail after the stream", async () => {
  using _ = recordLog();
  const { sim, chat, stream, replace } = await answering();
  drain(stream);
  const { server } = await replace();
  const { closed } = await sim.run(ask(chat).job({ ms: 60_000 }));
  await sim.run(server.shutdown());
  const told = tell(chat).note({ text: "lost" });
  assertEquals((await sim.run(closed, 6_000)).reason, "node-down");
  assertEquals(await sim.run(told, 30_000), "closed");
});

test("close() ends promptly at each moment of the handshake with a replacement", async () => {
  for (let afterMs = 1_000; afterMs < 1_400; afterMs += 50) {
    const { sim, client, stream, replace } = await answering();
    sim.setDelay([50, 50]);
    drain(stream);
    await replace();
    await sim.advance(afterMs);
    const since = sim.now;
    await sim.run(client.close());
    assertAlmostEquals(sim.now - since, 5_000, 200);
  }
});

test("a replaced server reports the ends of its actors until its connection ends", async () => {
  const { sim, chat, stream, replace } = await answering();
  const job = (ms: number) => sim.run(ask(chat).job({ ms }));
  const early = (await job(10_000)).closed;
  const survivor = (await job(100_000)).closed;
  const watchedLate = await job(10_000);
  await replace();
  await sim.advance(3_000);
  const ofReplacement = (await job(30_000)).closed;
  const ends = Promise.all([early, watchedLate.closed, survivor, ofReplacement]);
  await assertRejects(() => sim.run(ask(watchedLate).note({ text: "too late" })));
  await sim.run(drain(stream));
  assertEquals((await sim.run(ends)).map(({ reason }) => reason), ["stopped", "stopped", "node-down", "stopped"]);
});

test("close() gives the streams of a replaced server their grace period, unless they have no reader", async () => {
  for (const { isRead, expectedMs } of [{ isRead: true, expectedMs: 5_000 }, { isRead: false, expectedMs: 0 }]) {
    const { sim, client, stream, replace } = await answering();
    if (isRead) drain(stream);
    await replace();
    await sim.advance(3_000);
    const since = sim.now;
    await sim.run(client.close());
    assertAlmostEquals(sim.now - since, expectedMs, 100);
  }
});
