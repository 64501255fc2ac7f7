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

/** Runs ordinary actors by key, and stores nothing. */
export class InMemoryShard implements LocalShard {
  readonly actors: InMemoryActors;
  readonly #system: ActorSystem;
  readonly #release: () => Promise<void>;

  /** Starts the actors that always run; `release` gives the shard back. */
  constructor(
    { system, clock }: { readonly system: ActorSystem; readonly clock: Clock },
    kind: KeyedKind,
    isHere: (key: string) => boolean,
    release: () => Promise<void>,
  ) {
    this.#system = system;
    this.#release = release;
    this.actors = new InMemoryActors((stream) => kind.start(system, stream));
    for (const key of kind.always) if (isHere(key)) this.actors.keep(streamOf(kind.name, key), clock);
  }

  get isOpen(): boolean {
    return !this.actors.isClosed;
  }

  operate(stream: string): Promise<never> {
    return Promise.reject(notWorkflowError(stream));
  }

  async close(): Promise<void> {
    await this.actors.close(this.#system);
    await this.#release();
  }
}
