// A store that nodes share, as one node sees it: slow, away, or with answers that are lost after the deed.

import type { Clock, Random } from "../../../../mod.ts";
import type { Store } from "../../../../src/durable/mod.ts";
import type { Batch } from "../../../../src/durable/store/batch.ts";
import type { SharedShard, SharedStore } from "../../../../src/durable/store/shared_store.ts";
import type { Claim, Commit } from "../../../../src/durable/store/store.ts";

/** What stands between a node and the store. */
export interface Link {
  /** Nothing passes, or only one way. */
  isCut: boolean;
  /** The node has ended: whatever it still does reaches nobody. */
  isDead: boolean;
  /** Ms that everything takes besides. */
  slowMs: number;
}

const LOST = new Error("The store cannot be reached");

/** How long a call waits for an answer that does not come. */
const TIMEOUT_MS = 500;

/** See above. */
export class FaultyLink implements Store {
  readonly link: Link = { isCut: false, isDead: false, slowMs: 0 };
  readonly #store: SharedStore;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #isFenced: boolean;

  /** Without a fence every owner can write, however old its claim is: then the judge has to find something. */
  constructor(store: SharedStore, clock: Clock, random: Random, isFenced = true) {
    this.#store = store;
    this.#clock = clock;
    this.#random = random;
    this.#isFenced = isFenced;
  }

  get "~engine"(): unknown {
    const store = this.#store;
    const must = <T>(act: () => Promise<T>) => this.#call(act);
    return {
      name: store.name,
      shards: store.shards,
      shard: (kind: string, index: number) => this.#shard(store.shard(kind, index)),
      heard: (node) => must(() => store.heard(node)),
      left: (node) => must(() => store.left(node)),
      owned: (kinds) => must(() => store.owned(kinds)),
      keys: (kind, range) => must(() => store.keys(kind, range)),
    } satisfies SharedStore;
  }

  #shard(shard: SharedShard): SharedShard {
    const must = <T>(act: () => Promise<T>) => this.#call(act);
    return {
      id: shard.id,
      name: shard.name,
      forgets: shard.forgets,
      take: (node, over) => must(() => shard.take(node, over)),
      release: (claim) => must(() => shard.release(claim)),
      commit: async (claim, batch): Promise<Commit> => {
        try {
          return await this.#call(() => this.#isFenced ? shard.commit(claim, batch) : unfenced(shard, batch));
        } catch (error) {
          return { kind: "unknown", error };
        }
      },
      settle: (claim) => must(() => shard.settle(claim)),
      load: (stream) => must(() => shard.load(stream)),
      eventsAfter: (stream, seq) => must(() => shard.eventsAfter(stream, seq)),
      answered: (stream, id) => must(() => shard.answered(stream, id)),
      dueTimers: (now, after) => must(() => shard.dueTimers(now, after)),
      nextTimerAt: (now) => must(() => shard.nextTimerAt(now)),
      tells: (after) => must(() => shard.tells(after)),
      history: (kind, afterId) => must(() => shard.history(kind, afterId)),
      cursor: (projection) => must(() => shard.cursor(projection)),
      moveCursor: (projection, id) => must(() => shard.moveCursor(projection, id)),
      forgetCursor: (projection) => must(() => shard.forgetCursor(projection)),
      tidy: (now) => must(() => shard.tidy(now)),
    };
  }

  async #call<T>(act: () => Promise<T>): Promise<T> {
    await this.#pause(this.#random.next() * 3 + this.link.slowMs);
    if (this.link.isDead) return await new Promise(() => {});
    if (this.link.isCut) {
      // Half of what was on its way arrives, later than its sender waits.
      if (this.#random.next() < 0.5) this.#pause(TIMEOUT_MS + this.#random.next() * 300).then(act).catch(isTooLate);
      await this.#pause(TIMEOUT_MS);
      throw LOST;
    }
    const result = await act();
    await this.#pause(this.#random.next() * 3 + this.link.slowMs);
    if (!this.link.isCut) return result;
    await this.#pause(TIMEOUT_MS);
    throw LOST;
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#clock.schedule(ms, resolve));
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}

/** Writes a batch as if its owner still had the shard. */
function unfenced(shard: SharedShard, batch: Batch): Promise<Commit> {
  const { owner } = shard as unknown as { readonly owner: Claim };
  const late = Object.assign(Object.create(Object.getPrototypeOf(batch)) as Batch, batch, { before: owner.position });
  return shard.commit(owner, late);
}

function isTooLate(): void {}
