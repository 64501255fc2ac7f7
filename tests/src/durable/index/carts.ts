// Carts whose fields take any value, to be indexed.

import { ask, type MessagesOf, Rejection } from "../../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  type Entities,
  type Entity,
  entity,
  type HostOptions,
  type IndexOptions,
  type IndexRange,
} from "../../../../src/durable/mod.ts";

export type Fields = { customer: string | null; at: Date | null; cents: number; paid: { isDone: boolean } };
type Change = { readonly [F in keyof Fields]?: unknown };

/** A cart's state, which is changed either directly or through events. */
export class Contents implements Fields {
  customer: string | null = null;
  at: Date | null = null;
  cents = 0;
  paid: { isDone: boolean } = { isDone: false };
  changed({ to }: { to: Change }): void {
    Object.assign(this, to);
  }
}

export class Cart extends DurableMethodActor<Contents> {
  /** Sets fields. Carts whose key starts with "e" are event-sourced. */
  set({ to, fails }: { to: Change; fails?: "rejection" | "error" | undefined }, ctx: DurableContextOf<Cart>): void {
    if (ctx.key.startsWith("e")) this.persist({ type: "changed", to });
    else Object.assign(this.state, to);
    if (fails !== undefined) throw fails === "rejection" ? new Rejection("No") : new Error("Broken");
  }
  async setSlowly({ to }: { to: Change }, ctx: DurableContextOf<Cart>): Promise<void> {
    await Promise.resolve();
    this.set({ to }, ctx);
  }
  drop(_: object, ctx: DurableContextOf<Cart>): void {
    ctx.delete();
  }
  read(): Fields {
    return { ...this.state };
  }
}
export const Carts: Entity<MessagesOf<Cart>> = entity<Cart>("cart");

export type CartOptions = HostOptions & IndexOptions<Contents>;

export const INDEXES = { byCustomer: ["customer", "at"], byCents: ["paid.isDone", "cents"] } as const;

export function hostCarts(entities: Entities, options: CartOptions = { indexes: INDEXES }): void {
  entities.host(Carts, () => new Cart(new Contents()), options);
}

export function set(entities: Entities, key: string, to: Change): Promise<void> {
  return ask(entities.at(Carts, key)).set({ to });
}

export function keysIn(entities: Entities, range: Partial<IndexRange> = {}): Promise<string[]> {
  return Array.fromAsync(entities.list(Carts, { index: "byCustomer", ...range }), ({ key }) => key);
}
