/**
 * The shop of `examples/shop/` on three processes and a PostgreSQL of its own: `deno task demo:cluster`. Customers fill
 * carts and order while a node is killed, one is added, one shuts down and one is cut off. It prints which shards
 * moved, how long the slowest ask waited, and whether the books balance.
 *
 * @module
 */

import postgres from "postgres";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore } from "@cinema/cinema/durable";
import { Accounts, Carts, countBooks, Orders, PRICES, Shelves } from "../shop.ts";
import { TcpProxy } from "../../../.tools/proxy.ts";
import { freePort, PostgresServer } from "../../../.tools/postgres/server.ts";
import { Machine } from "./machine.ts";

const CUSTOMERS = Array.from({ length: 20 }, (_, n) => `customer-${n}`);
const SKUS = Object.keys(PRICES);

/** The initial money of each customer, and stock of each shelf. The money runs out, so some orders are undone. */
const CENTS = 60_000;
const THINGS = 1_000;

/** Longer than the lease of a node that is cut off. */
const PATIENT = { timeout: 60_000 };

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** The customers, and what they have seen. */
class Customers {
  /** How long each ask took. */
  readonly waitedMs: number[] = [];
  /** What each order was for. */
  readonly orders: Map<string, string> = new Map();
  isOver = false;

  /** Places one order at a time. Idempotency keys let Cinema retry what a dead node has not answered. */
  async buy(entities: Entities, customer: string): Promise<void> {
    for (let n = 0; !this.isOver; n++) {
      const sku = SKUS[n % SKUS.length]!;
      const cart = entities.at(Carts, customer, { idempotencyKey: `${n}` });
      await this.#timed(cart.send({ type: "put", sku, count: 1 }, PATIENT));
      this.orders.set(await this.#timed(cart.send({ type: "checkout" }, PATIENT)), sku);
      await sleep(Math.random() * 2_000);
    }
  }

  async #timed<T>(ask: Promise<T>): Promise<T> {
    const startedAt = performance.now();
    const reply = await ask;
    this.waitedMs.push(performance.now() - startedAt);
    return reply;
  }
}

/** Waits for all orders, and compares their totals with what is left in the accounts and on the shelves. */
async function audit(entities: Entities, orders: ReadonlyMap<string, string>): Promise<boolean> {
  const shipped: string[] = [];
  const deadline = performance.now() + PATIENT.timeout;
  for (const [key, sku] of orders) {
    const status = async () => (await entities.at(Orders, key).status()).kind;
    while (!["done", "undone"].includes(await status()) && performance.now() < deadline) await sleep(100);
    if (await status() === "done") shipped.push(sku);
  }
  const { cents, things, orders: { done, undone } } = await countBooks(entities);
  const paid = shipped.reduce((sum, sku) => sum + PRICES[sku]!, 0);
  const deposited = CENTS * CUSTOMERS.length;
  const stocked = THINGS * SKUS.length;
  console.log(`\n${orders.size} orders: ${done} shipped, ${undone} taken back for lack of money`);
  console.log(`${deposited} cents: ${paid} paid, ${cents} in the accounts`);
  console.log(`${stocked} things: ${shipped.length} shipped, ${things} on the shelves`);
  return done + undone === orders.size && paid + cents === deposited && shipped.length + things === stocked;
}

async function main(): Promise<boolean> {
  await using server = await PostgresServer.start();
  const sql = postgres(server.url, { backoff: () => 0.5, onnotice: () => {} });
  await using _ = { [Symbol.asyncDispose]: () => sql.end({ timeout: 1 }) };
  await using store = await PostgresStore.open(sql, { shards: 20 });

  // The customers have a node of their own, which hosts nothing.
  const port = freePort();
  await using fromPeers = new TcpProxy({ hostname: "127.0.0.1", port });
  await using system = new ActorSystem();
  await using node = new ClusterNode("customers", `127.0.0.1:${port}`, { advertise: fromPeers.addr, preset: "local" });
  await node.join([]);
  await using entities = await Entities.open(system, { store, node });

  await using one = new Machine("node-1", server.url);
  await using two = new Machine("node-2", server.url);
  await using three = new Machine("node-3", server.url);
  await using four = new Machine("node-4", server.url);
  await Promise.all([one, two, three].map((machine) => machine.start(fromPeers.addr)));
  for (const key of CUSTOMERS) await entities.at(Accounts, key).send({ type: "deposit", cents: CENTS }, PATIENT);
  for (const key of SKUS) await entities.at(Shelves, key).send({ type: "fill", count: THINGS }, PATIENT);

  const customers = new Customers();
  const buying = Promise.all(CUSTOMERS.map((customer) => customers.buy(entities, customer)));
  const scene = async (title: string, seconds: number, act?: () => unknown) => {
    console.log(title);
    await act?.();
    await sleep(seconds * 1_000);
    const takers = [one, two, three, four].filter(({ shardsTaken }) => shardsTaken > 0);
    const moves = takers.map(({ id, shardsTaken }) => `${shardsTaken} by ${id}`);
    for (const machine of takers) machine.shardsTaken = 0;
    const waitedMs = customers.waitedMs.splice(0);
    console.log(`  shards taken: ${moves.join(", ") || "none"}`);
    console.log(`  ${waitedMs.length} asks answered; the slowest waited ${Math.max(0, ...waitedMs).toFixed(0)} ms`);
  };
  await scene(`${CUSTOMERS.length} customers buy from three nodes`, 4);
  await scene("node-2 is killed", 3, () => two.kill());
  await scene("node-4 is added, and gets its share after 5 s", 10, () => four.start(fromPeers.addr));
  await scene("node-1 shuts down, and hands over first", 2, () => one.shutDown());
  await scene("node-3 is cut off from all nodes and from PostgreSQL; its lease ends after 10 s", 14, () => {
    for (const proxy of [three.fromPeers, three.toStore]) proxy.set("stall");
    for (const proxy of [four.fromPeers, fromPeers]) proxy.set("stall", three.id);
  });
  await scene("The partition heals", 12, () => {
    for (const proxy of [three.fromPeers, three.toStore, four.fromPeers, fromPeers]) proxy.set("pass");
  });
  customers.isOver = true;
  await buying;
  return await audit(entities, customers.orders);
}

const isBalanced = await main();
console.log(isBalanced ? "The books balance." : "The books do not balance.");
Deno.exit(isBalanced ? 0 : 1);
