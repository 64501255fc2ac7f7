/**
 * What the manual promises of pauses, timeouts, queues, children and forks, checked on the frames of a play.
 * @module
 */

import { Rejection } from "../../../../mod.ts";
import { type Frame, hasEnded, type Play, type Row, type Sent } from "./play.ts";
import { type Job, KINDS } from "./scene.ts";
import { type Attempt, resultOf, timeoutOf } from "./service.ts";

/** Returns a sentence for each broken law, in the order of the laws. */
export function brokenLaws(play: Play): string[] {
  const facts = new Facts(play);
  const laws = [endsAreFinal, stopsHold, nothingStalls, pausesHold, timeoutsHold, queuesHold, childrenFollow];
  return [...laws, effectsAreKeptOrUndone, forksCopy].flatMap((law) =>
    [...law(facts)].slice(0, 1).map((fault) => `${law.name}: ${fault}`)
  );
}

type Faults = Generator<string>;

/** A workflow in a frame. */
interface Sight {
  readonly frame: Frame;
  readonly previous: Frame;
  readonly row: Row;
  /** Its row in the previous frame. */
  readonly before: Row | undefined;
  /** The attempts that it has begun in this frame. */
  readonly begun: readonly Attempt[];
  /** What it was ordered in this frame. */
  readonly order: Sent["is"] | undefined;
  /** Names it in a fault. */
  readonly it: string;
}

/** What the laws ask about a play. */
class Facts {
  readonly play: Play;
  readonly sights: readonly Sight[];
  readonly attempts: readonly Attempt[];
  readonly orders: readonly (Sent & { readonly at: number })[];

  constructor(play: Play) {
    const { frames } = this.play = play;
    this.attempts = frames.flatMap(({ begun }) => begun);
    this.orders = frames.flatMap(({ sent, at }) => sent === undefined ? [] : { ...sent, at });
    this.sights = frames.slice(1).flatMap((frame, n) =>
      [...frame.rows.values()].map((row) => ({
        frame,
        previous: frames[n]!,
        row,
        before: frames[n]!.rows.get(row.key),
        begun: frame.begun.filter(({ key }) => key === row.key),
        order: frame.sent?.key === row.key ? frame.sent.is : undefined,
        it: `At ${frame.at}, ${row.key} (${row.status}${row.error === undefined ? "" : `: ${row.error}`})`,
      }))
    );
  }

  jobOf(key: string): Job | undefined {
    return this.play.histories.get(key)?.input;
  }

  wasOrdered(is: Sent["is"], key: string): boolean {
    return this.orders.some((sent) => sent.is === is && sent.key === key);
  }

  /** Whether the operator has tried to skip a step or a call. */
  wasSkipped(key: string, name: string, until = Infinity): boolean {
    const isNamed = (step: string) => step === name || step.endsWith(`/${name}`);
    return this.orders.some((sent) =>
      sent.is === "skip" && sent.key === key && isNamed(sent.step!) && sent.at <= until
    );
  }

  isFirst(attempt: Attempt): boolean {
    return this.attempts.find(({ key, name }) => key === attempt.key && name === attempt.name) === attempt;
  }

  mayLose({ key, name }: Attempt): boolean {
    return this.play.service.racing.has(`${key} ${name}`);
  }

  isFork(key: string): boolean {
    return this.orders.some(({ to }) => to === key);
  }

  hasBegun(key: string, { at }: Pick<Frame, "at">): boolean {
    return (this.play.service.seen.get(key)?.beganAt ?? Infinity) <= at;
  }

  /** Whether it is running, and its code does not return later either. A result would stand against any stop. */
  isStillAtWork({ key, status }: Row): boolean {
    return status === "running" && !this.play.service.seen.get(key)?.hasReturned;
  }

  /** The workflow that has called it. */
  callerOf(key: string): string | undefined {
    const origin = this.play.service.origins.get(key);
    return origin?.action.is === "call" ? origin.parent : undefined;
  }

  /** The chain of its callers, nearest first. */
  callersOf(key: string): string[] {
    const caller = this.callerOf(key);
    return caller === undefined ? [] : [caller, ...this.callersOf(caller)];
  }

  /** The children that a workflow has called and not skipped, and that have not ended. */
  awaitedBy(key: string, { rows, at }: Frame): Row[] {
    return [...rows.values()].filter((row) =>
      this.callerOf(row.key) === key && !hasEnded(row) && !this.wasSkipped(key, row.key.slice(key.length + 1), at)
    );
  }
}

