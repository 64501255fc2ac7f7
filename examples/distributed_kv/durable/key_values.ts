/**
 * The store with a database: a durable actor for each key, spread over the nodes.
 *
 * @module
 */

import { ask, type MessagesOf } from "@cinema/cinema";
import type { Entities, EntityRef } from "@cinema/cinema/durable";
import { KEYS_MAX, type KeyValues } from "../key_values.ts";
import { Value, Values } from "./values.ts";

/** Hosts this node's share of the keys, and reaches all of them. */
export class DurableKeyValues implements KeyValues {
  readonly #entities: Entities;

  constructor(entities: Entities) {
    this.#entities = entities;
    entities.host(Values, () => new Value({ value: null }));
  }

  get(key: string): Promise<string | null> {
    return ask(this.#at(key)).get();
  }

  set(key: string, value: string): Promise<void> {
    return ask(this.#at(key)).set({ value });
  }

  delete(key: string): Promise<boolean> {
    return ask(this.#at(key)).delete();
  }

  keys(prefix: string): Promise<readonly string[]> {
    return Array.fromAsync(this.#entities.keys(Values, { prefix, limit: KEYS_MAX }));
  }

  async actors(): Promise<readonly string[]> {
    return (await this.keys("")).map((key) => `${Values.name}/${key}  ${Value.name}  durable`);
  }

  /** With an idempotency key, a message is retried when its node dies, and still takes effect once. */
  #at(key: string): EntityRef<MessagesOf<Value>> {
    return this.#entities.at(Values, key, { idempotencyKey: crypto.randomUUID() });
  }
}
