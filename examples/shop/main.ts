/**
 * The shop as an HTTP server. Customers send an `Idempotency-Key` header, so they can safely retry a request that got
 * no response.
 *
 * Run it, and buy a cup of tea:
 *
 *     deno run --allow-net --allow-read=data --allow-write=data examples/shop/main.ts
 *     curl -X POST localhost:8000/accounts/ada/deposit -d '{"cents": 2000}'
 *     curl -X POST localhost:8000/carts/ada/put -d '{"sku": "tea", "count": 1}'
 *     curl -X POST localhost:8000/carts/ada/checkout -d '{}'
 *     curl localhost:8000/books
 *
 * @module
 */

import { ask, MessageError, Rejection, setLogger } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { exitIfPortInUse } from "../support/port_in_use.ts";
import { closeServer, listenForStop } from "../support/stopping.ts";
import { Accounts, Carts, countBooks, hostShop, type Order, PRICES, Shelves } from "./shop.ts";

const [port = "8000", path = "data/shop.db", parcels] = Deno.args;
exitIfPortInUse(Number(port));

/** Calls the parcel service, if its URL was given as the third argument. */
async function ship(order: Order, idempotencyKey: string): Promise<void> {
  if (parcels === undefined) return console.log(`A parcel for ${order.customer}:`, order.items);
  const headers = { "idempotency-key": idempotencyKey };
  const response = await fetch(parcels, { method: "POST", headers, body: JSON.stringify(order) });
  await response.body?.cancel();
  if (response.status === 409) throw new Rejection("Nobody can bring it there");
  if (!response.ok) throw new Error(`The parcel service has answered with ${response.status}`);
}

// A refused order is ordinary business here.
setLogger(({ level, code, message, error }) => {
  if (code !== "entities.undone") console[level](message, error instanceof Error ? error.stack : "");
});

await using entities = await Entities.open(path);
const stopSignal = listenForStop();
hostShop(entities, ship);
for (const sku of Object.keys(PRICES)) {
  // For a day, the key keeps a restart of the shop from filling the shelf again.
  await ask(entities.at(Shelves, sku, { idempotencyKey: "opening" })).fill({ count: 50 });
}

async function serve(request: Request): Promise<Response> {
  const { pathname } = new URL(request.url);
  if (pathname === "/books") return Response.json(await countBooks(entities));
  const [, place, customer = "", action] = pathname.split("/");
  const options = { idempotencyKey: request.headers.get("idempotency-key") ?? undefined };
  try {
    const cart = ask(entities.at(Carts, decodeURIComponent(customer), options));
    const account = ask(entities.at(Accounts, decodeURIComponent(customer), options));
    switch (`${request.method} ${place}/${action}`) {
      case "POST carts/put":
        return Response.json(await cart.put(await request.json()) ?? null);
      case "POST carts/checkout":
        return Response.json(await cart.checkout());
      case "POST accounts/deposit":
        return Response.json(await account.deposit(await request.json()));
      case "POST accounts/left":
        return Response.json(await account.left());
      default:
        return Response.json({ error: "There is nothing here" }, { status: 404 });
    }
  } catch (error) {
    if (error instanceof Rejection) return Response.json({ error: error.message }, { status: 409 });
    // The outcome may be unknown, but the customer can safely retry with the same key.
    if (error instanceof MessageError) return Response.json({ error: error.message }, { status: 503 });
    return Response.json({ error: "That is no order" }, { status: 400 });
  }
}

const onListen = ({ port }: Deno.NetAddr) =>
  console.log(`The shop is open on port ${port}. Try: curl localhost:${port}/books`);
const server = Deno.serve({ hostname: "127.0.0.1", port: Number(port), onListen }, serve);

await stopSignal;
await closeServer(server);
await entities.close();
Deno.exit();
