/**
 * Fills the `run` table for workflows that were imported, or stored by a release without that table.
 * @module
 */

import type { Message } from "../../../message.ts";
import { ActorHeldError } from "../../common/errors.ts";
import { BACKFILLS_MAX, PAGE_ROWS } from "../../common/limits.ts";
import type { Shard } from "../../host/shard.ts";
import { streamOf } from "../../store/turn.ts";

/** A shard that takes part in a pass. */
interface Member extends PromiseWithResolvers<boolean> {
  readonly shard: Shard;
  isComplete: boolean;
}

const INDEX: Index = { type: "index" };

/**
 * Makes the journals of one kind write their rows, because the status of a workflow follows only from its events. The
 * store lists journals by kind, not by shard, so one pass serves all shards that are waiting when it begins.
 */
export class Backfill {
  readonly #kind: string;
  #waiting: Member[] = [];
  #isRunning = false;

  constructor(kind: string) {
    this.#kind = kind;
  }

  /** Resolves after a pass, with `false` if a journal was unreadable. Rejects if the store or the shard fails. */
  fill(shard: Shard): Promise<boolean> {
    const member = { ...Promise.withResolvers<boolean>(), shard, isComplete: true };
    this.#waiting.push(member);
    if (!this.#isRunning) this.#next();
    return member.promise;
  }

  #next(): void {
    const members = this.#waiting.splice(0);
    this.#isRunning = members.length > 0;
    if (!this.#isRunning) return;
    this.#pass(new Set(members)).then(
      () => members.forEach(({ resolve, isComplete }) => resolve(isComplete)),
      (error) => members.forEach(({ reject }) => reject(error)),
    ).then(() => this.#next());
  }

  /** A member that fails leaves the set. */
  async #pass(members: Set<Member>): Promise<void> {
    let after: string | undefined;
    for (;;) {
      const open = [...members].filter(({ shard }) => shard.isOpen);
      if (open.length === 0) throw new Error("The shards are closed");
      const page = await open[0]!.shard.store.journals(this.#kind, after);
      // The row of an ended workflow is final, so a pass that was interrupted is quick to repeat.
      const keys = page.filter(({ hasEnded }) => !hasEnded).values();
      await Promise.all(Array.from({ length: BACKFILLS_MAX }, async () => {
        for (const { key } of keys) await this.#index(key, members);
      }));
      if (page.length < PAGE_ROWS) return;
      after = page.at(-1)!.key;
    }
  }

  async #index(key: string, members: Set<Member>): Promise<void> {
    for (const member of members) {
      if (!member.shard.owns(key)) continue;
      try {
        await member.shard.actors.send(streamOf(this.#kind, key), INDEX, { timeout: Infinity });
      } catch (error) {
        member.isComplete = false;
        if (error instanceof ActorHeldError) continue;
        members.delete(member);
        member.reject(error);
      }
    }
  }
}

/** The workflow's row in the `run` table may be missing or outdated. */
export interface Index extends Message {
  readonly type: "index";
}
