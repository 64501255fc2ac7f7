/**
 * Connects the slot dispatchers of one shard's queues to the shard's outbox, and to jobs on any node.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import type { AnyMessage } from "../../message.ts";
import type { TellPacer } from "../host/features.ts";
import type { Operation, OperationRoutes } from "../host/routes.ts";
import type { Shard } from "../host/shard.ts";
import { entityIdOf, keyOf, kindOf } from "../store/turn.ts";
import { EXPEDITED_RELEASES_MAX, QUEUE_LAG_MS } from "./limits.ts";
import { type ChangeWork, type JobId, type Leave, QUEUE_KIND, type TakeSlot } from "./messages.ts";
import { SlotDispatcher } from "./slot_dispatcher.ts";

/** Requests from a job's node to a slot dispatcher. They are only optimizations, so older nodes may reject them. */
export type DispatcherOperation =
  | { readonly name: "desk.returnPass"; readonly job: JobId }
  | { readonly name: "desk.hurry"; readonly tell: Leave | ChangeWork };

export function isDispatcherOperation(operation: Operation): operation is DispatcherOperation {
  return operation.name.startsWith("desk.");
}

export function dispatchersIn(shard: Shard): ShardDispatchers {
  // `Shard` knows the dispatchers only by the narrower `TellPacer` interface.
  return shard.deliveries.pacer as ShardDispatchers;
}

/** The slot dispatchers of the queues in one shard. Delays the `takeSlot` messages of pre-admitted jobs. */
export class ShardDispatchers implements TellPacer {
  readonly #shard: Shard;
  readonly #routes: Pick<OperationRoutes, "operate">;
  readonly #otherTells: Pick<TellPacer, "deliver">;
  readonly #dispatchers: Map<string, SlotDispatcher> = new Map();

  /** `routes` reaches other shards if the store is shared. `others` delivers all messages but pre-admissions. */
  constructor(shard: Shard, routes: OperationRoutes | undefined, others: Pick<TellPacer, "deliver">) {
    this.#shard = shard;
    this.#routes = routes ?? shard;
    this.#otherTells = others;
  }

  /** Returns the dispatcher of a workflow kind's queue, and creates it on first use. */
  of(kind: string): SlotDispatcher {
    let dispatcher = this.#dispatchers.get(kind);
    if (dispatcher === undefined) this.#dispatchers.set(kind, dispatcher = new SlotDispatcher(this.#shard.clock));
    // Turn pre-admission off, because the outbox of a closing shard delivers no more messages.
    if (!this.#shard.isOpen) dispatcher.startCooldown();
    return dispatcher;
  }

  deliver(target: string, message: AnyMessage, send: (changed?: AnyMessage) => Promise<unknown>): Promise<unknown> {
    const isAhead = message.type === "takeSlot" && (message as TakeSlot).isAhead;
    if (!isAhead) return this.#otherTells.deliver(target, message, send);
    const job = { key: keyOf(target), startedAt: (message as TakeSlot).startedAt };
    // Wait one microtask, because the outbox is notified of a commit just before the dispatcher is.
    return Promise.resolve()
      .then(() => this.#dispatchers.get(kindOf(target))?.takePass(job))
      .then((hasPass) => send(hasPass ? { ...message, hasPass } as TakeSlot : message));
  }

  reset(): void {
    for (const dispatcher of this.#dispatchers.values()) dispatcher.startCooldown();
    this.#dispatchers.clear();
  }

  /** Performs an operation for a queue of this shard. */
  perform(kind: string, operation: DispatcherOperation): void {
    const dispatcher = this.of(kind);
    if (operation.name === "desk.returnPass") dispatcher.returnPass(operation.job);
    else if (dispatcher.expedited.length < EXPEDITED_RELEASES_MAX) dispatcher.expedited.push(operation.tell);
  }

  /** Tells the queue's dispatcher, on whichever node, that a job of this shard no longer needs its slot. */
  returnPass(kind: string, job: JobId): void {
    this.#send(kind, { name: "desk.returnPass", job });
  }

  /**
   * Sends a copy of a stored slot release directly to a queue that is lagging. After a burst of starts, no slot would
   * otherwise be freed until every `join` was handled. The queue handles one copy with each `join`, and the original
   * message later has no effect.
   */
  expedite(kind: string, tell: Leave | ChangeWork): void {
    const { deliveries: { tells }, now } = this.#shard;
    if (tells.hasEarlier(entityIdOf(QUEUE_KIND, kind), now() - QUEUE_LAG_MS)) {
      this.#send(kind, { name: "desk.hurry", tell });
    }
  }

  #send(kind: string, operation: DispatcherOperation): void {
    const send = async () => await this.#routes.operate(entityIdOf(QUEUE_KIND, kind), operation);
    send().catch(ignore("The stored tell frees the slot too"));
  }
}
