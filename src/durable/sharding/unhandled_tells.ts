/**
 * Distinguishes the first delivery of a tell from a repeated one, before an async handler runs for it.
 * @module
 */

import { Semaphore } from "../../internal/waiting/semaphore.ts";
import type { TellLookup } from "../actor/entity_host.ts";
import type { SharedStore } from "../store/shared_store.ts";
import { idOf, keyOf, kindOf, type TellId } from "../store/turn.ts";
import { TELLS_REMEMBERED_MAX } from "./limits.ts";

/**
 * Looks up whether a tell to this shard is still unhandled. A tell is delivered again when its delivery times out or a
 * shard moves. The commit would find that out, but only after the handler has had its effects. So the sender's outbox
 * is read first: a tell is there until it was handled. Only this shard can handle the tells to it, so one page answers
 * for all of them that it has.
 */
export class UnhandledTells implements TellLookup {
  readonly #store: SharedStore;
  readonly #isOwn: (stream: string) => boolean;
  readonly #known: Set<string> = new Set();
  readonly #reads: Semaphore = new Semaphore(1);
  /** The tells that were handled while a page was read, which may still have them. */
  #handledMeanwhile: Set<string> | undefined;

  /** `isOwn` says whether an actor belongs to this shard. */
  constructor(store: SharedStore, isOwn: (stream: string) => boolean) {
    this.#store = store;
    this.#isOwn = isOwn;
  }

  /** See {@linkcode TellLookup.isUnhandled}. */
  async isUnhandled(tell: TellId): Promise<boolean> {
    const id = idOf(tell);
    return this.#known.has(id) || await this.#reads.run(async () => {
      if (!this.#known.has(id)) await this.#readFrom(tell);
      return this.#known.has(id);
    });
  }

  /** See {@linkcode TellLookup.handled}. */
  handled(tell: TellId): void {
    if (this.#known.size > 0) this.#known.delete(idOf(tell));
    this.#handledMeanwhile?.add(idOf(tell));
  }

  async #readFrom({ shard, position, n }: TellId): Promise<void> {
    const handled = this.#handledMeanwhile = new Set();
    try {
      // The id of a shard is made like a stream, of its kind and its index.
      const page = await this.#store.shard(kindOf(shard!), Number(keyOf(shard!))).tells({ position, n: n - 1 });
      if (this.#known.size > TELLS_REMEMBERED_MAX) this.#known.clear();
      for (const row of page) {
        const id = idOf({ ...row, shard: shard! });
        if (this.#isOwn(row.target) && !handled.has(id)) this.#known.add(id);
      }
    } finally {
      this.#handledMeanwhile = undefined;
    }
  }
}
