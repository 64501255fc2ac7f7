/**
 * What the checker of pages demands.
 * @module
 */

import { TAB_REPORT_MS } from "../../../../src/durable/limits.ts";
import { UNREPORTED_TAB_MS } from "../../../../src/durable/presence/limits.ts";
import type { History } from "../runner/history.ts";
import { isStall, type Replicas } from "../world/replicas.ts";
import { CLOCK_SPEEDS } from "../world/run.ts";
import { AWAY_MS, type Call, type Page } from "./page.ts";
import type { Entry, Listed } from "./server.ts";

export const LAWS = {
  "a page sees each event once and in order": "A page shows the stored events, or their start if it has left.",
  "streams go on": "No fault ends a page's stream with an error.",
  "a live answer is current": "In the end, each open page has the answer that its actor would give.",
  "every call settles": "Each call of a page ends.",
  "no call fails for good": "No fault makes a call end as failed or refused.",
  "a call is handled once": "An answered call is handled once, and a rejected or undelivered one leaves no trace.",
  "an abandoned call is handled at most once": "A call that is aborted, or ends as unknown, is not handled twice.",
  "a call gets its own reply": "The reply to a call, also to a start, is that of the one time that it was handled.",
  "calls keep their order": "The calls of a page to one key are handled in the order in which it made them.",
  "a room knows a page before its calls": "An actor gets a list with a page before it handles a call of that page.",
  "no list is older than an arrival": "Once a page has made a call, each list has it until it leaves.",
  "the last list is right": "In the end, an actor's list has exactly the open pages.",
} as const;

/** The cases that the laws let pass, each with the words of its exception in the guarantees. */
export const EXCUSES = {
  "an abandoned call comes late": "handled at most once, and possibly after later ones",
  "a page has lost its link": "some exceptions for presence",
  "a page's former gateway is ahead in time": "reconnects to a gateway whose time is behind",
  "a page has lost its gateway": "some exceptions for presence",
} as const;

type Judged = History<keyof typeof LAWS, keyof typeof EXCUSES>;

/** By the manual, the pages of a lost gateway stay listed for at least 10 s, and no lost page for over 35 s. */
const LISTED_MS_MIN = 10_000;
const LISTED_MS_MAX = 35_000;

/** What a page showed just before its room was read. */
export interface Shown {
  readonly lines: readonly string[];
  readonly length: unknown;
}

export function checkStreams(history: Judged, page: Page, shown: Shown, entries: readonly Entry[]): void {
  const { who, state, errors } = page;
  const stored = entries.flatMap((entry) => "id" in entry ? entry.id : []);
  const wanted = page.showsAllLines ? stored : stored.slice(stored.indexOf(shown.lines[0]!));
  const expected = state === "left" ? wanted.slice(0, shown.lines.length) : wanted;
  if (expected.length > 0) history.cover("a page sees each event once and in order", "streams go on");
  if (state !== "left") history.cover("a live answer is current");
  if (shown.lines.join() !== expected.join()) {
    history.violate("a page sees each event once and in order", `${who} shows ${shown.lines} of ${stored}`, who);
  }
  if (errors.length > 0) history.violate("streams go on", `${who} has got ${errors}`, who);
  if (state !== "left" && shown.length !== entries.length) {
    history.violate("a live answer is current", `${who} has ${shown.length}, and not ${entries.length}`, who);
  }
}

export function checkStart(history: Judged, { who, start }: Page): void {
  if (start.outcome === "ok" && start.reply === true) return;
  history.violate("a call gets its own reply", `The start of ${who} is ${start.outcome}: ${start.reply}`, who);
}

