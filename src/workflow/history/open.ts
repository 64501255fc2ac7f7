/**
 * The pending commands of a workflow. They are stored as one list, in which only the order of the waits (`sleep` and
 * `receive`) matters. A long list gets an index, so that a step of a wide fan-out costs as much as a single step.
 * @module
 */

import { INDEXED_COMMANDS_MIN } from "../limits.ts";
import { type Command, COMMANDS, type Selector } from "./commands.ts";
import type { DurableAddress } from "./watcher.ts";

/** A command without an outcome yet. `dueAt` is its deadline, as Unix time in ms. */
export interface OpenCommand extends Selector {
  readonly name: string;
  readonly kind: Command["kind"];
  readonly dueAt?: number | undefined;
  /** When a wait began. */
  readonly since?: number | undefined;
  /** Marks a `receive` that takes no message for now, because nothing in the code waits for it. */
  isPaused?: boolean | undefined;
  /** Whether the code had attached a `then` callback to the `receive` when it was paused. */
  hasCallback?: true | undefined;
  /** Only calls have `id`, `to` (the child), and `hasArrived` (the outcome is in `History.arrivals`). */
  readonly id?: string | undefined;
  readonly to?: DurableAddress | undefined;
  hasArrived?: true | undefined;
  /** Marks a call whose child was cancelled, and whose end the code awaits. */
  isWithdrawn?: true | undefined;
  isIrreversible?: true | undefined;
}

/** Whether a command's position in the list is irrelevant, as it is for all but `sleep` and `receive`. */
function isIndexed({ kind }: OpenCommand): boolean {
  return COMMANDS[kind].delaysEnd;
}

/** The positions of the steps in long lists, by name. An indexed list has its waits first. */
const indexes = new WeakMap<readonly OpenCommand[], Map<string, number>>();

function indexOf(list: readonly OpenCommand[]): Map<string, number> | undefined {
  return list.length < INDEXED_COMMANDS_MIN ? undefined : indexes.get(list);
}

/**
 * Like `indexOf`, but builds the index if it is missing. Building it reorders the list, which is stored state, so only
 * the event methods of `History` may call this.
 */
function ensureIndex(list: OpenCommand[]): Map<string, number> | undefined {
  let index = indexOf(list);
  if (index !== undefined || list.length < INDEXED_COMMANDS_MIN) return index;
  indexes.set(list, index = new Map());
  list.sort((a, b) => Number(isIndexed(a)) - Number(isIndexed(b)));
  for (const [at, open] of list.entries()) if (isIndexed(open)) index.set(open.name, at);
  return index;
}

/**
 * Returns a prefix of the list that contains all its waits (`sleep` and `receive`), in order. A short list is returned
 * whole, so callers must expect other commands too.
 */
export function sliceContainingWaits(list: readonly OpenCommand[]): readonly OpenCommand[] {
  const steps = indexOf(list)?.size ?? 0;
  return steps === 0 ? list : list.slice(0, -steps);
}

/** Whether the named command is pending. */
export function isOpen(list: readonly OpenCommand[], name: string): boolean {
  return findOpen(list, name) !== undefined;
}

/** The named command, if it is pending. */
export function findOpen(list: readonly OpenCommand[], name: string): OpenCommand | undefined {
  const at = indexOf(list)?.get(name);
  return at === undefined ? sliceContainingWaits(list).find((open) => open.name === name) : list[at];
}

/**
 * Whether the list has a step that can run. `calls` is the number of child calls in the list, and `stepsInBackoff` is
 * the number of its steps that wait for a retry.
 */
export function hasRunnableStep(list: readonly OpenCommand[], calls: number, stepsInBackoff: number): boolean {
  const index = indexOf(list);
  if (index !== undefined) return index.size > calls + stepsInBackoff;
  return list.reduce((count, { kind }) => count + Number(COMMANDS[kind].runsHere), 0) > stepsInBackoff;
}

export function addOpen(list: OpenCommand[], open: OpenCommand): void {
  const index = ensureIndex(list);
  if (index === undefined) return void list.push(open);
  // Keep waits before steps: a new wait displaces the first step to the end of the list.
  const at = isIndexed(open) ? list.length : list.length - index.size;
  const last = list[at] ?? open;
  if (isIndexed(open)) index.set(open.name, at);
  else if (last !== open) index.set(last.name, list.length);
  list.push(last);
  list[at] = open;
}

/** Removes the named command from the list, and returns it. */
export function removeOpen(list: OpenCommand[], name: string): OpenCommand | undefined {
  const index = ensureIndex(list);
  let at = index?.get(name) ?? list.findIndex((open) => open.name === name);
  if (at < 0) return undefined;
  const removed = list[at];
  // Later waits move up, and the last step fills the remaining gap.
  const orderedCount = list.length - (index?.size ?? 0);
  if (at >= orderedCount) index!.delete(name);
  for (; at + 1 < orderedCount; at++) list[at] = list[at + 1]!;
  const last = list.pop()!;
  if (index === undefined) return removed;
  if (at < list.length) {
    list[at] = last;
    index.set(last.name, at);
  }
  if (list.length < INDEXED_COMMANDS_MIN) indexes.delete(list);
  return removed;
}
