/**
 * Finds the codes of errors that come from releases without codes. This is the only place that reads the text of an
 * error. The texts are those of the older releases, so they must stay unchanged when the current texts are reworded.
 * @module
 */

import type { ErrorCode } from "./error_codes.ts";

/** The errors that older nodes send: the class name on the wire, a substring of the message, and the code. */
const SENT_ERRORS: readonly (readonly [name: string, text: string, code: ErrorCode])[] = [
  ["Rejection", "its idempotency key was used before for a message with other content", "key-conflict"],
  ["Rejection", "its idempotency key came before with another content", "key-conflict"],
  ["Rejection", "The workflow has not begun: start it first, or send with { early: true }", "workflow-not-started"],
  ["Rejection", "messages wait for the workflow to take them, which is the limit", "inbox-full"],
  ["HandlerAbandonedError", "an in-memory actor does not know whether it has handled it", "repeat-refused"],
  ["ActorFailedError", ": it is no workflow", "not-a-workflow"],
  ["ActorFailedError", " as a workflow: ", "not-a-workflow"],
];

/** The exact messages of the rejections that older releases have stored, with their codes. */
const STORED_REJECTIONS: ReadonlyMap<string, ErrorCode> = new Map([
  ["The step was cancelled before it began", "step-not-begun"],
  ["The workflow was skipped, because its group is busy", "skipped-by-queue"],
]);

/** The code of an error that an older node has sent. */
export function codeOfOlderError(name: string, text: string): ErrorCode | undefined {
  return SENT_ERRORS.find(([sentName, part]) => sentName === name && text.includes(part))?.[2];
}

/** Infers the error code of a rejection that an older release stored without one. */
export function codeOfOlderRefusal(text: string): ErrorCode | undefined {
  return STORED_REJECTIONS.get(text);
}
