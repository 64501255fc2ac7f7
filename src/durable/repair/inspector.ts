/**
 * A durable actor as an operator sees it.
 * @module
 */

import type { AnyMessage } from "../../message.ts";
import type { CollectionKey } from "../store/row_keys.ts";

/**
 * Reads what is stored of a durable actor, on any node, whether it is loaded, unloaded or held. Reading runs no handler
 * and writes nothing.
 */
export interface Inspector {
  /** The kind and key, as in `/cart/ada`. */
  readonly id: string;
  /** The key within its kind. */
  readonly key: string;
  /**
   * The state, as the running code reads it. With `maxLength`, a large state is cut short, and `omitted` lists where;
   * pass the `path` and `from` of such a place to read on. A reply from another node must fit into one frame.
   *
   * @example
   * ```ts
   * import { ask } from "@cinema/cinema";
   * import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * class Cart extends DurableMethodActor<{ items: number }> {
   *   add(): void {
   *     this.state.items++;
   *   }
   * }
   * const Carts = entity<Cart>("cart");
   * await using entities = await Entities.open();
   * entities.host(Carts, () => new Cart({ items: 0 }));
   * await ask(entities.at(Carts, "ada")).add();
   *
   * const cart = entities.inspect(Carts, "ada");
   * assertEquals((await cart.state()).value, { items: 1 });
   * ```
   */
  state(options?: StateOptions): Promise<InspectedState>;
  /**
   * The stored events, oldest first, without migrations. `after` is the `seq` of an event.
   *
   * @example
   * ```ts
   * import { ask } from "@cinema/cinema";
   * import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * class Items {
   *   count = 0;
   *   added(): void {
   *     this.count++;
   *   }
   * }
   * class Cart extends DurableMethodActor<Items> {
   *   add(): void {
   *     this.persist({ type: "added" });
   *   }
   * }
   * const Carts = entity<Cart>("cart");
   * await using entities = await Entities.open();
   * entities.host(Carts, () => new Cart(new Items()));
   * await ask(entities.at(Carts, "ada")).add();
   *
   * const cart = entities.inspect(Carts, "ada");
   * for await (const { event } of cart.events({ limit: 50 })) assertEquals(event.type, "added");
   * ```
   */
  events(options?: PageOptions<number>): AsyncIterableIterator<InspectedEvent>;
  /**
   * The rows of a collection in the order of their keys, without migrations. `after` is the key of a row. It throws for
   * a collection that is neither declared nor stored.
   *
   * @example
   * ```ts
   * import { ask } from "@cinema/cinema";
   * import { Collection, DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * class Cart extends DurableMethodActor<{ owner: string }> {
   *   readonly lines = new Collection<string, number>(this, "lines");
   *   add(): void {
   *     this.lines.set("tea", 2);
   *   }
   * }
   * const Carts = entity<Cart>("cart");
   * await using entities = await Entities.open();
   * entities.host(Carts, () => new Cart({ owner: "" }));
   * await ask(entities.at(Carts, "ada")).add();
   *
   * const cart = entities.inspect(Carts, "ada");
   * assertEquals(await Array.fromAsync(cart.rows("lines")), [{ key: "tea", value: 2 }]);
   * ```
   */
  rows(collection: string, options?: PageOptions<CollectionKey>): AsyncIterableIterator<InspectedRow>;
  /**
   * What has yet to be delivered: an event of the actor on which a projection is stuck, then its timers, then the tells
   * that were sent to it. It searches all undelivered tells, and in a cluster some node must host the kinds of their
   * senders.
   *
   * @example
   * ```ts
   * import { ask } from "@cinema/cinema";
   * import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
   *
   * class Cart extends DurableMethodActor<{ items: number }> {
   *   add(): void {
   *     this.state.items++;
   *   }
   * }
   * const Carts = entity<Cart>("cart");
   * await using entities = await Entities.open();
   * entities.host(Carts, () => new Cart({ items: 0 }));
   * await ask(entities.at(Carts, "ada")).add();
   *
   * const cart = entities.inspect(Carts, "ada");
   * for await (const { source, message, error } of cart.pending()) console.log(source, message.type, error);
   * ```
   */
  pending(options?: Pick<PageOptions<never>, "limit">): AsyncIterableIterator<PendingDelivery>;
  /**
   * Retries a delivery now, without waiting for its back-off. Resolves with `false` if it is gone, or is a timer that
   * is not due.
   *
   * @example
   * ```ts
   * import { ask } from "@cinema/cinema";
   * import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
   *
   * class Cart extends DurableMethodActor<{ items: number }> {
   *   add(): void {
   *     this.state.items++;
   *   }
   * }
   * const Carts = entity<Cart>("cart");
   * await using entities = await Entities.open();
   * entities.host(Carts, () => new Cart({ items: 0 }));
   * await ask(entities.at(Carts, "ada")).add();
   *
   * const cart = entities.inspect(Carts, "ada");
   * for await (const { id, tries } of cart.pending()) if (tries > 0) await cart.retry(id);
   * ```
   */
  retry(id: string): Promise<boolean>;
  /**
   * Removes a timer or a tell without handling it, even if the actor is held, or makes a projection skip the event.
   * Resolves with `false` if it is gone, or is a timer that is not due.
   *
   * @example
   * ```ts
   * import { ask } from "@cinema/cinema";
   * import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
   *
   * class Cart extends DurableMethodActor<{ items: number }> {
   *   add(): void {
   *     this.state.items++;
   *   }
   * }
   * const Carts = entity<Cart>("cart");
   * await using entities = await Entities.open();
   * entities.host(Carts, () => new Cart({ items: 0 }));
   * await ask(entities.at(Carts, "ada")).add();
   *
   * const cart = entities.inspect(Carts, "ada");
   * for await (const { id, tries } of cart.pending()) if (tries > 10) await cart.drop(id);
   * ```
   */
  drop(id: string): Promise<boolean>;
}