function* endsAreFinal({ sights }: Facts): Faults {
  for (const { row, before, begun, it } of sights) {
    if (before === undefined || !hasEnded(before)) continue;
    if (row.status !== before.status || row.endedAt !== before.endedAt) yield `${it} had ended as ${before.status}`;
    if (begun.length > 0) yield `${it} has begun ${begun[0]!.name} after its end`;
  }
}

function* stopsHold(facts: Facts): Faults {
  const treeOf = (key: string) => facts.callersOf(key).at(-1) ?? key;
  for (const { frame, row, before, begun, order, it } of facts.sights) {
    if (order === "cancel" && facts.isStillAtWork(row)) yield `${it} was cancelled`;
    if (order === "cancel" && frame.answer === true && facts.play.rested.rows.get(row.key)!.status === "done") {
      yield `${it} has accepted a cancel, and ends as done`;
    }
    if (order === "terminate" && !hasEnded(before!) && (row.status !== "undone" || begun.length > 0)) {
      yield `${it} was terminated, and has begun ${begun.length} attempts`;
    }
    if (before?.status === "undoing" && (row.status === "running" || row.status === "done")) yield `${it} was undoing`;
    // After a restart, a step that was asked for may have begun.
    if (before?.status === "undoing" && frame.processes === 1) {
      const late = begun.find((attempt) => !attempt.isUndo && !attempt.isCleanUp && facts.isFirst(attempt));
      if (late !== undefined) yield `${it} has begun the new step ${late.name}`;
    }
    const stopped = /^(?:cancel|terminate) (.*) by hand$/.exec(row.error ?? "")?.[1];
    if (stopped !== undefined && treeOf(stopped) !== treeOf(row.key) && !facts.isFork(treeOf(row.key))) {
      yield `${it} is tied to ${stopped} by no call`;
    }
  }
}

/** A workflow that has not ended is working, or waits for something that has not happened yet. */
function* nothingStalls(facts: Facts): Faults {
  for (const { frame, row, it } of facts.sights) {
    const status = frame.statuses.get(row.key);
    if (status === undefined) continue;
    if (status.kind !== row.status) yield `${it} has the status ${status.kind}`;
    if (row.status === "held" && !/A bug|refuses the undo|await/.test(row.error!)) yield `${it} has no such fault`;
    // From the third kill on, a step may have to wait in quarantine.
    if (row.isPaused || row.status === "held" || (frame.processes > 3 && frame !== facts.play.rested)) continue;
    if ((status.retryAt ?? Infinity) <= frame.at && !frame.running.some(({ key }) => key === row.key)) {
      yield `${it} has missed its retry at ${status.retryAt}`;
    }
    const isWorking = row.isFailing || frame.running.some(({ key }) => key === row.key);
    // A step that a kill has interrupted waits for the rate, for a minute even after a cancellation.
    const { queue } = facts.play.scene.kinds[row.kind];
    const mayAwaitRate = queue?.rate !== undefined && frame.processes > 1 && frame !== facts.play.rested;
    if (mayAwaitRate && status.waits === "queue") continue;
    const isWaiting = row.status === "running" && /^(race\S*\/)?(queue|sleep|receive)/.test(status.waits ?? "") &&
      (status.until ?? Infinity) > frame.at;
    if (!isWorking && !isWaiting && facts.awaitedBy(row.key, frame).length === 0) {
      yield `${it} does nothing: ${JSON.stringify(status)}`;
    }
  }
}

function* pausesHold(facts: Facts): Faults {
  const paused = new Set<string>();
  for (const { frame, previous, row, before, begun, order, it } of facts.sights) {
    const wasPaused = paused.has(row.key);
    if (order === "pause") paused.add(row.key);
    if (order === "resume" || hasEnded(row)) paused.delete(row.key);
    if ((row.isPaused ?? false) !== paused.has(row.key)) yield `${it} has isPaused: ${row.isPaused}`;
    // A request that is repeated after a kill may find its own effect.
    if (frame.processes === previous.processes && (order === "pause" || order === "resume")) {
      const isChange = order === "pause" ? !wasPaused && !hasEnded(before!) : wasPaused;
      if (frame.answer !== isChange) yield `${it} has answered ${order} with ${frame.answer}`;
    }
    if (!wasPaused || order === "resume") continue;
    if (begun.length > 0) yield `${it} has begun ${begun[0]!.name} while it was paused`;
    const isNewChild = (key: string) =>
      facts.play.service.origins.get(key)?.parent === row.key && !previous.rows.has(key);
    if (frame.rows.keys().some(isNewChild)) yield `${it} has begun a child while it was paused`;
  }
}

