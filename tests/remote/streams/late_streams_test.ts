import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ask, type ContextOf, LateReply, MethodActor, pool, replyStream } from "../../../mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { serve, Source } from "../stage.ts";
import "../../support/dirty_buffers.ts";

test("a plain stream in a late reply is logged once for each method, and is left untouched", async () => {
  using log = recordLog();
  const source = new Source((n) => n);
  const { stream } = source;
  let getterCalls = 0;
  class Slow extends MethodActor {
    bare(_: object, ctx: ContextOf<Slow>): Promise<unknown> {
      return ctx.sleep(200).then(() => stream);
    }
    pooled(_: object, ctx: ContextOf<Slow>): Promise<unknown> {
      return ctx.sleep(200).then(() => ({ stream }));
    }
    deferred(_: object, ctx: ContextOf<Slow>): LateReply<unknown> {
      const reply = new LateReply<unknown>();
      ctx.sleep(200).then(() => reply.resolve(stream));
      return reply;
    }
    async harmless(_: object, ctx: ContextOf<Slow>): Promise<unknown> {
      await ctx.sleep(200);
      const locked = new ReadableStream();
      locked.getReader();
      return {
        locked,
        lazy: replyStream(ctx, () => []),
        get size() {
          return ++getterCalls;
        },
      };
    }
  }
  const methods = ["bare", "pooled", "deferred", "harmless"] as const;
  const Slows = protocol(Slow, methods);
  const { sim, system, server, client } = await serve(() => new Slow(), Slows);
  server.register("pool", pool([system.spawn(() => new Slow())]), Slows);
  for (const method of [...methods, ...methods]) {
    const slow = ask(client.remoteAddr(method === "pooled" ? "pool" : "main", Slows));
    await assertRejects(() => sim.run(slow[method]({}, { timeout: 100 })));
    await sim.advance(500);
  }
  assertEquals(
    log.records.map(({ code, subject }) => `${code} ${subject}`),
    ["late-stream bare", "late-stream pooled", "late-stream deferred"],
  );
  assertStringIncludes(log.records[0]!.message, "replyStream()");
  assertEquals({ getterCalls, isTouched: stream.locked || source.isCancelled }, { getterCalls: 0, isTouched: false });
});
