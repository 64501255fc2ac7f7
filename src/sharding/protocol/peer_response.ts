/**
 * A node's response to a request: a reply, a serialized error, or a redirect to another node.
 * @module
 */

import { AskTimeoutError } from "../../actor/errors/ask_timeout_error.ts";
import { isRejection } from "../../values/rejection.ts";
import {
  ActorFailedError,
  HandlerAbandonedError,
  MailboxClosedError,
  MailboxFullError,
  MessageError,
  type MessageErrorOptions,
  MessageRefusedError,
  UnhandledMessageError,
} from "../../actor/errors/message_errors.ts";
import type { Outcome } from "../../actor/errors/outcome.ts";
import { causeOfText, textOfCause, withCause } from "../../values/causes.ts";
import { codeOf, type ErrorCode, withCode } from "../../keyed/error_codes.ts";
import { ActorHeldError, NotStoredError, OwnerLostError, StoreLostError } from "../../keyed/errors.ts";
import { optional } from "../../keyed/optional.ts";
import { type ClassOfRejection, classOfRejection, restoreRejection } from "../../keyed/value/rejections.ts";

/** The response to a `PeerRequest`. It is serialized with the value codec. */
export type PeerResponse =
  /**
   * The handler's reply, or the `SendResult` of a tell. With `isLive`, it may have addresses and streams. `excess`
   * counts the tells above the capacity of a moving key's mailbox; see `routing/sender_pauses.ts`.
   */
  | { readonly kind: "reply"; readonly value?: unknown; readonly isLive?: true; readonly excess?: number }
  /**
   * The message was not delivered. The actor is on node `to`, if known. `why` explains a shard that is not open. With
   * `isLate`, the message has waited in a mailbox, so later ones may have overtaken it.
   */
  | { readonly kind: "moved"; readonly to?: string; readonly why?: string; readonly isLate?: true }
  | ErrorResponse;

/** A serialized error. */
type ErrorResponse =
  & {
    readonly text: string;
    readonly code: ErrorCode | null;
    /** The encoded cause, including its fields. */
    readonly causeText?: string | undefined;
  }
  & (
    | { readonly kind: "rejection"; readonly detail?: unknown; readonly of?: ClassOfRejection }
    | { readonly kind: "error"; readonly name: string; readonly outcome: Outcome }
  );

/** The errors of a message, by their names on the wire. */
const ERROR_CLASSES_BY_NAME = {
  ActorFailedError,
  ActorHeldError,
  HandlerAbandonedError,
  MailboxClosedError,
  MailboxFullError,
  MessageRefusedError,
  NotStoredError,
  OwnerLostError,
  StoreLostError,
  UnhandledMessageError,
} as const;

/** Encodes an error as a response. */
export function responseOf(error: unknown): PeerResponse {
  const code = codeOf(error) ?? null;
  if (isRejection(error)) {
    const { message: text, detail } = error;
    const parts = { ...optional("detail", detail), ...optional("of", classOfRejection(error)) };
    return { kind: "rejection", text, code, ...parts, ...optional("causeText", textOfCause(error.cause)) };
  }
  if (error instanceof MessageError) {
    const { name, message: text, outcome, cause } = error;
    const causeText = cause === undefined ? undefined : textOfCause(asError(cause));
    return { kind: "error", name, text, code, outcome, causeText };
  }
  const cause = asError(error);
  const causeText = textOfCause(cause);
  return { kind: "error", name: "ActorFailedError", text: cause.message, code, outcome: "handled", causeText };
}

/** Decodes a response into the error for the sender. */
export function errorOf(response: ErrorResponse, about: MessageErrorOptions, timeoutMs: number): Error {
  const error = restoreError(response, about, timeoutMs);
  return response.code ? withCode(response.code, error) : error;
}

function restoreError(response: ErrorResponse, about: MessageErrorOptions, timeoutMs: number): Error {
  const { text, causeText } = response;
  if (response.kind === "rejection") return withCause(restoreRejection(text, response.detail, response.of), causeText);
  const { name, outcome } = response;
  const cause = causeOfText(causeText) as Error | undefined;
  const options = { ...about, cause };
  if (name === "AskTimeoutError") {
    const known = { started: undefined, queued: undefined, busyMs: undefined, outcome: outcomeOfTimeout(outcome) };
    // Distinguish two cases by the error's text. Either this ask has timed out, or the handler has made an ask of its
    // own and rethrown that ask's timeout, possibly long before this ask would have timed out.
    const isNested = !text.includes(` from ${about.target} within `);
    const why = isNested ? `an ask that the actor has made has timed out (${text})` : undefined;
    const note = isNested ? undefined : cause?.message;
    return new AskTimeoutError({
      ...options,
      timeoutMs,
      ...known,
      ...optional("why", why),
      ...optional("~note", note),
    });
  }
  if (Object.hasOwn(ERROR_CLASSES_BY_NAME, name)) {
    return new ERROR_CLASSES_BY_NAME[name as keyof typeof ERROR_CLASSES_BY_NAME](text, options);
  }
  // Any other error, such as that of a connection, keeps only its outcome.
  return outcome === "not-delivered" ? new MailboxClosedError(text, options) : new HandlerAbandonedError(text, options);
}

function outcomeOfTimeout(outcome: Outcome): "not-delivered" | "unknown" {
  return outcome === "not-delivered" ? outcome : "unknown";
}

/** A thrown value that is no `Error` reaches the caller as an error with its string form, named after its type. */
function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : Object.assign(new Error(String(thrown)), { name: typeof thrown });
}
