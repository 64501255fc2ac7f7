/**
 * The dispatchers of the queues whose actors are in one shard.
 * @module
 */

import type { Operation } from "../../keyed/routes.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { Dispatcher } from "./dispatcher.ts";
import { QUEUE_KIND, type QueueOperation } from "./messages.ts";
import type { QueueKind } from "./queue_actor.ts";
import { StatusReader } from "./status.ts";

export function isQueueOperation(operation: Operation): operation is QueueOperation {
  return operation.name.startsWith("queue.");
}

export function queuesIn(shard: Shard): ShardQueues {
  // `Shard` declares this object with a narrower type.
  return (shard.queues ??= new ShardQueues(shard)) as ShardQueues;
}

/** Starts a dispatcher for each queue of a shard that is used, and ends them with the shard. */
export class ShardQueues {
  readonly #shard: Shard;
  readonly #dispatchers: Map<string, Dispatcher> = new Map();
  readonly #statusReaders: Map<string, StatusReader> = new Map();
  #isClosed: boolean;

  constructor(shard: Shard) {
    this.#shard = shard;
    this.#isClosed = shard.hasStoppedDeliveries;
  }

  /** Returns the dispatcher of a kind's queue, and starts it if necessary. A closing shard has none. */
  dispatcherOf(kind: string): Dispatcher | undefined {
    if (this.#isClosed || this.#dispatchers.has(kind)) return this.#dispatchers.get(kind);
    const { auditSchedule } = this.#shard.kinds.get(QUEUE_KIND) as QueueKind;
    const dispatcher = new Dispatcher(this.#shard, kind, auditSchedule, () => {
      // If this node has lost the shard, it finds that out when the next dispatcher stores its term.
      dispatcher.close();
      this.#dispatchers.delete(kind);
      this.dispatcherOf(kind);
    });
    this.#dispatchers.set(kind, dispatcher);
    return dispatcher;
  }

  async perform(kind: string, operation: QueueOperation): Promise<unknown> {
    if (operation.name === "queue.status") {
      const working = (): number => this.#dispatchers.get(kind)?.working ?? 0;
      if (!this.#statusReaders.has(kind)) this.#statusReaders.set(kind, new StatusReader(this.#shard, kind, working));
      const status = await this.#statusReaders.get(kind)!.read(operation);
      if (status === undefined) this.#statusReaders.delete(kind);
      return status;
    }
    if (operation.name !== "queue.report") throw new TypeError(`The queue of "${kind}" does not know the operation`);
    // A closing shard has no dispatcher. That of its next owner reads all changes from the store.
    return this.dispatcherOf(kind)?.report(operation);
  }

  close(): void {
    this.#isClosed = true;
    for (const dispatcher of this.#dispatchers.values()) dispatcher.close();
    this.#dispatchers.clear();
  }
}
