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
import type { LocalShard } from "../ownership/own_shards.ts";

/** This node's ownership of an in-memory shard. There are no commits to fence, so only the lease protects it. */
export interface Tenure {
  /** Returns whether this node is certain to still be the shard's only owner. */
  readonly holds: () => boolean;
  readonly release: () => Promise<void>;
  /** With a store, the number of claims that the shard has had. */
  readonly epoch?: number;
  /** Returns whether any node still offers the kind. */
  readonly hasHost?: () => boolean;
}

/** What a shard of an exclusive kind has besides; see `exclusive_shards.ts`. */
interface Exclusive {
  readonly actors: ExclusiveActors;
  /** Drains the actors, and resolves when nothing of the shard is left here. */
  readonly end: () => Promise<void>;
  /** Resolves when the claim in the store is no longer needed to keep the next actors back. */
  readonly releasable: () => Promise<unknown>;
}

/** A shard that runs ordinary actors by key, and stores nothing. */
export class InMemoryShard implements LocalShard {
  readonly actors: InMemoryActors;
  readonly forwards = false;
  forwardingDone: Promise<unknown> | undefined;
  readonly #exclusive: Exclusive | undefined;
  readonly #context: HomeContext;
  readonly #tenure: Tenure;

  /** Starts the actors of this shard that are listed in the kind's `always` option. */
  constructor(
    context: HomeContext,
    kind: InMemoryKind,
    isHere: (key: string) => boolean,
    tenure: Tenure,
    exclusive?: Exclusive,
  ) {
    this.#context = context;
    this.#tenure = tenure;
    this.#exclusive = exclusive;
    this.actors = exclusive?.actors ?? new InMemoryActors(kind, context);
    for (const key of kind.always) if (isHere(key)) this.actors.keep(entityIdOf(kind.name, key), context.clock);
  }

  get isOpen(): boolean {
    return !this.actors.isClosed && this.#tenure.holds();
  }

  operate(entityId: string, operation: Operation, options?: SendOptions): Promise<unknown> {
    return this.#context.features.operate(this.actors, entityId, operation, options);
  }

  get isBusy(): boolean {
    return this.actors.size > (this.#exclusive?.actors.waiting ?? 0);
  }

  async close(): Promise<void> {
    if (this.#tenure.hasHost?.()) this.actors.closeReason = "moved";
    if (this.#exclusive === undefined) await this.actors.close(this.#context);
    else {
      this.forwardingDone ??= this.#exclusive.end();
      await this.#exclusive.releasable();
    }
    this.#context.features.changes.moved(this.actors);
    await this.#tenure.release();
  }
}
