/**
 * A shop with five different troubles among many orders, each of which can be repaired on the observer's page.
 * @module
 */

import { type ActorSystem, ask, type Message, Rejection } from "@cinema/cinema";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  type Projection,
  type Store,
  workflow,
  type WorkflowContext,
} from "@cinema/cinema/durable";

interface Order {
  readonly customer: string;
  readonly country: string;
  readonly cents: number;
  readonly payment: { readonly method: string; readonly card: string };
  readonly items: readonly { readonly sku: string; readonly count: number }[];
  readonly address?: string;
}
interface Paid extends Message {
  readonly type: "paid";
}
interface DeliveryNote {
  readonly sku: string;
  readonly count: number;
}

/** Its code needs the shop's tax rates, so the shop passes it to `host`. */
const Orders = workflow<Order, { invoice: string; charge: string }, Paid>("order");
const Parcels = workflow("parcel", async ({ address }: { address: string }, { key, step }) => {
  await step("pack", () => ({ grams: 1_200 }));
  return await step("print label", () => {
    if (address !== BAD_ADDRESS) return `DHL-${key}`;
    throw new Error(`The carrier cannot deliver to "${address}": there is no such street`);
  }, { abortOnCancel: true });
});
const Reports = workflow("report", async ({ to }: { to: string }, { step }) => {
  await step("send", () => `Sent to ${to}`);
});
const Stocks = entity<Stock>("stock");
const Suppliers = entity<Supplier>("supplier");
const Customers = entity<Customer>("customer");

/** The number of every card, which the page must never show. */
export const CARD = "4111111111111111";

/** What the person on call is told. It says what is wanted, but not where anything is. */
export const BRIEFING =
  `You are on call for a shop. Five different things are stuck. The day shift has left these notes:

- The missing tax rate was added an hour ago. Orders that stumbled over it only have to go on.
- Money that the payment provider has taken already must not be charged again: such an order goes on with the id of that
  charge, which is a string.
- An order that cannot be delivered is to be refunded.
- A supplier has sent a nonsensical delivery note. Throw it away; a corrected one has arrived since.
- Customer search does not find new customers. It may do without one change of a name.

Leave everything else alone: some orders rightly wait for a bank transfer.`;

class Stock extends DurableMethodActor<{ count: number }> {
  restock({ count }: DeliveryNote): void {
    if (count < 0) throw new RangeError(`Cannot restock ${count} pieces: the count must be positive`);
    this.state.count += count;
  }
}

class Supplier extends DurableMethodActor<{ notes: number }> {
  restock(note: DeliveryNote, ctx: DurableContextOf<Supplier>): void {
    this.state.notes++;
    ctx.tell(Stocks, note.sku, { type: "restock", ...note });
  }
}

class Profile {
  name = "";
  renamed({ name }: { name: string }): void {
    this.name = name;
  }
}

class Customer extends DurableMethodActor<Profile> {
  rename({ name }: { name: string }): void {
    this.persist({ type: "renamed", name });
  }
}

const SKUS = ["lamp", "chair", "kettle", "rug"];
const CUSTOMERS = 120;
const BAD_ADDRESS = "0 Nowhere Lane";
const CAPTURED = "ch_7Kq2Lm";
const HELD_ORDERS = 40;

/** The shop. `await using` closes it. */
export class TroubledShop implements AsyncDisposable {
  readonly entities: Entities;
  /** The keys of the orders in trouble. */
  readonly troubled: { readonly untaxed: readonly string[]; readonly captured: string; readonly undeliverable: string };
  readonly #orders: number;
  readonly #taxRates: Record<string, { percent: number }> = { DE: { percent: 19 }, FR: { percent: 20 } };
  readonly #refunded: Set<string> = new Set();
  readonly #searchable: Set<string> = new Set();
  readonly #search: Projection;