function* timeoutsHold(facts: Facts): Faults {
  const { scene, service, rested } = facts.play;
  /** The last time at which each workflow certainly had no slot. */
  const waitedAt = new Map<string, number>();
  const isBlocked = (row: Row): boolean =>
    row.status === "held" || cleansUpInVain(facts, row) || facts.awaitedBy(row.key, rested).some(isBlocked);
  for (const { frame, row, it } of facts.sights) {
    const { timeoutMinutes, queue } = scene.kinds[row.kind];
    const action = service.origins.get(row.key)?.action;
    // It has had its slot at least since its code began.
    const admittedAt = queue === null ? row.startedAt : service.seen.get(row.key)?.beganAt ?? Infinity;
    const deadline = Math.min(
      admittedAt + timeoutOf(timeoutMinutes),
      row.startedAt + timeoutOf(action?.is === "call" ? action.timeoutMinutes : null),
    );
    if (frame.at >= deadline && facts.isStillAtWork(row)) yield `${it} should have timed out at ${deadline}`;
    if (frame === rested && deadline < frame.at && !hasEnded(row) && !isBlocked(row)) {
      yield `${it} has not ended since its timeout at ${deadline}`;
    }
    // One that was paused or held at its admission waits for the rate again, while its timeout runs.
    const mayHaveSlot = facts.wasOrdered("pause", row.key) || facts.hasBegun(row.key, frame);
    if (frame.statuses.get(row.key)?.waits === "queue" && !mayHaveSlot) waitedAt.set(row.key, frame.at);
    // Others may have the error of a parent or of their original.
    const ms = action === undefined && !facts.isFork(row.key) && /timed out after (\d+)/.exec(row.error ?? "")?.[1];
    if (ms && frame.at < (waitedAt.get(row.key) ?? row.startedAt) + Number(ms)) yield `${it} has timed out early`;
  }
}

/**
 * Whether a workflow has begun a step that always fails in a `finally`, after it was stopped. Only the kind's own
 * timeout cuts a shield short, and not that of a caller.
 */
function cleansUpInVain(facts: Facts, { key, kind }: Row): boolean {
  const { timeoutMinutes } = facts.play.scene.kinds[kind];
  const isInVain = (attempt: Attempt) => attempt.key === key && attempt.isCleanUp && attempt.step.outcome === "failing";
  return timeoutMinutes === null && facts.attempts.some(isInVain);
}

function* queuesHold(facts: Facts): Faults {
  const { scene, frames, queues } = facts.play;
  for (const { running, waiting } of queues) {
    if (running + waiting > 0) yield `All have ended, but a queue has ${running} running and ${waiting} waiting`;
  }
  for (const kind of KINDS) {
    if (scene.kinds[kind].queue === null) continue;
    for (const [n, frame] of frames.slice(0, frames.indexOf(facts.play.rested) + 1).entries()) {
      const rows = [...frame.rows.values()].filter((row) => row.kind === kind);
      yield* queueHolds(facts, { frame, previous: frames[n - 1]!, rows });
    }
  }
}

