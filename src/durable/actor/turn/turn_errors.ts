/**
 * The errors that the sender of a message gets when a durable actor cannot handle or store it.
 * @module
 */

import { whyUnhandled } from "../../../actor/runtime/running/dispatch.ts";
import { textOf } from "../../../base/data/error_text.ts";
import type { AnyMessage } from "../../../actor/message.ts";
import { type MessageError, MessageRefusedError, UnhandledMessageError } from "../../../actor/errors/message_errors.ts";
import { codeOf, withCode } from "../../../keyed/error_codes.ts";
import { ActorHeldError, type HeldBy, NotStoredError, StoreLostError } from "../../../keyed/errors.ts";
import type { TurnOutcome } from "../gate.ts";

/** The error for a turn that the store has refused, or whose outcome is unknown. */
export function notStoredError(
  entityId: string,
  { type: messageType }: AnyMessage,
  { kind, cause }: Extract<TurnOutcome, { cause: unknown }>,
): MessageError {
  const target = `/${entityId}`;
  const options = { target, messageType, cause };
  if (kind === "unknown") {
    const text = `Cannot tell whether "${messageType}" for ${target} was stored: ${textOf(cause)}`;
    return new StoreLostError(text, options);
  }
  const error = new NotStoredError(`Cannot store "${messageType}" for ${target}: ${textOf(cause)}`, options);
  return codeOf(cause) === "key-too-long" ? withCode("key-too-long", error) : error;
}

/** The error for an actor whose stored data the running code cannot read. */
export function heldError(entityId: string, { type: messageType }: AnyMessage, { what, cause }: HeldBy): MessageError {
  const target = `/${entityId}`;
  const text = `Cannot handle "${messageType}": ${target} is held, because ${what} cannot be read: ${textOf(cause)}`;
  return new ActorHeldError(text, { target, messageType, cause });
}

/** The error for a message that must follow an overdue timer, which is suspected of killing the process. */
export function postponedTimerError(
  entityId: string,
  { type: messageType }: AnyMessage,
  timer: { readonly name: string },
  cause: Error,
): MessageError {
  const target = `/${entityId}`;
  const text = `Cannot handle "${messageType}": ${target} is held while its overdue timer "${timer.name}" is ` +
    "postponed, because that may be crashing the process. Find the timer with troubles(), and retry() or drop() it";
  return new ActorHeldError(text, { target, messageType, cause });
}

/** The error for a query whose handler has changed or sent something. */
export function queryError(entityId: string, { type: messageType }: AnyMessage): MessageError {
  const target = `/${entityId}`;
  const text = `Cannot use "${messageType}" as a live question to ${target}: its handler must change and send nothing`;
  return new MessageRefusedError(text, { target, messageType });
}

/** The error for a message that has no handler. */
export function unhandledError(entityId: string, { type: messageType }: AnyMessage, method: unknown): MessageError {
  const target = `/${entityId}`;
  return new UnhandledMessageError(whyUnhandled(target, messageType, method), { target, messageType });
}
