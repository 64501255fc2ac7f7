/**
 * Copies the beginning of a history to another key. The two journals may be on different nodes and a history may be
 * long, so the caller carries it over in pages, and the new workflow starts only when it has all of them.
 * @module
 */

import { Rejection } from "../../../errors.ts";
import { randomUuid } from "../../../random.ts";
import { type Command, COMMANDS, type Entry, hasUndo, isNotBegun, lengthOfEntry, pageEnd } from "./commands.ts";
import { besideFailed } from "./fork_siblings.ts";
import { type HistoryView, isUnderWay, phaseOf, ruleOf } from "./lifecycle.ts";
import { numbered, shownName, storedName, waitLabel } from "./names.ts";
import { wasForgotten } from "./retention.ts";
import { taskKey } from "./attempt_record.ts";

/** Identifies one call of `fork`, and names the original. */
export interface ForkOrigin {
  readonly id: string;
  readonly key: string;
}

/** A page of what a fork begins with. */
export interface ForkPage {
  /** The position of its first entry, and the number of entries in all pages. */
  readonly after: number;
  readonly total: number;
  readonly entries: readonly Entry[];
  /** How many of all entries the code had processed. The later ones are outcomes of what was running then. */
  readonly heard: number;
  /** If some of the copied steps run again: how many steps come before them. See `History.admitted`. */
  readonly admitted?: number | undefined;
  readonly input: string | undefined;
  readonly scheduledAt?: number | undefined;
  /** The rule of the original, in case the copied part has its return or its `Rejection`. */
  readonly isStrict?: true | undefined;
  /** Distinguishes the original from a later workflow with the same key. */
  readonly endedAt: number | undefined;
  /** The first of the copied steps that has an undo. Every fork that copies such a step has this one. */
  readonly undoable: string | undefined;
  /** The key of the fork that has copied such a step already. */
  readonly owner: string | undefined;
}

/**
 * What the original knows of one call of `fork`. That is `"begun"` before the first page is written, and then `"made"`,
 * or `"dropped"` if the key was taken.
 */
export interface ForkNote {
  readonly id: string;
  /** The key of the fork. */
  readonly to: string;
  readonly state: "begun" | "made" | "dropped";
  readonly undoable?: string | undefined;
  /** See `ForkPage.heard`. Earlier releases do not say it. */
  readonly copied?: number | undefined;
}

/** The pages that a journal has got so far. */
export interface ForkCopy {
  readonly id: string;
  readonly entries: Entry[];
}

/**
 * A page of the history before the command `from`.
 *
 * @throws {Rejection} If that part cannot be copied.
 */
export function forkPage(key: string, history: HistoryView, from: string | undefined, after: number): ForkPage {
  const { input, scheduledAt, endedAt, forks } = history;
  if (phaseOf(history) === "unstarted") refuseFork("it has not begun, or was deleted");
  if (isUnderWay(history)) {
    refuseFork("it has not ended, so both could run the same steps. Wait for its end, or terminate() it");
  }
  if (history.closing !== undefined) refuseFork("one of its transactions is still open. Try again later");
  const copied = from === undefined ? NOTHING : copiedBefore(history, from);
  const { all, position, heard, repeated } = copied;
  const to = pageEnd<Entry>(all, after, (entry) => lengthOfEntry(entry) + key.length);
  const entries = all.slice(after, to).map((entry) => withNewId(copyOf(entry, key), repeated));
  const undoable = after === 0 ? keptCommands(copied).find(hasUndo)?.name : undefined;
  const isStep = (entry: Entry) => "asked" in entry && "id" in entry.asked;
  const admitted = repeated.size === 0 ? undefined : all.slice(0, position).filter(isStep).length;
  const isStrict = from === undefined ? undefined : ruleOf(history).isStrict;
  const owner = forks?.find(({ state, undoable }) => state === "made" && undoable !== undefined)?.to;
  return { after, total: all.length, entries, heard, admitted, input, scheduledAt, isStrict, endedAt, undoable, owner };
}

const NOTHING: Copied = { all: [], position: 0, heard: 0, repeated: new Set(), unkept: [] };

/** A transaction always gets a new id, because an earlier fork to the same key may have left its commit record. */
function withNewId(entry: Entry, repeated: ReadonlySet<string>): Entry {
  if (!("asked" in entry) || entry.asked.kind !== "step") return entry;
  if (!repeated.has(entry.asked.name) && !entry.asked.isTransaction) return entry;
  return { ...entry, asked: { ...entry.asked, id: randomUuid() } };
}

/**
 * Lets a fork begin, unless another has the same steps: either could undo what the other relies on.
 *
 * @throws {Rejection} If it cannot begin.
 */
export function checkBegin(history: HistoryView, note: ForkNote, endedAt: number | undefined): void {
  const { id, to, undoable, copied } = note;
  if (phaseOf(history) !== "ended" || history.endedAt !== endedAt) refuseFork("it was deleted meanwhile");
  if (copied && wasForgotten(history)) refuseFork("its history was removed meanwhile");
  if (undoable === undefined) return;
  // Of two calls of `fork` with the same key, only one can start it.
  const isRival = (other: ForkNote) => other.id !== id && (other.state === "made" || other.to !== to);
  const owner = history.forks?.find((other) => other.undoable !== undefined && isRival(other));
  if (owner === undefined) return;
  const remedy = owner.state === "made" ? "Fork that one instead" : "If that has not begun, fork to its key again";
  refuseFork(
    `"${undoable}" has an undo, and belongs to its fork "${owner.to}", which may undo it. ` +
      `${remedy}, or fork from "${undoable}" to run that again`,
  );
}

