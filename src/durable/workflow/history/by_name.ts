/**
 * A map for objects that know their own name. It takes a fifth of the heap that a `Map` takes, which matters for the
 * steps of a wide fan-out.
 * @module
 */

import { INDEXED_COMMANDS_MIN } from "../../common/limits.ts";
import { Positions } from "./positions.ts";

/** A {@linkcode ByName} that cannot be changed. */
export type ReadonlyByName<T extends object> = Pick<ByName<T>, "size" | "has" | "get" | "values">;

/** Objects by name, in the order in which their names were added. */
export class ByName<T extends object> {
  readonly #nameOf: (item: T) => string;
  /** A string is a name that has no object yet, and `undefined` is the gap that a deleted one has left. */
  #items: (T | string | undefined)[] = [];
  #size = 0;
  /** A short list is searched instead. */
  #index: Positions | undefined;

  constructor(nameOf: (item: T) => string) {
    this.#nameOf = nameOf;
  }

  get size(): number {
    return this.#size;
  }

  has(name: string): boolean {
    return this.#positionOf(name) !== undefined;
  }

  get(name: string): T | undefined {
    const at = this.#positionOf(name);
    const item = at === undefined ? undefined : this.#items[at];
    return typeof item === "string" ? undefined : item;
  }

  /** Adds or replaces the object of a name. Without one, only `has` and `size` know of the name. */
  set(name: string, item: T | undefined): void {
    const at = this.#positionOf(name);
    if (at !== undefined) return void (this.#items[at] = item ?? name);
    this.#index?.add(name, this.#items.length);
    this.#items.push(item ?? name);
    this.#size++;
    if (this.#index === undefined) this.#reindex();
  }

  delete(name: string): void {
    const at = this.#positionOf(name);
    if (at === undefined) return;
    this.#index?.remove(name, at);
    this.#items[at] = undefined;
    if (2 * --this.#size >= this.#items.length) return;
    this.#items = this.#items.filter((item) => item !== undefined);
    this.#reindex();
  }

  clear(): void {
    this.#items = [];
    this.#size = 0;
    this.#index = undefined;
  }

  /** A copy of the list of objects. */
  values(): T[] {
    return this.#items.filter((item) => typeof item === "object");
  }

  #nameAt(at: number): string | undefined {
    const item = this.#items[at];
    return typeof item === "object" ? this.#nameOf(item) : item;
  }

  #positionOf(name: string): number | undefined {
    if (this.#index !== undefined) return this.#index.get(name);
    for (let at = this.#items.length - 1; at >= 0; at--) if (this.#nameAt(at) === name) return at;
    return undefined;
  }

  #reindex(): void {
    this.#index = undefined;
    if (this.#items.length < INDEXED_COMMANDS_MIN) return;
    this.#index = new Positions((at) => this.#nameAt(at));
    for (let at = 0; at < this.#items.length; at++) {
      const name = this.#nameAt(at);
      if (name !== undefined) this.#index.add(name, at);
    }
  }
}
