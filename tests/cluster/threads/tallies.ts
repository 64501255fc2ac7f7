/**
 * A thread module that hosts tallies with `handover`.
 * @module
 */

import { type MessagesOf, MethodActor } from "../../../mod.ts";
import { type ThreadModule, threadModule } from "../../../cluster/threads/mod.ts";
import { Entities, type Entity, entity } from "../../../src/durable/mod.ts";
import "../../support/dirty_buffers.ts";

/** A count, and the thread that holds it. */
export interface TallyReply {
  readonly thread: string;
  readonly count: number;
}

class Tally extends MethodActor {
  count: number;
  readonly #thread: string;

  constructor(thread: string, count = 0) {
    super();
    this.#thread = thread;
    this.count = count;
  }

  add(): TallyReply {
    this.count++;
    return { thread: this.#thread, count: this.count };
  }
}

export const Tallies: Entity<MessagesOf<Tally>> = entity<Tally>("tally");

export function hostTallies(entities: Entities, thread: string): void {
  entities.hostInMemory(Tallies, (_key, count?: number) => new Tally(thread, count), {
    handover: ({ count }) => count,
  });
}

export const TallyThreads: ThreadModule = threadModule(import.meta.url, async ({ system, node, use }) => {
  hostTallies(use(await Entities.open(system, { node })), node.id);
});
