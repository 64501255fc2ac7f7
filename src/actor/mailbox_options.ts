/**
 * How large a mailbox is, and how much of it a message takes.
 * @module
 */

import { checkNumber } from "../base/options/check_number.ts";
import { MAILBOX_CAPACITY } from "../base/limits.ts";
import type { AnyMessage } from "./message.ts";
import { type KnownOptions, refuseUnknown } from "../base/options/check_options.ts";

/**
 * Options that bound an actor's mailbox. A message counts from the moment it is accepted until its handler starts. Stop
 * requests, notices and timers are never refused and never counted.
 *
 * @typeParam M The messages of the actor.
 *
 * @example
 * ```ts
 * import { ActorSystem, type MailboxOptions, type MessagesOf, MethodActor } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Sink extends MethodActor {
 *   chunk(_: { bytes: Uint8Array }): void {}
 * }
 * const options: MailboxOptions<MessagesOf<Sink>> = {
 *   mailbox: { highWaterMark: 1_024, size: ({ bytes }) => bytes.byteLength },
 * };
 *
 * await using system = new ActorSystem();
 * const sink = system.spawn(() => new Sink(), options);
 * sink.trySend({ type: "chunk", bytes: new Uint8Array(1_000) });
 * assertEquals(sink.desiredSize, 24); // bytes
 * ```
 */
export interface MailboxOptions<in M extends AnyMessage> {
  /**
   * The maximum number of queued messages. This is short for
   * `mailbox: new CountQueuingStrategy({ highWaterMark: capacity })`, so it cannot be given together with `mailbox`. It
   * must be > 0; `Infinity` means no bound. If neither option is set, a message from another process counts once for
   * each 64 KiB, so that the mailbox holds about 16 MiB.
   *
   * @default {256}
   */
  readonly capacity?: number;
  /**
   * A queuing strategy, as in web streams, for example to bound the mailbox in bytes. Its `size` is called once for
   * each message and must return a finite number >= 0, or the message is `"refused"`; without `size`, messages are
   * counted. Its `highWaterMark` is the bound; the default is 256. A message is accepted while there is any space, so
   * the bound is exceeded by at most one message.
   *
   * @default {none, so `capacity` applies}
   */
  readonly mailbox?: QueuingStrategy<M>;
  /**
   * The maximum number of senders that may wait for space; further senders get `"full"`. It must be >= 0; with `0` no
   * sender waits. It also limits how many tells of a cycle are accepted above the bound. If it is not set, a burst of
   * up to 250,000 senders may wait, and so may an actor whose handler waits for nothing else.
   *
   * @default {10_000}
   */
  readonly maxWaiting?: number;
}

const STRATEGY_OPTIONS: KnownOptions = { call: "The option mailbox", names: ["highWaterMark", "size"] };

/** Validates the options, so that `spawn` throws on an invalid one. */
export function checkMailboxOptions(options: MailboxOptions<never>): void {
  const { capacity, mailbox, maxWaiting } = options;
  if (capacity !== undefined && mailbox !== undefined) {
    throw new TypeError("Cannot use both capacity and mailbox: set the highWaterMark of mailbox instead of capacity");
  }
  refuseUnknown(STRATEGY_OPTIONS, mailbox);
  if (mailbox?.size !== undefined && typeof mailbox.size !== "function") {
    throw new TypeError("Cannot create a mailbox: mailbox.size must be a function that returns the size of a message");
  }
  const mark = capacity ?? mailbox?.highWaterMark;
  if (mark !== undefined) {
    checkNumber(capacity === undefined ? "highWaterMark" : "capacity", mark, { above: 0, orInfinity: true });
  }
  if (maxWaiting !== undefined) checkNumber("maxWaiting", maxWaiting, { orInfinity: true });
}

/** The high-water mark of a mailbox with these options. */
export function markOf({ capacity, mailbox }: MailboxOptions<never>): number {
  return capacity ?? mailbox?.highWaterMark ?? MAILBOX_CAPACITY;
}

/** Validates what the `size` of a strategy has returned. */
export function checkSize(size: unknown): number {
  if (typeof size === "number" && size >= 0 && size < Infinity) return size;
  throw new RangeError(`Cannot count a message of size ${size}: size() must return a finite number >= 0`);
}
