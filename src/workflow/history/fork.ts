/**
 * Copies the beginning of a history to another key. The two journals may be on different nodes and a history may be
 * long, so the client copies the history in pages, and the new workflow starts only when it has all of them.
 * @module
 */

import { Rejection } from "../../values/rejection.ts";
import { randomUuid } from "../../base/random.ts";
import { type Command, COMMANDS, type Entry, hasUndo, isNotBegun, lengthOfEntry, pageEnd } from "./commands.ts";
import { commandsConcurrentWithFailure } from "./fork_siblings.ts";
import { endingFlagsOf, type HistoryView, isUnderWay, phaseOf } from "./lifecycle.ts";
import { numberedName, shownName, storedName, waitLabel } from "./names.ts";
import { wasForgotten } from "./retention.ts";
import { taskKey } from "./attempt_record.ts";

/** Identifies one call of `fork`, and names the original. */
export interface ForkOrigin {
  readonly id: string;
  readonly key: string;
}

/** One page of the history that is copied into a fork. */
export interface ForkPage {
  /** The index of the page's first entry, out of `total` entries in all pages. */
  readonly after: number;
  readonly total: number;
  readonly entries: readonly Entry[];
  /** How many copied entries the code had processed. The rest are outcomes of commands that were in flight. */
  readonly heard: number;
  /**
   * Set if the fork runs some of the copied steps again. It is the number of steps before the fork's starting point,
   * and becomes the fork's `History.admitted`.
   */
  readonly admitted?: number | undefined;
  readonly input: string | undefined;
  readonly meta?: string | undefined;
  readonly scheduledAt?: number | undefined;
  /**
   * Whether the original ended under the rules of `strict`. If the copied entries include the original's return or
   * `Rejection`, the fork must replay them under the same rules.
   */
  readonly isStrict?: true | undefined;
  /** Distinguishes the original from a later workflow with the same key. */
  readonly endedAt: number | undefined;
  /**
   * The name of the first copied step that has an undo. Every fork copies a prefix of the history, so any two forks
   * that copy undoable steps both copy this one. That makes it enough for detecting a conflict between forks.
   */
  readonly undoable: string | undefined;
  /** The key of an earlier fork that has already copied an undoable step. */
  readonly owner: string | undefined;
}

/**
 * The original workflow's record of one `fork` call. The state is `"begun"` before the first page is written, and then
 * `"made"`, or `"dropped"` if the target key was taken.
 */
export interface ForkNote {
  readonly id: string;
  /** The key of the fork. */
  readonly to: string;
  readonly state: "begun" | "made" | "dropped";
  readonly undoable?: string | undefined;
  /** The fork's `ForkPage.heard`. Earlier releases omit this field. */
  readonly copied?: number | undefined;
}

/** The history pages that a new fork has received so far. */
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
  const { input, meta, scheduledAt, endedAt, forks } = history;
  if (phaseOf(history) === "unstarted") refuseFork("it has not begun, or was deleted");
  if (isUnderWay(history)) {
    refuseFork("it has not ended, so both could run the same steps. Wait for its end, or terminate() it");
  }
  if (history.closing !== undefined) refuseFork("one of its transactions is still open. Try again later");
  const copied = from === undefined ? EMPTY_COPY : copiedBefore(history, from);
  const { all, position, heard, repeated } = copied;
  const to = pageEnd<Entry>(all, after, (entry) => lengthOfEntry(entry) + key.length);
  const entries = all.slice(after, to).map((entry) => withNewId(copyOf(entry, key), repeated));
  const undoable = after === 0 ? inheritedCommands(copied).find(hasUndo)?.name : undefined;
  const isStep = (entry: Entry) => "asked" in entry && "id" in entry.asked;
  const admitted = repeated.size === 0 ? undefined : all.slice(0, position).filter(isStep).length;
  const isStrict = from === undefined ? undefined : endingFlagsOf(history).isStrict;
  const owner = forks?.find(({ state, undoable }) => state === "made" && undoable !== undefined)?.to;
  const start = { input, meta, scheduledAt };
  return { after, total: all.length, entries, heard, admitted, ...start, isStrict, endedAt, undoable, owner };
}

const EMPTY_COPY: CopiedHistory = { all: [], position: 0, heard: 0, repeated: new Set(), unkept: [] };

/**
 * Gives a new id to each step that the fork repeats. A transaction always gets a new id, because an earlier fork to the
 * same key may have left a commit record under the old one.
 */
function withNewId(entry: Entry, repeated: ReadonlySet<string>): Entry {
  if (!("asked" in entry) || entry.asked.kind !== "step") return entry;
  if (!repeated.has(entry.asked.name) && !entry.asked.isTransaction) return entry;
  return { ...entry, asked: { ...entry.asked, id: randomUuid() } };
}

/**
 * Checks that no other fork has copied the same undoable steps, since either could undo what the other relies on.
 *
 * @throws {Rejection} If the fork cannot start.
 */
