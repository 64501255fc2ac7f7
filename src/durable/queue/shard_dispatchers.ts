/**
 * Connects the desks of the queues in one shard to its outbox, and to the jobs on any node.
 * @module
 */

import { ignore } from "../../internal/waiting/ignore.ts";
import type { AnyMessage } from "../../message.ts";
import type { TellPacer } from "../host/features.ts";
import type { Operation, OperationRoutes } from "../host/routes.ts";
import type { Shard } from "../host/shard.ts";
import { keyOf, kindOf, streamOf } from "../store/turn.ts";
import { HURRIED_MAX, QUEUE_LAG_MS } from "./limits.ts";
import { type ChangeWork, type JobId, type Leave, QUEUE_KIND, type TakeSlot } from "./messages.ts";
import { SlotDispatcher } from "./slot_dispatcher.ts";

/** What the node of a job tells a desk. Each only saves time, so it does no harm that older nodes refuse them. */
export type DispatcherOperation =
  | { readonly name: "desk.returnPass"; readonly job: JobId }
  | { readonly name: "desk.hurry"; readonly tell: Leave | ChangeWork };

/** Whether an operation is for a desk. */
export function isDispatcherOperation(operation: Operation): operation is DispatcherOperation {
  return operation.name.startsWith("desk.");
}

/** The desks of a shard. */
export function dispatchersIn(shard: Shard): ShardDispatchers {
  // A shard knows only a part of their interface.
  return shard.pacer as ShardDispatchers;
}

/** The slot desks of the queues in one shard. They hold back the tells to the jobs that were admitted ahead. */
export class ShardDispatchers implements TellPacer {
  readonly #shard: Shard;
  readonly #routes: Pick<OperationRoutes, "operate">;
  readonly #others: Pick<TellPacer, "deliver">;
  readonly #dispatchers: Map<string, SlotDispatcher> = new Map();

  /** `routes` reach the other shards, if the store is shared. `others` paces all other tells. */
  constructor(shard: Shard, routes: OperationRoutes | undefined, others: Pick<TellPacer, "deliver">) {
    this.#shard = shard;
    this.#routes = routes ?? shard;
    this.#others = others;
  }

  /** The desk of the queue of a kind. */
  of(kind: string): SlotDispatcher {
    let dispatcher = this.#dispatchers.get(kind);
    if (dispatcher === undefined) this.#dispatchers.set(kind, dispatcher = new SlotDispatcher(this.#shard.clock));
    // The outbox delivers nothing more.
    if (!this.#shard.isOpen) dispatcher.rest();
    return dispatcher;
  }

  deliver(target: string, message: AnyMessage, send: (changed?: AnyMessage) => Promise<unknown>): Promise<unknown> {
    const isAhead = message.type === "takeSlot" && (message as TakeSlot).isAhead;
    if (!isAhead) return this.#others.deliver(target, message, send);
    const job = { key: keyOf(target), startedAt: (message as TakeSlot).startedAt };
    // The outbox gets a stored turn just before the desk does.
    return Promise.resolve()
      .then(() => this.#dispatchers.get(kindOf(target))?.takePass(job))
      .then((hasPass) => send(hasPass ? { ...message, hasPass } as TakeSlot : message));
  }

  reset(): void {
    for (const dispatcher of this.#dispatchers.values()) dispatcher.rest();
    this.#dispatchers.clear();
  }

  /** Performs an operation for a queue of this shard. */
  perform(kind: string, operation: DispatcherOperation): void {
    const dispatcher = this.of(kind);
    if (operation.name === "desk.returnPass") dispatcher.returnPass(operation.job);
    else if (dispatcher.hurried.length < HURRIED_MAX) dispatcher.hurried.push(operation.tell);
  }

  /** Returns the pass of a job of this shard. */
  returnPass(kind: string, job: JobId): void {
    this.#send(kind, { name: "desk.returnPass", job });
  }

  /**
   * Sends a copy of a tell that a job of this shard has stored, if its queue is behind. After a burst of starts, no
   * slot would otherwise be freed until all have joined. The queue takes one copy with each join, and the original then
   * changes nothing.
   */
  hurry(kind: string, tell: Leave | ChangeWork): void {
    const { tells, now } = this.#shard;
    if (tells.hasEarlier(streamOf(QUEUE_KIND, kind), now() - QUEUE_LAG_MS)) {
      this.#send(kind, { name: "desk.hurry", tell });
    }
  }

  #send(kind: string, operation: DispatcherOperation): void {
    const send = async () => await this.#routes.operate(streamOf(QUEUE_KIND, kind), operation);
    send().catch(ignore("The stored tell frees the slot too"));
  }
}
