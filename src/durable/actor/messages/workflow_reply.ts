/**
 * The reply to `ctx.start`. The actor watches the workflow, as a schedule does, with a note that names the handler. So
 * a journal of any release can send the reply, and an actor of a release without replies leaves it in the store.
 * @module
 */

import type { Rejection } from "../../../errors.ts";
import type { AnyMessage } from "../../../message.ts";

/**
 * What an actor is told when a workflow that it has started with a `reply` is over.
 *
 * @typeParam R The result of the workflow.
 */
export interface Ended<R> {
  /** The key that `ctx.start` has returned. */
  readonly key: string;
  /** The result; or, if it was rejected, cancelled, terminated or timed out, the error that `result()` throws. */
  readonly outcome:
    | { readonly ok: true; readonly value: R }
    | { readonly ok: false; readonly error: Rejection<unknown> };
}

/** Returns the message for the actor's handler and its version, if a tell is such a reply. */
export type ReplyReader = (told: AnyMessage) => { readonly message: AnyMessage; readonly version: number } | undefined;

/** The note is stored. It has the version of messages at the start, so that later migrations apply to the reply. */
export function replyNote(type: string, version: number): string {
  return `~reply ${version} ${type}`;
}

/** The inverse of {@linkcode replyNote}; undefined for any other value. */
export function readReplyNote(note: unknown): { readonly type: string; readonly version: number } | undefined {
  const parts = typeof note === "string" ? /^~reply (-?\d+) (.*)$/s.exec(note) : null;
  return parts === null ? undefined : { type: parts[2]!, version: Number(parts[1]) };
}