export function checkForkMayBegin(history: HistoryView, note: ForkNote, endedAt: number | undefined): void {
  const { id, to, undoable, copied } = note;
  if (phaseOf(history) !== "ended" || history.endedAt !== endedAt) refuseFork("it was deleted meanwhile");
  if (copied && wasForgotten(history)) refuseFork("its history was removed meanwhile");
  if (undoable === undefined) return;
  // An unfinished `fork` call to the same target key is no conflict, since only one of the two can start it.
  const isCompetingFork = (other: ForkNote) => other.id !== id && (other.state === "made" || other.to !== to);
  const owner = history.forks?.find((other) => other.undoable !== undefined && isCompetingFork(other));
  if (owner === undefined) return;
  const remedy = owner.state === "made" ? "Fork that one instead" : "If that has not begun, fork to its key again";
  refuseFork(
    `"${undoable}" has an undo, and belongs to its fork "${owner.to}", which may undo it. ` +
      `${remedy}, or fork from "${undoable}" to run that again`,
  );
}

/**
 * Whether this is the next page that the fork's journal needs. If the journal already has the page, the page was sent
 * again after a lost reply.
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

/** The part of a history that a fork copies from its original. */
export interface CopiedHistory {
  readonly all: Entry[];
  /** The index of the command from which the fork runs. */
  readonly position: number;
  /** The length of the copied prefix. Later entries are outcomes of commands that were in flight at its end. */
  readonly heard: number;
  /** The steps that are copied only to keep the order of the others. They run again, with new idempotency keys. */
  readonly repeated: ReadonlySet<string>;
  /**
   * The commands that ran concurrently with the failed step, and that the fork must repeat although they had succeeded
   * or started. The operator gets a warning about them.
   */
  readonly unkept: readonly string[];
}

/**
 * The entries before a command, and the later outcomes of the steps and children that were running concurrently, which
 * must not run again. Waits that were pending start over. If the command has no result, the fork also keeps the
 * concurrent commands that succeeded; see `commandsConcurrentWithFailure`.
 */
export function copiedBefore(history: HistoryView, from: string): CopiedHistory {
  if (wasForgotten(history)) {
    refuseFork("its history was removed. Without from, a fork starts over with the same input");
  }
  const { entries } = history;
  const position = positionOf(entries, from);
  const undone = undoneCommandsIn(history, position);
  const { end: heard, repeated, unkept } = commandsConcurrentWithFailure(entries, position, undone);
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
    // Do not copy a child's rejection, which may only mean that the child was undone with its parent.
    if (entry.settled.refusal !== undefined && !pending.get(entry.settled.name)) continue;
    if (pending.delete(entry.settled.name)) all.push(withoutWinners(entry));
  }
  for (const [name, isStep] of pending) {
    if (!isStep) refuseFork(`"${shownName(name)}" has no result to copy: fork from that`);
  }
  const copied = { all, position, heard, repeated, unkept };
  const undoneCommand = inheritedCommands(copied).find(({ name }) => undone.has(name));
  if (undoneCommand !== undefined) {
    refuseFork(
      `"${undoneCommand.name}" was undone, or its undo had begun, so its effect may be gone: fork from that step`,
    );
  }
  return copied;
}

/** Strips the recorded race winners from an outcome, because races may end differently in the fork. */
function withoutWinners(entry: Entry): Entry {
  if (entry.seen?.winners === undefined) return entry;
  const { winners: _, ...seen } = entry.seen;
  return { ...entry, seen };
}

/** The steps and calls whose undo has started, except undos of losing branches that the fork copies too. */
function undoneCommandsIn({ undone, entries, log }: HistoryView, position: number): Set<string> {
  const names = new Set(undone);
  for (const entry of entries) {
    if ("asked" in entry && log?.[taskKey(entry.asked.name, true)] !== undefined) names.add(entry.asked.name);
  }
  for (const entry of entries.slice(position)) {
    if ("asked" in entry && entry.asked.undoes) names.add(entry.asked.undoes);
  }
  return names;
}

/** The copied commands that now belong to the fork: those that it does not repeat, and that were not rejected. */
function inheritedCommands({ all, repeated }: CopiedHistory): Command[] {
  const refused = new Set(
    all.flatMap((entry) => "settled" in entry && entry.settled.refusal ? entry.settled.name : []),
  );
  const commands = all.flatMap((entry) => "asked" in entry ? entry.asked : []);
  return commands.filter(({ name }) => !refused.has(name) && !repeated.has(name));
}

/** Returns the index of the command named `from`. Throws if the name is unknown or ambiguous. */
function positionOf(entries: readonly Entry[], from: string): number {
  const indexOfName = (name: string) => entries.findIndex((entry) => "asked" in entry && entry.asked.name === name);
  const find = (name: string) => indexOfName(name) < 0 ? indexOfName(waitLabel(name)) : indexOfName(name);
  const position = find(from) < 0 ? find(storedName(from)) : find(from);
  if (position < 0) refuseFork(`it has no step "${from}"; see its history()`);
  if (find(numberedName(from, 2)) >= 0) {
    refuseFork(
      `it has "${from}" more than once: say which, as in "${numberedName(from, 1)}" or "${numberedName(from, 2)}"`,
    );
  }
  return position;
}

/** Copies an entry of the workflow `key` for use in a fork. */
export function copyOf(entry: Entry, key: string): Entry {
  if ("asked" in entry) return { ...entry, asked: { copiedFrom: key, ...entry.asked } };
  // Drop the reply id, because the sender awaits a reply from the original workflow.
  return "settled" in entry ? { ...entry, settled: { ...entry.settled, ticket: undefined } } : entry;
}
