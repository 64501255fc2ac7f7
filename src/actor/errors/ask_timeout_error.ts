/**
 * The error of an ask that took too long.
 * @module
 */

import { brand } from "../../base/platform/brand.ts";
import { MessageError, type MessageErrorOptions } from "./message_errors.ts";

/** The constructor options of an {@linkcode AskTimeoutError}: the message, and what the actor was doing. */
export interface AskTimeoutErrorOptions extends MessageErrorOptions {
  /** The timeout in milliseconds. */
  readonly timeoutMs: number;
  /** Whether the handler had started; `undefined` if that cannot be known. */
  readonly started: boolean | undefined;
  /** How many messages were queued for the actor; `undefined` if that cannot be known. */
  readonly queued: number | undefined;
  /** How long in milliseconds the actor's current handler has been running; `undefined` when none runs. */
  readonly busyMs: number | undefined;
  /**
   * What happened to the message.
   *
   * @default {"not-delivered"} when `started` is `false`, otherwise `"unknown"`
   */
  readonly outcome?: "not-delivered" | "unknown";
  /** Why there was no reply, if the state of a mailbox does not explain it. */
  readonly why?: string;
  /**
   * The message, which may have a field that was meant as an option.
   *
   * @ignore
   */
  readonly "~message"?: object | undefined;
  /**
   * Sentences to end the text with, such as the node that was asked.
   *
   * @ignore
   */
  readonly "~note"?: string;
}

/**
 * Thrown when the reply to an ask does not arrive within its timeout. When `started` is false, the message will never
 * be handled. When it is true, the handler continues and its reply is dropped. Use `busyMs` and `queued` to distinguish
 * a hung handler from a long queue.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, AskTimeoutError, MethodActor } from "@cinema/cinema";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * class Shy extends MethodActor {
 *   greet(): Promise<string> {
 *     return new Promise(() => {}); // never answers
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const shy = system.spawn(() => new Shy(), { stopTimeout: 0 });
 * const error = await assertRejects(() => ask(shy).greet({}, { timeout: 10 }), AskTimeoutError);
 * assertEquals([error.started, error.queued, error.timeoutMs], [true, 0, 10]);
 * ```
 */
export class AskTimeoutError extends MessageError {
  static {
    brand(this, "AskTimeoutError");
  }

  /** The name of the class. */
  override name = "AskTimeoutError";
  /** What happened to the message: `"unknown"` when its handler had started or may have. */
  readonly outcome: "not-delivered" | "unknown";
  /** The timeout in milliseconds. */
  readonly timeoutMs: number;
  /** Whether the handler had started; `undefined` if the actor is in another process. */
  readonly started: boolean | undefined;
  /**
   * How many messages were queued in the actor's mailbox. For a remote actor, how many wait in this process to be sent
   * to it, or `undefined` if the remote process detected the timeout.
   */
  readonly queued: number | undefined;
  /** How long in milliseconds the actor's current handler has been running; `undefined` when none runs. */
  readonly busyMs: number | undefined;

  /** Creates the error. Normally only the runtime calls this. */
  constructor(options: AskTimeoutErrorOptions) {
    const { target, messageType, timeoutMs, started, queued, busyMs } = options;
    const { outcome = started === false ? "not-delivered" : "unknown" } = options;
    const why = options.why ?? (started === undefined ? remoteStateOf(outcome, queued) : localStateOf(options));
    const hint = optionHintOf(options) + (options["~note"] ? `. ${options["~note"]}` : "");
    super(`Cannot get a reply to "${messageType}" from ${target} within ${timeoutMs} ms: ${why}${hint}`, options);
    this.outcome = outcome;
    this.timeoutMs = timeoutMs;
    this.started = started;
    this.queued = queued;
    this.busyMs = busyMs;
  }
}

/** Describes what an actor of this process was doing when the time ran out. A durable one gives its own `activity`. */
export function localStateOf({ started, queued = 0, busyMs }: AskTimeoutErrorOptions, activity?: string): string {
  // A handler that has started and is not running can only have returned a late reply.
  const idle = started ? "its LateReply is still open" : "no handler is running";
  activity ??= busyMs === undefined ? idle : `a handler has run for ${Math.round(busyMs)} ms`;
  return `its handler had ${started ? "" : "not "}started, ${messagesAre(queued)} queued, ${activity}`;
}

/** Describes how far a message to another process had travelled. */
function remoteStateOf(outcome: "not-delivered" | "unknown", queued: number | undefined): string {
  const sent = outcome === "unknown" ? "it was sent" : "it was not sent";
  if (queued === undefined) return `${sent}, but the receiver did not answer in time`;
  return `${sent}, ${messagesAre(queued)} waiting to be sent`;
}

/** `report({ timeout })` compiles for a method without fields, and sends the timeout as a field. */
function optionHintOf({ "~message": message = {}, messageType }: AskTimeoutErrorOptions): string {
  if (!Object.hasOwn(message, "timeout")) return "";
  return `. The message's field "timeout" does not set this limit. ` +
    `Options come second, as in ${messageType}({}, { timeout })`;
}

function messagesAre(count: number): string {
  return count === 1 ? "1 message is" : `${count} messages are`;
}
