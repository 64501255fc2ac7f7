/**
 * The actors of the service: a cart for each user, and a singleton that changes the special offer. Both keep their
 * state when they move to another node. Their replies name their node, so that you can watch them move.
 *
 * @module
 */

import { type ContextOf, type MessagesOf, MethodActor, Rejection } from "@cinema/cinema";
import { type Entities, type Entity, entity } from "@cinema/cinema/keyed";

const ITEMS_MAX = 1_000;
const OFFER_MS = 1_000;
const PRODUCTS: readonly string[] = ["tea", "milk", "honey"];

export interface CartView {
  readonly items: readonly string[];
  readonly node: string;
}

class Cart extends MethodActor {
  static handover = (cart: Cart): string[] => cart.#items;
  readonly #node: string;
  readonly #items: string[];

  constructor(node: string, items: string[] = []) {
    super();
    this.#node = node;
    this.#items = items;
  }

  add({ item }: { item: string }): CartView {
    if (this.#items.length >= ITEMS_MAX) throw new Rejection("The cart is full");
    this.#items.push(item);
    return this.view();
  }

  view(): CartView {
    return { items: [...this.#items], node: this.#node };
  }

  override stopped(ctx: ContextOf<Cart>): void {
    // This hook also runs in a move, after which the cart lives on.
    if (ctx.stopReason === "idle" && this.#items.length > 0) console.log("A cart was abandoned:", this.#items);
  }
}
export const Carts: Entity<MessagesOf<Cart>> = entity<Cart>("cart");

export interface OfferView {
  readonly product: string;
  readonly round: number;
  readonly node: string;
}

interface OfferState {
  readonly round: number;
  /** In Unix time, because the system's monotonic clock means nothing on another node. */
  readonly endsAt?: number;
}

class Offer extends MethodActor {
  static handover = (offer: Offer): OfferState => offer.#state;
  readonly #node: string;
  #state: OfferState;

  constructor(node: string, state: OfferState = { round: 1 }) {
    super();
    this.#node = node;
    this.#state = state;
  }

  override started(ctx: ContextOf<Offer>): void {
    // A timer does not move, so the next actor sets it again from the deadline in the state.
    const { round, endsAt = ctx.now + OFFER_MS } = this.#state;
    this.#state = { round, endsAt };
    ctx.runLater(Math.max(0, endsAt - ctx.now), { type: "change" });
  }

  change(_: object, ctx: ContextOf<Offer>): void {
    this.#state = { round: this.#state.round + 1, endsAt: ctx.now + OFFER_MS };
    ctx.runLater(OFFER_MS, { type: "change" });
  }

  view(): OfferView {
    const { round } = this.#state;
    return { product: PRODUCTS[round % PRODUCTS.length]!, round, node: this.#node };
  }
}
export const Offers: Entity<MessagesOf<Offer>> = entity<Offer>("offer");
export const OFFER_KEY = "special";

/** Makes the node with the id `node` a host of both kinds, so that it gets its share of their keys. */
export function hostShop(entities: Entities, node: string): void {
  entities.hostInMemory(Carts, (_user, items?: string[]) => new Cart(node, items), {
    handover: Cart.handover,
    idleTimeout: 3_600_000,
  });
  entities.hostInMemory(Offers, (_key, state?: OfferState) => new Offer(node, state), {
    handover: Offer.handover,
    always: [OFFER_KEY],
  });
}
