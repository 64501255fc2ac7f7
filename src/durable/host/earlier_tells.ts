/**
 * Keeps an overdue timer from overtaking the tells that were stored before it was due.
 * @module
 */

import type { TellsAhead } from "../actor/entity_host.ts";
import type { TellId } from "../store/turn.ts";
import type { Outbox } from "./outbox.ts";

/**
 * Finds the tells that an overdue timer must wait for, in the outboxes of a process that has the whole store: one with
 * SQLite, and one for each shard with PostgreSQL.
 */
export class EarlierTells implements TellsAhead {
  /** The outboxes that may have tells. */
  readonly busy: Set<Outbox> = new Set();
  /** Functions that open the shards of newly hosted kinds. Those shards have no outbox until then. */
  #openers: (() => Promise<unknown>)[] = [];
  #opening: Promise<void> | undefined;

  /** There are further shards, which `open` opens when their tells matter. It must not reject. */
  expect(open: () => Promise<unknown>): void {
    this.#openers.push(open);
  }

  exist(target: string, time: number, except?: TellId): boolean {
    return this.#openers.length > 0 || this.#find(target, time, except) !== undefined;
  }

  async handled(target: string, time: number, except?: TellId): Promise<void> {
    while (this.#openers.length > 0) await (this.#opening ??= this.#open());
    for (let outbox; (outbox = this.#find(target, time, except)) !== undefined;) await outbox.progress(target, time);
  }

  async #open(): Promise<void> {
    const opened = await Promise.all(this.#openers.map((open) => open()));
    this.#openers = this.#openers.slice(opened.length);
    this.#opening = undefined;
  }

  #find(target: string, time: number, except: TellId | undefined): Outbox | undefined {
    for (const outbox of this.busy) {
      if ((except === undefined || except.shard !== outbox.shard) && outbox.hasEarlier(target, time)) return outbox;
    }
    return undefined;
  }
}
