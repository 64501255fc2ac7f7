/**
 * One message on its way to a shard, across delivery attempts.
 * @module
 */

import type { SendOptions, SendResult } from "../../addr.ts";
import { AskTimeoutError } from "../../ask_timeout_error.ts";
import type { Clock, ClockTimer } from "../../clock.ts";
import { ENTITIES_CLOSED } from "../../internal/reporting/disposal.ts";
import { onAbort } from "../../internal/waiting/abort_listeners.ts";
import { MailboxClosedError, MessageError } from "../../message_errors.ts";
import { OwnerLostError } from "../common/errors.ts";
import { TRIED_KEPT_MS } from "../common/limits.ts";
import type { DeliveryResult, Outgoing } from "./shard_buffer.ts";

/**
 * A message is to be sent again. Either nothing has happened to it, or the reason is an `OwnerLostError` and the
 * message is safe to repeat.
 */
export class Undelivered {
  readonly reason: unknown;

  constructor(reason: unknown) {
    this.reason = reason;
  }
}

/**
 * What is sent.
 *
 * @typeParam T Where the shard is.
 */
export interface ShardRequest<in T> {
  /** Whom it is for, as in `/cart/ada`. */
  readonly target: string;
  readonly messageType: string;
  /** Whether its sender only wants to know that the mailbox has it. */
  readonly isTell: boolean;
  /** For a message that nobody waits for: whether it stays queued for another `TRIED_KEPT_MS`. */
  readonly isKept?: (() => boolean) | undefined;
  /** Why the message cannot be delivered now, if known. */
  readonly obstacle: () => unknown;
  /** What is wrong with the store now, if anything. */
  readonly trouble?: () => Error | undefined;
  /** Starts one delivery attempt synchronously, and settles with its answer. */
  run(to: T, options: { readonly timeout: number; readonly signal: AbortSignal | undefined }): Promise<unknown>;
}

/** Keeps a message's promise, time-out and signal across retries. */
export class OutgoingMessage<in T> implements Outgoing<T> {
  /** What the sender waits for. */
  readonly result: Promise<unknown>;
  isOver = false;
  readonly #job: ShardRequest<T>;
  readonly #clock: Clock;
  readonly #timeout: number;
  readonly #signal: AbortSignal | undefined;
  readonly #endsAt: number;
  readonly #resolve: (value: unknown) => void;
  readonly #reject: (error: unknown) => void;
  #isUnderWay = false;
  #hasWaited = false;
  #timer: ClockTimer | undefined;
  #forget: (() => void) | undefined;
  #reason: unknown;
  /** Set if an earlier attempt may have been handled. */
  #ownerLost: OwnerLostError | undefined;

  /** Starts the time-out. The caller puts it into a lane. */
  constructor(job: ShardRequest<T>, clock: Clock, { timeout = Infinity, signal }: SendOptions) {
    this.#job = job;
    this.#clock = clock;
    this.#timeout = timeout;
    this.#signal = signal;
    this.#endsAt = timeout === Infinity ? Infinity : clock.now() + timeout;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    this.result = promise;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  async deliver(to: T): Promise<DeliveryResult> {
    this.#stopWaiting();
    this.#isUnderWay = true;
    // Most messages never wait, and need no clock read.
    const timeout = this.#hasWaited ? Math.max(0, this.#endsAt - this.#clock.now()) : this.#timeout;
    try {
      const value = await this.#job.run(to, { timeout, signal: this.#signal });
      if (value instanceof Undelivered) {
        this.#reason = value.reason;
        if (value.reason instanceof OwnerLostError) this.#ownerLost = value.reason;
        this.#isUnderWay = false;
        this.wait();
        return "again";
      }
      this.#resolve(value);
    } catch (error) {
      this.#fail(error);
    }
    this.isOver = true;
    return "done";
  }

  /** Arms the time-out and the signal while the message is queued in its lane. */
  wait(): void {
    if (this.#isUnderWay || this.isOver) return;
    this.#hasWaited = true;
    const signal = this.#signal;
    const leftMs = this.#job.isKept === undefined ? this.#endsAt - this.#clock.now() : TRIED_KEPT_MS;
    if (signal?.aborted) return this.#abort();
    if (leftMs <= 0) return this.#expire();
    if (leftMs < Infinity) this.#timer = this.#clock.schedule(leftMs, () => this.#expire());
    if (signal) this.#forget = onAbort(signal, () => this.#abort());
  }

  close(): void {
    if (this.isOver) return;
    this.#end();
    if (this.#job.isTell) return this.#resolve("closed" satisfies SendResult);
    const { target, messageType } = this.#job;
    const text = `Cannot send "${messageType}" to ${target}: ${ENTITIES_CLOSED}`;
    this.#fail(new MailboxClosedError(text, { target, messageType, cause: this.#reason }));
  }

  #abort(): void {
    this.#end();
    if (this.#job.isTell) this.#resolve("aborted" satisfies SendResult);
    else this.#reject(this.#signal!.reason);
  }

  #expire(): void {
    if (this.#job.isKept?.()) return this.wait();
    this.#end();
    if (this.#job.isTell) return this.#resolve("timeout" satisfies SendResult);
    const { target, messageType } = this.#job;
    const obstacle = this.#job.obstacle();
    const about = { target, messageType, timeoutMs: this.#timeout, cause: obstacle ?? this.#reason };
    const known = { started: undefined, queued: 1, busyMs: undefined, outcome: "not-delivered" } as const;
    this.#fail(new AskTimeoutError({ ...about, ...known }), obstacle);
  }

  /** If an earlier attempt may have been stored, reports that instead of the last attempt's "not-delivered". */
  #fail(error: unknown, obstacle?: unknown): void {
    if (error instanceof AskTimeoutError) explain(error, this.#job.trouble?.() ?? obstacle);
    const isUndelivered = error instanceof MessageError && error.outcome === "not-delivered";
    this.#reject(isUndelivered && !this.#job.isTell ? this.#ownerLost ?? error : error);
  }

  #end(): void {
    this.#stopWaiting();
    this.isOver = true;
  }

  #stopWaiting(): void {
    this.#timer?.cancel();
    this.#forget?.();
    this.#timer = this.#forget = undefined;
  }
}

/** Adds the cause to a time-out, which by itself shows only a busy handler or a waiting message. */
function explain(error: AskTimeoutError, cause: unknown): void {
  if (!(cause instanceof Error)) return;
  error.message += `. ${cause.message}`;
  error.cause = cause;
}
