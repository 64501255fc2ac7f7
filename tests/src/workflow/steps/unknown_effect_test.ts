// An irreversible step that has used up its tries holds its workflow, if its failure could undo a step.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import type { WorkflowOptions } from "../../../../src/durable/mod.ts";
import { holdCauseOf } from "../../../../src/entities/spi.ts";
import type { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, type Job, Jobs, live, newWorld } from "../jobs.ts";

const HOUR = 3_600_000;
const IRREVERSIBLE = { irreversible: true } as const;

type Context = Parameters<Code>[1];

/** An order whose carrier fails until `isUp` is set. */
class Shop {
  attempts = 0;
  refunds = 0;
  isUp = false;

  charge({ step }: Context): Promise<void> {
    return step("charge", () => {}, { undo: () => void this.refunds++ });
  }

  ship({ step }: Context, tries = 2): Promise<string> {
    return step("ship", () => {
      this.attempts++;
      if (!this.isUp) throw new Error("502");
      return "parcel";
    }, { irreversible: true, tries });
  }

  order(tries?: number): Code {
    return (_, ctx) => this.charge(ctx).then(() => this.ship(ctx, tries));
  }

  async stateOf(job: Job, clock: ManualClock): Promise<{ kind: string; attempts: number; refunds: number }> {
    await clock.advance(HOUR);
    return { kind: (await job.status()).kind, attempts: this.attempts, refunds: this.refunds };
  }
}

const HELD = { kind: "held", attempts: 2, refunds: 0 };

test("a step that may have shipped stays held through a cancel, a timeout, a replacement and a restart", async () => {
  const shop = new Shop();
  const options: WorkflowOptions<unknown, unknown, never> = { timeout: HOUR / 2, rerun: "replace" };
  const world = { ...newWorld(), options: options as never };
  await live(shop.order(), async (job, clock) => {
    await job.start(1);
    assertEquals(await shop.stateOf(job, clock), HELD);
    assertEquals(await job.cancel(), false);
    await job.start(2);
    assertEquals(await shop.stateOf(job, clock), HELD);
  }, world);
  await live(shop.order(), async (job, clock, entities) => {
    assertEquals(await shop.stateOf(job, clock), HELD);
    const { step, error } = await job.status();
    const [listed] = await Array.fromAsync(entities.list(Jobs, { status: "held" }));
    assertEquals({ step, cause: holdCauseOf(listed!.error) }, { step: "ship", cause: "unknown-effect" });
    assertStringIncludes(error!, "last error: 502");
  }, world);
});

test("skip() keeps the charge with a result, and refunds it with a Rejection, without another attempt", async () => {
  const outcomes = [["by hand", "done", 0], [new Rejection("No parcel"), "undone", 1]] as const;
  for (const [outcome, kind, refunds] of outcomes) {
    const shop = new Shop();
    await live(shop.order(), async (job, clock) => {
      await job.start(1);
      await clock.advance(HOUR);
      assertEquals(await job.skip("ship", outcome), true);
      assertEquals(await shop.stateOf(job, clock), { kind, attempts: 2, refunds });
    });
  }
});

test("each retry() makes one more attempt, also if a restart comes before that attempt", async () => {
  const shop = new Shop();
  const world = newWorld();
  await live(shop.order(), async (job, clock) => {
    await job.start(1);
    await clock.advance(HOUR);
    await job.retry();
    assertEquals(await shop.stateOf(job, clock), { ...HELD, attempts: 3 });
    await job.pause();
    await job.retry();
  }, world);
  shop.isUp = true;
  await live(shop.order(), async (job, clock) => {
    await job.resume();
    assertEquals(await shop.stateOf(job, clock), { kind: "done", attempts: 4, refunds: 0 });
  }, world);
});

test("a deployment with more tries lets the held step continue, and one with fewer holds it", async () => {
  for (const [before, after, attempts] of [[2, 5, 5], [100, 1, 1]] as const) {
    const shop = new Shop();
    const world = newWorld();
    await live(
      shop.order(before),
      (job, clock) => job.start(1).then(() => clock.advance(before < 3 ? HOUR : 1)),
      world,
    );
    await live(shop.order(after), async (job, clock) => {
      assertEquals(await shop.stateOf(job, clock), { ...HELD, attempts });
    }, world);
  }
});

