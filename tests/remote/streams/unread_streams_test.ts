import { assertEquals, assertLess } from "@std/assert";
import { ask, MethodActor } from "../../../mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { drain, serve, Source } from "../stage.ts";
import "../../support/dirty_buffers.ts";

/** Opens `count` streams of a server whose `sendBytesMax` is 1 MB, and reads none. */
async function unread(count: number, open: (sleep: (ms: number) => Promise<void>, n: number) => Source<unknown>) {
  const sources: Source<unknown>[] = [];
  class Files extends MethodActor {
    sleep!: (ms: number) => Promise<void>;
    get(): ReadableStream<unknown> {
      sources.push(open(this.sleep, sources.length));
      return sources.at(-1)!.stream;
    }
    subscribe(): ReadableStream<unknown> {
      return this.get();
    }
  }
  const Api = protocol(Files, ["get", "subscribe"]);
  const create = (sleep: Files["sleep"]) => Object.assign(new Files(), { sleep });
  const { sim, client } = await serve(create, Api, { bind: { sendBytesMax: 1_000_000 } });
  const files = ask(client.remoteAddr("main", Api));
  const streams = await sim.run(Promise.all(Array.from({ length: count }, () => files.get())));
  await sim.advance(1_000);
  return { sim, files, streams, started: () => sources.filter(({ pulled }) => pulled > 0).length };
}

const CHUNK = new Uint8Array(300_000);

test("a server starts only a few downloads that have no reader, and any other once it is read", async () => {
  const { sim, streams, started } = await unread(40, (sleep) => new Source(() => sleep(50).then(() => CHUNK), 2));
  assertLess(started(), 9);
  for (const stream of streams.toReversed()) assertEquals((await sim.run(drain(stream))).chunks.length, 2);
});

test("small streams that have no reader are all sent", async () => {
  const { started } = await unread(40, () => new Source((n) => n, 2));
  assertEquals(started(), 40);
});

test("a cancelled download makes room for one that has no reader", async () => {
  const { sim, streams, started } = await unread(40, () => new Source(() => CHUNK));
  const before = started();
  await sim.run(Promise.all(streams.slice(0, before).map((stream) => stream.cancel())));
  await sim.advance(1_000);
  assertEquals(started(), 2 * before);
});

test("quiet subscriptions hold up no stream that is read, and none at all once they have readers", async () => {
  const { sim, streams, started } = await unread(
    12,
    (_, n) => new Source(() => n < 10 ? new Promise(() => {}) : "news", 1),
  );
  assertEquals(await sim.run(drain(streams[11]!)), { chunks: ["news"] });
  for (const stream of streams.slice(0, 10)) drain(stream);
  await sim.advance(1_000);
  assertEquals(started(), 12);
});

test("one small chunk starts all subscriptions that have no reader, so that a burst overflows none", async () => {
  const { started } = await unread(
    40,
    (sleep, n) => new Source(() => n === 0 ? sleep(500).then(() => "news") : new Promise(() => {}), 1),
  );
  assertEquals(started(), 40);
});

test("unread downloads hold back no subscription, and its small items start no further download", async () => {
  const { sim, files, started } = await unread(40, (_, n) => new Source(() => n < 40 ? CHUNK : "news", 2));
  const downloads = started();
  await sim.run(Promise.all(Array.from({ length: 100 }, () => files.subscribe())));
  await sim.advance(1_000);
  assertEquals(started(), downloads + 100);
});
