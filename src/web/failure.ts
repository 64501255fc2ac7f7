/**
 * What a client is told when something goes wrong. The text of an error stays on the server, unless it was written for
 * the client.
 * @module
 */

import { MessageError, Rejection } from "../../mod.ts";
import { codeOf } from "../durable/spi.ts";
import { TAGGED, treeOfText } from "../spi.ts";
import type { FailureFrame } from "./browser/wire.ts";
import { detailForPage, type Receiver } from "./values.ts";

/** A failure as the client sees it, with its status in HTTP. */
export class ClientFailure extends Error {
  readonly status: number;
  readonly failure: FailureFrame;
  /** Whether its detail is a tree with tags. */
  readonly hasTags: boolean;

  constructor(status: number, failure: FailureFrame, hasTags = false) {
    super(failure.message);
    this.status = status;
    this.failure = failure;
    this.hasTags = hasTags;
  }
}

/** The client has asked for something that it cannot have. */
export function refusal(status: number, message: string, isTransient?: true): ClientFailure {
  return new ClientFailure(status, { outcome: "refused", message, isTransient });
}

/** Nothing has happened, and a retry may succeed. */
export function unavailable(message = "The server cannot take this now"): ClientFailure {
  return new ClientFailure(503, { outcome: "not-delivered", message, isTransient: true });
}

/** The server's code is at fault, and a retry would not help. */
export function failed(message = "The server has failed"): ClientFailure {
  return new ClientFailure(500, { outcome: "failed", message });
}

/** Errors that say "not delivered", and would say so again until other code is deployed. */
const LASTING = ["ActorHeldError", "UnhandledMessageError"];

/** What a client may know of an error. `report` gets those that the operator must see instead. */
export function failureOf(error: unknown, receiver: Receiver, report: (error: unknown) => void): ClientFailure {
  if (error instanceof ClientFailure) return error;
  const code = codeOf(error);
  if (code === "key-conflict") return refusal(409, "The idempotency key was used before for another message");
  if (code === "workflow-deleted") return refusal(410, "The workflow was deleted");
  if (code === "input-refused") {
    // The text may show what the server has added to the input.
    report(error);
    return refusal(400, "This input gives the workflow an invalid tag, group or priority; the server's log says which");
  }
  if (error instanceof Rejection) {
    try {
      const text = detailForPage(error.detail, receiver);
      const detail = text === undefined ? undefined : treeOfText(text);
      return new ClientFailure(422, { outcome: "rejected", message: error.message, detail }, text?.[0] === TAGGED);
    } catch (cause) {
      return failureOf(cause, receiver, report);
    }
  }
  const unknown = { outcome: "unknown", message: "The message may or may not have been handled" } as const;
  if (code === "repeat-refused") return new ClientFailure(504, unknown);
  report(error);
  if (!(error instanceof MessageError) || error.outcome === "handled" || error.name === "MessageRefusedError") {
    return failed();
  }
  if (error.outcome === "unknown") return new ClientFailure(504, { ...unknown, isTransient: true });
  return new ClientFailure(503, { ...unavailable().failure, isTransient: !LASTING.includes(error.name) });
}
