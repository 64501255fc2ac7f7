// The manual's advice on what a restore repeats. Each test also runs without that advice, to show the harm.

import { assertEquals } from "@std/assert";
import { rm } from "node:fs/promises";
import { ask, type Message } from "../../mod.ts";
import {
  DurableMethodActor,
  Entities,
  entity,
  type SqliteStore,
  workflow,
  type WorkflowContext,
} from "../../src/durable/mod.ts";
import { needs } from "../support/permissions.ts";

needs("read", "write");

/** The folder of a SQLite store and its backup. */
class Disk implements Disposable {
  readonly #folder = Deno.makeTempDirSync();

  open(): Promise<Entities> {
    return Entities.open(`${this.#folder}/shop.db`);
  }

  async backUp({ store }: Entities): Promise<void> {
    await (store as SqliteStore).backup(`${this.#folder}/backup.db`);
  }

  /** Puts the backup in place of the store's file, and deletes any old `-wal` file. */
  async restore(): Promise<void> {
    await Deno.copyFile(`${this.#folder}/backup.db`, `${this.#folder}/shop.db`);
    await rm(`${this.#folder}/shop.db-wal`, { force: true });
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.#folder, { recursive: true });
  }
}

Deno.test("after a restore, a payout is made twice, unless its step returns what the provider has done", async () => {
  type Approve = Message & { type: "approve" };
  /** The provider pays once for each idempotency key. */
  let provider = new Map<string, string>();
  let receipts = new Map<string, string>();
  function pay(sale: string, idempotencyKey: string): string {
    provider.set(idempotencyKey, sale);
    return `receipt for ${sale}`;
  }
  const Payouts = workflow("payout", async (sale: string, { receive, step }: WorkflowContext<string, Approve>) => {
    await receive("approve");
    return await step("pay", ({ idempotencyKey }) => receipts.get(sale) ?? pay(sale, idempotencyKey));
  });
  async function approve(entities: Entities, sale: string): Promise<void> {
    await entities.at(Payouts, sale).send({ type: "approve" });
    assertEquals(await entities.at(Payouts, sale).result({ timeout: Infinity }), `receipt for ${sale}`);
  }

  using disk = new Disk();
  {
    await using entities = await disk.open();
    entities.host(Payouts);
    for (const sale of ["vase", "lamp"]) await entities.at(Payouts, sale).start(sale);
    await disk.backUp(entities);
    await approve(entities, "vase");
  }
  const beforeRestore = provider;
  async function paidAfterRestore({ asksProvider }: { asksProvider: boolean }): Promise<string[]> {
    await disk.restore();
    provider = new Map(beforeRestore);
    if (asksProvider) receipts = new Map(provider.values().map((sale) => [sale, `receipt for ${sale}`]));
    await using entities = await disk.open();
    entities.host(Payouts);
    for (const sale of ["vase", "lamp"]) await approve(entities, sale);
    return [...provider.values()];
  }
  assertEquals(await paidAfterRestore({ asksProvider: false }), ["vase", "vase", "lamp"]);
  assertEquals(await paidAfterRestore({ asksProvider: true }), ["vase", "lamp"]);
});

Deno.test("after a restore, a projection's table keeps lost events, unless it is rebuilt from empty", async () => {
  class Sales {
    sold(_: { item: string }): void {}
  }
  class Seller extends DurableMethodActor<Sales> {
    sell({ item }: { item: string }): void {
      this.persist({ type: "sold", item });
    }
  }
  const Sellers = entity<Seller>("seller");
  const table = new Map<string, string>();
  /** Sells an item, and returns the items in the table once the projection of that name has caught up. */
  async function sell(item: string, name: string, afterwards?: (entities: Entities) => Promise<void>) {
    await using entities = await disk.open();
    entities.host(Sellers, () => new Seller(new Sales()));
    await using report = entities.project(name, Sellers, Sales, (events) => {
      for (const { uid, event } of events) if (event.type === "sold") table.set(uid, event.item);
    });
    await ask(entities.at(Sellers, "sue")).sell({ item }, { timeout: Infinity });
    await report.caughtUp();
    await afterwards?.(entities);
    return [...table.values()];
  }

  using disk = new Disk();
  await sell("vase", "report", (entities) => disk.backUp(entities));
  await sell("lost lamp", "report");
  await disk.restore();
  assertEquals(await sell("chair", "report"), ["vase", "lost lamp", "chair"]);
  table.clear();
  assertEquals(await sell("desk", "rebuilt report"), ["vase", "chair", "desk"]);
});
