// An irreversible step refuses every stop but `terminate`, and keeps the steps before it from being undone.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import type { Entities, StepOptions, WorkflowOptions } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, endOf, hang, type Job, Jobs, live, liveAndDie, newWorld } from "../jobs.ts";

const SECOND = 1_000;
const HOUR = 3_600_000;
const IRREVERSIBLE = { irreversible: true } as const;

type Context = Parameters<Code>[1];

/** The steps of an order, which take a second each, and record their effects. */
class Shop {
  readonly effects: string[] = [];
  readonly clock: ManualClock;

  constructor(clock: ManualClock) {
    this.clock = clock;
  }

  charge({ step }: Context, item = ""): Promise<void> {
    return step("charge", () => this.#slowly(`charge${item}`), { undo: () => void this.effects.push(`refund${item}`) });
  }

  ship({ step }: Context, item = "", options: StepOptions<void> = IRREVERSIBLE): Promise<void> {
    return step("ship", () => this.#slowly(`ship${item}`), options);
  }

  failToShip({ step }: Context): Promise<void> {
    return step("ship", () => delay(this.clock, SECOND).then(reject), IRREVERSIBLE);
  }

  notify({ step }: Context): Promise<void> {
    return step("notify", () => this.#slowly("notify"));
  }

  async order(ctx: Context): Promise<void> {
    await this.charge(ctx);
    await this.ship(ctx);
    await this.notify(ctx);
  }

  async #slowly(effect: string): Promise<void> {
    await delay(this.clock, SECOND);
    this.effects.push(effect);
  }
}

function reject(): never {
  throw new Rejection("No");
}

interface Scene {
  readonly code: (shop: Shop, ctx: Context, input: unknown) => Promise<unknown>;
  /** What happens after the start. Its result becomes the outcome's `answer`. */
  readonly act?: (job: Job, clock: ManualClock, entities: Entities) => Promise<unknown>;
  readonly options?: WorkflowOptions<unknown, unknown, never>;
  readonly failures?: UnobservedFailure[];
}

interface Outcome {
  readonly kind: string;
  readonly effects: string;
  readonly irreversibleStep?: string;
  readonly answer?: unknown;
}

/** Plays a scene with and without a replay after each turn. */
async function assertOutcome({ code, act, options = {}, failures = [] }: Scene, expected: Outcome): Promise<void> {
  for (const forgets of [true, false]) {
    const shop = new Shop(new ManualClock());
    const outcome = await live((input, ctx) => code(shop, ctx, input), async (job, clock, entities) => {
      await job.start(1);
      const answer = await act?.(job, clock, entities);
      await clock.advance(5 * HOUR);
      const { kind, irreversibleStep } = await job.status();
      return { kind, effects: shop.effects.join(" "), irreversibleStep, answer };
    }, { clock: shop.clock, store: new AuditedStore({ forgets }), options: options as never, failures });
    assertEquals<unknown>(outcome, { irreversibleStep: undefined, answer: undefined, ...expected });
  }
}

function cancelAfter(ms: number): NonNullable<Scene["act"]> {
  return (job, clock) => clock.advance(ms).then(() => job.cancel());
}

const order: Scene["code"] = (shop, ctx) => shop.order(ctx);
const SHIPPED = { kind: "done", effects: "charge ship notify", irreversibleStep: "ship" };
const REFUNDED = { kind: "undone", effects: "charge refund" };

// -------------------------------------------------------------------------------------------------------------- stops

test("cancel() returns false and stops nothing, during an irreversible step and after it", async () => {
  for (const ms of [1_500, 2_500]) {
    await assertOutcome({ code: order, act: cancelAfter(ms) }, { ...SHIPPED, answer: false });
  }
});

test("cancel() before an irreversible step keeps the step from beginning, even in a shield", async () => {
  const shielded: Scene["code"] = (shop, ctx) => ctx.shield(() => shop.order(ctx));
  for (const code of [order, shielded]) {
    await assertOutcome({ code, act: cancelAfter(500) }, { ...REFUNDED, answer: true });
  }
  await assertOutcome({ code: shielded, options: { timeout: 900 } }, REFUNDED);
});

test("terminate() ends a workflow in an irreversible step", async () => {
  const act: Scene["act"] = (job, clock) => clock.advance(2_500).then(() => job.terminate());
  await assertOutcome({ code: order, act }, { ...SHIPPED, kind: "undone", answer: true });
});

test("a timeout after an irreversible step is reported once, and the later steps are still retried", async () => {
  const failures: UnobservedFailure[] = [];
  const code: Scene["code"] = async (shop, ctx) => {
    await shop.charge(ctx);
    await shop.ship(ctx);
    await ctx.step("mail", () => shop.clock.now() < 2 * HOUR ? Promise.reject(new Error("503")) : undefined);
    await shop.notify(ctx);
  };
  await assertOutcome({ code, options: { timeout: HOUR }, failures }, SHIPPED);
  const text = 'timed out after 3600000 ms, but the workflow goes on, because its irreversible step "ship" has begun';
  assertEquals(failures.filter(({ error }) => `${error}`.includes(text)).length, 2);
});

test("an irreversible step does not begin if the timeout has expired during downtime", async () => {
  const world = { ...newWorld(), options: { timeout: 2 * HOUR } };
  const shop = new Shop(world.clock);
  const code: Code = (_, ctx) => ctx.shield(() => ctx.sleep(HOUR).then(() => shop.ship(ctx)));
  await liveAndDie(code, (job, clock) => job.start(1).then(() => clock.advance(SECOND)), world);
  await world.clock.advance(3 * HOUR);
  const { kind } = await live(code, (job, clock) => clock.advance(HOUR).then(() => job.status()), world);
  assertEquals({ kind, effects: shop.effects }, { kind: "undone", effects: [] });
});

test("a replacement waits for a run that has begun an irreversible step", async () => {
  const twice = { ...SHIPPED, effects: `${SHIPPED.effects} ${SHIPPED.effects}`, answer: true };
  const restart: Scene["act"] = (job, clock) => clock.advance(1_500).then(() => job.start(2));
  await assertOutcome({ code: order, act: restart, options: { rerun: "replace" } }, twice);
  const startOther: Scene["act"] = (_, clock, entities) => clock.advance(1_500).then(() => at(entities, "b").start(2));
  const queue = { group: () => "all", groupLimit: 1, busy: "replace" } as const;
  await assertOutcome({ code: order, act: startOther, options: { queue } }, twice);
});

test("a job with a timeout never marks a mail as failed that is delivered, whenever the timeout expires", async () => {
  const code: Scene["code"] = async (shop, ctx) => {
    try {
      await ctx.sleep(SECOND);
      await ctx.step("send", async ({ attempt }) => {
        await delay(shop.clock, SECOND);
        if (attempt === 1) throw new Error("451");
        shop.effects.push("delivered");
      }, IRREVERSIBLE);
    } catch (error) {
      await ctx.shield(() => ctx.step("mark as failed", () => void shop.effects.push("bounced")));
      throw error;
    }
  };
  const optionsOf = (timeout: number) => ({ timeout, queue: { concurrency: 10 } });
  await assertOutcome({ code, options: optionsOf(500) }, { kind: "undone", effects: "bounced" });
  for (const timeout of [1_500, 2_500, 3_500]) {
    await assertOutcome(
      { code, options: optionsOf(timeout) },
      { kind: "done", effects: "delivered", irreversibleStep: "send" },
    );
  }
});

// ----------------------------------------------------------------------------------------------------------- failures

test("the steps before an irreversible step are undone if it fails", async () => {
  await assertOutcome({ code: (shop, ctx) => shop.charge(ctx).then(() => shop.failToShip(ctx)) }, REFUNDED);
});

test("a failure after an irreversible step undoes only the later steps, and refuses cancel() and rerun()", async () => {
  const code: Scene["code"] = async (shop, ctx) => {
    await shop.charge(ctx);
    await shop.ship(ctx);
    await shop.charge(ctx, "2");
    reject();
  };
  const act: Scene["act"] = async (job, clock) => {
    await clock.advance(HOUR);
    await assertRejects(() => job.rerun(), Rejection, 'it would repeat the irreversible step "ship"');
    return await job.cancel();
  };
  const effects = "charge ship charge2 refund2";
  await assertOutcome({ code, act }, { kind: "undone", effects, irreversibleStep: "ship", answer: false });
});

test("after a caught failure of an irreversible step, cancel() works again, and a kept stop takes effect", async () => {
  const code: Scene["code"] = async (shop, ctx) => {
    await shop.charge(ctx);
    await shop.failToShip(ctx).catch(() => ctx.receive("note"));
  };
  await assertOutcome({ code, act: cancelAfter(1_500) }, { kind: "running", effects: "charge", answer: false });
  await assertOutcome({ code, act: cancelAfter(2_500) }, { ...REFUNDED, answer: true });
  await assertOutcome({ code, options: { timeout: 1_500 } }, REFUNDED);
  const restart: Scene["act"] = (job, clock) => clock.advance(1_500).then(() => job.start(2));
  const replaced = { kind: "running", effects: "charge refund charge", answer: true };
  await assertOutcome({ code, act: restart, options: { rerun: "replace" } }, replaced);
});

test("a failure beside a failing irreversible step waits for the outcome of that step", async () => {
  for (const ships of [true, false]) {
    const code: Scene["code"] = async (shop, ctx) => {
      await shop.charge(ctx);
      const shipping = ctx.step("ship", ({ attempt }) => {
        if (attempt < 15) throw new Error("503");
        return ships ? void shop.effects.push("ship") : reject();
      }, IRREVERSIBLE);
      await Promise.all([shipping, ctx.sleep(5 * SECOND).then(reject)]);
    };
    await assertOutcome(
      { code },
      ships ? { kind: "undone", effects: "charge ship", irreversibleStep: "ship" } : REFUNDED,
    );
  }
});

test("a held irreversible step keeps the earlier steps from being undone, until it is skipped", async () => {
  const code: Scene["code"] = async (shop, ctx) => {
    await shop.charge(ctx);
    const shipping = ctx.step("ship", () => delay(shop.clock, 2 * SECOND).then(() => Symbol() as never), IRREVERSIBLE);
    await Promise.all([shipping, ctx.sleep(SECOND).then(reject)]);
  };
  const act: Scene["act"] = (job, clock) => clock.advance(HOUR).then(() => job.skip("ship", undefined));
  await assertOutcome({ code, act }, { kind: "undone", effects: "charge", irreversibleStep: "ship", answer: true });
});

test("a step or a call is held if it is irreversible and has an undo, or a way to cut it short", async () => {
  const codes: Code[] = [
    // @ts-expect-error: The types refuse it too.
    (_, { step }) => step("a", () => {}, { ...IRREVERSIBLE, undo() {} }),
    (_, { step }) => step("a", () => {}, { ...IRREVERSIBLE, abortOnCancel: true }),
    // @ts-expect-error: The types refuse it too.
    (_, { call }) => call(Jobs, "b", 0, { ...IRREVERSIBLE, undo() {} }),
    (_, { call }) => call(Jobs, "b", 0, { ...IRREVERSIBLE, timeout: HOUR }),
  ];
  for (const code of codes) assertStringIncludes(await endOf(code), "can have no undo");
});

// -------------------------------------------------------------------------------------------------- races and children

test("a failed map refunds only the items that have not shipped, and nothing before the map", async () => {
  const code: Scene["code"] = async (shop, ctx) => {
    await shop.charge(ctx);
    await ctx.map(["A", "B", "C", "D"], async (item) => {
      await shop.charge(ctx, item);
      if (item === "B") await ctx.sleep(1_500).then(() => shop.failToShip(ctx));
      if (item === "C") await ctx.sleep(HOUR);
      if (item === "D") await ctx.sleep(2 * SECOND);
      await shop.ship(ctx, item);
    });
  };
  const effects = "charge chargeA chargeB chargeC chargeD shipA shipD refundC refundB";
  await assertOutcome({ code }, { kind: "undone", effects, irreversibleStep: "map.3/ship" });
});

test("a race waits for the irreversible step of a loser, and undoes only what follows that step", async () => {
  const code = (ms: number): Scene["code"] => (shop, ctx) =>
    ctx.race([() => ctx.sleep(ms), async () => {
      await shop.charge(ctx);
      await shop.ship(ctx);
      await shop.charge(ctx, "2");
      await ctx.sleep(HOUR);
    }]);
  const shipped = { kind: "done", irreversibleStep: "race.1/ship" };
  await assertOutcome({ code: code(500) }, { kind: "done", effects: "charge refund" });
  await assertOutcome({ code: code(1_500) }, { ...shipped, effects: "charge ship" });
  await assertOutcome({ code: code(3_500) }, { ...shipped, effects: "charge ship charge2 refund2" });
});

test("a cancelled parent and a call's timeout wait for a child that has begun an irreversible step", async () => {
  const parent = (timeout?: number): Scene["code"] => (shop, ctx) =>
    ctx.key === "a" ? ctx.call(Jobs, "child", 0, { timeout }) : shop.order(ctx);
  const { effects } = SHIPPED;
  await assertOutcome({ code: parent(), act: cancelAfter(1_500) }, { kind: "undone", effects, answer: true });
  await assertOutcome({ code: parent(1_500) }, { kind: "done", effects });
});

test("an irreversible call protects the parent's steps, and does not begin after a cancellation", async () => {
  const code: Scene["code"] = (shop, ctx) =>
    ctx.key === "child" ? shop.ship(ctx) : ctx.shield(async () => {
      await shop.charge(ctx);
      await ctx.call(Jobs, "child", 0, IRREVERSIBLE);
      reject();
    });
  const shipped = { kind: "undone", effects: "charge ship", irreversibleStep: "call job/child", answer: false };
  await assertOutcome({ code, act: cancelAfter(1_500) }, shipped);
  await assertOutcome({ code, act: cancelAfter(500) }, { ...REFUNDED, answer: true });
});

test("an irreversible call keeps the earlier steps if its child fails after shipping, and not if before", async () => {
  for (const ships of [true, false]) {
    const child = (shop: Shop, ctx: Context) => ships ? shop.ship(ctx).then(reject) : shop.failToShip(ctx);
    const order = (shop: Shop, ctx: Context) => shop.charge(ctx).then(() => ctx.call(Jobs, "child", 0, IRREVERSIBLE));
    const code: Scene["code"] = (shop, ctx) => ctx.key === "child" ? child(shop, ctx) : order(shop, ctx);
    const shipped = { kind: "undone", effects: "charge ship", irreversibleStep: "call job/child" };
    await assertOutcome({ code }, ships ? shipped : REFUNDED);
    const losing: Scene["code"] = (shop, ctx) =>
      ctx.key === "child" ? child(shop, ctx) : ctx.race([() => ctx.sleep(1_500), () => order(shop, ctx)]);
    const lost = ships ? { ...shipped, irreversibleStep: "race.1/call job/child" } : REFUNDED;
    await assertOutcome({ code: losing }, { ...lost, kind: "done" });
  }
});

test("a failure beside an irreversible call cancels no child, but terminate() ends it", async () => {
  const code: Scene["code"] = async (shop, ctx) => {
    if (ctx.key === "child") return await ctx.sleep(HOUR).then(() => shop.ship(ctx, "", {}));
    await shop.charge(ctx);
    await Promise.all([ctx.call(Jobs, "child", 0, IRREVERSIBLE), ctx.sleep(SECOND).then(reject)]);
  };
  const expected = { kind: "undone", effects: "charge ship", irreversibleStep: "call job/child" };
  await assertOutcome({ code }, expected);
  const act: Scene["act"] = (job, clock) => clock.advance(5 * SECOND).then(() => job.terminate());
  await assertOutcome({ code, act }, { ...expected, effects: "charge", answer: true });
});

// ---------------------------------------------------------------------------------- new rounds, forks and deployments

test("again() keeps the mark of an irreversible step that has succeeded, and not of one that has failed", async () => {
  const code = (ships: boolean): Scene["code"] => async (shop, ctx, input) => {
    if (input === 2) return await ctx.sleep(HOUR);
    await (ships ? shop.ship(ctx) : shop.failToShip(ctx).catch(String));
    await ctx.again(2);
  };
  const act = cancelAfter(5 * SECOND);
  await assertOutcome({ code: code(true), act }, { ...SHIPPED, effects: "ship", answer: false });
  await assertOutcome({ code: code(false), act }, { kind: "undone", effects: "", answer: true });
});

test("a fork has the mark only if it has copied the irreversible step", async () => {
  const code: Scene["code"] = async (shop, ctx) => {
    await shop.order(ctx);
    await ctx.step("bill", reject);
  };
  for (const [from, expected] of [["notify", "ship"], ["charge", undefined]] as const) {
    const act: Scene["act"] = async (job, clock, entities) => {
      await clock.advance(HOUR);
      await job.fork("b", { from });
      await clock.advance(500);
      const { irreversibleStep } = await at(entities, "b").status();
      await at(entities, "b").cancel();
      return irreversibleStep;
    };
    const effects = `${SHIPPED.effects} ${expected ? "notify" : "charge refund"}`;
    await assertOutcome({ code, act }, { ...SHIPPED, kind: "undone", effects, answer: expected });
  }
});

test("a deployment that adds the option protects a workflow from its next replay, in the step and after it", async () => {
  for (const hanging of ["ship", "notify"]) {
    const world = newWorld();
    const undone: string[] = [];
    const codeOf = (isNew: boolean): Code => async (_, { step }) => {
      const run = (name: string) => () => name !== hanging ? undefined : isNew ? delay(world.clock, HOUR) : hang();
      await step("charge", () => {}, { undo: () => void undone.push("charge") });
      await step("label", reject, { irreversible: isNew }).catch(String);
      await step("ship", run("ship"), { irreversible: isNew });
      await step("notify", run("notify"));
      reject();
    };
    await liveAndDie(codeOf(false), (job, clock) => job.start(1).then(() => clock.advance(SECOND)), world);
    const outcome = await live(codeOf(true), async (job, clock) => {
      await clock.advance(60_000);
      const answer = await job.cancel();
      await clock.advance(5 * HOUR);
      const { kind, irreversibleStep } = await job.status();
      return { answer, kind, irreversibleStep, undone };
    }, world);
    assertEquals(outcome, { answer: false, kind: "undone", irreversibleStep: "ship", undone: [] });
  }
});

test("a cancellation that was stored before the option was deployed is still carried out", async () => {
  const world = newWorld();
  const undone: string[] = [];
  const codeOf = (isNew: boolean): Code => async (_, { step, receive }) => {
    await step("charge", () => {}, { undo: () => isNew ? void undone.push("charge") : hang() });
    await step("ship", () => {}, { irreversible: isNew });
    await receive("note");
  };
  await liveAndDie(codeOf(false), async (job, clock) => {
    await job.start(1);
    await clock.advance(SECOND);
    await job.cancel();
    await clock.advance(SECOND);
  }, world);
  const { kind } = await live(codeOf(true), (job, clock) => clock.advance(HOUR).then(() => job.status()), world);
  assertEquals({ kind, undone }, { kind: "undone", undone: ["charge"] });
});

test("code that no longer reaches a stored irreversible step is held, and undoes nothing", async () => {
  const world = newWorld();
  const undone: string[] = [];
  const codeOf = (isNew: boolean): Code => async (_, { map, step }) => {
    await step("charge", () => {}, { undo: () => void undone.push("charge") });
    const reserve = () => step("reserve", () => {}, { undo: () => isNew ? undefined : hang() });
    await map([reserve, () => step(isNew ? "send" : "ship", () => {}, IRREVERSIBLE)], (run) => run());
    reject();
  };
  await liveAndDie(codeOf(false), (job, clock) => job.start(1).then(() => clock.advance(60_000)), world);
  const { kind } = await live(codeOf(true), (job, clock) => clock.advance(HOUR).then(() => job.status()), world);
  assertEquals({ kind, undone }, { kind: "held", undone: [] });
});
