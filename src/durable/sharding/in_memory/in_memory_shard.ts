/**
 * A shard of in-memory actors that this node owns.
 * @module
 */

import type { SendOptions } from "../../../addr.ts";
import type { HomeContext } from "../../host/entities_home.ts";
import type { ExclusiveActors } from "../../host/exclusive_actors.ts";
import type { InMemoryKind } from "../../host/in_memory_kind.ts";
import { InMemoryActors } from "../../host/living_actors.ts";
import type { Operation } from "../../host/routes.ts";
import { entityIdOf } from "../../store/turn.ts";
import type { LocalShard } from "../placement/own_shards.ts";

/** This node's ownership of an in-memory shard. There are no commits to fence, so only the lease protects it. */
export interface Tenure {
  /** Returns whether this node is certain to still be the shard's only owner. */
  readonly holds: () => boolean;
  readonly release: () => Promise<void>;
  /** With a store, the epoch of the claim. */
  readonly epoch?: number;
  /** Returns whether any node still offers the kind. */
  readonly hasHost?: () => boolean;
}

/** What the shard of an exclusive kind needs of its term; see `exclusive/term.ts`. */
export interface ShardTerm {
  readonly actors: ExclusiveActors;
  end(): Promise<void>;
  releasable(): Promise<void>;
}

/** A shard that runs ordinary actors by key, and stores nothing. */
export class InMemoryShard implements LocalShard {
  readonly actors: InMemoryActors;
  readonly forwards = false;
  /** An exclusive shard forwards no messages, but it outlasts its `close` until its actors and states are gone. */
  forwardingDone: Promise<unknown> | undefined;
  /** Set if the kind is exclusive. */
  readonly #term: ShardTerm | undefined;
  readonly #context: HomeContext;
  readonly #tenure: Tenure;

  /** Starts the actors of this shard that are listed in the kind's `always` option. */
  constructor(
    context: HomeContext,
    kind: InMemoryKind,
    isHere: (key: string) => boolean,
    tenure: Tenure,
    term?: ShardTerm,
  ) {
    this.#context = context;
    this.#tenure = tenure;
    this.#term = term;
    this.actors = term?.actors ?? new InMemoryActors(kind, context);
    for (const key of kind.always) if (isHere(key)) this.actors.keep(entityIdOf(kind.name, key), context.clock);
  }

  get isOpen(): boolean {
    return !this.actors.isClosed && this.#tenure.holds();
  }

  operate(entityId: string, operation: Operation, options?: SendOptions): Promise<unknown> {
    return this.#context.features.operate(this.actors, entityId, operation, options);
  }

  get isBusy(): boolean {
    return this.#term?.actors.isAnyRunning ?? this.actors.size > 0;
  }

  async close(): Promise<void> {
    if (this.#tenure.hasHost?.()) this.actors.closeReason = "moved";
    if (this.#term === undefined) await this.actors.close(this.#context);
    else {
      this.forwardingDone ??= this.#term.end();
      await this.#term.releasable();
    }
    this.#context.features.changes.moved(this.actors);
    await this.#tenure.release();
  }
}
