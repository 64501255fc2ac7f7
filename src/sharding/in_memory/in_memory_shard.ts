/**
 * A shard of in-memory actors that this node owns.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import type { KeyedContext } from "../../keyed/router.ts";
import type { ExclusiveActors } from "../../keyed/actors/exclusive_actors.ts";
import type { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import type { Operation } from "../../keyed/routes.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { LocalShard } from "../placement/own_shards.ts";

/** This node's lease on an in-memory shard. The shard has no commits to fence, so only the lease protects it. */
export interface ShardLease {
  /** Returns whether this node is certain to still be the shard's only owner. A suspension replaces it. */
  holds: () => boolean;
  readonly release: () => Promise<void>;
  /** With a store, the epoch of the claim. */
  readonly epoch?: number;
  /** Returns whether any node still offers the kind. */
  readonly hasHost?: () => boolean;
}

/** What a shard needs of its ownership period; see `exclusive/ownership_period.ts`. */
export interface ShardPeriod {
  readonly actors: ExclusiveActors;
  suspend(lease: ShardLease): Promise<void> | undefined;
  end(): Promise<void>;
  releasable(): Promise<void>;
}

/** A shard that runs ordinary actors by key, and stores nothing. */
export class InMemoryShard implements LocalShard {
  readonly actors: ExclusiveActors;
  readonly forwards = false;
  /**
   * The shard forwards no messages, but keeps working after `close`. Resolves when its actors have ended and their
   * states are handed over.
   */
  forwardingDone: Promise<unknown> | undefined;
  readonly #period: ShardPeriod;
  readonly #context: KeyedContext;
  readonly #lease: ShardLease;

  /** Starts the actors of this shard that are listed in the kind's `always` option. */
  constructor(
    context: KeyedContext,
    kind: InMemoryKind,
    isHere: (key: string) => boolean,
    lease: ShardLease,
    period: ShardPeriod,
  ) {
    this.#context = context;
    this.#lease = lease;
    this.#period = period;
    this.actors = period.actors;
    for (const key of kind.always) if (isHere(key)) this.actors.keepRunning(entityIdOf(kind.name, key), context.clock);
  }

  get isOpen(): boolean {
    return !this.actors.isClosed && this.#lease.holds();
  }

  suspend(): Promise<void> | undefined {
    return this.actors.isClosed ? undefined : this.#period.suspend(this.#lease);
  }

  operate(entityId: string, operation: Operation, options?: SendOptions): Promise<unknown> {
    return this.#context.features.operate(this.actors, entityId, operation, options);
  }

  async close(): Promise<void> {
    if (this.#lease.hasHost?.()) this.actors.closeReason = "moved";
    this.forwardingDone ??= this.#period.end();
    await this.#period.releasable();
    this.#context.features.changes.moved(this.actors);
    await this.#lease.release();
  }
}
