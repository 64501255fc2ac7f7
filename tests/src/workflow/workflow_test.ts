import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, type Message, Rejection } from "../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  Entities,
  entity,
  type Workflow,
  workflow,
  type WorkflowCode,
} from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import { test } from "../../support/pure.ts";

interface Click extends Message {
  readonly type: "click";
  readonly n: number;
}
const Jobs: Workflow<number, unknown, Click> = workflow<number, unknown, Click>("job");
type Code = WorkflowCode<number, unknown, Click>;

/** One life of a process that runs this code. */
async function live<T>(
  code: Code,
  act: (entities: Entities, clock: ManualClock) => Promise<T>,
  { store = new AuditedStore(), clock = new ManualClock() } = {},
): Promise<T> {
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Jobs, code);
  return await act(entities, clock);
}

test("a workflow runs its steps once and in order, and returns its result to every caller", async () => {
  const done: string[] = [];
  const store = new AuditedStore();
  const code: Code = async (cents, { step }) => {
    await step("reserve", () => void done.push("reserved"));
    const receipt = await step("charge", () => done.push(`${cents} paid`));
    return await step("ship", () => `shipped ${receipt}`);
  };
  await live(code, async (entities) => {
    const job = entities.at(Jobs, "a");
    assertEquals(await job.status(), { kind: "none", done: 0 });
    assertEquals([await job.start(900), await job.start(1)], [true, false]);
    assertEquals([await job.result(), await job.result()], ["shipped 2", "shipped 2"]);
    assertEquals(await job.status(), { kind: "done", done: 3, step: "ship" });
  }, { store });
  await live(code, async (entities) => assertEquals(await entities.at(Jobs, "a").result(), "shipped 2"), { store });
  assertEquals(done, ["reserved", "900 paid"]);
});

test("a Rejection undoes the completed steps in reverse order, and result() rejects with it", async () => {
  const world: string[] = [];
  await live(async (cents, { step }) => {
    await step("reserve", () => void world.push("reserved"), { undo: () => world.push("given back") });
    await step("charge", () => `${cents}`, { undo: (receipt) => world.push(`${receipt} refunded`) });
    await step("ship", () => {
      throw new Rejection("No parcels today");
    }, { undo: () => world.push("never") });
  }, async (entities) => {
    const job = entities.at(Jobs, "a");
    await job.start(900);
    await assertRejects(() => job.result(), Rejection, "No parcels today");
    assertEquals(world, ["reserved", "900 refunded", "given back"]);
    assertEquals(await job.status(), { kind: "undone", done: 2, step: "ship", error: "No parcels today" });
  });
});

test("what an undo returns is not stored, and so may be anything", async () => {
  const paid = new Map<string, number>();
  await live(async (cents, { step }) => {
    await step("charge", () => void paid.set("a", cents), { undo: () => paid.set("a", 0) });
    throw new Rejection("No");
  }, async (entities) => {
    const job = entities.at(Jobs, "a");
    await job.start(900);
    await assertRejects(() => job.result(), Rejection, "No");
    assertEquals(paid.get("a"), 0);
  });
});

test("a step that fails is tried again with the same key, and the status says what is wrong", async () => {
  const keys: string[] = [];
  await live(async (_, { step }) =>
    await step("charge", ({ idempotencyKey }) => {
      if (keys.push(idempotencyKey) < 4) throw new Error("503");
      return "paid";
    }), async (entities, clock) => {
    const job = entities.at(Jobs, "a");
    await job.start(1);
    await clock.advance(1_500);
    assertEquals(await job.status(), { kind: "running", done: 0, step: "charge", error: "503", tries: 2 });
    await clock.advance(60_000);
    assertEquals(await job.result(), "paid");
  });
  assertEquals([keys.length, new Set(keys).size], [4, 1]);
  assertEquals(/^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/.test(keys[0]!), true);
});

test("sleep() and receive() survive restarts and downtime", async () => {
  const store = new AuditedStore();
  const clock = new ManualClock();
  const code: Code = async (_, { step, sleep, receive }) => {
    await sleep(3_600_000);
    const clicks: unknown[] = [];
    for (let day = 1; day <= 3; day++) {
      await step(`mail of day ${day}`, () => {});
      clicks.push((await receive("click", { timeout: 86_400_000 }))?.n ?? 0);
    }
    return clicks;
  };
  await live(code, async (entities) => {
    await assertRejects(() => entities.at(Jobs, "a").send({ type: "click", n: 0 }), Rejection, "not begun");
    await entities.at(Jobs, "a").start(0);
    await clock.advance(1);
  }, { store, clock });
  await clock.advance(2 * 3_600_000);
  await live(code, async (entities) => {
    await clock.advance(1_000);
    assertEquals((await entities.at(Jobs, "a").status()).step, "mail of day 1");
    await entities.at(Jobs, "a").send({ type: "click", n: 1 });
    await clock.advance(1_000);
  }, { store, clock });
  await live(code, async (entities) => {
    await clock.advance(3 * 86_400_000);
    assertEquals(await entities.at(Jobs, "a").result(), [1, 0, 0]);
  }, { store, clock });
});

test("a durable actor starts a workflow within its turn: both are stored, or neither", async () => {
  interface Buy extends Message {
    readonly type: "buy";
    readonly cents: number;
  }
  const Carts = entity<Buy>("cart");
  class Cart extends DurableActor<Buy, { orders: number }> {
    buy({ cents }: Buy, ctx: DurableContext<Buy>): void {
      ctx.start(Jobs, `${ctx.key} ${++this.state.orders}`, cents);
      if (cents > 1_000) throw new Rejection("Too much");
    }
  }
  await live(async (cents, { step }) => await step("charge", () => cents), async (entities, clock) => {
    entities.host(Carts, () => new Cart({ orders: 0 }));
    await entities.at(Carts, "ada").send({ type: "buy", cents: 900 });
    await assertRejects(() => entities.at(Carts, "ada").send({ type: "buy", cents: 9_000 }), Rejection);
    await clock.advance(1_000);
    assertEquals(await entities.at(Jobs, "ada 1").result(), 900);
    assertEquals((await entities.at(Jobs, "ada 2").status()).kind, "none");
  });
});
