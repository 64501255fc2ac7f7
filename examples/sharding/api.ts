/**
 * The HTTP routes of the service. Any node answers any request, wherever the actor runs.
 *
 * @module
 */

import { ask, MessageError, Rejection } from "@cinema/cinema";
import type { Entities } from "@cinema/cinema/durable";
import { Carts, OFFER_KEY, Offers } from "./shop.ts";

/** The lengths are limited, because `entities.at` throws for a very long key, and a state must stay small. */
const CART_PATH = /^\/carts\/([\w-]{1,100})(?:\/([\w-]{1,100}))?$/;

/** Answers `GET /offer`, `GET /carts/USER` and `POST /carts/USER/ITEM`, and a readiness probe at `/`. */
export async function respond(entities: Entities, { method, url }: Request): Promise<Response> {
  const { pathname } = new URL(url);
  if (pathname === "/") return new Response(null, { status: 204 });
  const [, user, item] = CART_PATH.exec(pathname) ?? [];
  try {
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
    // Only a message that was not delivered is safe to repeat.
    if (error.outcome === "not-delivered") return Response.json({ error: "Try again" }, { status: 503 });
    return Response.json({ error: "The request may have been handled" }, { status: 500 });
  }
}