/** `handled` has the id of each entry in the target's log. A reply is the position of its call there. */
export function checkCalls(history: Judged, page: Page, target: Call["target"], handled: readonly string[]): void {
  const calls = page.calls.filter((call) => call.target === target);
  for (const [index, { id, outcome, reply, firstConnection }] of calls.entries()) {
    const violate = (law: keyof typeof LAWS, text: string) => history.violate(law, `${id} ${text}`, page.who);
    const times = handled.filter((other) => other === id).length;
    const position = handled.indexOf(id) + 1;
    const isAbandoned = outcome === "aborted" || outcome === "unknown";
    history.cover("every call settles", "no call fails for good");
    history.cover(isAbandoned ? "an abandoned call is handled at most once" : "a call is handled once");
    if (outcome === undefined) violate("every call settles", "has not");
    else if (outcome === "failed" || outcome === "refused") violate("no call fails for good", `has got ${reply}`);
    else if (isAbandoned) {
      if (times > 1) violate("an abandoned call is handled at most once", `was handled ${times} times`);
    } else if (times !== (outcome === "ok" ? 1 : 0)) {
      violate("a call is handled once", `is ${outcome}, and was handled ${times} times`);
    }
    if (times === 0) continue;
    if (outcome === "ok" && index + 1 < calls.length) {
      history.cover("a call gets its own reply", "calls keep their order");
    }
    if (outcome === "ok" && reply !== undefined && reply !== position) {
      violate("a call gets its own reply", `has got ${reply} instead of ${position}`);
    }
    const overtaker = calls.slice(index + 1).find((later) => handled.slice(0, position).includes(later.id));
    if (overtaker === undefined) continue;
    const hasReconnected = overtaker.lastConnection !== firstConnection;
    if (outcome === "unknown" || (outcome === "aborted" && hasReconnected)) {
      history.excuse("an abandoned call comes late");
    } else violate("calls keep their order", `is handled after ${overtaker.id}`);
  }
}

export function checkPresence(history: Judged, pages: Page[], entries: readonly Entry[], replicas: Replicas): void {
  const introduced = new Set<string>();
  const callers = new Set<string>();
  let list: readonly string[] = [];
  for (const entry of entries) {
    if ("id" in entry) {
      history.cover("a room knows a page before its calls");
      if (introduced.has(entry.who)) callers.add(entry.who);
      else history.violate("a room knows a page before its calls", `${entry.id} comes first`, entry.who);
      continue;
    }
    list = entry.list;
    for (const who of list) introduced.add(who);
    for (const page of pages.filter(({ who, state }) => callers.has(who) && state !== "left")) {
      const excuse = excuseForDrop(page, entry, replicas);
      if (excuse === undefined) history.cover("no list is older than an arrival");
      if (list.includes(page.who)) continue;
      if (excuse !== undefined) history.excuse(excuse);
      else history.violate("no list is older than an arrival", `${page.who} was dropped at ${entry.now}`, page.who);
    }
  }
  history.cover("the last list is right");
  const open = pages.filter(({ state }) => state !== "left").map(({ who }) => who);
  if (list.toSorted().join() === open.toSorted().join()) return;
  history.violate("the last list is right", `It has ${list}, but ${open} are there`, ...open, ...list);
}

/** Why the list that a room has got on `host` may lack a page that is still open. */
function excuseForDrop(page: Page, { now, host }: Listed, replicas: Replicas): keyof typeof EXCUSES | undefined {
  if (page.outages.some(({ from, to }) => from < now && now <= to + LISTED_MS_MAX)) return "a page has lost its link";
  // The room takes the gateway with the later time for the page's current one.
  const mayLookOlder = page.connectedAt.some((at, index, all) =>
    index > 0 && at - all[index - 1]! < replicas.skewMsAt(at) && at < now && now <= at + LISTED_MS_MIN
  );
  if (mayLookOlder) return "a page's former gateway is ahead in time";
  // The gateway's clock times its reports, and the room's clock times their expiry.
  const driftedMs = UNREPORTED_TAB_MS / Math.max(...CLOCK_SPEEDS) - TAB_REPORT_MS / Math.min(...CLOCK_SPEEDS);
  const latest = now - (replicas.setup.clocks === "drifting" ? driftedMs : LISTED_MS_MIN);
  // A page whose connection has closed stays listed only briefly, unless its next gateway reports it.
  const hasReconnected = page.connectedAt.slice(1).some((at) => at < now && now <= at + LISTED_MS_MIN);
  const hasLostGateway = [...page.link.gateways]
    .flatMap((one) => replicas.fleet.troublesBetween(now - LISTED_MS_MAX, hasReconnected ? now : latest, one, host))
    .some((trouble) => isStall(trouble) && (trouble.kind === "kill" || trouble.to - trouble.from > AWAY_MS));
  return hasLostGateway ? "a page has lost its gateway" : undefined;
}
