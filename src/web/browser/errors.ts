import type { CallOutcome } from "./wire.ts";

/**
 * Thrown when a call or a subscription fails. The client has already made any retries that were safe.
 *
 * @example
 * ```ts
 * import { CallError } from "@cinema/cinema/client";
 * import { assertEquals } from "@std/assert";
 *
 * const error = new CallError("rejected", "The seat is taken", { seat: "A1" });
 * assertEquals([error.outcome, error.detail], ["rejected", { seat: "A1" }]);
 * ```
 */
export class CallError extends Error {
  /** The name of the class. */
  override name = "CallError";
  /** Why the call failed, and whether it may have taken effect. */
  readonly outcome: CallOutcome;
  /** The detail of a `Rejection`. */
  readonly detail: unknown;

  /** Creates the error. */
  constructor(outcome: CallOutcome, message: string, detail?: unknown) {
    super(message);
    this.outcome = outcome;
    this.detail = detail;
  }
}

/** The failure of calls and outputs that are still open when their client is closed. */
export const CLOSED = { outcome: "not-delivered", message: "The client is closed" } as const;
