/**
 * The address in the report of a failure that cannot be traced to an actor.
 * @module
 */

import type { ActorRef } from "../../addr.ts";
import { MailboxClosedError } from "../../errors/message_errors.ts";

const id = "(unknown)";

function refuse(): Promise<never> {
  const text = "Cannot send to the address in this report: the failure was not traced to an actor";
  return Promise.reject(new MailboxClosedError(text, { target: id, messageType: "(any)" }));
}

/** A placeholder that behaves like the address of an actor that has ended. */
export const UNKNOWN_ACTOR: ActorRef<never> = Object.freeze({
  id,
  send: refuse,
  doSend: () => Promise.resolve("closed" as const),
  trySend: () => "closed" as const,
  writable: () => new WritableStream({ write: refuse }),
  toString: () => id,
});
