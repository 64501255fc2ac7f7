// A drain waits for the background work that a long backlog begins, and not for what was endless from the start.

import { assertEquals } from "@std/assert";
import { type Context, LateReply, replyStream } from "../../../mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { act, type Do, hang, Scripted, Stage } from "../../support/scripted.ts";

/** Advances the time, and returns after how many milliseconds a stop has ended. */
async function durationOf({ clock }: Stage, stop: Promise<void>): Promise<number> {
  const start = clock.now();
  const ended = stop.then(() => clock.now() - start);
  await clock.advance(60_000);
  return await ended;
}

const BACKGROUND: Record<string, (ctx: Context<Do>, done: () => void) => unknown> = {
  "pipes": (ctx, done) => ctx.pipeToSelf(ctx.sleep(1_000), () => act(done)),
  "late replies": (ctx, done) => {
    const reply = new LateReply<void>();
    ctx.sleep(1_000).then(() => reply.resolve(done()), (error) => reply.reject(error));
    return reply;
  },
  "reply streams": (ctx, done) =>
    replyStream(ctx, async function* () {
      yield await ctx.sleep(1_000).then(done);
    }),
};

for (const [name, begin] of Object.entries(BACKGROUND)) {
  test(`a shutdown waits for the short ${name} of a backlog that outlasts the half, beside an endless pipe`, async () => {
    using _log = recordLog();
    await using stage = new Stage();
    const addr = await stage.spawn("a", { started: (ctx) => ctx.pipeToSelf(hang(), () => act(() => {})) });
    let count = 0;
    const job = act((ctx) => ctx.sleep(100).then(() => begin(ctx, () => void count++)));
    for (let n = 0; n < 55; n++) {
      addr.send(job, { timeout: Infinity }).then((reply) =>
        reply instanceof ReadableStream ? Array.fromAsync(reply) : []
      );
    }
    const ms = await durationOf(stage, stage.system.shutdown());
    assertEquals({ count, ms }, { count: 55, ms: 6_500 });
  });
}

test("an endless chain of pipes does not prolong a shutdown beyond the backlog of another actor", async () => {
  using _log = recordLog();
  await using stage = new Stage();
  const poll: Do = act((ctx) => ctx.pipeToSelf(ctx.sleep(300), () => poll));
  (await stage.spawn("poller")).trySend(poll);
  const busy = await stage.spawn("busy");
  for (let n = 0; n < 55; n++) busy.trySend(act((ctx) => ctx.sleep(100)));
  assertEquals(await durationOf(stage, stage.system.shutdown()), 5_500);
});

for (const via of ["a pipe", "a slower child"]) {
  test(`a drain without a timeout finishes what a long backlog passes on through ${via}`, async () => {
    using _log = recordLog();
    await using stage = new Stage();
    let count = 0;
    const done = act(() => count++);
    let pass!: () => unknown;
    const addr = await stage.spawn("a", {
      started(ctx) {
        const child = ctx.spawnChild(() => new Scripted());
        const job = act((own) => own.sleep(150).then(() => ctx.address.doSend(done)));
        pass = via === "a pipe" ? () => ctx.pipeToSelf(ctx.sleep(500), () => done) : () => child.doSend(job);
      },
    });
    for (let n = 0; n < 200; n++) addr.trySend(act((ctx) => ctx.sleep(100).then(pass)));
    await durationOf(stage, stage.system.stop(addr, { drain: true }));
    assertEquals(count, 200);
  });
}