/**
 * Which part of a list is read.
 *
 * @typeParam C What identifies an item.
 */
export interface PageOptions<out C> {
  /** Only the items after this one. */
  readonly after?: C | undefined;
  /**
   * The maximum number of items.
   *
   * @default {Infinity}
   */
  readonly limit?: number | undefined;
}

/** Options of {@linkcode Inspector.state}. */
export interface StateOptions {
  /**
   * The fields and indexes that lead to the part of the state to read.
   *
   * @default {[]}
   */
  readonly path?: readonly (string | number)[] | undefined;
  /**
   * How many items, fields or characters to leave out at the start of that part.
   *
   * @default {0}
   */
  readonly from?: number | undefined;
  /**
   * About how many characters of JSON to read. The rest is listed in `omitted`.
   *
   * @default {Infinity}
   */
  readonly maxLength?: number | undefined;
}

/** The state of a durable actor. */
export interface InspectedState {
  /** `"none"`: nothing is stored. `"held"`: the running code cannot read it, and `error` says why. */
  readonly kind: "none" | "stored" | "held";
  /** What cannot be read. */
  readonly error?: string;
  /**
   * The state as JSON has it, or its part at `path`. For a held actor it is the last whole state as it was stored,
   * without migrations and later events.
   */
  readonly value: unknown;
  /** Where `value` is cut: the part at `path` has `total` items, fields or characters, and continues at `from`. */
  readonly omitted: readonly { readonly path: readonly string[]; readonly from: number; readonly total: number }[];
  /**
   * The parts of `value` that stand for something that JSON lacks: the text of a `"Date"`, the pairs of a `"Map"`, the
   * hexadecimal digits of a `"Uint8Array"`, or the data of a registered class under its name. Absent if none do.
   */
  readonly types?: readonly { readonly path: readonly string[]; readonly type: string }[];
  /** The number of its last event; 0 if it never had one. */
  readonly seq: number;
  /** Its collections that have rows. */
  readonly collections: readonly { readonly name: string; readonly size: number }[];
  /** Whether it is in memory. */
  readonly isLoaded: boolean;
}

/** A stored event. */
export interface InspectedEvent {
  /** Its number among the events of its actor. */
  readonly seq: number;
  /** When it happened, in ms since 1970. */
  readonly at: number;
  /** Its fields as they were stored. */
  readonly event: { readonly type: string; readonly [field: string]: unknown };
}

/** A stored row of a collection. */
export interface InspectedRow {
  /** Its key in the collection. */
  readonly key: CollectionKey;
  /** Its value as it was stored. */
  readonly value: unknown;
}

/** A timer, a tell or an event that has yet to be handled. */
export interface PendingDelivery {
  /** For {@linkcode Inspector.retry} and {@linkcode Inspector.drop}. */
  readonly id: string;
  /** Which of the three it is. */
  readonly source: "timer" | "tell" | "projection";
  /** The name of the projection. */
  readonly projection?: string;
  /** The message, or the event. */
  readonly message: AnyMessage;
  /** When the timer is due, the tell was sent or the event happened, in ms since 1970; absent if that is unknown. */
  readonly at?: number;
  /** How often it has failed since its shard was opened. */
  readonly tries: number;
  /** The latest failure, with its causes. */
  readonly error?: string;
}

/** What keeps failing for an actor. */
export interface Trouble {
  /** The name of its kind. */
  readonly entity: string;
  /** Its key. */
  readonly key: string;
  /** `"state"`: the actor is held, because its data cannot be read. */
  readonly source: PendingDelivery["source"] | "state";
  /** For {@linkcode Inspector.retry} and {@linkcode Inspector.drop}; absent for a held actor or a row of the inbox. */
  readonly id?: string;
  /** The name of the projection that is stuck. */
  readonly projection?: string;
  /** The type of the message or event that fails. */
  readonly messageType?: string;
  /** How often it has failed since its shard was opened. */
  readonly tries: number;
  /** The latest failure. */
  readonly error: string;
}
