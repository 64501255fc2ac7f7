/**
 * What is shown of durable actors and workflows.
 * @module
 */

import { assertEquals, assertMatch } from "@std/assert";
import { type Message, Rejection } from "@cinema/cinema";
import { DurableActor, Entities, entity, MemoryStore, workflow } from "@cinema/cinema/durable";
import type { Check } from "./check.ts";
import { contrastProblems } from "./contrast.ts";
import type { World } from "./world.ts";

interface Add extends Message<number> {
  readonly type: "add";
  readonly n: number;
}
/** What a cart has, as a history. */
class Items {
  total = 0;
  added({ n }: { n: number }): void {
    this.total += n;
  }
}
class Cart extends DurableActor<Add, Items> {
  constructor() {
    super(new Items());
  }
  add({ n }: Add): number {
    this.persist({ type: "added", n });
    return this.state.total;
  }
}
const Carts = entity<Add>("cart");
const Orders = workflow<string>("order");

/** A key as somebody may choose it who wants to see what the page does with it. */
const EVIL = '<img src=x onerror="complain(1)">\n/b';

/** A shop with carts, an index that is broken, and an order for each way in which one can be. */
async function openShop({ system }: World): Promise<Entities> {
  const entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
  entities.host(Carts, () => new Cart());
  entities.host(Orders, async (way, { step, sleep }) => {
    await step("reserve", () => {}, { undo: () => new Promise(() => {}) });
    if (way === "sleeps") await sleep(86_400_000);
    if (way === "fails") {
      await step("charge", () => {
        throw new Error("The card processor answered 503");
      });
    }
    if (way === "refused") throw new Rejection("No money");
    if (way === "breaks") throw new TypeError("A bug in <b>the code</b>");
  });
  entities.project("search", Carts, Items, () => {
    throw new Error("The index is full");
  });
  for (const key of ["ann", EVIL]) await entities.at(Carts, key).send({ type: "add", n: 1 });
  for (const way of ["sleeps", "fails", "refused", "breaks"]) await entities.at(Orders, way).start(way);
  return entities;
}

/** Checks of the panels for durable actors and workflows. */
export const DURABLE_CHECKS: readonly Check[] = [
  {
    name: "durable actors appear automatically by kind and key, and markup in a key is escaped",
    async run(world) {
      const page = await world.look();
      assertEquals(await page.getByRole("region", { name: "Durable actors" }).count(), 0);
      await using _shop = await openShop(world);
      await page.locator("#durable-note", { hasText: /^6 in memory$/ }).waitFor();
      await world.row("/cart/ann").waitFor();
      assertEquals(await world.row("/cart/ann").locator(".class-name").innerText(), "Cart");
      const evil = page.locator("#rows .label", { hasText: "onerror" });
      assertEquals(await evil.textContent(), `cart/${EVIL}`);
      const kinds = page.getByRole("table", { name: "Kinds of durable actors" });
      assertEquals(await kinds.locator("tbody tr").first().innerText(), "cart\tCart\t2");
      // There is no cluster, and its place is taken.
      assertEquals(await page.getByRole("region", { name: "Cluster" }).count(), 0);
    },
  },
  {
    name: "workflows are listed with their current step, held ones first, and link to their timelines",
    observer: { data: true },
    async run(world) {
      await using shop = await openShop(world);
      const page = await world.look();
      const rows = page.getByRole("table", { name: "Workflows in progress" }).locator("tbody tr");
      await rows.filter({ hasText: "503" }).waitFor();
      const texts = (await rows.allInnerTexts()).map((text) => text.replaceAll(/\s+/g, " ").replace("/ ", "/").trim());
      assertEquals(
        texts[0],
        "/order/breaks held at or after reserve, 1 done its code has failed: A bug in <b>the code</b>",
      );
      assertMatch(
        texts[1]!,
        /^\/order\/fails failing charge, \d+ attempts?, 1 done The card processor answered 503$/,
      );
      assertEquals(texts.slice(2), [
        "/order/refused undoing reserve, 1 done No money",
        "/order/sleeps waiting sleep, 1 done",
      ]);
      assertEquals(await page.locator("#workflows-note").innerText(), "4 in progress, 1 held");
      assertMatch(await page.locator("#figures").innerText(), /Actor failures\s+0\s+steps not counted/);
      // The projection is stuck too.
      await page.locator("#troubled-count", { hasText: /^3$/ }).waitFor();
      await page.getByRole("link", { name: "/order/fails" }).click();
      await page.locator("#view").getByText("Read-only").first().waitFor();
      assertEquals(await page.locator("#view button").count(), 0);
      await page.goBack();
      // Who does not see the page hears of those that need a person.
      assertEquals(await page.locator("#news").innerText(), "");
      await shop.at(Orders, "late").start("breaks");
      await page.locator("#news", { hasText: "Workflow /order/late is held: its code has failed: A bug" }).waitFor();
    },
  },
  {
    name: "a failing projection and store errors are shown, with enough contrast in both themes",
    hasCluster: true,
    observer: { data: true },
    async run(world) {
      await using _shop = await openShop(world);
      const page = await world.look();
      const projection = page.getByRole("table", { name: "Projections" }).locator("tbody tr");
      await projection.filter({ hasText: "The index is full" }).waitFor();
      assertMatch(
        await projection.innerText(),
        /^search\s.*m?s\s+event \d+, \d+ attempts?: Error: The index is full$/s,
      );
      const troubles = page.getByRole("table", { name: "Latest errors of durable actors" });
      await troubles.locator("tr", { hasText: "held: /order/breaks" }).waitFor();
      await troubles.locator("tr", { hasText: "projection failed: search" }).first().waitFor();
      for (const theme of ["Light", "Dark"]) {
        await page.getByRole("radio", { name: theme }).check();
        assertEquals(await contrastProblems(page), [], theme);
      }
    },
  },
];
