/**
 * Reports the data that a new projection will miss: compacted events, and changes that were made without events.
 *
 * @module
 */

import { lineOf } from "../../base/data/short_text.ts";
import { warn } from "../../base/log.ts";
import type { HostedKind } from "../actor/hosted_kind.ts";
import { textOfState } from "../actor/state/state_codec.ts";
import type { DurableEvent } from "../../keyed/events.ts";
import { SMALL_STATE_LENGTH } from "../limits.ts";
import type { ProjectionStore } from "../../store/store.ts";
import { readRow } from "../../store/tagged_rows.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";

/**
 * Starts a projection in this process, and reports the events that a new one cannot get. The projection's parts in all
 * shards share one instance, so it reports once.
 */
export class ProjectionGaps {
  readonly #isNew: () => Promise<boolean>;
  readonly #reportMissedEvents: () => Promise<void>;

  constructor(store: ProjectionStore, name: string, kind: HostedKind, emit: (event: DurableEvent) => void) {
    this.#isNew = memoizeSuccess(async () => !(await store.projections()).some((known) => known.name === name));
    this.#reportMissedEvents = memoizeSuccess(async () => {
      const entity = kind.name;
      const actors = await store.compactedActors(entity);
      const actorWithoutEvents = await findStateWithoutEvents(store, kind);
      if (actors > 0) emit({ kind: "projection-incomplete", name, entity, actors });
      if (actorWithoutEvents === undefined) return;
      const text =
        `The projection "${name}" is incomplete: actors such as ${
          lineOf(`/${actorWithoutEvents}`, 200)
        } have a state ` +
        "from before they had events. Fill them in from their states, using entities.keys()";
      warn("projection-incomplete", name, text);
    });
  }

  /**
   * Stores the projection's cursor, and then reports the events that a new projection misses. The order matters: once
   * the cursor exists, no event is compacted before the projection has seen it. A projection that `startsOver` after an
   * import counts as new, because it has never seen the store's own events.
   */
  async begin(storeCursor: () => Promise<void>, { startsOver = false }: { startsOver?: boolean } = {}): Promise<void> {
    const isNew = startsOver || await this.#isNew();
    await storeCursor();
    if (isNew) await this.#reportMissedEvents();
  }
}

/** The entity id of an actor that has left its initial state without an event, if there is one. */
async function findStateWithoutEvents(
  store: ProjectionStore,
  { name, initial, codeVersions }: HostedKind,
): Promise<string | undefined> {
  await codeVersions.ready(undefined);
  const initialText = textOfState(initial.sample);
  for (let from = entityIdOf(name, "");;) {
    // A truncated state cannot be parsed, and so does not count as an initial state.
    const page = await store.firstStates(name, from, initialText.length + SMALL_STATE_LENGTH);
    const found = page.map(readRow).find(({ text }) =>
      text !== "" && text !== initialText && !codeVersions.isInitial(text)
    );
    if (found !== undefined || page.length === 0) return found?.stream;
    from = `${page.at(-1)!.stream}\x01`;
  }
}

/** Shares one call of `action` among all callers, and calls it again only after it has failed. */
function memoizeSuccess<T>(action: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () =>
    result ??= action().catch((error) => {
      result = undefined;
      throw error;
    });
}
