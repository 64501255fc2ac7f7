/**
 * A shop whose carts, accounts and shelves survive a crash. Every order ends either shipped or refunded.
 *
 * @module
 */

import { ask, type MessagesOf, Rejection } from "@cinema/cinema";
import {
  type DurableContextOf,
  DurableMethodActor,
  type Entities,
  type Entity,
  entity,
  type Workflow,
  workflow,
  type WorkflowContext,
  type WorkflowWithCode,
} from "@cinema/cinema/durable";

/** What the shop sells, and for how many cents. */
export const PRICES: Readonly<Record<string, number>> = { tea: 450, cup: 900, kettle: 4_900 };

/** The quantity of each product. */
export type Items = Record<string, number>;

// ------------------------------------------------------------------------------------------------------ carts

/** The cart of each customer. */
export const Carts: Entity<MessagesOf<Cart>> = entity<Cart>("cart");

class Cart extends DurableMethodActor<{ items: Items; orders: number }> {
  put({ sku, count }: { sku: string; count: number }): void {
    if (!Object.hasOwn(PRICES, sku)) throw new Rejection(`There is no ${sku}`);
    if (!Number.isInteger(count) || count < 1 || count > 100) throw new Rejection("A cart takes 1 to 100 of a kind");
    this.state.items[sku] = (this.state.items[sku] ?? 0) + count;
  }
  /** Empties the cart and starts the order in one commit. Returns the key of the order. */
  checkout(_: object, ctx: DurableContextOf<Cart>): string {
    const { items } = this.state;
    if (Object.keys(items).length === 0) throw new Rejection("The cart is empty");
    const order = `${ctx.key}-${++this.state.orders}`;
    ctx.start(Orders, order, { customer: ctx.key, items });
    this.state.items = {};
    return order;
  }
}

// --------------------------------------------------------------------------------------------------- accounts

/** The account of each customer. */
export const Accounts: Entity<MessagesOf<Account>> = entity<Account>("account");

/** An account keeps its history: each method is an event. */
export class Balance {
  cents = 0;
  deposited({ cents }: { cents: number }): void {
    this.cents += cents;
  }
  paid({ cents }: { cents: number }): void {
    this.cents -= cents;
  }
}

class Account extends DurableMethodActor<Balance> {
  deposit({ cents }: { cents: number }): number {
    if (!Number.isInteger(cents) || cents < 1) throw new Rejection("A deposit is at least one cent");
    this.persist({ type: "deposited", cents });
    return this.state.cents;
  }
  pay({ cents }: { cents: number }): number {
    if (cents > this.state.cents) throw new Rejection("Not enough money");
    this.persist({ type: "paid", cents });
    return this.state.cents;
  }
  left(): number {
    return this.state.cents;
  }
}

// ---------------------------------------------------------------------------------------------------- shelves

/** The stock of each product. */
export const Shelves: Entity<MessagesOf<Shelf>> = entity<Shelf>("shelf");

class Shelf extends DurableMethodActor<{ left: number }> {
  fill({ count }: { count: number }): number {
    return this.state.left += count;
  }
  take({ count }: { count: number }): number {
    if (count > this.state.left) throw new Rejection("There is not enough of it");
    return this.state.left -= count;
  }
}

// ----------------------------------------------------------------------------------------------------- orders

/** What is ordered, and by whom. */
export interface Order {
  readonly customer: string;
  readonly items: Items;
}

/** Ships an order, once for each key. If it throws a `Rejection`, nothing was shipped. */
export type Ship = (order: Order, idempotencyKey: string) => Promise<void>;

/** The parcel of each order. Its code needs a parcel service, so it is defined in `hostShop`. */
export const Parcels: Workflow<Order, void> = workflow<Order>("parcel");

/** The orders. The result is the amount paid. If the parcel is rejected, the earlier steps are undone. */
export const Orders: WorkflowWithCode<Order, number> = workflow("order", async (order: Order, ctx) => {
  const cents = await takeAndCharge(order, ctx);
  await ctx.call(Parcels, ctx.key, order, { irreversible: true });
  return cents;
});

/**
 * Takes the products from the shelves, charges for them, and returns their price. The undos assume that no step is
 * given up or skipped. Otherwise, [undo only what happened](../guide/workflows/workflows.md#undo-only-what-happened).
 */
async function takeAndCharge({ customer, items }: Order, { step }: WorkflowContext<Order>): Promise<number> {
  const cents = Object.entries(items).reduce((sum, [sku, count]) => sum + count * PRICES[sku]!, 0);
  for (const [sku, count] of Object.entries(items)) {
    await step(`take ${sku}`, ({ at }) => ask(at(Shelves, sku)).take({ count }), {
      undo: (_, { at }) => ask(at(Shelves, sku)).fill({ count }),
    });
  }
  await step("charge", ({ at }) => ask(at(Accounts, customer)).pay({ cents }), {
    undo: (_, { at }) => ask(at(Accounts, customer)).deposit({ cents }),
  });
  return cents;
}

/** Lets this process run the shop. */
export function hostShop(entities: Entities, ship: Ship): void {
  entities.host(Carts, () => new Cart({ items: {}, orders: 0 }));
  entities.host(Accounts, () => new Account(new Balance()));
  entities.host(Shelves, () => new Shelf({ left: 0 }));
  const shipping = (order: Order, { step }: WorkflowContext<Order>) =>
    step("ship", ({ idempotencyKey }) => ship(order, idempotencyKey), { irreversible: true });
  // The parcel service gets ten requests at a time, from all nodes together, and customers take turns.
  entities.host(workflow(Parcels.name, shipping), { queue: { concurrency: 10, group: ({ customer }) => customer } });
  // Orders that were started by the earlier version of this code ship without a child workflow.
  const shipsItself = async (order: Order, ctx: WorkflowContext<Order>) => {
    const cents = await takeAndCharge(order, ctx);
    await shipping(order, ctx);
    return cents;
  };
  entities.host(Orders, { version: "parcels", older: { "0": shipsItself } });
}

/** What the shop and its customers have, and how its orders have ended. */
export interface Books {
  /** The money in the customers' accounts. */
  readonly cents: number;
  /** The products on the shelves. */
  readonly things: number;
  /** How many orders are done, undone, and neither yet. */
  readonly orders: { done: number; undone: number; open: number };
}

/** Counts everything. */
export async function countBooks(entities: Entities): Promise<Books> {
  const orders = { done: 0, undone: 0, open: 0 };
  // Count the orders first: once an order has ended, its refund has arrived.
  for await (const key of entities.keys(Orders)) {
    const { kind } = await entities.at(Orders, key).status();
    orders[kind === "done" || kind === "undone" ? kind : "open"]++;
  }
  let cents = 0;
  let things = 0;
  for await (const key of entities.keys(Accounts)) cents += await ask(entities.at(Accounts, key)).left();
  for await (const key of entities.keys(Shelves)) {
    things += await ask(entities.at(Shelves, key)).take({ count: 0 });
  }
  return { cents, things, orders };
}
