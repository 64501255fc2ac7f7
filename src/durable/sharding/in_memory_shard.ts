/**
 * A shard of in-memory actors that this node owns.
 * @module
 */

import type { Clock } from "../../clock.ts";
import type { ActorSystem } from "../../system.ts";
import type { KeyedKind } from "../host/keyed_actors.ts";
import { InMemoryActors } from "../host/living_actors.ts";
import { notWorkflowError } from "../host/shard.ts";
import { streamOf } from "../store/turn.ts";
import type { LocalShard } from "./own_shards.ts";

/** This node's hold on an in-memory shard. Nothing is stored, so only the lease keeps other nodes out. */
export interface Tenure {
  /** Whether no other node can have taken the shard. */
  readonly holds: () => boolean;
  /** Gives the shard back. */
  readonly release: () => Promise<void>;
}

/** Runs ordinary actors by key, and stores nothing. */
export class InMemoryShard implements LocalShard {
  readonly actors: InMemoryActors;
  readonly forwards = false;
  readonly #system: ActorSystem;
  readonly #tenure: Tenure;

  /** Starts the actors that always run. */
  constructor(
    { system, clock }: { readonly system: ActorSystem; readonly clock: Clock },
    kind: KeyedKind,
    isHere: (key: string) => boolean,
    tenure: Tenure,
  ) {
    this.#system = system;
    this.#tenure = tenure;
    this.actors = new InMemoryActors((stream) => kind.start(system, stream));
    for (const key of kind.always) if (isHere(key)) this.actors.keep(streamOf(kind.name, key), clock);
  }

  get isOpen(): boolean {
    return !this.actors.isClosed && this.#tenure.holds();
  }

  operate(stream: string): Promise<never> {
    return Promise.reject(notWorkflowError(stream));
  }

  async close(): Promise<void> {
    await this.actors.close(this.#system);
    await this.#tenure.release();
  }
}