/**
 * Whether a journal lacks this page. A page that it already has was sent again after a lost answer.
 *
 * @throws {Rejection} If it lacks earlier pages.
 */
export function isNextPage(copy: ForkCopy | undefined, { id }: ForkOrigin, { after }: ForkPage): boolean {
  const length = copy?.id === id ? copy.entries.length : 0;
  if (length < after) refuseFork("another fork to the same key is under way");
  return length === after;
}

/** Throws the `Rejection` of a fork that cannot be made. */
export function refuseFork(why: string): never {
  throw new Rejection(`Cannot fork the workflow: ${why}`);
}

/** What a fork takes from its original. */
export interface Copied {
  readonly all: Entry[];
  /** The position of the command from which it runs. */
  readonly position: number;
  /** How many entries are copied in a row. The later ones are outcomes of what was running then. */
  readonly heard: number;
  /** The steps that are copied only to keep the order of the others. They run again, with new idempotency keys. */
  readonly repeated: ReadonlySet<string>;
  /** What the fork repeats although it succeeded beside the failed step, including children that had begun there. */
  readonly unkept: readonly string[];
}

/**
 * The entries before a command, and the later outcomes of the steps and children that were running beside it: those
 * must not run again. Waits that were pending start over. If the command has no result, the fork also keeps what has
 * succeeded beside it; see `besideFailed`.
 */
export function copiedBefore(history: HistoryView, from: string): Copied {
  if (wasForgotten(history)) {
    refuseFork("its history was removed. Without from, a fork starts over with the same input");
  }
  const { entries } = history;
  const position = positionOf(entries, from);
  const undone = undoneIn(history, position);
  const { end: heard, repeated, unkept } = besideFailed(entries, position, undone);
  const all = entries.slice(0, heard);
  /** Whether each pending command is a step. */
  const pending = new Map<string, boolean>();
  for (const entry of all) {
    if ("cancelled" in entry) refuseFork(`it was cancelled before "${from}"`);
    if ("settled" in entry) pending.delete(entry.settled.name);
    else if (COMMANDS[entry.asked.kind].delaysEnd) pending.set(entry.asked.name, COMMANDS[entry.asked.kind].runsHere);
  }
  for (const entry of entries.slice(heard)) {
    if (!("settled" in entry) || isNotBegun(entry.settled) || repeated.has(entry.settled.name)) continue;
    // A child that was refused meanwhile may only have been undone with its parent.
    if (entry.settled.refusal !== undefined && !pending.get(entry.settled.name)) continue;
    if (pending.delete(entry.settled.name)) all.push(withoutWinners(entry));
  }
  for (const [name, isStep] of pending) {
    if (!isStep) refuseFork(`"${shownName(name)}" has no result to copy: fork from that`);
  }
  const copied = { all, position, heard, repeated, unkept };
  const gone = keptCommands(copied).find(({ name }) => undone.has(name));
  if (gone !== undefined) {
    refuseFork(`"${gone.name}" was undone, or its undo had begun, so its effect may be gone: fork from that step`);
  }
  return copied;
}

/** An outcome without its stored winners, because it may decide races differently in the fork. */
function withoutWinners(entry: Entry): Entry {
  if (entry.seen?.winners === undefined) return entry;
  const { winners: _, ...seen } = entry.seen;
  return { ...entry, seen };
}

/** The steps and calls whose undo has begun. The undo of a loser before `position` is copied with its step. */
function undoneIn({ undone, entries, log }: HistoryView, position: number): Set<string> {
  const names = new Set(undone);
  for (const entry of entries) {
    if ("asked" in entry && log?.[taskKey(entry.asked.name, true)] !== undefined) names.add(entry.asked.name);
  }
  for (const entry of entries.slice(position)) {
    if ("asked" in entry && entry.asked.undoes) names.add(entry.asked.undoes);
  }
  return names;
}

/** The copied commands that now belong to the fork: those that it does not repeat, and that were not refused. */
function keptCommands({ all, repeated }: Copied): Command[] {
  const refused = new Set(
    all.flatMap((entry) => "settled" in entry && entry.settled.refusal ? entry.settled.name : []),
  );
  const commands = all.flatMap((entry) => "asked" in entry ? entry.asked : []);
  return commands.filter(({ name }) => !refused.has(name) && !repeated.has(name));
}

/** The position of the command that a user has named. Refuses a name that means none, or several. */
function positionOf(entries: readonly Entry[], from: string): number {
  const exactly = (name: string) => entries.findIndex((entry) => "asked" in entry && entry.asked.name === name);
  const find = (name: string) => exactly(name) < 0 ? exactly(waitLabel(name)) : exactly(name);
  const position = find(from) < 0 ? find(storedName(from)) : find(from);
  if (position < 0) refuseFork(`it has no step "${from}"; see its history()`);
  if (find(numbered(from, 2)) >= 0) {
    refuseFork(`it has "${from}" more than once: say which, as in "${numbered(from, 1)}" or "${numbered(from, 2)}"`);
  }
  return position;
}

/** An entry of the workflow `key`, as its fork has it. */
export function copyOf(entry: Entry, key: string): Entry {
  if ("asked" in entry) return { ...entry, asked: { copiedFrom: key, ...entry.asked } };
  // The sender of a message waits for the reply of the original.
  return "settled" in entry ? { ...entry, settled: { ...entry.settled, ticket: undefined } } : entry;
}
