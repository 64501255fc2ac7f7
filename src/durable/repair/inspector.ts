/**
 * The public types for inspecting and repairing a durable actor.
 * @module
 */

import type { AnyMessage } from "../../actor/message.ts";
import type { CollectionKey } from "../../store/row_keys.ts";

/**
 * An operator's view of one durable actor, from {@linkcode Entities.inspect}. It works from any node, whether the actor
 * is loaded, unloaded or held. Reading runs no handler and writes nothing.
 */
export interface Inspector {
  /** The kind and key, as in `/cart/ada`. */
  readonly id: string;
  /** The key within its kind. */
  readonly key: string;
  /**
   * Reads the actor's state, as the current code sees it. A reply from another node must fit into one frame.
   *
   * @param options With `maxLength`, a large state is truncated, and `omitted` lists where. Pass the `path` and `from`
   * of such an entry to read more.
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
   * Lists the actor's stored events, oldest first, without applying migrations.
   *
   * @param options Pagination. `after` is the `seq` of an event.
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
   * Lists the rows of a collection in key order, without applying migrations. The iteration throws if the collection is
   * neither declared nor stored.
   *
   * @param collection The name passed to `new Collection()`.
   * @param options Pagination. `after` is the key of a row.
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
   * Lists pending deliveries: any event of this actor on which a projection is stuck, then the actor's timers, then the
   * tells sent to it. This scans all undelivered tells. In a cluster, some node must host their senders' kinds.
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
   * Retries a delivery now, without waiting for its backoff.
   *
   * @param id The delivery's id, from {@linkcode Inspector.pending} or {@linkcode Entities.troubles}.
   * @returns `false` if the delivery no longer exists, or is a timer that is not due.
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
   * Discards a timer or a tell without handling it, even if the actor is held, or makes a projection skip an event.
   *
   * @param id The delivery's id, from {@linkcode Inspector.pending} or {@linkcode Entities.troubles}.
   * @returns `false` if the delivery no longer exists, or is a timer that is not due.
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
 * Pagination options of an {@linkcode Inspector}.
 *
 * @typeParam C What identifies an item.
 */
export interface PageOptions<out C> {
  /**
   * Reads only the items after this one.
   *
   * @default {from the first item}
   */
  readonly after?: C | undefined;
  /**
   * The maximum number of items.
   *
   * @default {Infinity}
   */
  readonly limit?: number | undefined;
}

/** Options for {@linkcode Inspector.state}. */
export interface StateOptions {
  /**
   * The fields and indexes that lead to the part of the state to read.
   *
   * @default {[]}
   */
  readonly path?: readonly (string | number)[] | undefined;
  /**
   * The offset within the part at `path`, in items, fields or characters.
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

/** The result of {@linkcode Inspector.state}. */
export interface InspectedState {
  /** `"none"`: nothing is stored. `"held"`: the running code cannot read it, and `error` says why. */
  readonly kind: "none" | "stored" | "held";
  /** For a held actor, the reason why its data cannot be read. */
  readonly error?: string;
  /**
   * The state as a JSON value, or its part at `path`. For a held actor it is the last whole state as it was stored,
   * without migrations and later events.
   */
  readonly value: unknown;
  /** Where `value` is truncated: the part at `path` has `total` items, fields or characters; resume at `from`. */
  readonly omitted: readonly { readonly path: readonly string[]; readonly from: number; readonly total: number }[];
  /**
   * The parts of `value` that represent a type that JSON lacks: the text of a `"Date"`, the pairs of a `"Map"`, the
   * hexadecimal digits of a `"Uint8Array"`, or the data of a registered class under its name. Absent if none do.
   */
  readonly types?: readonly { readonly path: readonly string[]; readonly type: string }[];
  /** The sequence number of the actor's last event; 0 if it never had one. */
  readonly seq: number;
  /** The actor's non-empty collections, with their row counts. */
  readonly collections: readonly { readonly name: string; readonly size: number }[];
  /** Whether the actor is in memory. */
  readonly isLoaded: boolean;
}

/** A stored event. */
export interface InspectedEvent {
  /** The event's sequence number within its actor. */
  readonly seq: number;
  /** When the event happened, as a Unix timestamp in milliseconds. */
  readonly at: number;
  /** The event as stored, without migrations. */
  readonly event: { readonly type: string; readonly [field: string]: unknown };
}

/** A stored row of a collection. */
export interface InspectedRow {
  /** The row's key. */
  readonly key: CollectionKey;
  /** The row's value as stored, without migrations. */
  readonly value: unknown;
}

/** A timer, a tell or an event that has yet to be handled. */
export interface PendingDelivery {
  /** The id to pass to {@linkcode Inspector.retry} or {@linkcode Inspector.drop}. */
  readonly id: string;
  /** Whether this is a timer, a tell, or an event for a projection. */
  readonly source: "timer" | "tell" | "projection";
  /** The name of the projection. */
  readonly projection?: string;
  /** The message, or the event. */
  readonly message: AnyMessage;
  /** The Unix time in milliseconds at which the timer is due, the tell was sent or the event happened, if known. */
  readonly at?: number;
  /** The number of failed attempts since the shard was opened. */
  readonly tries: number;
  /** The latest failure, with its causes. */
  readonly error?: string;
}

/** An ongoing failure of an actor, from {@linkcode Entities.troubles}. */
export interface Trouble {
  /** The name of the actor's kind. */
  readonly entity: string;
  /** The actor's key. */
  readonly key: string;
  /** What is failing. `"state"` means that the actor is held, because its data cannot be read. */
  readonly source: PendingDelivery["source"] | "state";
  /** For {@linkcode Inspector.retry} and {@linkcode Inspector.drop}; absent for a held actor or a row of the inbox. */
  readonly id?: string;
  /** The name of the projection that is stuck. */
  readonly projection?: string;
  /** The type of the message or event that fails. */
  readonly messageType?: string;
  /** The number of failed attempts since the shard was opened. */
  readonly tries: number;
  /** The latest failure. */
  readonly error: string;
}
