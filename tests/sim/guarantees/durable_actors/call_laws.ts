/**
 * The laws about what the callers of one actor were told, and about the order of its changes.
 * @module
 */

import { MessageError } from "@cinema/cinema";
import type { History } from "../runner/history.ts";
import { isStall, type Replicas } from "../world/replicas.ts";
import { STORE_EPOCH } from "../world/setup.ts";
import type { Call, Listing, Sent } from "./clients.ts";
import type { Excuse, Law } from "./laws.ts";
import { DEFAULT_TIMEOUT_MS, nameOf } from "./plan.ts";
import type { StoredLog } from "./stored_log.ts";

type Judged = History<Law, Excuse>;

/** Each answer must fit the stored log. */
export function checkAnswers(history: Judged, { id, change, calls }: Sent, log: StoredLog): void {
  const violate = (law: Law, text: string) => history.violate(law, `${id} ${text}`, id);
  for (const { outcome, sight, error, ended, from } of calls) {
    if (outcome === "reply" && change !== undefined) history.cover("a change is stored before its reply");
    if (outcome === "threw" && change !== undefined) history.cover("a throw changes nothing");
    if (outcome === "not-delivered" && change !== undefined) history.cover("not-delivered changes nothing");
    if (sight !== undefined) history.cover("answers come from the stored history");
    if (error !== undefined) history.cover("errors are the documented ones", "every call settles");
    if (outcome === "reply" && change !== undefined && log.entryOf(id)?.nonce !== sight!.nonce) {
      violate("a change is stored before its reply", `was answered by the run ${sight!.nonce}, which is not stored`);
    }
    if (sight !== undefined && !log.hasShown(sight)) {
      violate("answers come from the stored history", `has seen ${sight.last} as entry ${sight.length}`);
    }
    if (error !== undefined && (!(error instanceof MessageError) || error.outcome === "handled")) {
      violate("errors are the documented ones", `has failed with ${error}`);
    }
    if (ended === Infinity && from.state !== "killed") violate("every call settles", `has not on ${from.name}`);
  }
}

export function checkRetries(history: Judged, { id, calls }: Sent): void {
  const violate = (text: string) => history.violate("a retry gets the first answer", `${id} ${text}`, id);
  const answered = calls.filter(({ outcome }) => outcome === "reply" || outcome === "rejection");
  const answers = new Set(answered.map(({ outcome, sight }) => `${outcome} ${JSON.stringify(sight)}`));
  if (answers.size > 1) violate(`has ${answers.size} answers`);
  const threw = calls.filter(({ outcome }) => outcome === "threw");
  if (threw.some(({ began }) => answered.some(({ ended }) => ended < began))) violate("has failed after its answer");
  if (answered.length > 1) history.cover("a retry gets the first answer");
}

/** A stored change needs a call that can have made it: one that had begun by then, and whose outcome admits it. */
export function checkFailures(history: Judged, { id, change, calls }: Sent, log: StoredLog): void {
  const entry = log.entryOf(id);
  if (entry === undefined) return;
  const suspects = calls.filter(({ began, outcome }) => began < entry.nonce && outcome !== "not-delivered");
  if (suspects.length === 0) return history.violate("not-delivered changes nothing", `${id} is stored`, id);
  const hasThrown = change!.fate === "throw" || change!.fate === "reject" ||
    calls.some(({ outcome }) => outcome === "rejection") || suspects.every(({ outcome }) => outcome === "threw");
  if (hasThrown) history.violate("a throw changes nothing", `${id} is stored`, id);
}

/** This law is for calm weather. A timeout of a few milliseconds can expire without any shutdown. */
export function checkGracefulShutdowns(history: Judged, { id, change, calls }: Sent, log: StoredLog): void {
  for (const { outcome, error } of calls.filter(({ timeout }) => timeout >= DEFAULT_TIMEOUT_MS)) {
    const isLost = outcome === "sent" && change?.fate === "ok" && log.positionOf(id) === undefined;
    if (outcome !== "not-delivered" && outcome !== "unknown" && !isLost) continue;
    history.violate("a shutdown fails nothing", `${id} is ${isLost ? "lost" : `${outcome}: ${error}`}`, id);
  }
}

