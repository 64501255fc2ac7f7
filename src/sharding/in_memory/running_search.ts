/**
 * Collects the responses for one lookup, or for one page of a listing, without opening a shard.
 *
 * Each node is asked once about all the shards that it is thought to own, and reports on those that it has open. The
 * search is complete when every shard has one such response, or has never been claimed in the store. The other shards
 * are asked for again. A shard opens only after it has locked the keys of its earlier owners, so its
 * response includes the keys that are still moving.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import { AskTimeoutError } from "../../actor/errors/ask_timeout_error.ts";
import type { Clock } from "../../base/clock.ts";
import { textOf } from "../../base/data/error_text.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { Sleeper } from "../../base/waiting/delay.ts";
import { MessageError } from "../../actor/errors/message_errors.ts";
import { durableKindError } from "../../keyed/running_errors.ts";
import type { ClaimedShards, OwnerReader } from "../ownership/ownership.ts";
import type { PlacedKind } from "../placement/placed_kind.ts";
import type { Peers, RunningKeysRequest, RunningKeysResponse } from "../protocol/peers.ts";
import type { RunningKeysResponder } from "./running_responder.ts";

/** The backoff before the shards that no response has covered are requested again. */
const RETRY = { minMs: 10, maxMs: 200 } as const;

/**
 * A timeout error says what the current attempt is waiting for. If that attempt is younger than this, its requests have
 * had no time to finish, so the error gives the reasons of the previous attempt instead.
 */
const BLAME_ATTEMPT_AFTER_MS = 500;

/** The key in `#blockingReasons` for a reason that concerns no particular node. */
const NO_NODE = "";

/** The services that a {@linkcode RunningSearch} uses. */
export interface SearchContext {
  readonly clock: Clock;
  readonly peers: Peers;
  readonly responder: RunningKeysResponder;
  readonly placed: PlacedKind;
  /** Undefined if the placement names the owners. */
  readonly ownerReads: OwnerReader | undefined;
}

/** A response, and the node that sent it. The node is undefined without a cluster. */
export type NodeResponse = RunningKeysResponse & { readonly node: string | undefined };

/** Asks the owners of some shards until each shard is accounted for. */
export class RunningSearch {
  readonly #context: SearchContext;
  readonly #request: RunningKeysRequest;
  readonly #responses: NodeResponse[] = [];
  /** The shards that still lack a response. */
  readonly #missingShards: Set<number>;
  readonly #result: PromiseWithResolvers<NodeResponse[]> = Promise.withResolvers();
  /** Aborts when the search has failed. */
  readonly #failed: AbortController = new AbortController();
  #claimedShards: ClaimedShards | undefined;
  /** The number of the last read of the store that is too old for this search. */
  #lastStaleReadNumber: number;
  /** What the current attempt waits for, or why it has failed, by node. */
  #blockingReasons: Map<string, string> = new Map();
  #previousBlockingReasons: ReadonlyMap<string, string> = new Map();
  #attemptedAt = 0;
  readonly #sleeper: Sleeper = new Sleeper();

  constructor(context: SearchContext, request: RunningKeysRequest) {
    this.#context = context;
    this.#request = request;
    this.#missingShards = new Set(request.shards);
    this.#lastStaleReadNumber = context.ownerReads?.startedCount ?? 0;
  }

  /**
   * Returns responses that cover each shard once, or rejects with an error that says what the search was waiting for.
   */
  async run(timeout: number, signal: SendOptions["signal"]): Promise<NodeResponse[]> {
    const removeAbortListener = signal && onAbort(signal, () => this.fail(signal.reason));
    const timer = timeout === Infinity
      ? undefined
      : this.#context.clock.schedule(timeout, () => this.fail(this.#timeoutError(timeout)));
    this.#collect().then(() => this.#result.resolve(this.#responses), (error) => this.fail(error));
    try {
      return await this.#result.promise;
    } finally {
      timer?.cancel();
      removeAbortListener?.();
    }
  }

  /** Rejects the result, and cancels the open requests. */
  fail(error: unknown): void {
    this.#result.reject(error);
    this.#failed.abort();
    this.#sleeper.wake();
  }

