/**
 * The store with a database: a durable actor for each key, spread over the nodes.
 *
 * @module
 */

import type { Entities, EntityRef } from "@cinema/cinema/durable";
import { KEYS_MAX, type KeyValues } from "../key_values.ts";
import { Value, type ValueMessage, Values } from "./values.ts";

/** Hosts this node's share of the keys, and reaches all of them. */
export class DurableKeyValues implements KeyValues {
  readonly #entities: Entities;

  constructor(entities: Entities) {
    this.#entities = entities;
    entities.host(Values, () => new Value({ value: null }));
  }

  get(key: string): Promise<string | null> {
    return this.#at(key).send({ type: "get" });
  }

  set(key: string, value: string): Promise<void> {
    return this.#at(key).send({ type: "set", value });
  }

  delete(key: string): Promise<boolean> {
    return this.#at(key).send({ type: "delete" });
  }

  keys(prefix: string): Promise<readonly string[]> {
    return Array.fromAsync(this.#entities.keys(Values, { prefix, limit: KEYS_MAX }));
  }

  async actors(): Promise<readonly string[]> {
    return (await this.keys("")).map((key) => `${Values.name}/${key}  ${Value.name}  durable`);
  }

  /** With an idempotency key, a message is retried when its node dies, and still takes effect once. */
  #at(key: string): EntityRef<ValueMessage> {
    return this.#entities.at(Values, key, { idempotencyKey: crypto.randomUUID() });
  }
}