/** Something that has happened at one position of a log, between two ticks. A read has a half position. */
interface Point {
  readonly id: string;
  readonly position: number;
  readonly began: number;
  readonly ended: number;
}

/** Linearizability: nothing stands in the log before something that had ended when it began. */
export function checkRealTime(history: Judged, sent: readonly Sent[], log: StoredLog, listings: Listing[]): void {
  const points = [
    ...sent.flatMap((request) => pointsOf(request, log)),
    ...listings.map(({ length, began, ended }) => ({ id: "an index query", position: length + 0.5, began, ended })),
  ];
  let latest: Point | undefined;
  for (const point of points.sort((a, b) => a.position - b.position || a.began - b.began)) {
    if (latest !== undefined && point.ended < latest.began) {
      const text = `In ${nameOf(log.place)}, ${latest.id} at ${latest.position} began after ${point.id} at ` +
        `${point.position} had ended`;
      return history.violate("a reply reflects earlier answers", text, latest.id, point.id);
    }
    if (latest !== undefined && latest.ended < point.began) history.cover("a reply reflects earlier answers");
    if (latest === undefined || point.began > latest.began) latest = point;
  }
}

function pointsOf({ id, calls }: Sent, log: StoredLog): Point[] {
  const firstBegan = Math.min(...calls.filter(({ outcome }) => outcome !== "not-delivered").map(({ began }) => began));
  const stored = log.positionOf(id);
  const points = stored === undefined ? [] : [{ id, position: stored, began: firstBegan, ended: Infinity }];
  for (const { outcome, sight, began, ended } of calls) {
    const seen = sight && log.positionSeen(sight);
    if (seen === undefined) continue;
    // A failure is not stored, so each belongs to its own call. Any other answer may be that of an earlier call.
    if (outcome === "threw") points.push({ id, position: seen + 0.5, began, ended });
    else points.push({ id, position: stored ?? seen + 0.5, began: firstBegan, ended });
  }
  return points;
}

/** No message is stored before one that the same replica had sent earlier. */
export function checkSendersOrder(history: Judged, sent: readonly Sent[], log: StoredLog, replicas: Replicas): void {
  const stored = sent.filter(({ id, calls }) => log.positionOf(id) !== undefined && calls.length === 1);
  for (const own of Map.groupBy(stored, ({ calls }) => calls[0]!.from).values()) {
    for (const [index, earlier] of own.entries()) {
      const later = own.slice(index + 1).find(({ id }) => log.positionOf(id)! < log.positionOf(earlier.id)!);
      const excuse = excuseForDelay(earlier, log, replicas);
      if (excuse === undefined && index + 1 < own.length) history.cover("a sender's order is kept");
      if (later === undefined) continue;
      if (excuse !== undefined) history.excuse(excuse);
      else history.violate("a sender's order is kept", `${later.id} has overtaken ${earlier.id}`, later.id, earlier.id);
    }
  }
}

function excuseForDelay({ id, isKeyed, calls }: Sent, log: StoredLog, replicas: Replicas): Excuse | undefined {
  const [{ outcome, sentAt, endedAt }] = calls as [Call];
  if (outcome === "unknown") return "an unknown outcome";
  // A tell ends when it is in a mailbox, whose node can stall afterwards.
  const troubles = replicas.fleet.troublesIn(sentAt, Math.max(endedAt, log.entryOf(id)!.now - STORE_EPOCH));
  if (troubles.some(isStall)) return "a stalled node or link";
  const isReset = replicas.fleet.troublesIn(sentAt, endedAt).some(({ kind }) => kind === "reset" || kind === "resets");
  return isReset && isKeyed ? "a call that Cinema retries" : undefined;
}