  get #isOver(): boolean {
    return this.#missingShards.size === 0 || this.#failed.signal.aborted;
  }

  async #collect(): Promise<void> {
    const { clock, ownerReads } = this.#context;
    for (let failures = 1; !this.#isOver; failures++) {
      await this.#attempt();
      // With a store, the first attempt has only guessed the owners, so the second follows immediately.
      if (this.#isOver || (failures === 1 && ownerReads !== undefined)) continue;
      await this.#sleeper.sleep(clock, backoffMs(failures, RETRY));
    }
  }

  /** Asks the presumed owners of the missing shards, and then the store about the shards that are left. */
  async #attempt(): Promise<void> {
    const { clock, placed, ownerReads } = this.#context;
    this.#previousBlockingReasons = this.#blockingReasons;
    this.#blockingReasons = new Map();
    this.#attemptedAt = clock.now();
    const byNode = Map.groupBy(this.#missingShards, (index) => this.#claimedShards?.get(index) ?? placed.nodeOf(index));
    await Promise.all([...byNode].map(([node, shards]) => node === undefined ? undefined : this.#ask(node, shards)));
    // If no node hosts the kind, keep waiting and do not read the store. The name may be mistyped, and the store would
    // then show no claims, which looks like a kind without running keys.
    if (byNode.has(undefined)) this.#blockingReasons.set(NO_NODE, `no node hosts "${this.#request.kind}"`);
    else if (!this.#isOver && ownerReads !== undefined) await this.#readOwners(ownerReads);
  }

  async #ask(node: string, shards: number[]): Promise<void> {
    const { peers, responder } = this.#context;
    const request = { ...this.#request, shards };
    this.#blockingReasons.set(node, `the node ${node} does not answer`);
    const nodeResponse = node === peers.self ? await responder.respond(request) : await this.#askPeer(node, request);
    if (nodeResponse === undefined) return;
    if (nodeResponse.isDurable) throw durableKindError(request.kind);
    this.#responses.push({ ...nodeResponse, node: peers.isAlone ? undefined : node });
    for (const index of nodeResponse.shards) this.#missingShards.delete(index);
    const why = nodeResponse.why === undefined ? "" : ` (${nodeResponse.why})`;
    if (nodeResponse.shards.length === shards.length) this.#blockingReasons.delete(node);
    else this.#blockingReasons.set(node, `a shard is not open on the node ${node}${why}`);
  }

  /** Returns undefined if the node cannot be reached. */
  async #askPeer(node: string, request: RunningKeysRequest): Promise<RunningKeysResponse | undefined> {
    const about = { target: node, messageType: this.#publicMethodName };
    const options = { timeout: Infinity, signal: this.#failed.signal, about };
    const response = await this.#context.peers.ask(node, { type: "running", ...request }, options).catch((error) => {
      if (!(error instanceof MessageError)) throw error;
      this.#blockingReasons.set(node, `the node ${node} does not answer (${error.message})`);
    });
    return response?.kind === "reply" ? response.value as RunningKeysResponse : undefined;
  }

  /** Learns the owners of the missing shards. A shard that has never been claimed has no keys. */
  async #readOwners(reads: OwnerReader): Promise<void> {
    const read = reads.after(this.#lastStaleReadNumber);
    this.#lastStaleReadNumber = read.number;
    this.#blockingReasons.set(NO_NODE, "the store does not answer");
    try {
      this.#claimedShards = await read.claimed;
    } catch (error) {
      // Retry instead of failing, so that a search survives a short store outage, as a message does.
      this.#blockingReasons.set(NO_NODE, `the store does not answer (${textOf(error)})`);
      return;
    }
    this.#blockingReasons.delete(NO_NODE);
    for (const index of this.#missingShards) if (!this.#claimedShards.has(index)) this.#missingShards.delete(index);
  }

  get #publicMethodName(): string {
    return typeof this.#request.wanted === "string" ? "locate" : "running";
  }

  #timeoutError(timeoutMs: number): AskTimeoutError {
    const blamesPreviousAttempt = this.#previousBlockingReasons.size > 0 &&
      this.#context.clock.now() - this.#attemptedAt < BLAME_ATTEMPT_AFTER_MS;
    const why = [...(blamesPreviousAttempt ? this.#previousBlockingReasons : this.#blockingReasons).values()].join(
      ", and ",
    );
    const about = { target: `/${this.#request.kind}`, messageType: this.#publicMethodName, timeoutMs, why };
    return new AskTimeoutError({ ...about, started: undefined, queued: undefined, busyMs: undefined });
  }
}
