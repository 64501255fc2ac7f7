/**
 * A store at the other end of a network: calls take time, and they or their answers can be lost.
 * @module
 */

import type { Clock } from "../clock.ts";
import type { Batch } from "../durable/store/batch.ts";
import { type SharedShard, type SharedStore, sharedStoreOf, type Taken } from "../durable/store/shared_store.ts";
import {
  type Claim,
  type Commit,
  type DueTimer,
  engineOf,
  type EngineStore,
  type KeyRange,
  type ShardStore,
  type Store,
} from "../durable/store/store.ts";
import type { TellId } from "../durable/store/turn.ts";

/**
 * Carries a call to a store and its answer back, and rejects on a time-out. Only with `mayBeLate` can the call still
 * reach the store afterwards, like a statement whose connection has died.
 */
export type StoreLink = <T>(call: () => Promise<T>, mayBeLate?: boolean) => Promise<T>;

/** Wraps a store so that its calls go through `link`. Disposing of the wrapper does not close the store. */
export function distantStore(store: Store, link: StoreLink): Store {
  const engine: object = engineOf(store);
  const isShared = "shard" in engine;
  const distant = {
    "~engine": isShared ? new DistantShared(engine as SharedStore, link) : new DistantEngine(engineOf(store), link),
    "~shared": (clock: Clock): unknown => {
      const shared = sharedStoreOf(store, clock);
      return shared && new DistantShared(shared, link);
    },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
  return distant;
}

class DistantShard<S extends ShardStore> implements ShardStore {
  readonly forgets: boolean;
  readonly name: string;
  protected readonly inner: S;
  protected readonly link: StoreLink;

  constructor(inner: S, link: StoreLink) {
    this.inner = inner;
    this.link = link;
    this.forgets = inner.forgets;
    this.name = inner.name;
  }

  async commit(claim: Claim, batch: Batch): Promise<Commit> {
    try {
      return await this.link(() => this.inner.commit(claim, batch), true);
    } catch (error) {
      return { kind: "unknown", error };
    }
  }

  settle(claim: Claim): ReturnType<ShardStore["settle"]> {
    return this.link(() => this.inner.settle(claim));
  }

  load(stream: string): ReturnType<ShardStore["load"]> {
    return this.link(() => this.inner.load(stream));
  }

  eventsAfter(stream: string, seq: number): ReturnType<ShardStore["eventsAfter"]> {
    return this.link(() => this.inner.eventsAfter(stream, seq));
  }

  answered(stream: string, id: string): ReturnType<ShardStore["answered"]> {
    return this.link(() => this.inner.answered(stream, id));
  }

  dueTimers(now: number, after: DueTimer | undefined): ReturnType<ShardStore["dueTimers"]> {
    return this.link(() => this.inner.dueTimers(now, after));
  }

  nextTimerAt(now: number): Promise<number | undefined> {
    return this.link(() => this.inner.nextTimerAt(now));
  }

  tells(after: TellId | undefined): ReturnType<ShardStore["tells"]> {
    return this.link(() => this.inner.tells(after));
  }

  history(kind: string, afterId: number): ReturnType<ShardStore["history"]> {
    return this.link(() => this.inner.history(kind, afterId));
  }

  cursor(projection: string): Promise<number> {
    return this.link(() => this.inner.cursor(projection));
  }

  moveCursor(projection: string, id: number): Promise<void> {
    return this.link(() => this.inner.moveCursor(projection, id));
  }

  forgetCursor(projection: string): Promise<void> {
    return this.link(() => this.inner.forgetCursor(projection));
  }

  tidy(now: number): Promise<void> {
    return this.link(() => this.inner.tidy(now));
  }
}

class DistantEngine extends DistantShard<EngineStore> implements EngineStore {
  claim(): Promise<Claim> {
    return this.link(() => this.inner.claim());
  }

  onImport(imported: (claim: Claim) => void): void {
    this.inner.onImport(imported);
  }

  keys(kind: string, range: KeyRange): Promise<readonly string[]> {
    return this.link(() => this.inner.keys(kind, range));
  }
}

class DistantSharedShard extends DistantShard<SharedShard> implements SharedShard {
  get id(): string {
    return this.inner.id;
  }

  take(node: string, over?: number): Promise<Taken> {
    return this.link(() => this.inner.take(node, over));
  }

  release(claim: Claim): Promise<void> {
    return this.link(() => this.inner.release(claim));
  }
}

class DistantShared implements SharedStore {
  readonly name: string;
  readonly shards: number;
  readonly #inner: SharedStore;
  readonly #link: StoreLink;

  constructor(inner: SharedStore, link: StoreLink) {
    this.#inner = inner;
    this.#link = link;
    this.name = inner.name;
    this.shards = inner.shards;
  }

  shard(kind: string, index: number): SharedShard {
    return new DistantSharedShard(this.#inner.shard(kind, index), this.#link);
  }

  heard(node: string): ReturnType<SharedStore["heard"]> {
    return this.#link(() => this.#inner.heard(node));
  }

  left(node: string): Promise<void> {
    return this.#link(() => this.#inner.left(node));
  }

  owned(kinds: readonly string[]): ReturnType<SharedStore["owned"]> {
    return this.#link(() => this.#inner.owned(kinds));
  }

  keys(kind: string, range: KeyRange): Promise<readonly string[]> {
    return this.#link(() => this.#inner.keys(kind, range));
  }
}
