/**
 * Logs what is wrong with the source of a sent stream. A source that blocks the event loop is not paused, because a
 * loop that computes and enqueues looks the same, and would overrun its buffer.
 * @module
 */

import { type Clock, framesOf, isMachineTime, realSetImmediate, warnOnce } from "../../src/actor/spi.ts";
import type { LossReporter } from "../loss_reporter.ts";

/** How long a source may be read without a turn of the event loop. A node that blocks longer may be declared down. */
const BLOCKING_MS = 1_000;

/** The most that one read counts, because a slow handler may have run meanwhile. */
const READ_MAX_MS = 200;

/** The errors that the language throws at a bug. Any other may be meant to end a stream, and its text says why. */
const BUGS = [TypeError, RangeError, ReferenceError, SyntaxError] as const;

/** The consecutive reads of one source in this turn of the event loop. The sources of a broadcast alternate. */
let streak: { readonly source: ReadableStream; readAt: number; durationMs: number } | undefined;

function endStreak(): void {
  streak = undefined;
}

/** Called after each read of a source. Warns once for each message type. */
export function warnIfBlocking(source: ReadableStream, messageType: string, clock: Clock): void {
  const now = clock.now();
  if (!isMachineTime(clock) || realSetImmediate === undefined) return;
  if (streak === undefined) realSetImmediate(endStreak);
  if (streak?.source !== source) streak = { source, readAt: now, durationMs: 0 };
  streak.durationMs += Math.min(now - streak.readAt, READ_MAX_MS);
  streak.readAt = now;
  if (streak.durationMs <= BLOCKING_MS) return;
  const text = `A stream of "${messageType}" was read for over ${BLOCKING_MS} ms without a turn of the event loop, ` +
    "which stalls all actors, timers and sockets. If its source computes, create it with replyStream(), or let it " +
    "await a timer between chunks";
  warnOnce("blocking-stream", messageType, text);
}

/**
 * Logs where the source of a reply's stream has thrown, because its reader gets only the text. The text stays out of
 * the log: it may have a secret, and a program that filters its actors' failures cannot filter this one.
 */
export function warnIfBug(error: unknown, messageType: string, losses: Pick<LossReporter, "warn">): void {
  const bug = BUGS.find((kind) => error instanceof kind);
  if (bug === undefined) return;
  const summary = `The stream in a reply to "${messageType}" failed with a ${bug.name}. Its reader got the message`;
  const frames = framesOf(error as Error);
  losses.warn({ code: "stream-failed", subject: messageType, message: [summary, ...frames].join("\n    ") }, frames[0]);
}
