/**
 * Judges what each sender was told about its message, and when.
 * @module
 */

import { AskTimeoutError } from "@cinema/cinema";
import { ConnectionLostError } from "@cinema/cinema/remote";
import { isFirstStart } from "../world/calm.ts";
import { AFTERMATH_MS, type Evidence, violate } from "./laws.ts";
import type { Receipt } from "./ledger.ts";
import { isByClient, isByKey, keyOf, speedOf } from "./plan.ts";

/** The results and the reasons of dead letters which say that the handler has never begun. */
const UNHANDLED = ["not-delivered", "closed", "full", "timeout", "aborted", "refused", "stopped"];

const ASK_TIMEOUT_MS = 5_000;

/** Covers the rounding of a timeout to whole milliseconds. */
const ROUNDING_MS = 1;

/** How early a host fails an ask that waits for its key's previous actor. */
const MOVE_MARGIN = { share: 0.1, maxMs: 250 };

export function judgeOutcomes(evidence: Evidence): void {
  const { history, ledger } = evidence;
  for (const receipt of ledger.receipts) {
    const { way } = receipt.draft;
    history.count(`${way} ${receipt.result ?? "open"}`);
    history.count(`by ${receipt.burst.path}`);
    judgeResult(evidence, receipt);
    if (receipt.burst.path === "group pool") judgeChoice(evidence, receipt);
    if (way === "ask" || way === "doSend") judgeTimeout(evidence, receipt);
    if (way === "ask") judgeDelay(evidence, receipt);
  }
  judgeLosses(evidence);
}

function judgeChoice(evidence: Evidence, receipt: Receipt): void {
  const { burst, draft, sender, sentAt, suspects, handlings } = receipt;
  // Only the quick desk of the sender's node is never stopped. A pipe chooses later than it is written to.
  if (suspects.length === 0 || speedOf(burst) === "slow" || draft.way === "write" || sentAt >= sender.leavesAt) return;
  evidence.history.cover("a pool skips a suspect node");
  const isLost = receipt.error instanceof ConnectionLostError &&
    suspects.some((id) => `${receipt.error}`.includes(`${id}:7000`));
  if (isLost || handlings.some(({ run }) => suspects.includes(run.host))) {
    violate(evidence, "a pool skips a suspect node", { receipt, text: `went to one of ${suspects}` });
  }
}

function judgeResult(evidence: Evidence, receipt: Receipt): void {
  const { handlings, result = "open", deadLetters, burst } = receipt;
  const mayArriveLate = isByKey(burst.path) && (result === "timeout" || result === "aborted");
  if (UNHANDLED.includes(result) && !mayArriveLate) evidence.history.cover("not-delivered is true");
  if (deadLetters.some((word) => UNHANDLED.includes(word))) evidence.history.cover("a dead letter is true");
  if (result === "answered" || result === "handled") evidence.history.cover("handled is true", "at most once");
  if (handlings.length === 0) {
    if (result !== "answered" && result !== "handled") return;
    return violate(evidence, "handled is true", { receipt, text: `was "${result}", and never handled` });
  }
  if (handlings.length > 1) violate(evidence, "at most once", { receipt, text: `has ${handlings.length} handlings` });
  if (mayArriveLate) {
    evidence.history.excuse("a tell by key arrives after its timeout or abort");
  } else if (UNHANDLED.includes(result)) {
    violate(evidence, "not-delivered is true", { receipt, text: `was "${result}", and handled` });
  }
  const denial = deadLetters.find((word) => UNHANDLED.includes(word));
  if (denial) violate(evidence, "a dead letter is true", { receipt, text: `was reported as "${denial}", and handled` });
}

function timeoutOf({ setup }: Evidence, { draft: { timeout, way } }: Receipt): number {
  return timeout ?? (way === "ask" ? setup.limits?.askTimeout ?? ASK_TIMEOUT_MS : Infinity);
}

function judgeTimeout(evidence: Evidence, receipt: Receipt): void {
  const { fleet, history } = evidence;
  const { sender, sentAt, settledAt = sender.endedAt } = receipt;
  const timeout = timeoutOf(evidence, receipt);
  const tookMs = settledAt - sentAt;
  const text = `took ${tookMs} of ${timeout} ms`;
  if (receipt.result === undefined && sender.state === "left") {
    violate(evidence, "every send settles", { receipt, text });
  }
  if (sender.state === "left") history.cover("every send settles");
  const wasPaused = fleet.troublesIn(sentAt, settledAt, [sender.host]).some(({ kind }) => kind === "pause");
  if (receipt.error instanceof AskTimeoutError && !wasPaused) history.cover("timeouts hold", "no timeout is early");
  if (tookMs > timeout + ROUNDING_MS) {
    if (wasPaused) history.excuse("a paused process is late");
    else violate(evidence, "timeouts hold", { receipt, text });
  }
  if (receipt.error instanceof AskTimeoutError && tookMs < timeout - ROUNDING_MS) {
    const marginMs = Math.min(MOVE_MARGIN.share * timeout, MOVE_MARGIN.maxMs) + ROUNDING_MS;
    const namesMove = receipt.error.message.includes("Its key waits for") && tookMs >= timeout - marginMs;
    if (namesMove) history.excuse("an ask for a moving key is early");
    else violate(evidence, "no timeout is early", { receipt, text });
  }
}