type Program = (shop: Shop, ctx: Context) => Promise<unknown>;

/** The status of the workflow that ships. A child runs the program that its input names. */
async function endOf(program: Program, shipper = "a"): Promise<{ kind: string; refunds: number }> {
  const shop = new Shop();
  const children: Readonly<Record<string, Program>> = {
    ship: (shop, ctx) => shop.ship(ctx),
    forward: (_, { call }) => call(Jobs, "shipper", "ship", IRREVERSIBLE),
    pay: (shop, ctx) => shop.charge(ctx).then(() => ctx.receive("note")),
  };
  return await live((input, ctx) => (children[`${input}`] ?? program)(shop, ctx), async (job, clock, entities) => {
    await job.start(1);
    const { kind, refunds } = await shop.stateOf(at(entities, shipper), clock);
    return { kind, refunds };
  }, { store: new AuditedStore({ forgets: false }) });
}

const pack: Program = (_, { step }) => step("pack", () => {}, IRREVERSIBLE);

test("a step fails as any other if nothing can be undone", async () => {
  const programs: Readonly<Record<string, Program>> = {
    "no undo": (shop, ctx) => ctx.step("check", () => {}).then(() => shop.ship(ctx)),
    "a kept undo": (shop, ctx) => shop.charge(ctx).then(() => pack(shop, ctx)).then(() => shop.ship(ctx)),
    "a rejected undo": (shop, ctx) =>
      ctx.step("book", () => Promise.reject(new Rejection("Full")), { undo() {} }).catch(() => shop.ship(ctx)),
    "an undo before again()": async (shop, ctx) => {
      await shop.charge(ctx);
      await ctx.again("ship");
    },
  };
  for (const [name, program] of Object.entries(programs)) {
    assertEquals(await endOf(program), { kind: "undone", refunds: 0 }, name);
  }
});

test("a step is not held by an undo that has run with a lost race", async () => {
  const program: Program = async (shop, ctx) => {
    await ctx.race([() => shop.charge(ctx).then(() => ctx.sleep(HOUR)), () => ctx.sleep(1_000)]);
    await ctx.sleep(1_000);
    await shop.ship(ctx);
  };
  assertEquals(await endOf(program), { kind: "undone", refunds: 1 });
});

test("a step is held if its failure would undo a running child, or an item of its map", async () => {
  const programs: readonly Program[] = [
    (shop, ctx) => Promise.all([ctx.call(Jobs, "payment", "pay"), shop.ship(ctx)]),
    (shop, ctx) => ctx.map([1, 2], (item) => item === 1 ? pack(shop, ctx) : shop.order()(item, ctx)),
  ];
  for (const program of programs) assertEquals(await endOf(program), { kind: "held", refunds: 0 });
});

test("a child's step is held if an irreversible caller could undo a step, and fails otherwise", async () => {
  const shipByChild: Program = (_, { call }) => call(Jobs, "shipper", "ship", IRREVERSIBLE);
  const afterCharge = (...programs: Program[]): Program => async (shop, ctx) => {
    await shop.charge(ctx);
    for (const program of programs) await program(shop, ctx);
  };
  const held: Readonly<Record<string, Program>> = {
    parent: afterCharge(shipByChild),
    grandparent: afterCharge((_, { call }) => call(Jobs, "middle", "forward", IRREVERSIBLE)),
    "running sibling": (shop, ctx) => Promise.all([ctx.call(Jobs, "payment", "pay"), shipByChild(shop, ctx)]),
    "rejected irreversible step": afterCharge(
      (_, { step }) => step("pack", () => Promise.reject(new Rejection("No")), IRREVERSIBLE).catch(String),
      shipByChild,
    ),
    "joining caller": afterCharge(
      (_, { start }) => start(Jobs, "shipper", "ship"),
      (_, { sleep }) => sleep(100),
      shipByChild,
    ),
    "item of a map": (shop, ctx) =>
      ctx.map([shop.charge.bind(shop, ctx), () => pack(shop, ctx), () => shipByChild(shop, ctx)], (run) => run(), {
        concurrency: 1,
      }),
  };
  for (const [name, program] of Object.entries(held)) {
    assertEquals(await endOf(program, "shipper"), { kind: "held", refunds: 0 }, name);
  }
  const afterRejection: typeof shipByChild = async (shop, ctx) => {
    await ctx.step("book", () => Promise.reject(new Rejection("No")), { undo() {} }).catch(String);
    return await shipByChild(shop, ctx);
  };
  for (const program of [shipByChild, afterCharge(pack, shipByChild), afterRejection]) {
    assertEquals(await endOf(program, "shipper"), { kind: "undone", refunds: 0 });
  }
});