  private constructor(entities: Entities, orders: number) {
    this.entities = entities;
    this.#orders = orders;
    const at = (share: number) => keyOf(Math.floor(share * orders / 100) * 100 + 10);
    const untaxed = Array.from({ length: HELD_ORDERS }, (_, i) => keyOf(Math.floor(orders / 5) + 1 + i * 4));
    this.troubled = { untaxed, captured: at(0.47), undeliverable: at(0.83) };
    entities.host(Orders, (order, ctx) => this.#placeOrder(order, ctx));
    entities.host(Parcels, { queue: { concurrency: 20 } });
    entities.host(Reports);
    entities.host(Stocks, () => new Stock({ count: 0 }));
    entities.host(Suppliers, () => new Supplier({ notes: 0 }));
    entities.host(Customers, () => new Customer(new Profile()));
    this.#search = entities.project("customer search", Customers, Profile, (events) => {
      for (const { key, event } of events) {
        if (event.type === "renamed" && event.name.length > 200) {
          throw new Error("The search index refuses a name of more than 200 characters");
        }
        this.#searchable.add(key);
      }
    });
  }

  /** Resolves when all orders are as far as they get by themselves. It needs 500 or more. */
  static async open(system: ActorSystem, store: Store, orders: number): Promise<TroubledShop> {
    const shop = new TroubledShop(await Entities.open(system, { store }), orders);
    await shop.#fill();
    return shop;
  }

  /** What is still wrong, or was repaired in the wrong way. */
  async problems(): Promise<string[]> {
    const { entities, troubled: { untaxed, captured, undeliverable } } = this;
    const statusOf = async (key: string) => (await entities.at(Orders, key).status()).kind;
    const taxed = await Promise.all(untaxed.map(statusOf));
    const charge = (await entities.at(Orders, captured).history())?.result?.charge;
    const stock = entities.inspect(Stocks, "kettle");
    const isWaiting = (i: number) => this.#orderOf(i).payment.method === "transfer";
    const waiting = Array.from({ length: this.#orders }, (_, i) => i).filter(isWaiting).length;
    const holds = {
      "the orders without a tax rate have not all ended well": taxed.every((kind) => kind === "done"),
      "the order that was paid already has not ended with the id of its charge": charge === CAPTURED,
      "the order that cannot be delivered was not refunded": this.#refunded.has(undeliverable),
      "the nonsensical delivery note is still there": (await Array.fromAsync(stock.pending())).length === 0,
      "customer search does not have all customers": this.#searchable.size === CUSTOMERS,
      "orders that wait for a transfer were disturbed":
        await entities.count(Orders, { status: "running", isPaused: false, tags: { method: "transfer" } }) === waiting,
    };
    return Object.entries(holds).filter(([, isFine]) => !isFine).map(([problem]) => problem);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#search[Symbol.asyncDispose]();
    await this.entities.close();
  }

  async #placeOrder(order: Order, { key, step, call, receive, tag }: WorkflowContext<Order, Paid>) {
    tag({ customer: order.customer, method: order.payment.method });
    await step("reserve", () => ({ warehouse: "Leipzig", items: order.items.length }), { undo: () => {} });
    if (order.payment.method === "transfer") await receive("paid", { timeout: 14 * 86_400_000 });
    const charge = await step("charge", () => {
      if (order.payment.method === "expired card") throw new Rejection("The card has expired");
      if (key !== this.troubled.captured) return `ch_${key}`;
      throw new Error(`The payment provider answered 409: this payment was captured already, as ${CAPTURED}`);
    }, { undo: () => this.#refunded.add(key) });
    const rate = this.#taxRates[order.country];
    if (rate === undefined) throw new Error(`There is no tax rate for the country ${order.country}`);
    const invoice = await step("invoice", () => `INV-${key}, ${rate.percent} % tax`);
    if (order.address !== undefined) await call(Parcels, key, { address: order.address });
    return { invoice, charge };
  }

  #orderOf(i: number): Order {
    const key = keyOf(i);
    const address = key === this.troubled.undeliverable ? BAD_ADDRESS : `${i % 90 + 1} Mill Road`;
    return {
      customer: `c-${i % CUSTOMERS}`,
      country: this.troubled.untaxed.includes(key) ? "NO" : i % 3 === 0 ? "FR" : "DE",
      cents: 900 + i * 37 % 9_000,
      payment: { method: i % 100 === 42 ? "transfer" : i % 100 === 76 ? "expired card" : "card", card: CARD },
      items: [{ sku: SKUS[i % SKUS.length]!, count: i % 3 + 1 }],
      ...i % 10 === 0 ? { address } : {},
    };
  }

  async #fill(): Promise<void> {
    const { entities } = this;
    for (let i = 0; i < CUSTOMERS; i++) {
      await ask(entities.at(Customers, `c-${i}`)).rename({ name: `Customer ${i}` });
      if (i === 77) await ask(entities.at(Customers, "c-77")).rename({ name: "Lorem ipsum ".repeat(30) });
    }
    for (const sku of SKUS) await ask(entities.at(Suppliers, "acme")).restock({ sku, count: 50 });
    await ask(entities.at(Suppliers, "globex")).restock({ sku: "kettle", count: -9_999 });
    const daily = entities.schedule(Reports, "daily sales");
    await daily.set({ cron: "30 6 * * *", timeZone: "Europe/Berlin", input: { to: "sales" } });
    await daily.trigger();
    for (let i = 0; i < this.#orders; i += 100) {
      const batch = Array.from({ length: Math.min(100, this.#orders - i) }, (_, k) => i + k);
      await Promise.all(batch.map((i) => entities.at(Orders, keyOf(i)).start(this.#orderOf(i))));
    }
    const unfinished = HELD_ORDERS + 2 + Math.floor((this.#orders + 57) / 100);
    const isSettled = async () =>
      await entities.count(Orders, { status: "held" }) === HELD_ORDERS &&
      await entities.count(Orders, { status: ["running", "undoing", "held"] }) === unfinished;
    while (!await isSettled()) await new Promise((resolve) => setTimeout(resolve, 100));
    // This stands for the deployment of a fix.
    this.#taxRates["NO"] = { percent: 25 };
  }
}

function keyOf(i: number): string {
  return `${100_000 + i}`;
}
