/**
 * Tells a new projection which events it cannot get.
 * @module
 */

import type { DurableEvent } from "../common/events.ts";
import type { ProjectionStore } from "../store/store.ts";

/** The start of a projection in this process. Its parts in all shards share it, so it reports once. */
export class ProjectionStart {
  readonly #isNew: () => Promise<boolean>;
  readonly #reportLoss: () => Promise<void>;

  constructor(store: ProjectionStore, name: string, entity: string, emit: (event: DurableEvent) => void) {
    this.#isNew = untilItSucceeds(async () => !(await store.projections()).some((known) => known.name === name));
    this.#reportLoss = untilItSucceeds(async () => {
      const actors = await store.compactedActors(entity);
      if (actors > 0) emit({ kind: "projection-incomplete", name, entity, actors });
    });
  }

  /**
   * Calls `storeCursor`. What is missing is counted afterwards, because from then on no event is removed before the
   * projection has seen it.
   */
  async begin(storeCursor: () => Promise<void>): Promise<void> {
    const isNew = await this.#isNew();
    await storeCursor();
    if (isNew) await this.#reportLoss();
  }
}

/** Shares one call of `act` among all callers, and calls it again only after it has failed. */
function untilItSucceeds<T>(act: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () =>
    result ??= act().catch((error) => {
      result = undefined;
      throw error;
    });
}
