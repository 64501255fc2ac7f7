import { assertEquals, assertRejects } from "@std/assert";
import { ask, type ContextOf, MethodActor, pool } from "../../../mod.ts";
import { protocol, ReplyLostError } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { drain, serve, Source } from "../stage.ts";
import "../../support/dirty_buffers.ts";

async function stage() {
  const sources: Source<number>[] = [];
  function open(chunk: (n: number) => number | Promise<number> = (n) => n, count = Infinity): ReadableStream<number> {
    sources.push(new Source(chunk, count));
    return sources.at(-1)!.stream;
  }
  class Files extends MethodActor {
    async slow(_: object, ctx: ContextOf<Files>): Promise<{ stream: ReadableStream<number> }> {
      await ctx.sleep(200);
      return { stream: open() };
    }
    quiet(): Map<string, ReadableStream<number>> {
      return new Map([["news", open(() => new Promise(() => {}))]]);
    }
    short(): ReadableStream<number> {
      return open(undefined, 3);
    }
    unsendable(): unknown {
      return { before: new Set([open()]), bad: () => {}, after: open() };
    }
  }
  const Api = protocol(Files, ["slow", "quiet", "short", "unsendable"]);
  const { sim, system, server, client } = await serve(() => new Files(), Api);
  server.register("pool", pool([system.spawn(() => new Files())]), Api);
  const cancelled = () => sources.map(({ isCancelled }) => isCancelled);
  return { sim, at: (name = "main") => client.remoteAddr(name, Api), cancelled, stop: new AbortController() };
}

test("the stream in a reply is cancelled if its remote ask has timed out, also behind a pool", async () => {
  const { sim, at, cancelled } = await stage();
  for (const name of ["main", "pool"]) await assertRejects(() => sim.run(ask(at(name)).slow({}, { timeout: 100 })));
  await sim.advance(500);
  assertEquals(cancelled(), [true, true]);
});

test("the streams of a reply that cannot be encoded are cancelled", async () => {
  const { sim, at, cancelled } = await stage();
  await assertRejects(() => sim.run(ask(at()).unsendable()), ReplyLostError);
  assertEquals(cancelled(), [true, true]);
});

test("the signal of a remote ask fails a read that waits, and cancels the source", async () => {
  const { sim, at, cancelled, stop } = await stage();
  const streams = await sim.run(ask(at()).quiet({}, { signal: stop.signal }));
  const read = drain(streams.get("news")!);
  await sim.advance(100);
  stop.abort(new Error("Enough"));
  await sim.advance(100);
  assertEquals({ ...await read, cancelled: cancelled() }, { chunks: [], error: stop.signal.reason, cancelled: [true] });
});

test("the signal of a remote ask fails a stream that has arrived whole, instead of cutting it short", async () => {
  const { sim, at, stop } = await stage();
  const stream = await sim.run(ask(at()).short({}, { signal: stop.signal }));
  await sim.advance(100);
  stop.abort(new Error("Enough"));
  assertEquals(await drain(stream), { chunks: [], error: stop.signal.reason });
});
