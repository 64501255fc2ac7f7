/**
 * The durable actors of a shard that are on hold, because they failed to load.
 * @module
 */

import { HELD_ACTORS_MAX } from "../limits.ts";

/** How often an actor has failed to load since it last loaded, and the latest error. */
export interface LoadFailure {
  readonly tries: number;
  readonly error: unknown;
}

/** Remembers the latest `HELD_ACTORS_MAX` actors that failed to load, by entity id, with the oldest failure first. */
export class HeldActors {
  readonly #failures: Map<string, LoadFailure> = new Map();

  get size(): number {
    return this.#failures.size;
  }

  /** Records that an actor has loaded or, with an `error`, that its load has failed. */
  recordLoad(entityId: string, error?: unknown): void {
    const failures = this.#failures;
    const tries = (failures.get(entityId)?.tries ?? 0) + 1;
    failures.delete(entityId);
    if (error === undefined) return;
    failures.set(entityId, { tries, error });
    if (failures.size > HELD_ACTORS_MAX) failures.delete(failures.keys().next().value!);
  }

  [Symbol.iterator](): Iterator<[entityId: string, failure: LoadFailure]> {
    return this.#failures.entries();
  }
}
