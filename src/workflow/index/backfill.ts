/**
 * Fills the `run` table for workflows that were imported, or stored by a release without that table.
 * @module
 */

import type { Message } from "../../actor/message.ts";
import { ActorHeldError } from "../../keyed/errors.ts";
import { PAGE_ROWS } from "../../keyed/limits.ts";
import { BackfillScans } from "../../durable/index/backfill_scans.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";

const INDEX_REQUEST: IndexRequest = { type: "index" };

/**
 * Fills the `run` table for one kind of workflow. It makes each journal write its own row, because the status of a
 * workflow follows only from its events.
 */
export class Backfill {
  readonly #kind: string;
  readonly #scans: BackfillScans;

  constructor(kind: string) {
    this.#kind = kind;
    this.#scans = new BackfillScans(async ({ store }, after) => {
      const page = await store.journals(kind, after);
      // The row of an ended workflow is final, so a pass that was interrupted is quick to repeat.
      const keys = page.filter(({ hasEnded }) => !hasEnded).map(({ key }) => key);
      return { keys, next: page[PAGE_ROWS - 1]?.key };
    });
  }

  /** Resolves after a pass, with `false` if a journal was unreadable. Rejects if the store or the shard fails. */
  async fill(shard: Shard): Promise<boolean> {
    let isComplete = true;
    await this.#scans.join(shard, async (key) => {
      try {
        await shard.actors.send(entityIdOf(this.#kind, key), INDEX_REQUEST, { timeout: Infinity });
      } catch (error) {
        if (!(error instanceof ActorHeldError)) throw error;
        isComplete = false;
      }
    });
    return isComplete;
  }
}

/** Asks a journal to rewrite its row in the `run` table, which may be missing or outdated. */
export interface IndexRequest extends Message {
  readonly type: "index";
}
