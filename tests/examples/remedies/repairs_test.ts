// Follows the advice of the observer, the alerts and the manual's page on repairs, and counts the effects.

import { assertEquals } from "@std/assert";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, ask, Rejection } from "../../../mod.ts";
import { DurableMethodActor, Entities, entity, workflow, type WorkflowContext } from "../../../src/durable/mod.ts";
import { AuditedStore } from "../../support/audited.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const Orders = workflow<void, void>("order");

/** A process in virtual time, and the services that its steps call. */
class Shop {
  readonly effects: string[] = [];
  /** The errors of the services that fail, by the name of their effect. */
  readonly errors = new Map<string, Error>();
  readonly sim: Simulation;
  readonly entities: Entities;

  constructor(sim: Simulation, entities: Entities) {
    this.sim = sim;
    this.entities = entities;
  }

  /** Returns a step or an undo that has the effect, unless its service fails. */
  does(effect: string): () => void {
    return () => {
      if (this.errors.has(effect)) throw this.errors.get(effect);
      this.effects.push(effect);
    };
  }

  host(code: (context: WorkflowContext<void>) => Promise<void>, options?: { keep: number }): void {
    this.entities.host(Orders, (_, context) => code(context), { strict: true, ...options });
  }

  /** Awaits a call, and then leaves enough time for a retry. */
  async settle<T>(call: Promise<T>): Promise<T> {
    const result = await this.sim.run(call);
    await this.sim.advance(2 * MINUTE);
    return result;
  }
}

function shopTest(name: string, body: (shop: Shop) => Promise<void>): void {
  test(name, async () => {
    using _log = recordLog();
    const sim = new Simulation({ seed: 1 });
    const store = new AuditedStore();
    const entities = await sim.start("a", (process) => {
      const system = new ActorSystem({ ...process, onUnobservedFailure() {} });
      return Entities.open(system, { store: process.reach(store) });
    });
    await body(new Shop(sim, entities));
    await sim.run(entities.close());
  });
}

shopTest("a fork from the failed last step charges and ships once", async (shop) => {
  shop.host(async ({ step }) => {
    await step("charge", shop.does("charge"));
    await step("ship", shop.does("ship"), { tries: 1 });
  });
  const order = shop.entities.at(Orders, "17");
  shop.errors.set("ship", new Error("503"));
  await shop.settle(order.start());
  shop.errors.clear();
  const history = await shop.settle(order.history());
  await shop.settle(order.fork("17b", { from: history!.failedStep }));
  assertEquals(shop.effects, ["charge", "ship"]);
});

for (const place of ["outside map()", "inside map()"]) {
  for (const repair of ["terminate() and undos by hand", "a Rejection"]) {
    shopTest(`a cancelled charge that keeps failing ${place} is not refunded after ${repair}`, async (shop) => {
      shop.host(async ({ step, map }) => {
        await step("reserve", shop.does("reserve"), { undo: shop.does("undo reserve") });
        const charge = () => step("charge", shop.does("charge"), { undo: shop.does("undo charge") });
        await (place === "inside map()" ? map([1], charge) : charge());
      });
      const order = shop.entities.at(Orders, "17");
      shop.errors.set("charge", new Error("No such card"));
      await shop.settle(order.start());
      await shop.sim.run(order.cancel());
      await shop.sim.advance(1_000);
      assertEquals(shop.effects.includes("undo reserve"), place === "outside map()");

      if (repair === "a Rejection") {
        shop.errors.set("charge", new Rejection("No such card"));
        await shop.settle(order.retry());
      } else {
        await shop.settle(order.terminate());
        const history = await shop.settle(order.history());
        const left = history!.entries.filter(({ status, hasUndo }) => status === "done" && hasUndo);
        shop.effects.push(...left.map(({ name }) => `undo ${name}`));
      }
      shop.errors.clear();
      assertEquals((await shop.settle(order.status())).kind, "undone");
      assertEquals(shop.effects, ["reserve", "undo reserve"]);
    });
  }
}

for (const work of ["charge", "refund"]) {
  shopTest(`a ${work} by hand happens once if the workflow is paused, although the service recovers`, async (shop) => {
    shop.host(async ({ step }) => {
      await step("charge", shop.does("charge"), { undo: shop.does("refund") });
      throw new Rejection("Out of stock");
    });
    const order = shop.entities.at(Orders, "17");
    shop.errors.set(work, new Error("503"));
    await shop.settle(order.start());
    await shop.settle(order.pause());
    shop.effects.push(work);
    shop.errors.clear();
    await shop.sim.advance(5 * MINUTE);
    await shop.settle(order.skip("charge", undefined, { isUndo: work === "refund" }));
    await shop.settle(order.resume());
    assertEquals((await shop.settle(order.status())).kind, "undone");
    assertEquals(shop.effects, ["charge", "refund"]);
  });
}

shopTest(
  "an undo that a durable actor has rejected asks again after retry()",
  async (shop) => {
    class Wallet extends DurableMethodActor<object> {
      takeBack(): void {
        shop.does("take back")();
      }
    }
    const Wallets = entity<Wallet>("wallet");
    shop.entities.host(Wallets, () => new Wallet({}));
    shop.host(async ({ step }) => {
      await step("charge", shop.does("charge"), { undo: shop.does("refund") });
      await step("pay", shop.does("pay"), { undo: (_, { at }) => ask(at(Wallets, "payee")).takeBack() });
      throw new Rejection("Out of stock");
    });
    const order = shop.entities.at(Orders, "17");
    shop.errors.set("take back", new Rejection("There is not enough money"));
    await shop.settle(order.start());
    assertEquals((await shop.settle(order.status())).kind, "held");
    shop.errors.clear();
    await shop.settle(order.retry());
    assertEquals((await shop.settle(order.status())).kind, "undone");
    assertEquals(shop.effects, ["charge", "pay", "take back", "refund"]);
  },
);

shopTest("with keep, a backfill of only the missed time pays each once, and a wider one repeats runs", async (shop) => {
  shop.host(({ key, step }) => step("pay", shop.does(key)), { keep: MINUTE });
  const schedule = shop.entities.schedule(Orders, "hourly");
  const payments = () => ({ times: new Set(shop.effects).size, total: shop.effects.length });
  await shop.settle(schedule.set({ cron: "0 * * * *", input: undefined }));
  const first = (await shop.settle(schedule.status()))!.next!;
  await shop.sim.advance(HOUR);
  await shop.settle(schedule.pause());
  await shop.sim.advance(HOUR);
  await shop.settle(schedule.backfill(first + HOUR, first + HOUR));
  assertEquals(payments(), { times: 2, total: 2 });
  await shop.settle(schedule.backfill(first, first + HOUR));
  assertEquals(payments(), { times: 2, total: 4 });
});

shopTest("a rerun that selects by the error, and leaves out what clients have repeated, pays once", async (shop) => {
  const { entities } = shop;
  shop.host(({ key, step }) => step("pay", shop.does(key), { tries: 1 }));
  shop.errors.set("refused", new Rejection("There is not enough money"));
  shop.errors.set("failed", new Error("503"));
  shop.errors.set("repeated", new Error("503"));
  for (const key of ["refused", "refused-2", "failed", "repeated", "repeated-2"]) {
    await shop.settle(entities.at(Orders, key).start());
  }
  shop.errors.clear();
  for (const { key, error } of await shop.settle(Array.fromAsync(entities.list(Orders, { status: "undone" })))) {
    if (error?.includes("503") && key !== "repeated") await shop.settle(entities.at(Orders, key).rerun());
  }
  assertEquals(shop.effects, ["refused-2", "repeated-2", "failed"]);
});
