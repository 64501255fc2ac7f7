/**
 * The laws about what follows from stored changes: timers, tells, starts, and what the readers of events get.
 * @module
 */

import { LEASE_MS } from "../../../../src/keyed/limits.ts";
import type { History } from "../runner/history.ts";
import type { Replicas } from "../world/replicas.ts";
import { CLOCK_SPEEDS } from "../world/run.ts";
import { STORE_EPOCH } from "../world/setup.ts";
import type { Entry } from "./actors.ts";
import type { Clients, Sent } from "./clients.ts";
import type { Excuse, Law } from "./laws.ts";
import { nameOf, type Timer } from "./plan.ts";
import type { StoredLog } from "./stored_log.ts";

type Judged = History<Law, Excuse>;

/** How far a node's estimate of the store's time may be off. */
const CLOCK_ERROR_MS = 200;
/** Longer than a move, the wait behind async handlers, and the first retry. */
const LATE_MS = 8_000;

export function checkEntries(history: Judged, log: StoredLog): void {
  const name = nameOf(log.place);
  for (const [index, { id, now, next }] of log.entries.entries()) {
    history.note(requestOf(id), `is in ${name} as ${id} at ${index + 1}, handled at ${now - STORE_EPOCH}`);
    history.cover("a message is handled once", "a turn is stored whole");
    const following = log.entries[index + 1];
    const isLinked = following?.nonce && log.place.kind !== "events" && !log.deletions.includes(id);
    if (next !== (isLinked ? following.id : undefined)) {
      history.violate("a turn is stored whole", `${id} names ${next} as the next change of ${name}`, requestOf(id));
    }
    if (log.positionOf(id) === index + 1) continue;
    history.violate("a message is handled once", `${name} has ${id} twice`, requestOf(id));
  }
}

/** After the patient quiet time, all must have been handled before the final read has woken the actor. */
export function checkUnprompted(history: Judged, log: StoredLog, readAt: number): void {
  for (const { id, now } of log.entries) {
    if (id !== requestOf(id)) history.cover("no caller is needed");
    if (now < STORE_EPOCH + readAt - 5_000) continue;
    history.violate("no caller is needed", `${id} has waited for a caller`, requestOf(id));
  }
}

/** A due timer or tell does not wait through a calm time. A fault can add a backoff of its own length, or a lease. */
function checkDelay(history: Judged, { id, now }: Entry, dueAt: number, replicas: Replicas): void {
  let calmFrom = dueAt - STORE_EPOCH;
  let lateMs = 0;
  for (const { kind, from, to } of replicas.fleet.troublesIn(calmFrom - 2 * LEASE_MS, now - STORE_EPOCH)) {
    const isGraceful = kind === "start" || kind === "leave";
    // A tell that meets a fault may wait for the timeout of its delivery, which only a patient history outlasts.
    if (!isGraceful && id.includes(".tell")) return;
    // Before a start, no process may have been running.
    if (kind !== "start") lateMs = Math.max(lateMs, from - calmFrom);
    calmFrom = Math.max(calmFrom, to) + (isGraceful ? 0 : kind === "kill" ? LEASE_MS : to - from);
  }
  lateMs = Math.max(lateMs, now - STORE_EPOCH - calmFrom);
  history.cover("no caller is needed");
  if (lateMs > LATE_MS) history.violate("no caller is needed", `${id} is late by ${lateMs} ms`, requestOf(id));
}

/**
 * Replays the log against a model of the actor's timers. A tell fires those that its sender's node takes for due, so
 * they can be early by as much as the estimates of two nodes differ.
 */
export function checkTimers(history: Judged, sent: readonly Sent[], log: StoredLog, replicas: Replicas): void {
  const requests = new Map(sent.map((request) => [request.id, request]));
  const pending = new Map<string, Timer & { readonly id: string; readonly dueAt: number }>();
  // The messages of two requests differ, so their unnamed timers do not replace each other.
  const slotOf = ({ isAsync, name }: Timer, id: string) => `${isAsync} ${name ?? `unnamed ${requestOf(id)}`}`;
  const set = (timer: Timer, id: string, now: number) => {
    if (timer.ms === null) {
      for (const [slot, { isAsync, name }] of pending) {
        if (isAsync === timer.isAsync && name === timer.name) pending.delete(slot);
      }
    } else if (timer.fate === "reject") pending.delete(slotOf(timer, id));
    else pending.set(slotOf(timer, id), { ...timer, id, dueAt: now + timer.ms });
  };
  for (const entry of log.entries) {
    const { id: entryId, now } = entry;
    const { id, change, calls } = requests.get(entryId.replace(/\.timer(\.again)?$/, "")) ?? {};
    if (id === undefined || change === undefined) continue;
    if (entryId !== id) {
      const timer = pending.get(slotOf(change.timer!, entryId));
      history.cover("a timer fires once", "no timer is early");
      if (timer?.id !== entryId) return history.violate("a timer fires once", `${entryId} was not pending`, id);
      if (now < timer.dueAt - replicas.skewMsAt(now - STORE_EPOCH)) {
        history.violate("no timer is early", `${entryId} is by ${timer.dueAt - now} ms`, id);
      } else if (now < timer.dueAt) history.excuse("the nodes' estimates of the time differ");
      const driftMs = replicas.setup.clocks === "drifting" ? timer.ms! / Math.min(...CLOCK_SPEEDS) - timer.ms! : 0;
      checkDelay(history, entry, timer.dueAt + driftMs, replicas);
      pending.delete(slotOf(timer, entryId));
      if (timer.isRepeated) set({ ...timer, isRepeated: false }, `${entryId}.again`, now);
      continue;
    }
    for (const timer of pending.values()) {
      if (timer.fate !== "flaky") history.cover("a due timer comes first");
      if (Math.min(now, STORE_EPOCH + calls![0]!.sentAt) < timer.dueAt + CLOCK_ERROR_MS) continue;
      if (timer.fate === "flaky") history.excuse("a tell or timer whose handler has failed");
      else history.violate("a due timer comes first", `${id} is before ${timer.id}`, id, requestOf(timer.id));
    }
    if (change.timer !== undefined) set(change.timer, `${id}.timer`, now);
    if (change.deletes) pending.clear();
  }
  for (const { id } of pending.values()) history.violate("a timer fires once", `${id} has not fired`, requestOf(id));
}

