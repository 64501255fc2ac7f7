/**
 * The reply to `ctx.start`. The actor registers as a watcher of the workflow, as a schedule does, with a note that
 * names the handler.
 * @module
 */

import type { Rejection } from "../../../values/rejection.ts";
import type { AnyMessage } from "../../../actor/message.ts";

/**
 * The argument of the `reply` handler of {@linkcode DurableContext.start}: the outcome of a finished workflow.
 *
 * @typeParam R The result of the workflow.
 */
export interface Ended<R> {
  /** The workflow's key, as returned by `ctx.start`. */
  readonly key: string;
  /**
   * The result, or the error that `result()` throws if the workflow was rejected, cancelled, terminated or timed out.
   */
  readonly outcome:
    | { readonly ok: true; readonly value: R }
    | { readonly ok: false; readonly error: Rejection<unknown> };
}

/** Converts a workflow's reply to a message for the handler, with its version. Returns `undefined` for other tells. */
export type ReplyReader = (tell: AnyMessage) => { readonly message: AnyMessage; readonly version: number } | undefined;

/**
 * Builds the note that is stored with the watcher, and names the handler `type`. It records the current message
 * version, so that later migrations apply to the reply.
 */
export function replyNote(type: string, version: number): string {
  return `~reply ${version} ${type}`;
}

/** The inverse of {@linkcode replyNote}; undefined for any other value. */
export function readReplyNote(note: unknown): { readonly type: string; readonly version: number } | undefined {
  const parts = typeof note === "string" ? /^~reply (-?\d+) (.*)$/s.exec(note) : null;
  return parts === null ? undefined : { type: parts[2]!, version: Number(parts[1]) };
}
