/**
 * The HTTP routes of the service. Any node answers any request, wherever the actor runs.
 *
 * @module
 */

import { ask, MessageError, Rejection } from "@cinema/cinema";
import type { Entities } from "@cinema/cinema/keyed";
import { Carts, OFFER_KEY, Offers } from "./shop.ts";

/** The lengths are limited, because `entities.at` throws for a very long key, and a state must stay small. */
const CART_PATH = /^\/carts\/([\w-]{1,100})(?:\/([\w-]{1,100}))?$/;
const OPEN_CART_PATH = /^\/open-carts(?:\/([\w-]{1,100}))?$/;
const PAGE_CARTS = 100;

/**
 * Answers `GET /offer`, `GET /carts/USER`, `POST /carts/USER/ITEM`, `GET /open-carts` and `GET /open-carts/USER`, and a
 * readiness probe at `/`.
 */
export async function respond(entities: Entities, { method, url }: Request): Promise<Response> {
  const { pathname, searchParams } = new URL(url);
  if (pathname === "/") return new Response(null, { status: 204 });
  const [, user, item] = CART_PATH.exec(pathname) ?? [];
  const [openCarts, openUser] = OPEN_CART_PATH.exec(pathname) ?? [];
  try {
    if (method === "GET" && openCarts !== undefined) {
      return await (openUser === undefined ? listCarts(entities, searchParams) : findCart(entities, openUser));
    }
    if (method === "GET" && pathname === "/offer") {
      return Response.json(await ask(entities.at(Offers, OFFER_KEY)).view());
    }
    if (user !== undefined) {
      const cart = ask(entities.at(Carts, user));
      if (method === "GET" && item === undefined) return Response.json(await cart.view());
      if (method === "POST" && item !== undefined) return Response.json(await cart.add({ item }));
    }
    return Response.json({ error: "Not found" }, { status: 404 });
  } catch (error) {
    if (error instanceof Rejection) return Response.json({ error: error.message }, { status: 409 });
    if (!(error instanceof MessageError)) throw error;
    console.warn(error.message);
    // A lookup changes nothing. A message is safe to repeat only if it was not delivered.
    const mayRepeat = openCarts !== undefined || error.outcome === "not-delivered";
    if (mayRepeat) return Response.json({ error: "Try again" }, { status: 503 });
    return Response.json({ error: "The request may have been handled" }, { status: 500 });
  }
}

/** Lists a page of the carts of all nodes. `?after=USER` continues behind the last user of the previous page. */
async function listCarts(entities: Entities, query: URLSearchParams): Promise<Response> {
  const running = entities.running(Carts, { after: query.get("after") ?? "", limit: PAGE_CARTS });
  return Response.json(await Array.fromAsync(running, ({ key, node }) => ({ user: key, node })));
}

/** Says where a cart runs. Unlike a message, this does not create the cart of a mistyped user. */
async function findCart(entities: Entities, user: string): Promise<Response> {
  const found = await entities.locate(Carts, user);
  if (found === undefined) return Response.json({ error: "No such cart" }, { status: 404 });
  return Response.json({ user, node: found.node });
}