/** The laws of one queue in one frame. `rows` are the workflows of its kind. */
function* queueHolds(facts: Facts, { frame, previous, rows }: { frame: Frame; previous: Frame; rows: Row[] }): Faults {
  if (rows.length === 0) return;
  const { limit = Infinity, groupLimit = Infinity, busy, rate } = facts.play.scene.kinds[rows[0]!.kind].queue!;
  const jobOf = ({ key }: Row) => facts.jobOf(key)!;
  const isAbove = (upper: Row, lower: Row) => facts.callersOf(lower.key).includes(upper.key);
  const mayShare = (row: Row) => rows.some((other) => isAbove(other, row));
  const open = rows.filter((row) => !hasEnded(row));
  // The code of a fork that is stopped while it waits runs without a slot, to undo the copied steps.
  const hasSlot = (row: Row) => facts.hasBegun(row.key, frame) && (!facts.isFork(row.key) || row.status === "running");
  // A workflow shares its slot with one descendant, so only the lowest of a chain count.
  const slotsOf = (all: Row[]) =>
    all.filter(hasSlot).filter((row, _, all) => !all.some((it) => isAbove(row, it))).length;
  if (slotsOf(open) > limit) yield `At ${frame.at}, ${slotsOf(open)} workflows run under a limit of ${limit}`;
  if (rate !== undefined && frame.processes === 1) {
    const { length } = rows.filter((row) => hasSlot(row) && !facts.hasBegun(row.key, { at: frame.at - rate.per }));
    if (length > rate.count) yield `At ${frame.at}, ${length} workflows have begun within ${rate.per} ms`;
  }
  for (const row of rows) {
    const it = `At ${frame.at}, ${row.key}`;
    const isOfGroup = (other: Row) => jobOf(other).group === jobOf(row).group;
    const group = open.filter(isOfGroup);
    if (slotsOf(group) > groupLimit) yield `${it} is in a group of which ${slotsOf(group)} run`;
    const isNew = !previous.rows.has(row.key) && !mayShare(row);
    const elders = group.filter((other) => previous.rows.has(other.key) && !mayShare(other));
    if (isNew && busy === "skip" && elders.length > 0 && row.status === "running") yield `${it} was not skipped`;
    if (isNew && busy === "replace" && row.status === "running" && elders.some((it) => facts.isStillAtWork(it))) {
      yield `${it} has replaced nobody`;
    }
    if (row.status !== "running" || row.isPaused || facts.hasBegun(row.key, frame)) continue;
    // It waits. One that was paused may have a slot although its code has not begun.
    const holders = open.filter((it) => it !== row && (facts.hasBegun(it.key, frame) || it.isPaused));
    if (rate === undefined && holders.filter(isOfGroup).length < groupLimit) {
      if (holders.length < limit) yield `${it} waits although a slot is free`;
      if (holders.length > 0 && holders.every((holder) => isAbove(holder, row))) yield `${it} waits for its callers`;
    }
    const isBehind = (other: Row) =>
      (jobOf(other).priority - jobOf(row).priority || other.startedAt - row.startedAt) > 0;
    const isAdmittedNow = (other: Row) =>
      hasSlot(other) && !facts.hasBegun(other.key, previous) && !facts.wasOrdered("pause", other.key);
    const overtaker = group.find((other) => isAdmittedNow(other) && isBehind(other) && !mayShare(other));
    if (overtaker && previous.rows.has(row.key) && !facts.wasOrdered("pause", row.key) && rate === undefined) {
      yield `${it} was overtaken by ${overtaker.key}`;
    }
  }
}

function* childrenFollow(facts: Facts): Faults {
  for (const { frame, row, begun, it } of facts.sights) {
    for (const child of facts.awaitedBy(row.key, frame)) {
      if (hasEnded(row)) yield `${it} has ended before its child ${child.key}`;
      if (row.status === "undoing" && !row.isPaused && facts.isStillAtWork(child)) {
        yield `${it} has not cancelled ${child.key}`;
      }
      // A step that is given up is undone at once, and without a result.
      const early = begun.find((it) => it.isUndo && it.result !== undefined && !facts.mayLose(it));
      if (early !== undefined) yield `${it} undoes ${early.name} before ${child.key} has ended`;
    }
  }
  for (const [key, { results }] of facts.play.service.seen) {
    for (const [name, result] of facts.isFork(key) ? [] : results) {
      const child = `${key}/${name}`;
      const expected = facts.callerOf(child) === undefined ? resultOf(key, name) : resultOf(child);
      if (result !== expected && !facts.wasSkipped(key, name)) yield `${key} has got "${result}" from ${name}`;
    }
  }
}

/** "Done" means done, and "undone" means undone. */
function* effectsAreKeptOrUndone(facts: Facts): Faults {
  const { rested, histories } = facts.play;
  const terminated = terminatedIn(facts);
  for (const attempts of Map.groupBy(facts.attempts, ({ key, name }) => `${name} of ${key}`).values()) {
    const { key, name, step } = attempts[0]!;
    const it = `${name} of ${key}`;
    const tries = attempts.filter(({ isUndo }) => !isUndo);
    const undo = attempts.find(({ isUndo }) => isUndo);
    if (new Set(tries.map(({ idempotencyKey }) => idempotencyKey)).size > 1) yield `${it} has two idempotency keys`;
    if (undo !== undefined && attempts.indexOf(tries.at(-1)!) > attempts.indexOf(undo)) {
      yield `${it} ran after its undo`;
    }
    const status = rested.rows.get(key)?.status;
    if (status === "done" && undo?.result !== undefined && !facts.mayLose(undo)) {
      yield `${it} was undone in a workflow that is done`;
    }
    if (status !== "undone" || terminated.has(key) || facts.wasSkipped(key, name)) continue;
    const isOfLastRound = name.startsWith(`${histories.get(key)!.input.repeats}.`);
    if (isOfLastRound && step.undo !== "none" && step.outcome !== "refused" && undo === undefined) {
      yield `${it} was not undone in a workflow that is undone`;
    }
  }
  // A fork continues a step that was pending under the same key.
  const unforked = facts.attempts.filter(({ key }) => !facts.isFork(key));
  for (const [key, attempts] of Map.groupBy(unforked, ({ idempotencyKey }) => idempotencyKey)) {
    const users = new Set(attempts.map(({ key, name, isUndo }) => `${isUndo ? "undo" : "step"} ${name} of ${key}`));
    if (users.size > 1) yield `${[...users].join(" and ")} share the idempotency key ${key}`;
  }
  const undos = facts.attempts.filter(({ isUndo, result }) => isUndo && result !== undefined && result !== "skipped");
  for (const [result, attempts] of Map.groupBy(undos, ({ result }) => result)) {
    if (attempts.some(({ key }) => key !== attempts[0]!.key)) yield `Two workflows have undone ${result}`;
  }
}

