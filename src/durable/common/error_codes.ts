/**
 * The codes by which the library tells its own errors apart. The text of an error is only for people.
 * @module
 */

/** What has gone wrong. Codes are sent to other nodes and stored, so they cannot be renamed. */
export type ErrorCode =
  /** A message was not handled, because its idempotency key belongs to a different message. */
  | "key-conflict"
  /** A commit was refused, because a key is too long for an index of the store. */
  | "key-too-long"
  /** An in-memory actor was not given a message that it may have handled before. */
  | "repeat-refused"
  /** An operation for a workflow has reached a kind of actor. */
  | "not-a-workflow"
  /** A workflow has not accepted a message, but may accept it later. */
  | "workflow-not-started"
  | "inbox-full"
  /** A workflow was not started, because its input gives it invalid tags or no valid place in its queue. */
  | "input-refused"
  /** The output of a workflow cannot be read, because the workflow was deleted. */
  | "workflow-deleted"
  /** A step was no longer needed, and never ran. */
  | "step-not-begun"
  /** A queue with `busy: "skip"` has turned a workflow away. */
  | "skipped-by-queue";

/** It is hidden, because the visible fields of a `Rejection` are the user's, and are stored with it. */
const CODE = Symbol.for("cinema.errorCode");

/** Gives an error a code, and returns the error. */
export function withCode<E extends Error>(code: ErrorCode, error: E): E {
  return Object.defineProperty(error, CODE, { value: code });
}

/** The code of a thrown value, if it has one. Never throws. */
export function codeOf(error: unknown): ErrorCode | undefined {
  try {
    return (error as { readonly [CODE]?: ErrorCode } | null | undefined)?.[CODE];
  } catch {
    // Anything may have been thrown, even an object that cannot be read.
    return undefined;
  }
}
