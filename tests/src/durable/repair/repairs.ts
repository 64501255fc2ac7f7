// A scenario of operator repairs, which must pass on every store, in one process and in a cluster.

import { assert, assertEquals, assertMatch, assertObjectMatch, assertRejects } from "@std/assert";
import type { Message } from "../../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  type Entities,
  type Entity,
  entity,
  type Store,
  workflow,
} from "../../../../src/durable/mod.ts";
import { checkHistories } from "../../../../src/testing/spi.ts";

interface Add extends Message {
  type: "add";
  item: string;
}
interface Plan extends Message {
  type: "plan";
  item: string;
  ms: number;
}
interface Give extends Message {
  type: "give";
  item: string;
  to: string;
}
type CartMessage = Add | Plan | Give;
export const Carts: Entity<CartMessage> = entity<CartMessage>("cart");
const Orders = workflow<void, number>("order");

export class Items {
  items: string[] = [];
  added({ item }: { item: string }): void {
    this.items.push(item);
  }
}

/** Adding an item fails for as long as it is in `broken`. */
export class Cart extends DurableActor<CartMessage, Items> {
  readonly #broken: ReadonlySet<string>;

  constructor(broken: ReadonlySet<string> = new Set()) {
    super(new Items());
    this.#broken = broken;
  }
  add({ item }: Add): void {
    if (this.#broken.has(item)) throw new Error(`No ${item}`, { cause: new Error("sold out") });
    this.persist({ type: "added", item });
  }
  plan({ item, ms }: Plan, ctx: DurableContext<CartMessage>): void {
    ctx.runLater(ms, { type: "add", item }, { name: item });
  }
  give({ item, to }: Give, ctx: DurableContext<CartMessage>): void {
    ctx.tell(Carts, to, { type: "add", item });
  }
}

/** The last of `nodes` hosts nothing, unless it is the only one. `pause` lets a few ms pass. */
export async function repairStory(store: Store, nodes: Entities[], pause: () => Promise<unknown>): Promise<void> {
  const until = async (isSo: () => unknown): Promise<void> => {
    for (let tries = 0; !await isSo(); tries++, await pause()) assert(tries < 2_000, `Never: ${isSo}`);
  };
  const broken = new Set(["tea", "rum", "jam", "gin"]);
  const projected: string[] = [];
  const operator = nodes.at(-1)!;
  for (const node of nodes.length === 1 ? nodes : nodes.slice(0, -1)) {
    node.host(Carts, () => new Cart(broken));
    node.host(Orders, async (_, { step }) => await step("a", () => 1) + await step("b", () => 2));
    node.project("items", Carts, Items, (events) => {
      for (const { event } of events) {
        if (event.type === "added") event.item === "egg" ? JSON.parse("") : projected.push(event.item);
      }
    });
  }
  const cart = operator.inspect(Carts, "ada");
  const items = async () => (await cart.state({ path: ["items"] })).value as string[];
  const pending = () => Array.fromAsync(cart.pending());
  const troubles = () => nodes.flatMap((node) => [...node.troubles()]);
  await operator.at(Carts, "ada").send({ type: "add", item: "egg" });
  for (const [item, ms] of [["tea", 1], ["rum", 2], ["pie", 86_400_000]] as const) {
    await operator.at(Carts, "ada").send({ type: "plan", item, ms });
  }
  await operator.at(Carts, "bob").send({ type: "give", item: "jam", to: "ada" });
  await operator.at(Carts, "eve").send({ type: "give", item: "gin", to: "ada" });
  await until(() => troubles().length === 5);

  const byItem = Object.fromEntries((await pending()).map((one) => [(one.message as Add).item, one]));
  assertEquals(Object.keys(byItem).slice(0, 4), ["egg", "tea", "rum", "pie"]);
  const { egg, tea, rum, pie, jam, gin } = byItem;
  assertEquals(new Set(troubles().map(({ id }) => id)), new Set([egg, tea, rum, jam, gin].map((one) => one!.id)));
  assertObjectMatch(egg!, { source: "projection", projection: "items" });
  assertObjectMatch(tea!, { source: "timer", error: "No tea: sold out" });
  assertObjectMatch(jam!, { source: "tell", error: "No jam: sold out" });
  assertEquals([pie!.tries, await cart.retry(pie!.id), await cart.drop(pie!.id)], [0, false, false]);
  assertEquals(await operator.inspect(Carts, "bob").drop(gin!.id), false);
  await assertRejects(() => cart.drop("tea"), TypeError, "pending()");

  for (const { id } of [egg!, rum!, gin!]) assertEquals([await cart.drop(id), await cart.drop(id)], [true, false]);
  broken.clear();
  for (const { id } of [tea!, jam!]) await cart.retry(id);
  await until(() => projected.length === 2 && troubles().length === 0);
  assertEquals([(await items()).sort(), await pending()], [["egg", "jam", "tea"], [pie]]);
  const events = await Array.fromAsync(cart.events({ after: 1, limit: 1 }));
  assertEquals(events.map(({ seq, event }) => [seq, event.type]), [[2, "added"]]);

  const order = operator.at(Orders, "17");
  await order.start();
  await order.pause();
  await order.resume();
  await order.result();
  await order.fork("18", { from: "b" });
  assertEquals([await order.delete(), await operator.at(Orders, "18").result()], [true, 3]);
  assertEquals((await operator.at(Orders, "18").history())!.entries.map(({ result }) => result), [1, 2]);
  await assertRejects(() => order.result(), Error, "was deleted");
  assertEquals([await order.start(), await order.result(), await order.delete()], [true, 3, true]);

  const migrations = [{ events: { added: () => JSON.parse("") } }];
  assertEquals(await checkHistories(store, Carts, () => new Cart()), []);
  const [misfit, ...others] = await checkHistories(store, Carts, () => new Cart(), { migrations });
  assertEquals([misfit!.key, others], ["ada", []]);
  assertMatch(misfit!.error, /Cannot read event 1/);
  await operator.at(Carts, "ada").send({ type: "add", item: "ham" });
}