/** Judges how long an ask has waited for its handler, and for its reply. */
function judgeDelay(evidence: Evidence, receipt: Receipt): void {
  const { fleet, history, setup } = evidence;
  const { draft, burst, sender, sentAt, settledAt = sender.endedAt, handlings: [handling] } = receipt;
  // An ask by key may have gone through a former owner.
  const hosts = handling === undefined || isByKey(burst.path) ? undefined : [sender.host, handling.run.host];
  const troubles = fleet.troublesIn(sentAt - AFTERMATH_MS, handling?.at ?? settledAt, hosts);
  // While a server's receive buffer is full, further messages wait in the network too.
  const mayBeDelayed = troubles.some(({ kind }) => !["start", "leave", "kill"].includes(kind)) ||
    (isByClient(burst.path) && setup.limits?.receiveBytesMax !== undefined);
  if (!mayBeDelayed && receipt.error instanceof AskTimeoutError) history.cover("a server drops an expired ask");
  const roundTripMs = 2 * setup.delayMs + 10;
  const overdueMs = (handling?.at ?? 0) - sentAt - timeoutOf(evidence, receipt);
  if (overdueMs > 2 * roundTripMs + 10) {
    if (mayBeDelayed) history.excuse("a delayed ask is handled after its timeout");
    else violate(evidence, "a server drops an expired ask", { receipt, text: `was handled ${overdueMs} ms too late` });
  }
  if (!fleet.troublesIn(sentAt - AFTERMATH_MS, settledAt).every(isFirstStart)) return;
  history.cover("connections hold");
  if (receipt.error instanceof ConnectionLostError) violate(evidence, "connections hold", { receipt, text: "failed" });
  if (burst.workMs > 0 || draft.end === "late") return;
  const isLimited = (setup.limits?.maxAsks ?? setup.limits?.receiveBytesMax) !== undefined;
  if (!isLimited) history.cover("a slow actor slows only its senders");
  if (settledAt - sentAt <= 500 + 20 * roundTripMs) return;
  if (isLimited) history.excuse("a connection is at its limit");
  else violate(evidence, "a slow actor slows only its senders", { receipt, text: `took ${settledAt - sentAt} ms` });
}

function judgeLosses(evidence: Evidence): void {
  const { fleet, history, ledger, setup } = evidence;
  const hasFaults = fleet.troublesIn(0, Infinity).some(({ kind }) => kind !== "start" && kind !== "leave");
  const failedDeliveries = [...ledger.failedDeliveries];
  // The log and the failed deliveries do not name a message, so each report is matched with one loss.
  let loggedCount = history.logged.filter(({ code }) => code === "tells-dropped")
    .reduce((sum, { repeats, message }) => sum + (repeats ?? Number(/(\d+) tell/.exec(message)![1])), 0);
  for (const receipt of ledger.receipts) {
    const { result, handlings, deadLetters, burst, draft, sender, sentAt, settledAt = Infinity } = receipt;
    // The events of a process end during its shutdown.
    const isOwed = result === "sent" || (draft.way === "doSend" && settledAt < sender.leavesAt);
    if (!isOwed || handlings.length > 0) continue;
    if (!mayHaveDied(evidence, receipt)) history.cover("a lost tell is reported");
    if (deadLetters.length > 0) continue;
    const failure = failedDeliveries.findIndex(({ key, at }) => key === keyOf(burst) && at >= sentAt);
    const isLoggedByKey = isByKey(burst.path) && draft.way === "doSend" && loggedCount > 0;
    if (mayHaveDied(evidence, receipt)) {
      history.excuse("a killed process reports nothing");
    } else if (isLoggedByKey && result !== "sent") {
      loggedCount--;
    } else if (isLoggedByKey && hasFaults) {
      loggedCount--;
      history.excuse("a lost tell by key is only logged");
    } else if (isByKey(burst.path) && draft.way !== "doSend" && failure >= 0) {
      failedDeliveries.splice(failure, 1);
    } else if (setup.ignoresEvents && loggedCount > 0) {
      loggedCount--;
    } else {
      violate(evidence, "a lost tell is reported", { receipt, text: "is gone without a word" });
    }
  }
}

/** Whether a killed process may have taken a tell along: that of its sender, or one in whose mailbox it has waited. */
function mayHaveDied({ fleet }: Evidence, { sender, sentAt, burst: { path, to, workMs } }: Receipt): boolean {
  if (sender.state === "killed") return true;
  // The mailbox of a quick desk is always empty, unless it is one by key that waits for its predecessor.
  if (workMs === 0 && !isByKey(path)) return false;
  const isAnywhere = isByKey(path) || path.startsWith("group");
  const killed = fleet.runs.filter(({ state, endedAt }) => state === "killed" && endedAt >= sentAt);
  return killed.some(({ host }) => isAnywhere || host === to);
}
