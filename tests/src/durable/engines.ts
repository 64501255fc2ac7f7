// Access to the internal interfaces of stores, and builders for turns and batches.

import { type Clock, systemClock } from "../../../src/base/clock.ts";
import type { SharedStore } from "../../../src/store/shared_store.ts";
import { backendOf, type Claim, type ExclusiveStore, type Store } from "../../../src/store/store.ts";
import { Batch } from "../../../src/store/batch.ts";
import { type EventRow, type StateRow, Turn } from "../../../src/store/turn.ts";

/** The internal interface through which a single process uses a store. */
export const engineOf = (store: Store): ExclusiveStore => backendOf(store).exclusive!;

/** The internal interface through which cluster nodes share a store. */
export const sharedStoreOf = (store: Store, clock: Clock = systemClock): SharedStore => backendOf(store).shared!(clock);

/** A store that can only be shared, like PostgreSQL. */
export const onlyShared = (shared: SharedStore): Store => ({
  "~engine": { name: shared.name, shared: () => shared },
  [Symbol.asyncDispose]: () => Promise.resolve(),
});

/** Builds a turn with the given writes. */
export function turn(entityId: string, fields: Partial<Turn>): Turn {
  return Object.assign(new Turn(entityId), fields);
}

/** Builds a batch of turns that starts at the claim's position. */
export function batch({ position }: Pick<Claim, "position">, ...turns: Turn[]): Batch {
  const made = new Batch(position);
  for (const one of turns) made.add(one);
  return made;
}

export const state = (text: string, seq = 0): StateRow => ({ seq, version: 0, text, missing: "" });

export const event = (seq: number, text = `{"n":${seq}}`, name = "added"): EventRow => ({
  seq,
  version: 0,
  name,
  text,
  at: 1_000 + seq,
});

/** Commits turns one after the other, as the owner of the shard. */
export class Writer {
  readonly engine: ExclusiveStore;
  claim: Claim;

  private constructor(engine: ExclusiveStore, claim: Claim) {
    this.engine = engine;
    this.claim = claim;
  }

  static async of(engine: ExclusiveStore): Promise<Writer> {
    return new Writer(engine, await engine.claim());
  }

  /** Commits the turns, advances the position on success, and returns the kind of outcome. */
  async write(...turns: Turn[]): Promise<string> {
    const { kind } = await this.engine.commit(this.claim, batch(this.claim, ...turns));
    if (kind === "stored") this.claim = { ...this.claim, position: this.claim.position + turns.length };
    return kind;
  }
}
