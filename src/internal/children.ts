/**
 * The children of an actor, or the top level of a system.
 * @module
 */

import { NameTakenError } from "../errors.ts";
import type { StopOrder } from "../options.ts";
import type { Cell } from "./cell.ts";
import type { RestartGroup } from "./restart_group.ts";

/** Living cells in order of spawning, with unique labels. */
export class Children {
  /** The children that the parent is currently stopping: one, or all of them, depending on the stop order. */
  ending: readonly Cell[] | undefined;
  /** What restarts them together; made when it is first needed. */
  group: RestartGroup | undefined;
  readonly #cells: Set<Cell> = new Set();
  #names: Map<string, Cell> | undefined;

  /** How many there are. */
  get size(): number {
    return this.#cells.size;
  }

  /** Makes sure that a label is well formed and free. */
  checkName(name: string): void {
    if (typeof name !== "string" || name === "" || name.includes("/")) {
      throw new TypeError(`Cannot use "${name}" as a name: it must be a non-empty string without "/"`);
    }
    const sibling = this.#names?.get(name);
    if (sibling === undefined) return;
    const holder = sibling.isAlive ? "a running sibling" : "a sibling that is still stopping";
    throw new NameTakenError(`Cannot spawn "${name}": ${holder} has that name`);
  }

  /** Adds a cell behind the others. */
  add(cell: Cell, name: string | undefined): void {
    this.#cells.add(cell);
    if (name !== undefined) (this.#names ??= new Map()).set(name, cell);
  }

  /** Removes a cell that ended. */
  remove(cell: Cell, name: string | undefined): void {
    this.#cells.delete(cell);
    if (name !== undefined) this.#names?.delete(name);
  }

  /** Ends them all by `stop`, and resolves when they have ended. */
  async end(order: StopOrder, stop: (cell: Cell) => void): Promise<void> {
    const cells = this.list().reverse();
    const groups = order === "together" ? [cells] : cells.map((cell) => [cell]);
    for (const group of groups) {
      this.ending = group;
      group.forEach(stop);
      for (const cell of group) await cell.closed;
    }
    this.ending = undefined;
  }

  /** The living cells in order of spawning. */
  list(): Cell[] {
    return [...this.#cells];
  }

  /** The first `count` cells, without copying the rest. */
  first(count: number): Cell[] {
    const first: Cell[] = [];
    for (const cell of this.#cells) {
      if (first.length >= count) break;
      first.push(cell);
    }
    return first;
  }
}