test("a child's step stays held for its caller after a restart", async () => {
  const shop = new Shop();
  const world = newWorld();
  const code: Code = (input, ctx) =>
    input === "ship" ? shop.ship(ctx) : shop.charge(ctx).then(() => ctx.call(Jobs, "shipper", "ship", IRREVERSIBLE));
  await live(code, (job, clock) => job.start(1).then(() => clock.advance(HOUR)), world);
  await live(code, async (job, clock, entities) => {
    const child = at(entities, "shipper");
    assertEquals(await shop.stateOf(child, clock), HELD);
    await child.skip("ship", new Rejection("No parcel"));
    assertEquals(await shop.stateOf(job, clock), { kind: "undone", attempts: 2, refunds: 1 });
  }, world);
});

for (const [when, expected] of [["while it is held", "skip() it with its result"], ["after skip()", "had failed it"]]) {
  test(`the success of a last attempt that has timed out is reported ${when}`, async () => {
    const world = newWorld();
    const code: Code = async (_, ctx) => {
      await new Shop().charge(ctx);
      await ctx.step("ship", () => delay(world.clock, 50_000), { irreversible: true, tries: 1, timeout: 30_000 });
    };
    const failures: UnobservedFailure[] = [];
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(31_000);
      if (when === "after skip()") await job.skip("ship", new Rejection("No parcel"));
      await clock.advance(HOUR);
    }, { ...world, failures });
    assertStringIncludes(failures.map(({ error }) => (error as Error).cause).join(), expected!);
  });
}

test("retry() with another version grants a held step no attempt", async () => {
  const shop = new Shop();
  const world = newWorld();
  await live(shop.order(), async (job, clock) => {
    await job.start(1);
    await clock.advance(HOUR);
  }, world);
  await live(shop.order(), async (job, clock) => {
    assertEquals(await job.retry({ version: "1" }), true);
    assertEquals(await shop.stateOf(job, clock), HELD);
  }, { ...world, options: { version: "1", older: { 0: shop.order() } } as never });
});

test("rerun() is refused after a terminate at a step that may have shipped, and fork() repeats only that step", async () => {
  const shop = new Shop();
  await live(shop.order(), async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(HOUR);
    await job.terminate();
    await assertRejects(() => job.rerun(), Rejection, 'the irreversible step "ship", which may have taken effect');
    shop.isUp = true;
    await job.fork("again", { from: "ship" });
    assertEquals(await shop.stateOf(at(entities, "again"), clock), { kind: "done", attempts: 3, refunds: 0 });
    const rows = await Array.fromAsync(entities.list(Jobs), ({ status, isIrreversible }) => [status, isIrreversible]);
    assertEquals(Object.fromEntries(rows), { done: true, undone: true });
  });
});

test("rerun() repeats an order whose irreversible step was failed by hand", async () => {
  const shop = new Shop();
  await live(shop.order(), async (job, clock) => {
    await job.start(1);
    await clock.advance(HOUR);
    await job.skip("ship", new Rejection("No parcel"));
    await clock.advance(HOUR);
    assertEquals(await job.rerun(), true);
  });
});
