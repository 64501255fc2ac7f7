/**
 * Keeps an in-memory actor from getting a stored tell again because its handler outlasts the delivery.
 *
 * The end of a delivery, by its timeout or its signal, ends only the sender's wait. The tell keeps its place, and the
 * next delivery joins its run, or gets the result. Only a closing shard takes back a queued tell, because nobody would
 * collect its result, and the next owner would handle it again.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { AskTimeoutError } from "../../actor/errors/ask_timeout_error.ts";
import type { OpenAsk } from "../../actor/runtime/sending/delivery.ts";
import type { EntitySendOptions } from "./loaded_actors.ts";

/** How many runs a shard remembers. A sender that has given up a tell never collects its result. */
const RUNS_MAX = 10_000;

/** A stored tell that has been passed to its actor. */
interface TellRun {
  readonly entityId: string;
  readonly result: Promise<unknown>;
  /** Whether its handler has been called. */
  hasBegun(): boolean;
  cancel(reason: unknown): void;
  /** How many deliveries wait for the result. */
  waiters: number;
}

/** One delivery of a stored tell. */
interface TellDelivery {
  /** The tell's unique name; see `nameOfTell`. */
  readonly name: string;
  readonly entityId: string;
  readonly messageType: string;
  /** Passes the tell to its actor. */
  readonly send: (options: EntitySendOptions) => Promise<unknown>;
}

/** The stored tells to one shard's in-memory actors whose senders have not got a result yet. */
export class StoredTellRuns {
  readonly #clock: Clock;
  readonly #runs: Map<string, TellRun> = new Map();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the result of the tell's run, which it starts unless an earlier delivery has. */
  async deliver(delivery: TellDelivery, options: EntitySendOptions): Promise<unknown> {
    const { name, entityId, messageType } = delivery;
    const { timeout = Infinity, signal } = options;
    signal?.throwIfAborted();
    const earlier = this.#runs.get(name);
    if (earlier !== undefined) options.admitted?.();
    const run = earlier ?? this.#start(delivery, options);

    let keepsRun = false;
    const { promise: waitEnded, reject } = Promise.withResolvers<never>();
    const endWait = (reason: unknown): void => {
      keepsRun = run.hasBegun() || !this.#isClosed;
      if (!keepsRun && run.waiters === 1) run.cancel(reason);
      reject(reason);
    };
    const expire = (): void => {
      const about = { target: `/${entityId}`, messageType, timeoutMs: options.wholeTimeout ?? timeout };
      endWait(new AskTimeoutError({ ...about, started: run.hasBegun(), queued: undefined, busyMs: undefined }));
    };
    const timer = timeout === Infinity ? undefined : this.#clock.schedule(timeout, expire);
    const removeAbortListener = signal && onAbort(signal, () => endWait(signal.reason));
    run.waiters++;
    try {
      return await Promise.race([waitEnded, run.result]);
    } finally {
      timer?.cancel();
      removeAbortListener?.();
      run.waiters--;
      if (!keepsRun && run.waiters === 0) this.#runs.delete(name);
    }
  }

  /** Whether a stored tell waits in the mailbox of a key. */
  hasQueued(entityId: string): boolean {
    return this.#runs.values().some((run) => run.entityId === entityId && !run.hasBegun());
  }

  /** Takes back the queued tells that no delivery waits for. Call it before the actors drain. */
  close(): void {
    this.#isClosed = true;
    for (const [name, run] of this.#runs) {
      if (run.waiters > 0 || run.hasBegun()) continue;
      run.cancel(new Error("The shard is closing"));
      this.#runs.delete(name);
    }
  }

  #start({ name, entityId, send }: TellDelivery, { admitted = () => {} }: EntitySendOptions): TellRun {
    let ask: OpenAsk | undefined;
    const stop = new AbortController();
    const result = send({ timeout: Infinity, signal: stop.signal, admitted, opened: (opened) => ask = opened });
    result.catch(ignore("The next delivery gets the error"));
    const run = {
      entityId,
      result,
      hasBegun: () => ask?.hasBegun ?? false,
      cancel: (why: unknown) => stop.abort(why),
      waiters: 0,
    };
    this.#runs.set(name, run);
    if (this.#runs.size > RUNS_MAX) this.#runs.delete(this.#runs.keys().next().value!);
    return run;
  }
}
