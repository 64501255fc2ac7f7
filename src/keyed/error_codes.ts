/**
 * Internal error codes, so that the library never has to identify its own errors by their messages.
 * @module
 */

/** Identifies an internal error. Codes are stored and sent to other nodes, so they must not be renamed. */
export type ErrorCode =
  /** A message was not handled, because its idempotency key belongs to a different message. */
  | "key-conflict"
  /** A commit was refused, because a key is too long for an index of the store. */
  | "key-too-long"
  /** A redelivered message was rejected, because the in-memory actor may already have handled it. */
  | "repeat-refused"
  /** A workflow operation was sent to a kind that is hosted as an actor. */
  | "not-a-workflow"
  /** A workflow has not accepted a message, but may accept it later. */
  | "workflow-not-started"
  | "inbox-full"
  /** A workflow was not started, because the tags or queue settings derived from its input are invalid. */
  | "input-refused"
  /** The output of a workflow cannot be read, because the workflow was deleted. */
  | "workflow-deleted"
  /** A repair has changed nothing, because the workflow does not meet the repair's condition. */
  | "condition-unmet"
  /** A step was no longer needed, and never ran. */
  | "step-not-begun"
  /** A queue with `busy: "skip"` has skipped the workflow. */
  | "skipped-by-queue";

/** The code is kept under a symbol, because the visible fields of a `Rejection` belong to the user and are stored. */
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
    // Any value can be thrown, including an object whose property access throws.
    return undefined;
  }
}
