/**
 * Customers buy in a shop that is killed with `kill -9` again and again, each time between charging and shipping. In
 * the end each order is shipped or refunded, and the books balance.
 *
 * Run it:
 *
 *     deno task demo
 *
 * @module
 */

import { delay } from "@std/async/delay";
import { type Books, type Order, PRICES } from "./shop.ts";
import { toLines } from "../support/to_lines.ts";
import { kill } from "../support/kill.ts";

const MAIN = new URL("./main.ts", import.meta.url).href;
const CUSTOMERS = ["ada", "bob", "eve", "kim"];
const KILLS = 3;
const DEPOSIT = 10_000;
const ORDERS = 20;
const THINGS = 50 * Object.keys(PRICES).length;
/** A request that meets a kill may get neither an answer nor an error. */
const PATIENCE_MS = 5_000;

// The shop needs permissions for the real path, and on macOS the temporary folder is behind a link.
const folder = await Deno.realPath(await Deno.makeTempDir());
let port = 0;
let shop!: Deno.ChildProcess;

// ----------------------------------------------------------- the parcel service, which deduplicates by idempotency key

const parcels = new Map<string, Order>();
let calls = 0;
let kills = 0;
let isOpen = false;
let reopened = Promise.resolve();
await using service = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
  const order: Order = await request.json();
  if (++calls % 15 === 0 && kills < KILLS && isOpen) {
    isOpen = false;
    kills++;
    console.log("kill -9, between charging and shipping");
    reopened = kill(shop).then(open);
  }
  // The service rejects kettles, so those orders are undone.
  if (order.items["kettle"] !== undefined) return new Response(null, { status: 409 });
  parcels.set(request.headers.get("idempotency-key")!, order);
  return new Response(null, { status: 204 });
});

/** Opens the shop in a process of its own, and waits until it serves. */
async function open(): Promise<void> {
  const flags = ["--allow-net", `--allow-read=${folder}`, `--allow-write=${folder}`];
  const args = [`${port}`, `${folder}/shop.db`, `http://127.0.0.1:${service.addr.port}`];
  const command = new Deno.Command(Deno.execPath(), {
    args: ["run", "--quiet", ...flags, MAIN, ...args],
    stdout: "piped",
  });
  shop = command.spawn();
  for await (const line of toLines(shop.stdout)) {
    port = Number(/port (\d+)/.exec(line)?.[1]);
    isOpen = true;
    return;
  }
  throw new Error("The shop did not open");
}

// ------------------------------------------------------------------------------------------------------- customers

/** Retries a request until the shop answers, always with the same idempotency key. */
async function ask(path: string, body: object): Promise<void> {
  const headers = { "idempotency-key": crypto.randomUUID() };
  for (;;) {
    try {
      const init = { method: "POST", headers, body: JSON.stringify(body), signal: AbortSignal.timeout(PATIENCE_MS) };
      const response = await fetch(`http://127.0.0.1:${port}/${path}`, init);
      await response.body?.cancel();
      if (response.status !== 503) return;
    } catch {
      // The shop is down. It may have handled the request, but the key makes a retry safe.
    }
    await delay(50);
  }
}

async function buy(customer: string): Promise<void> {
  await ask(`accounts/${customer}/deposit`, { cents: DEPOSIT });
  for (let n = 1; n <= ORDERS; n++) {
    await ask(`carts/${customer}/put`, { sku: n % 5 === 0 ? "kettle" : n % 2 === 0 ? "cup" : "tea", count: 1 });
    await ask(`carts/${customer}/checkout`, {});
  }
}

await open();
console.log(`The shop is open, and ${CUSTOMERS.length} customers buy`);
await Promise.all(CUSTOMERS.map(buy));

// ------------------------------------------------------------------------------------------------------- the books

/** Ignores the error of a request while the shop restarts. */
function isShut(): undefined {}

let books: Books | undefined;
do {
  await delay(100);
  const signal = AbortSignal.timeout(PATIENCE_MS);
  books = await fetch(`http://127.0.0.1:${port}/books`, { signal }).then((response) => response.json()).catch(isShut);
} while (books === undefined || books.orders.done + books.orders.undone < CUSTOMERS.length * ORDERS);
let paid = 0;
let shipped = 0;
for (const { items } of parcels.values()) {
  for (const [sku, count] of Object.entries(items)) {
    paid += count * PRICES[sku]!;
    shipped += count;
  }
}
const { cents, things, orders } = books;
const money = CUSTOMERS.length * DEPOSIT;
console.log(`${orders.done} orders are shipped, ${orders.undone} are taken back, ${parcels.size} parcels have left`);
console.log(`Money: ${cents} with customers + ${paid} for parcels = ${cents + paid} of ${money}`);
console.log(`Things: ${things} on shelves + ${shipped} in parcels = ${things + shipped} of ${THINGS}`);
const isBalanced = orders.done === parcels.size && cents + paid === money && things + shipped === THINGS;
console.log(isBalanced ? "The books balance" : "The books do NOT balance");
await reopened;
await kill(shop);
await Deno.remove(folder, { recursive: true });
if (!isBalanced) Deno.exit(1);
