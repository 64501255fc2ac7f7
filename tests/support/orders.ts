// Order workflows that call an external service. Each order is charged, and then either shipped or refunded.

import { type Message, Rejection } from "@cinema/cinema";
import {
  DurableActor,
  type Entities,
  type Entity,
  entity,
  type StepContext,
  type Workflow,
  workflow,
} from "@cinema/cinema/durable";

/** The argument of `orders_process.ts`. */
export interface Shift {
  readonly path: string;
  /** The address of the service. */
  readonly service: string;
  /** How many orders there are by now. */
  readonly orders: number;
  /** Whether the process exits once all orders have ended. */
  readonly isLast: boolean;
}

/** An effect that the external service performed, at most once per idempotency key. */
export interface Done {
  readonly key: string;
  readonly what: "charge" | "refund" | "ship";
  readonly order: number;
}

/** The external service's record of its effects and calls. */
export interface Ledger {
  readonly done: readonly Done[];
  /** The number of calls, including failures and duplicates. */
  readonly calls: number;
}

/** The final status of each order, and the remaining stock. */
export interface Ends {
  readonly kinds: readonly string[];
  readonly left: number;
}

/** The initial stock. */
export const STOCK = 1_000;

/** Whether shipping rejects this order after it has been charged. */
export function isRefused(order: number): boolean {
  return order % 4 === 3;
}

interface Take extends Message<number> {
  readonly type: "take";
  readonly count: number;
}
export const Shelves: Entity<Take> = entity<Take>("shelf");
class Shelf extends DurableActor<Take, { left: number }> {
  take({ count }: Take): number {
    return this.state.left -= count;
  }
}

export const Orders: Workflow<number, string> = workflow<number, string>("order");

/** Lets a process work on the orders. */
export function hostOrders(entities: Entities, service: string): void {
  const call = async (what: Done["what"], order: number, { idempotencyKey, signal }: StepContext): Promise<string> => {
    const headers = { "idempotency-key": idempotencyKey };
    const response = await fetch(`${service}/${what}/${order}`, { method: "POST", headers, signal });
    const text = await response.text();
    if (response.status === 409) throw new Rejection(text);
    if (!response.ok) throw new Error(`${response.status}: ${text}`);
    return text;
  };
  entities.host(Shelves, () => new Shelf({ left: STOCK }));
  entities.host(Orders, async (order, { step }) => {
    await step("take", ({ at }) => at(Shelves, "tea").send({ type: "take", count: 1 }), {
      undo: (_, { at }) => at(Shelves, "tea").send({ type: "take", count: -1 }),
    });
    await step("charge", (ctx) => call("charge", order, ctx), { undo: (_, ctx) => call("refund", order, ctx) });
    return await step("ship", (ctx) => call("ship", order, ctx));
  });
}
