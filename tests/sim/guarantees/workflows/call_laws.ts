/**
 * The laws about what the callers of one workflow were told.
 * @module
 */

import type { History } from "../runner/history.ts";
import type { Law } from "./laws.ts";
import { needsQueue, NOTE_TYPES, rejects, type Setup } from "./plan.ts";
import { type Dossier, keyOf, type WorkflowRecord } from "./record.ts";

type Judged = History<Law>;

/** How a workflow has ended. */
export type End = "done" | "undone";

export function isEnd(status: string | undefined): status is End {
  return status === "done" || status === "undone";
}

/** `status` is undefined if the store has no such workflow. */
export function checkStart(history: Judged, record: WorkflowRecord, dossier: Dossier, status?: string): void {
  const { key, parent, firsts } = dossier;
  const outcomes = dossier.outcomesOf("start");
  if (status !== undefined && parent === undefined && !dossier.mayHaveGot("start")) {
    history.violate("not-delivered changes nothing", `${key} has started`, key);
  }
  if (outcomes.length > 1) history.cover("one key starts one workflow");
  if (dossier.calls.some(({ outcome }) => outcome === "not-delivered")) history.cover("not-delivered changes nothing");
  const input = record.valueOf(`${key} input`);
  if (firsts.size > 1 || (input !== undefined && [...firsts].some((start) => start !== input))) {
    history.violate("one key starts one workflow", `${key} has the input ${input}, and ${[...firsts]} were first`, key);
  }
  const isStarted = status !== undefined || outcomes.includes("accepted") || record.facts.has(parent?.id ?? "");
  if (isStarted) history.cover("a started workflow ends");
  if (isStarted && !isEnd(status)) history.violate("a started workflow ends", `${key} is ${status ?? "missing"}`, key);
}

export function checkEnd(history: Judged, dossier: Dossier, end: End, { timeout, queue }: Setup): void {
  const { key, job, parent, isCancelled, waits } = dossier;
  if (isCancelled) history.cover("an accepted cancel undoes");
  if (isCancelled && end === "done") history.violate("an accepted cancel undoes", `${key} is done`, key);
  const mayMeetBusyQueue = "busy" in queue && needsQueue(job);
  const mayBeCancelled = dossier.mayHaveGot("cancel") || dossier.mayHaveGot("terminate") || mayMeetBusyQueue;
  const hasReason = mayBeCancelled || parent?.is === "call" || timeout !== null || rejects(job);
  if (!hasReason) history.cover("nothing is undone without a reason");
  if (end === "undone" && !hasReason) history.violate("nothing is undone without a reason", `${key} is undone`, key);
  for (const wait of waits) {
    if (wait.what === "result" && wait.run.state === "up") history.cover("a wait ends", "an end is final");
    if (wait.end === undefined && wait.run.state === "up") {
      history.violate("a wait ends", `${key} has not answered ${wait.what} on ${wait.run.name}`, key);
    }
    if (wait.what === "result" && wait.end === (end === "done" ? "undone" : "done")) {
      history.violate("an end is final", `${key} was ${wait.end}, and is ${end}`, key);
    }
  }
}

export function checkMessages(history: Judged, record: WorkflowRecord, dossier: Dossier, end: End): void {
  const { key, job, seen, reported } = dossier;
  for (const type of NOTE_TYPES) {
    const violate = (law: Law, text: string) => history.violate(law, `${key} ${text}`, key);
    const outcomes = dossier.outcomesOf(type);
    if (outcomes.length === 0) continue;
    const times = [...record.facts].filter(([name, { value }]) => keyOf(name) === key && value === type).length;
    if (times > 0) history.cover("a message is received once");
    if (outcomes.includes("accepted")) history.cover("an accepted message is received or reported");
    if (outcomes.every((outcome) => outcome === "rejected")) history.cover("a rejected message is not received");
    if (times > 1) violate("a message is received once", `has received ${type} ${times} times`);
    // The facts of a workflow that was undone, or has run again, may lack its last messages.
    const isReceived = end === "done" && job.repeats === 0 ? times > 0 : seen.has(type);
    if (outcomes.includes("accepted") && !isReceived && !reported.has(type)) {
      violate("an accepted message is received or reported", `has lost ${type}`);
    }
    if (!dossier.mayHaveGot(type)) {
      if (times > 0 || reported.has(type)) violate("not-delivered changes nothing", `has had ${type} in its inbox`);
    } else if (times > 0 && outcomes.every((outcome) => outcome === "rejected" || outcome === "not-delivered")) {
      violate("a rejected message is not received", `has received ${type}`);
    }
  }
}
