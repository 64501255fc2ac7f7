/**
 * Distinguishes the first delivery of a tell from a repeated one, before an async handler runs for it.
 * @module
 */

import { Semaphore } from "../../base/waiting/semaphore.ts";
import type { TellLookup } from "../actor/entity_host.ts";
import type { SharedStore } from "../../store/shared_store.ts";
import { idOf, type TellId } from "../../keyed/tell_id.ts";
import { keyOf, kindOf } from "../../keyed/entity_id.ts";
import { CACHED_TELL_IDS_MAX } from "../leases/limits.ts";

/**
 * Checks whether a tell to this shard is still unhandled. A tell is redelivered after a timeout or a shard move. The
 * commit would detect the duplicate, but only after the handler's side effects. So this class first reads the sender's
 * outbox, where a tell stays until it is handled.
 *
 * The ids of a whole page are cached. They cannot become stale unnoticed, because only this shard handles its tells.
 */
export class UnhandledTells implements TellLookup {
  readonly #store: SharedStore;
  readonly #isInThisShard: (entityId: string) => boolean;
  readonly #unhandledIds: Set<string> = new Set();
  readonly #readLock: Semaphore = new Semaphore(1);
  /** The tells that were handled during the current outbox read, whose result may still list them. */
  #handledMeanwhile: Set<string> | undefined;

  /** `isOwn` says whether an actor belongs to this shard. */
  constructor(store: SharedStore, isOwn: (entityId: string) => boolean) {
    this.#store = store;
    this.#isInThisShard = isOwn;
  }

  async isUnhandled(tell: TellId): Promise<boolean> {
    const id = idOf(tell);
    return this.#unhandledIds.has(id) || await this.#readLock.run(async () => {
      if (!this.#unhandledIds.has(id)) await this.#readOutboxFrom(tell);
      return this.#unhandledIds.has(id);
    });
  }

  handled(tell: TellId): void {
    if (this.#unhandledIds.size > 0) this.#unhandledIds.delete(idOf(tell));
    this.#handledMeanwhile?.add(idOf(tell));
  }

  async #readOutboxFrom({ shard, position, n }: TellId): Promise<void> {
    const handled = this.#handledMeanwhile = new Set();
    try {
      // A shard id has the form `kind/index`, so the helpers for actor names can parse it.
      const page = await this.#store.shard(kindOf(shard!), Number(keyOf(shard!))).tells({ position, n: n - 1 });
      if (this.#unhandledIds.size > CACHED_TELL_IDS_MAX) this.#unhandledIds.clear();
      for (const row of page) {
        const id = idOf({ ...row, shard: shard! });
        if (this.#isInThisShard(row.target) && !handled.has(id)) this.#unhandledIds.add(id);
      }
    } finally {
      this.#handledMeanwhile = undefined;
    }
  }
}