/** Tells, starts and deletions take effect if and only if their change is stored. */
export function checkEffects(history: Judged, { sent, sunk }: Clients, logs: readonly StoredLog[]): void {
  const isStored = (id: string) => logs.some((log) => log.positionOf(id) !== undefined);
  const deletions = logs.flatMap((log) => log.deletions);
  for (const { id, change } of sent) {
    if (change === undefined) continue;
    const entryIds = change.tells.flatMap(({ fate }, index) => fate === "reject" ? [] : `${id}.tell${index}`);
    if (change.start !== undefined) entryIds.push(`${id}.job`);
    if (change.start === "with reply") entryIds.push(`${id}.reply`);
    const effects = new Map(entryIds.map((entryId) => [entryId, isStored(entryId)]));
    if (change.tellsMemory) effects.set(`The tell of ${id} to an in-memory actor`, sunk.has(id));
    if (change.deletes) effects.set(`The deletion by ${id}`, deletions.includes(id));
    for (const [effect, isThere] of effects) {
      history.cover("effects go with their change");
      if (isThere === isStored(id)) continue;
      history.violate("effects go with their change", `${effect} is ${isThere ? "there" : "missing"}`, id);
    }
  }
}

/** The tells of one actor to another arrive soon, and in the order of the changes that have requested them. */
export function checkTells(history: Judged, sent: Sent[], from: StoredLog, to: StoredLog, replicas: Replicas): void {
  const changes = new Map(sent.map(({ id, change }) => [id, change]));
  const tells = from.entries
    .flatMap(({ id, now }) => changes.get(id)?.tells.map((tell, n) => ({ ...tell, id: `${id}.tell${n}`, now })) ?? [])
    .filter(({ id }) => to.positionOf(id) !== undefined);
  for (const [index, { id, fate, now }] of tells.entries()) {
    if (fate === "reject") history.violate("a throw changes nothing", `${id} is stored`, requestOf(id));
    checkDelay(history, to.entryOf(id)!, now, replicas);
    const later = tells.slice(index + 1).find((other) => to.positionOf(other.id)! < to.positionOf(id)!)?.id;
    if (fate !== "flaky" && index + 1 < tells.length) history.cover("stored tells keep their order");
    if (later === undefined) continue;
    if (fate === "flaky") history.excuse("a tell or timer whose handler has failed");
    else history.violate("stored tells keep their order", `${later} has passed ${id}`, requestOf(id), requestOf(later));
  }
}

/** A follower on a replica that has ended may have only the start of the events. */
export function checkFollowers(history: Judged, followers: Clients["followers"], log: StoredLog): void {
  const stored = log.entries.map(({ id }) => id);
  for (const { run, key, ids } of followers.filter(({ key }) => key === log.place.key)) {
    const expected = run.state === "up" ? stored : stored.slice(0, ids.length);
    if (expected.length > 0) history.cover("a follower sees the stored events");
    if (ids.join() === expected.join()) continue;
    history.violate("a follower sees the stored events", `${run.name} has ${ids.length} of ${stored.length} of ${key}`);
  }
}

export function checkProjection(history: Judged, batches: Clients["projected"], log: StoredLog): void {
  const violate = (text: string) => history.violate("a projection sees the stored events", `${log.place.key}: ${text}`);
  const stored = log.entries.map(({ id }) => id);
  let count = 0;
  for (const { ids } of batches.filter(({ key }) => key === log.place.key)) {
    history.cover("a projection sees the stored events");
    const first = stored.indexOf(ids[0]!);
    const isPart = first >= 0 && stored.slice(first, first + ids.length).join() === ids.join();
    if (!isPart || first > count) return violate(`${ids} after ${count} events`);
    count = Math.max(count, first + ids.length);
  }
  if (count < stored.length) violate(`${count} of ${stored.length} events`);
}

/** The id of the request from which an entry stems. */
function requestOf(entryId: string): string {
  return entryId.split(".")[0]!;
}
