/**
 * Reads which keys of an in-memory kind run in the cluster. `running_search.ts` asks the nodes, `running_responder.ts`
 * responds on each of them, and this module merges the responses.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import type { RunningKey, RunningKeySource } from "../../keyed/router.ts";
import { entitiesClosedError } from "../../keyed/running_errors.ts";
import { compareText, type KeyRange } from "../../keyed/key_range.ts";
import { shardOf } from "../../keyed/shard_of.ts";
import { newClaimId } from "../../keyed/claim_id.ts";
import type { RunningKeysRequest } from "../protocol/peers.ts";
import type { Ownership } from "../ownership/ownership.ts";
import { RunningKeysResponder, type RunningKeysResponderOptions } from "./running_responder.ts";
import { type NodeResponse, RunningSearch } from "./running_search.ts";

/** What a `ShardedRouter` provides to its {@linkcode RunningKeys}. */
export interface RunningKeysOptions extends RunningKeysResponderOptions {
  readonly ownership: Ownership;
  readonly askTimeoutMs: number;
}

/** Lists and finds the running keys of sharded kinds. */
export class RunningKeys implements RunningKeySource {
  readonly responder: RunningKeysResponder;
  readonly #options: RunningKeysOptions;
  /** The searches in progress, each with its kind. */
  readonly #searches: Map<RunningSearch, string> = new Map();
  #isClosed = false;

  constructor(options: RunningKeysOptions) {
    this.#options = options;
    this.responder = new RunningKeysResponder(options);
  }

  /** Lists the keys of a range in order. Each page starts after the last key, so no move can repeat one. */
  async *list(kind: string, { prefix, after, limit }: KeyRange, options: SendOptions): AsyncIterable<RunningKey> {
    const shards = [...new Array(this.#options.shards).keys()];
    const listing = newClaimId();
    for (let remaining = Math.min(Math.floor(limit), Number.MAX_SAFE_INTEGER); remaining > 0;) {
      const wanted = { listing, prefix, after, limit: remaining };
      const responses = await this.#search({ kind, shards, wanted }, options);
      // A node whose response was cut short has further keys, which may sort before those of other nodes. So the merged
      // page is valid only up to the lowest last key of such a response.
      const last = responses.filter(({ isCut }) => isCut).map(({ keys }) => keys.at(-1)!).sort(compareText)[0];
      // Yield first, because this node may have scanned its own keys in this turn of the event loop.
      if (last !== undefined) await this.#options.clock.yield();
      const page = responses.flatMap(({ keys, node }) => keys.map((key) => ({ key, node })))
        .filter(({ key }) => last === undefined || compareText(key, last) <= 0)
        .sort((a, b) => compareText(a.key, b.key));
      yield* page.slice(0, remaining);
      if (last === undefined) return;
      after = last;
      remaining -= page.length;
    }
  }

  /** Asks only the owner of the key's shard. */
  async find(kind: string, key: string, options: SendOptions): Promise<RunningKey | undefined> {
    const responses = await this.#search({ kind, shards: [shardOf(key, this.#options.shards)], wanted: key }, options);
    const found = responses.find(({ keys }) => keys.length > 0);
    return found && { key, node: found.node };
  }

  /** Fails the calls in progress, and all later ones. */
  close(): void {
    this.#isClosed = true;
    for (const [search, kind] of this.#searches) search.fail(entitiesClosedError(kind));
    this.responder.close();
  }

  async #search(request: RunningKeysRequest, options: SendOptions): Promise<NodeResponse[]> {
    const { clock, peers, ownership, askTimeoutMs } = this.#options;
    const { kind } = request;
    if (this.#isClosed) throw entitiesClosedError(kind);
    const placed = this.#options.kind(kind);
    const context = { clock, peers, responder: this.responder, placed, ownerReads: ownership.ownerReaderOf?.(kind) };
    const search = new RunningSearch(context, request);
    this.#searches.set(search, kind);
    try {
      return await search.run(options.timeout ?? askTimeoutMs, options.signal);
    } finally {
      this.#searches.delete(search);
    }
  }
}
