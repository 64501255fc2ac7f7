import { assert, assertEquals, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { CancelledError } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { type Code, live, newWorld, outcomeOf } from "../jobs.ts";

const refuse = (): never => {
  throw new Rejection("No");
};

// ------------------------------------------------------------------------------------------------------------ cancel

function locking(world: string[], work: (ctx: Parameters<Code>[1]) => Promise<unknown>): Code {
  return async (_, ctx) => {
    await ctx.step("lock", () => void world.push("lock"), { undo: () => world.push("undo") });
    try {
      await work(ctx);
    } catch (error) {
      assert(error instanceof CancelledError && !(error instanceof Rejection));
      throw new Error("Wrapped", { cause: error });
    } finally {
      await ctx.shield(async () => {
        await ctx.step("save", () => void world.push("save"));
        await ctx.step("unlock", () => void world.push("unlock"));
      });
    }
  };
}

test("cancel() runs finally, also in the next process, before the steps are undone", async () => {
  const works: Parameters<typeof locking>[1][] = [({ sleep }) => sleep(1e9), ({ receive }) => receive("note")];
  for (const work of works) {
    const [effects, world] = [[] as string[], newWorld()];
    await live(locking(effects, work), (job, clock) => job.start(1).then(() => clock.settle()), world);
    await live(locking(effects, work), async (job) => {
      assertEquals([await job.cancel("Stop"), await job.cancel("Twice")], [true, true]);
      await assertRejects(() => job.result(), Rejection, "Stop");
    }, world);
    assertEquals(effects, ["lock", "save", "unlock", "undo"]);
  }
});

test("an uncaught Rejection runs the finally blocks of the workflow's other branches", async () => {
  const effects: string[] = [];
  const other = locking(effects, ({ sleep }) => sleep(1e9));
  const code: Code = (_, ctx) => Promise.all([other(_, ctx), ctx.sleep(1).then(() => ctx.step("a", refuse))]);
  assertEquals(await outcomeOf(code, () => effects.length = 0), "undone: No");
  assertEquals(effects, ["lock", "save", "unlock", "undo"]);
});

test("a bug in finally holds the workflow, and a second cancel goes on without the code", async () => {
  await live((_, { sleep }) => sleep(1e9).finally(() => JSON.parse("null").field), async (job, clock) => {
    await job.start(1);
    for (const kind of ["held", "undone"]) {
      await clock.settle();
      await job.cancel();
      await clock.settle();
      assertEquals((await job.status()).kind, kind);
    }
  });
});