/** The workflows that have ended at the instant at which they or one of their callers were terminated. */
function terminatedIn(facts: Facts): Set<string> {
  const ended = facts.sights.filter(({ frame: { sent }, row, before }) =>
    sent?.is === "terminate" && [row.key, ...facts.callersOf(row.key)].includes(sent.key) && !hasEnded(before ?? row)
  );
  return new Set(ended.map(({ row }) => row.key));
}

function* forksCopy(facts: Facts): Faults {
  const { histories, rested, service } = facts.play;
  const terminated = terminatedIn(facts);
  for (const { frame, before, order, it } of facts.sights) {
    if (order !== "fork") continue;
    const { key, step: from, to, history } = frame.sent as Required<Sent>;
    const position = history!.entries.findIndex(({ name }) => name === from);
    // The service knows a step without the branch that it has run in.
    const entries = history!.entries.map((entry) => ({ ...entry, name: entry.name.replace(/^race.*?\//, "") }));
    const earlier = entries.slice(0, Math.max(0, position));
    const isMade = frame.rows.has(to);
    if (isMade === frame.answer instanceof Rejection) yield `${it} has answered its fork with ${frame.answer}`;
    const mustRefuse = !hasEnded(before!) || earlier.some(({ status }) => status === "undone");
    // A terminate may have interrupted an undo.
    const hasUndone = facts.attempts.some((it) =>
      it.key === key && it.isUndo && earlier.some(({ name }) => name === it.name)
    );
    const isPlain = !hasUndone && facts.callerOf(key) === undefined && !facts.isFork(key) &&
      history!.forks === undefined &&
      earlier.every(({ kind, status }) => kind !== "cancelled" && status === "done");
    if (isMade ? mustRefuse : !mustRefuse && isPlain) yield `${it}, forked from ${from}: ${frame.answer}`;
    if (!isMade) continue;
    if (histories.get(to)!.forkOf !== key || !histories.get(key)!.forks?.includes(to)) {
      yield `${it} and ${to} are not linked`;
    }
    const attempts = facts.attempts.filter((attempt) => attempt.key === to);
    const { results } = service.seen.get(to) ?? { results: new Map() };
    const isUndone = rested.rows.get(to)!.status === "undone" && !terminated.has(to) && histories.get(to)!.round === 0;
    for (
      const { name, result, hasUndo } of earlier.filter(({ kind, status }) => kind === "step" && status === "done")
    ) {
      if (attempts.some((it) => it.name === name && !it.isUndo)) yield `${to} has run the copied step ${name} again`;
      if (results.has(name) && results.get(name) !== result) yield `${to} has got "${results.get(name)}" from ${name}`;
      const isTakenBack = attempts.some((it) => it.name === name && it.result === result) || facts.wasSkipped(to, name);
      if (isUndone && hasUndo && !isTakenBack) yield `${to} is undone, but its copied step ${name} is not`;
    }
    const failed = entries[position];
    const keepsSiblings = failed !== undefined && !["done", "skipped", "undone"].includes(failed.status);
    for (const { name, status, result, startedAt } of entries.slice(earlier.length)) {
      // What has succeeded beside a step without a result is kept, unless it was asked for after that had failed.
      const mayBeKept = keepsSiblings && ["done", "skipped"].includes(status) &&
        startedAt! <= (failed.endedAt ?? Infinity);
      if (mayBeKept && results.get(name) === result && !attempts.some((it) => it.name === name && !it.isUndo)) continue;
      const isOwn = results.get(name) === resultOf(to, name) || facts.wasSkipped(to, name);
      if (results.has(name) && !isOwn) yield `${to} has not run ${name} again`;
      const keys = attempts.filter((it) => it.name === name).map(({ idempotencyKey }) => idempotencyKey);
      if (facts.attempts.some((it) => it.key === key && keys.includes(it.idempotencyKey))) {
        yield `${to} runs ${name} with the idempotency key of its original`;
      }
    }
  }
}
