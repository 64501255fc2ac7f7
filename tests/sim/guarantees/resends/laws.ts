/**
 * The laws of calls that Cinema resends to in-memory actors, and their judge.
 * @module
 */

import type { History } from "../runner/history.ts";
import { isFirstStart } from "../world/calm.ts";
import type { Fleet } from "../world/fleet.ts";
import { type Call, TIMEOUT_MS_MAX } from "./plan.ts";

export const LAWS = {
  "at most once": "A call without an idempotency key is never handled twice.",
  "a call with a key is resent": "A call with an idempotency key gets through although its connections are reset.",
  "a resent call is recognized": "No node handles a call again that is resent.",
  "not-delivered is true": "A call that is refused or fails as not delivered was not handled in any of its attempts.",
  "a repeated key is handled": "An ask gets the reply to its own message, even if an earlier call had the same key.",
} as const;

export const EXCUSES = {
  "the first reply was too long to keep": "If the first result is lost",
} as const;

export type ResendsHistory = History<keyof typeof LAWS, keyof typeof EXCUSES>;

/** One call, and all that is known of it. */
export interface Receipt {
  readonly id: number;
  readonly call: Call;
  /** The processes that have handled it, once for each time. */
  readonly handledOn: string[];
  /** The result of a tell, the outcome of a failed ask, or "answered". */
  result?: string;
  /** The call whose handler has made the reply. */
  repliedId?: number;
}

/** A node keeps replies of up to this many characters for a call that is resent. */
const KEPT_LENGTH_MAX = 65_000;

/** The results which say that no attempt has reached a mailbox. A tell that times out may still arrive. */
const UNDELIVERED = ["not-delivered", "closed", "full", "refused"];

export function judge({ id, call, handledOn, result = "open", repliedId = id }: Receipt, fleet: Fleet): void {
  const history: ResendsHistory = fleet.history;
  const violate = (law: keyof typeof LAWS) => {
    history.violate(law, `#${id} was ${result}, and handled on [${handledOn}]: ${JSON.stringify(call)}`, `#${id}`);
  };
  history.count(`${call.kind} ${call.idempotencyKey === undefined ? "without" : "with"} a key: ${result}`);
  if (UNDELIVERED.includes(result)) history.cover("not-delivered is true");
  if (handledOn.length > 0 && call.idempotencyKey === undefined) history.cover("at most once");
  else if (result === "answered") history.cover("a repeated key is handled");
  const troubles = fleet.troublesIn(0, call.at + call.timeout).filter((trouble) => !isFirstStart(trouble));
  const isOnlyReset = troubles.every(({ kind }) => kind === "reset" || kind === "resets");
  if (isOnlyReset && call.idempotencyKey !== undefined && call.timeout === TIMEOUT_MS_MAX) {
    history.cover("a call with a key is resent", "a resent call is recognized");
    const isReplyLost = call.kind === "ask" && call.replyLength > KEPT_LENGTH_MAX && result === "unknown";
    if (isReplyLost && handledOn.length > 0) history.excuse("the first reply was too long to keep");
    else if (handledOn.length === 0 || !["answered", "sent"].includes(result)) violate("a call with a key is resent");
  }
  if (UNDELIVERED.includes(result) && handledOn.length > 0) violate("not-delivered is true");
  if (repliedId !== id) violate("a repeated key is handled");
  if (handledOn.length < 2) return;
  violate(call.idempotencyKey === undefined ? "at most once" : "a resent call is recognized");
}
