/**
 * Reports which keys of an in-memory kind run on this node. A response covers only the shards that are open here.
 *
 * A listing reads many pages, so the node keeps a cursor over a copy of its keys. A key that runs throughout the
 * listing is in every copy that was made after the listing began, so a cursor stays valid even if its shards move away.
 * A cursor is only a cache: without it, the next page scans the keys again.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { scheduleInBackground } from "../../base/waiting/background_timer.ts";
import { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import { loadedKeys } from "../../keyed/actors/loaded_keys.ts";
import { compareText } from "../../keyed/key_range.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { PlacedKind } from "../placement/placed_kind.ts";
import type { Peers, RunningKeysRequest, RunningKeysResponse, RunningPage } from "../protocol/peers.ts";

/** The most keys in a page, of all nodes together. The caller merges them without yielding to the event loop. */
const PAGE_KEYS_MAX = 4_096;

/** The size at which one node's response is full, in characters of keys. */
const RESPONSE_LENGTH = 131_072;

/**
 * How long after its scan a cursor is kept. No message releases a cursor, because a caller may abandon a listing, or
 * die.
 */
const CURSOR_LIFETIME_MS = 30_000;

/**
 * The maximum number of cursors per node, because each references every key. The least recently used one is dropped.
 */
const CURSORS_MAX = 32;

/** What a `ShardedRouter` provides to its {@linkcode RunningKeysResponder}. */
export interface RunningKeysResponderOptions {
  readonly clock: Clock;
  readonly peers: Peers;
  /** The number of shards per kind. */
  readonly shards: number;
  readonly hosted: ReadonlyMap<string, { readonly name: string }>;
  kind(name: string): PlacedKind;
  /** Says what the claim of an in-memory kind's shard is waiting for. */
  claimBlockingReason(kind: string, index: number): string | undefined;
}

/** The position of one listing in a copy of the keys of some shards. */
interface Cursor {
  /** The shards whose keys were copied. The list is complete once `rest` has returned its first result. */
  readonly shards: readonly number[];
  readonly rest: AsyncIterator<string>;
  /**
   * The keys that were read from `rest`, and that the listing has not passed yet. They are kept because the caller asks
   * again for those that did not fit its merged page.
   */
  taken: string[];
  expiry?: ClockTimer;
}

/** Responds to the requests of `RunningKeys`, from this node and from others. */
export class RunningKeysResponder {
  readonly #options: RunningKeysResponderOptions;
  /** The cursors that wait for their next page, by listing and shards. The least recently used one comes first. */
  readonly #cursors: Map<string, Cursor> = new Map();
  #isClosed = false;

  constructor(options: RunningKeysResponderOptions) {
    this.#options = options;
  }

  async respond(request: RunningKeysRequest): Promise<RunningKeysResponse> {
    const { hosted, claimBlockingReason } = this.#options;
    const { kind, shards: requestedShards, wanted } = request;
    const hosting = hosted.get(kind);
    if (!(hosting instanceof InMemoryKind)) return { shards: [], keys: [], isDurable: hosting !== undefined };
    const response = typeof wanted === "string"
      ? this.#find(hosting, requestedShards[0]!, wanted)
      : await this.#readPage(hosting, requestedShards, wanted);
    const uncovered = new Set(requestedShards).difference(new Set(response.shards));
    const why = uncovered.values().map((index) => claimBlockingReason(kind, index)).find((text) => text !== undefined);
    return why === undefined ? response : { ...response, why };
  }

  close(): void {
    this.#isClosed = true;
    for (const name of this.#cursors.keys()) this.#dropCursor(name);
  }

  #find(hosting: InMemoryKind, index: number, key: string): RunningKeysResponse {
    if (!this.#knowsAllKeysOf(hosting, index)) return { shards: [], keys: [] };
    const isRunning = this.#options.kind(hosting.name).own.get(index)?.actors.holds(entityIdOf(hosting.name, key));
    return { shards: [index], keys: isRunning ? [key] : [] };
  }

  async #readPage(
    hosting: InMemoryKind,
    requestedShards: readonly number[],
    page: RunningPage,
  ): Promise<RunningKeysResponse> {
    const name = `${page.listing} ${requestedShards}`;
    const cursor = this.#takeCachedCursor(name, page) ?? this.#createCursor(hosting, requestedShards, page);
    const { shards, rest, taken } = cursor;
    const size = Math.min(page.limit, Math.ceil(PAGE_KEYS_MAX * requestedShards.length / this.#options.shards));
    let length = 0;
    for (let count = 0;; count++) {
      if (count === taken.length) {
        const next = await rest.next();
        if (next.done) break;
        taken.push(next.value);
      }
      if (count >= size || length >= RESPONSE_LENGTH) {
        if (count < page.limit) this.#cacheCursor(name, cursor);
        else cursor.expiry?.cancel();
        return { shards, keys: taken.slice(0, count), isCut: true };
      }
      length += taken[count]!.length;
    }
    cursor.expiry?.cancel();
    return { shards, keys: taken };
  }

  /** Takes a cursor out of the map, so that a repeated request cannot use it at the same time. */
  #takeCachedCursor(name: string, { after }: RunningPage): Cursor | undefined {
    const cursor = this.#cursors.get(name);
    // The cursor is useless if the listing has moved past it. That happens when other requests, such as those to
    // another node, have covered these shards meanwhile.
    if (cursor === undefined || after === undefined || compareText(after, cursor.taken.at(-1)!) > 0) return undefined;
    this.#cursors.delete(name);
    cursor.taken = cursor.taken.filter((key) => compareText(key, after) > 0);
    return cursor;
  }

  /** Creates a cursor. It copies one shard at a time, because copying all together would block the event loop. */
  #createCursor(hosting: InMemoryKind, requestedShards: readonly number[], { prefix, after }: RunningPage): Cursor {
    const { own } = this.#options.kind(hosting.name);
    const shards: number[] = [];
    const copyIds = (index: number): string[] => {
      if (!this.#knowsAllKeysOf(hosting, index)) return [];
      shards.push(index);
      return own.get(index)?.actors.heldIds() ?? [];
    };
    const copies = requestedShards.map((index) => {
      let ids: string[] | undefined;
      return { ids: () => ids ??= copyIds(index), isLoaded: () => true };
    });
    const rest = loadedKeys(() => copies, { prefix, after, limit: Infinity }, this.#options.clock);
    return { shards, rest, taken: [] };
  }

  #cacheCursor(name: string, cursor: Cursor): void {
    if (this.#isClosed) return cursor.expiry?.cancel();
    this.#dropCursor(name);
    if (this.#cursors.size >= CURSORS_MAX) this.#dropCursor(this.#cursors.keys().next().value!);
    this.#cursors.set(name, cursor);
    cursor.expiry ??= scheduleInBackground(this.#options.clock, CURSOR_LIFETIME_MS, () => {
      // If the cursor is in use at this moment, it gets a new timer when it is kept again.
      delete cursor.expiry;
      this.#dropCursor(name);
    });
  }

  #dropCursor(name: string): void {
    this.#cursors.get(name)?.expiry?.cancel();
    this.#cursors.delete(name);
  }

  /** Whether this node knows all keys of a shard now. */
  #knowsAllKeysOf({ name }: InMemoryKind, index: number): boolean {
    return this.#options.kind(name).own.get(index) !== undefined;
  }
}
