/**
 * Reads which keys of an in-memory kind run in the cluster, without opening a shard.
 *
 * Each node is asked once about all the shards that it is thought to own, and vouches for those that it has open. A
 * page is complete when every shard has one such answer, or has never been claimed in the store. The other shards are
 * asked for again. An exclusive shard opens only after it has locked the keys of its earlier owners, so its answer
 * includes the keys that are still on their way.
 * @module
 */

import type { SendOptions } from "../../../addr.ts";
import { AskTimeoutError } from "../../../ask_timeout_error.ts";
import type { Clock } from "../../../clock.ts";
import { ENTITIES_CLOSED } from "../../../internal/reporting/disposal.ts";
import { onAbort } from "../../../internal/waiting/abort_listeners.ts";
import { backoffMs } from "../../../internal/waiting/backoff.ts";
import { Delay } from "../../../internal/waiting/delay.ts";
import { MessageError, MessageRefusedError } from "../../../message_errors.ts";
import type { Hosting } from "../../host/features.ts";
import { InMemoryKind } from "../../host/in_memory_kind.ts";
import { closedError } from "../../host/living_actors.ts";
import { livingKeys, notInMemoryError, type RunningKey } from "../../host/living_keys.ts";
import { compareText } from "../../store/key_range.ts";
import { shardOf } from "../../store/shard_of.ts";
import type { SharedStore } from "../../store/shared_store.ts";
import type { KeyRange } from "../../store/store.ts";
import { entityIdOf } from "../../store/turn.ts";
import { runningRequest } from "../protocol/owns_requests.ts";
import type { Peers, RunningAnswer, RunningQuestion } from "../protocol/peers.ts";
import type { PlacedKind } from "../placement/placed_kind.ts";

/** The most keys in a page, of all nodes together. It is large, because a node scans all its keys for each page. */
const PAGE_KEYS = 16_384;

/** The characters of keys after which one node's answer is full. */
const ANSWER_LENGTH = 131_072;

/** The delay before the shards that no node has vouched for are asked for again. */
const RETRY = { minMs: 10, maxMs: 200 } as const;

/** What a `ShardedHome` provides to its {@linkcode RunningKeys}. */
export interface RunningKeysOptions {
  readonly clock: Clock;
  readonly peers: Peers;
  readonly store: SharedStore | undefined;
  readonly shards: number;
  readonly askTimeoutMs: number;
  readonly hosted: ReadonlyMap<string, Hosting | InMemoryKind>;
  kind(name: string): PlacedKind;
  isClosed(): boolean;
}

/** The reading of one page. */
interface Reading {
  readonly kind: string;
  readonly wanted: string | KeyRange;
  /** The shards that still lack an answer. */
  readonly missing: Set<number>;
  /** Aborts when the caller has stopped waiting. */
  readonly signal: AbortSignal;
  /** What the page waits for, by node, or by `""` if that is no node. */
  readonly obstacles: Map<string, string>;
}

type NodeAnswer = RunningAnswer & Pick<RunningKey, "node">;

/** Asks the owners of a kind's shards for their keys, and answers such questions. */
export class RunningKeys {
  readonly #options: RunningKeysOptions;

  constructor(options: RunningKeysOptions) {
    this.#options = options;
  }

  /** Lists the keys of a range in order. Each page starts after the last key, so no move can repeat one. */
  async *list(kind: string, { prefix, after, limit }: KeyRange, options: SendOptions): AsyncIterable<RunningKey> {
    while (limit >= 1) {
      const answers = await this.#read(kind, { prefix, after, limit }, options);
      // The page ends with the first answer that was cut short, since that node may have the next key.
      const last = answers.filter(({ isCut }) => isCut).map(({ keys }) => keys.at(-1)!).sort(compareText)[0];
      const page = answers.flatMap(({ keys, node }) => keys.map((key) => ({ key, node })))
        .filter(({ key }) => last === undefined || compareText(key, last) <= 0)
        .sort((a, b) => compareText(a.key, b.key));
      yield* page.slice(0, limit);
      if (last === undefined) return;
      after = last;
      limit -= page.length;
    }
  }

