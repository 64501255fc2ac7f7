/**
 * The laws of members, and the judge of what nodes say about each other.
 * @module
 */

import type { History } from "../runner/history.ts";
import { type Fleet, follow, type Trouble } from "../world/fleet.ts";
import type { Run } from "../world/run.ts";

export const LAWS = {
  "names agree": "Long after the last fault, every node knows and reaches exactly the holders of each name.",
  "the dead are declared down": "Once the faults are over, every node declares a killed member down in time.",
  "a healthy node is not down":
    "A node is declared down only if it was killed, paused or cut off, however busy any is.",
  "a leaver has not failed": "A node that leaves is reported as left, and not as down.",
  "gossip stays small": "The nodes do not answer each other without end.",
} as const;

export const EXCUSES = {
  "a node is cut off": "Nodes that can reach each other agree",
  "a node is paused for over a second": "whose handlers each take up to a second",
  "an observer misses a leave": "misses the announcement",
  "a joining node sees two identities of a restarted one": "joins while the leaving node restarts",
  "a busy node replaces dropped connections too slowly": "if a firewall drops its connections meanwhile",
} as const;

export type MembersHistory = History<keyof typeof LAWS, keyof typeof EXCUSES>;

/** How long after a fault its suspicion can still time out. */
const AFTERMATH_MS = 40_000;

/** A probe of the member, and the longest suspicion of the preset "lan". */
const DETECTION_MS = 35_000;

/** How long the news of a start can take to reach another node. */
const GOSSIP_MS = 1_000;

/** A node survives a pause or a partition of this length. */
const HARMLESS_MS = 1_000;

/** A connection among a few nodes with a few names carries far less. */
const BYTES_MAX = 1_000_000;

/** Judges the events of a process. The result checks that they have reported the end of each process that they show. */
export function judgeEvents(fleet: Fleet, history: MembersHistory, observer: Run): () => void {
  // For each host that the events show as alive, its process at that time.
  const alive = new Map<string, Run>();
  follow(observer.node.events, (event) => {
    if (!("member" in event)) return;
    const { kind, member: { id } } = event;
    const runs = fleet.runs.filter(({ host }) => host === id);
    history.note(id, `is ${kind} for ${observer.name}`);
    if (kind === "down" || kind === "left") alive.delete(id);
    else if (!alive.has(id)) alive.set(id, runs.at(-1)!);
    if (kind === "down") judgeDown(fleet, history, observer, id);
    if (kind !== "left") return;
    if (runs.some(({ leavesAt }) => leavesAt < Infinity)) history.cover("a leaver has not failed");
    else history.violate("the dead are declared down", `${observer.name} has reported ${id} as left`, id);
  });
  return () => {
    for (const { name, host, state } of alive.values()) {
      const law = state === "left" ? "a leaver has not failed" : "the dead are declared down";
      if (state !== "up") history.violate(law, `${observer.name} has never reported the end of ${name}`, host);
    }
  };
}

/** Judges the report of `observer` that `host` is down. */
function judgeDown(fleet: Fleet, history: MembersHistory, observer: Run, host: string): void {
  const { now } = fleet.sim;
  const runs = fleet.runs.filter((run) => run.host === host);
  const recent = fleet.troublesIn(now - AFTERMATH_MS, now, [host]);
  // The report of a killed process is true, and may come only when the next process of its host starts.
  const isReplaced = fleet.runOf(host) !== undefined && !recent.some(({ kind }) => kind === "start");
  if (!isReplaced && runs.slice(-2).some(({ state }) => state === "killed")) {
    return history.cover("the dead are declared down");
  }
  if (recent.some((trouble) => isLongPause(trouble, host))) return history.excuse("a node is paused for over a second");
  const between = fleet.troublesBetween(now - AFTERMATH_MS, now, observer.host, host);
  const isCutOff = between.some(({ kind, from, to }) => kind === "partition" && to - from > HARMLESS_MS);
  if (isCutOff) return history.excuse("a node is cut off");
  if (recent.some(({ kind }) => kind === "forget") && recent.some(({ kind }) => kind === "block")) {
    return history.excuse("a busy node replaces dropped connections too slowly");
  }
  const text = `${observer.name} has declared ${host} down`;
  const about = [host, ...runs.map(({ name }) => name)];
  const leaver = runs.findLast(({ leavesAt }) => leavesAt <= now && leavesAt > now - AFTERMATH_MS);
  if (leaver === undefined) return history.violate("a healthy node is not down", text, ...about);
  const mayHaveMissed = fleet.troublesBetween(leaver.leavesAt, now, observer.host, host)
    .filter(({ kind, from, to }) => kind !== "stall" || to - from > HARMLESS_MS)
    .some((trouble) => ["forget", "partition", "stall"].includes(trouble.kind) || isLongPause(trouble, observer.host));
  if (mayHaveMissed) return history.excuse("an observer misses a leave");
  // The only nodes that know the earlier identity may be busy or paused, and so tell the restarted one late.
  const isNewsLate = fleet.troublesIn(now - GOSSIP_MS, now).some(({ kind }) => kind === "block" || kind === "pause");
  const since = now - (isNewsLate ? AFTERMATH_MS : GOSSIP_MS);
  const areBothStarting = [observer.host, host]
    .every((one) => fleet.troublesIn(since, now, [one]).some(({ kind }) => kind === "start"));
  // The manual's remedy is to look the member up before acting on the event.
  const isUpAgain = observer.node.members.some(({ id, status }) => id === host && status === "up");
  if (areBothStarting && isUpAgain) return history.excuse("a joining node sees two identities of a restarted one");
  history.violate("a leaver has not failed", text, ...about);
}

/** Judges the lists of members now, unless a fault or a backlog may still slow the detection down. */
export function judgeDetection(fleet: Fleet, history: MembersHistory): void {
  const { now } = fleet.sim;
  if (fleet.troublesIn(now - DETECTION_MS, now).length > 0) return;
  const dead = fleet.runs.filter(({ state, host }) => state === "killed" && fleet.runOf(host) === undefined);
  for (const { name, node } of fleet.living) {
    for (const { id, status } of node.members) {
      if (!dead.some(({ host }) => host === id) || (status !== "up" && status !== "suspect")) continue;
      history.violate("the dead are declared down", `${id} is ${status} for ${name}`, id);
    }
  }
}

/** Throws at a storm of gossip, because such a history would take very long to play to its end. */
export function judgeTraffic(fleet: Fleet, history: MembersHistory): void {
  const noisy = fleet.living.find(({ taps }) => [...taps].some(({ bytes }) => bytes > BYTES_MAX));
  history.cover("gossip stays small");
  if (noisy === undefined) return;
  history.violate("gossip stays small", `A connection of ${noisy.name} has carried over ${BYTES_MAX} bytes`);
  throw new Error("The history ends at a storm of gossip");
}

function isLongPause({ kind, hosts, from, to }: Trouble, host: string): boolean {
  return kind === "pause" && hosts.includes(host) && to - from > HARMLESS_MS;
}
