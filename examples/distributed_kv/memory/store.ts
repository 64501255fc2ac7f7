/**
 * The store: an actor with a map. It does not know that there is a cluster.
 *
 * It extends `Actor` and not `MethodActor`, because its messages mirror those of the same example in Cinema for Rust.
 *
 * @module
 */

import { Actor } from "@cinema/cinema";
import { KEYS_MAX } from "../key_values.ts";
import type { Delete, Get, Keys, Set, StoreMessage } from "./messages.ts";

/** Keeps values in memory. */
export class Store extends Actor<StoreMessage> {
  readonly #values = new Map<string, string>();

  get({ key }: Get): { value?: string } {
    const value = this.#values.get(key);
    return value === undefined ? {} : { value };
  }

  set({ key, value }: Set): { success: boolean } {
    this.#values.set(key, value);
    return { success: true };
  }

  delete({ key }: Delete): { deleted: boolean } {
    return { deleted: this.#values.delete(key) };
  }

  keys({ prefix }: Keys): { keys: string[] } {
    return { keys: [...this.#values.keys()].filter((key) => key.startsWith(prefix)).sort().slice(0, KEYS_MAX) };
  }
}