  /** Asks only the owner of the key's shard. */
  async find(kind: string, key: string, options: SendOptions): Promise<RunningKey | undefined> {
    const found = (await this.#read(kind, key, options)).find(({ keys }) => keys.length > 0);
    return found && { key, node: found.node };
  }

  /** Answers for those of the shards that are open here, as they are at this moment. */
  async answer({ kind, shards: asked, wanted }: RunningQuestion): Promise<RunningAnswer> {
    const { clock, peers, store, hosted } = this.#options;
    const hosting = hosted.get(kind);
    if (!(hosting instanceof InMemoryKind)) return { shards: [], keys: [], isDurable: hosting !== undefined };
    const { own, assignedNodes } = this.#options.kind(kind);
    // Such a shard opens with its first message, and inherits nothing.
    const opensEmpty = (index: number) =>
      store === undefined && !hosting.isExclusive && assignedNodes[index] === peers.self && !own.has(index);
    const shards = asked.filter((index) => own.get(index) !== undefined || opensEmpty(index));
    const open = shards.flatMap((index) => own.get(index)?.actors ?? []);
    if (typeof wanted === "string") {
      return { shards, keys: open.some((actors) => actors.holds(entityIdOf(kind, wanted))) ? [wanted] : [] };
    }
    // The ids are copied first, because a shard may move while they are sorted.
    const copies = open.map((actors) => actors.heldIds()).map((ids) => ({ ids: () => ids, isLoaded: () => true }));
    const keys: string[] = [];
    let length = 0;
    for await (const key of livingKeys(() => copies, { ...wanted, limit: Infinity }, clock)) {
      if (keys.length >= wanted.limit || length >= ANSWER_LENGTH) return { shards, keys, isCut: true };
      keys.push(key);
      length += key.length;
    }
    return { shards, keys };
  }

  /** Returns answers that cover each wanted shard once, or fails with what it has waited for. */
  async #read(kind: string, wanted: string | KeyRange, options: SendOptions): Promise<NodeAnswer[]> {
    const { clock, shards, askTimeoutMs } = this.#options;
    const { timeout = askTimeoutMs, signal } = options;
    signal?.throwIfAborted();
    const missing = new Set(typeof wanted === "string" ? [shardOf(wanted, shards)] : new Array(shards).keys());
    const over = new AbortController();
    const obstacles = new Map<string, string>();
    const { promise, resolve, reject } = Promise.withResolvers<NodeAnswer[]>();
    const forget = signal && onAbort(signal, () => reject(signal.reason));
    this.#collect({ kind, wanted, missing, obstacles, signal: over.signal }).then(resolve, reject);
    const timer = timeout === Infinity ? undefined : clock.schedule(timeout, () => {
      const about = { target: `/${kind}`, messageType: "running", why: [...obstacles.values()].join(", and ") };
      const unknown = { started: undefined, queued: undefined, busyMs: undefined };
      reject(new AskTimeoutError({ ...about, ...unknown, timeoutMs: timeout }));
    });
    return await promise.finally(() => {
      timer?.cancel();
      forget?.();
      if (missing.size > 0) over.abort();
    });
  }

  /** Asks the presumed owners of the missing shards, until none is missing. */
  async #collect(reading: Reading): Promise<NodeAnswer[]> {
    const { clock, store, isClosed } = this.#options;
    const { kind, missing, obstacles, signal } = reading;
    const answers: NodeAnswer[] = [];
    let claims = new Map<number, string | undefined>();
    for (let failures = 0; missing.size > 0 && !signal.aborted; failures++) {
      // With a store, the first attempt has only guessed the owners, so the second follows at once.
      if (failures > (store === undefined ? 0 : 1)) await new Delay(clock, backoffMs(failures, RETRY)).over;
      if (isClosed()) throw closedError(kind, ENTITIES_CLOSED);
      obstacles.clear();
      const byNode = Map.groupBy(missing, (index) => claims.get(index) ?? this.#options.kind(kind).nodeOf(index));
      const replies = await Promise.all([...byNode].map(([node, shards]) => this.#ask(node, shards, reading)));
      answers.push(...replies.filter((answer) => answer !== undefined));
      if (missing.size === 0 || store === undefined || byNode.has(undefined) || signal.aborted) continue;
      obstacles.set("", "the store has not named the owners of the shards");
      claims = new Map((await store.owned([kind])).map(({ index, owner }) => [index, owner]));
      obstacles.delete("");
      for (const index of missing) if (!claims.has(index)) missing.delete(index);
    }
    return answers;
  }

  /** Asks one node. Returns undefined if there is none, or it cannot be reached. */
  async #ask(node: string | undefined, shards: number[], reading: Reading): Promise<NodeAnswer | undefined> {
    const { peers } = this.#options;
    const { kind, wanted, missing, obstacles, signal } = reading;
    if (node === undefined) return void obstacles.set("", `no node hosts "${kind}"`);
    const share = Math.ceil(PAGE_KEYS * shards.length / this.#options.shards);
    const part = typeof wanted === "string" ? wanted : { ...wanted, limit: Math.min(wanted.limit, share) };
    const question = { kind, shards, wanted: part };
    const about = { target: node, messageType: "running" };
    obstacles.set(node, `the node ${node} does not answer`);
    const response = node === peers.self
      ? { kind: "reply", value: await this.answer(question) }
      : await peers.ask(node, runningRequest(question), { timeout: Infinity, signal, about }).catch((error) => {
        if (!(error instanceof MessageError)) throw error;
        obstacles.set(node, `the node ${node} does not answer (${error.message})`);
      });
    if (response === undefined) return undefined;
    if (response.kind !== "reply") {
      const text = `Cannot read the running keys of "${kind}": the node ${node} runs an older release of Cinema`;
      throw new MessageRefusedError(text, about);
    }
    const answer = response.value as RunningAnswer;
    if (answer.isDurable) throw notInMemoryError(kind);
    for (const index of answer.shards) missing.delete(index);
    if (answer.shards.length === shards.length) obstacles.delete(node);
    else obstacles.set(node, `the node ${node} has not got all of its shards yet`);
    return { ...answer, node: peers.isAlone ? undefined : node };
  }
}
