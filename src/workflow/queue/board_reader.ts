/**
 * Fills a {@linkcode JobBoard} from the store. Nothing else may change the board while one of these reads is awaited.
 * @module
 */

import { ADMITTED_STATES, ALL_JOBS, type JobStore, LENDERS } from "../../store/jobs.ts";
import type { JobBoard } from "./job_board.ts";
import { type Lane, type Line, UNKNOWN } from "./lane.ts";
import { QUEUE_GROUPS_KEPT, QUEUE_PAGE, READ_AHEAD } from "./limits.ts";
import { COUNTED_PRIORITY, type GroupSettings } from "./messages.ts";
import type { Group } from "./slots.ts";

/** Where the jobs and the rules of one queue are read. */
export interface BoardSource {
  readonly kind: string;
  readonly store: JobStore;
  now(): number;
  /** Reads the settings of groups, in their order. Returns undefined if no group can have any. */
  settingsOf(groups: readonly string[]): Promise<readonly GroupSettings[]> | undefined;
}

/** Reads the admitted jobs that the limits of the whole queue count. */
export async function readHolders(board: JobBoard, { kind, store }: BoardSource): Promise<void> {
  const { hasLimit, holders } = board.slots;
  const rows = await store.jobsInStates(kind, hasLimit ? ADMITTED_STATES : ["working"], ALL_JOBS);
  const known = holders.values().filter(({ state }) => hasLimit || state === "working").toArray();
  // A job that has stopped working may still have the slot of its group.
  for (const { group } of known) group.isLoaded = false;
  board.reconcile(known, rows);
  for (const { group } of known) board.changed(group);
}

/** Reads the next page of a lane's sweep. */
export async function sweep(board: JobBoard, source: BoardSource, lane: Lane): Promise<void> {
  const found = await source.store.jobHeads(source.kind, lane.state, lane.beginPage(), QUEUE_PAGE);
  const heads = found.filter(({ priority }) => board.laneOf(lane.state, priority) === lane);
  lane.endPage(heads, source.now());
  for (const { priority, group } of heads) lane.swept(board.slots.group(group!), priority);
  for (const { group } of heads) board.changed(board.slots.group(group!));
}

/** Reads the groups, lines and sharers that the board lacks. Holders come first: one may have joined a line again. */
export async function load(board: JobBoard, source: BoardSource): Promise<void> {
  const { unloaded } = board;
  if (unloaded.length > 0) await loadGroups(board, source, unloaded);
  await allEnded([...board.lanes.map((lane) => readLines(board, source, lane)), readSharers(board, source)]);
}

async function loadGroups(board: JobBoard, source: BoardSource, groups: readonly Group[]): Promise<void> {
  const settings = await source.settingsOf(groups.map(({ name }) => name));
  for (const [at, group] of groups.entries()) {
    group.rule = settings?.[at]?.rule;
    group.isThrottled = settings?.[at]?.isThrottled ?? false;
  }
  const limited = groups.filter((group) => board.slots.hasGroupLimit(group));
  if (limited.length > 0) {
    const names = limited.map(({ name }) => name);
    const rows = await source.store.jobsOfGroups(source.kind, ADMITTED_STATES, names, ALL_JOBS);
    board.reconcile(limited.flatMap(({ holders }) => [...holders]), rows);
  }
  for (const group of groups) {
    group.isLoaded = true;
    // The group may have been forgotten while it was blocked, and have come back for a job of the other lane.
    if (settings !== undefined || board.slots.hasGroupLimit(group)) board.waiting.expect(group, UNKNOWN);
    if ((group.rule?.groupRate ?? board.slots.limits.groupRate) !== undefined) board.doubtRetries(group);
    board.changed(group);
  }
}

async function readLines(board: JobBoard, { kind, store }: BoardSource, lane: Lane): Promise<void> {
  const unread = board.linesToRead(lane);
  if (unread.length === 0) return;
  let share = Math.max(1, Math.min(Math.floor(QUEUE_GROUPS_KEPT / lane.lines.size), QUEUE_PAGE));
  const readsAhead = unread.length < READ_AHEAD.lines && share < READ_AHEAD.jobs;
  if (readsAhead) share = READ_AHEAD.jobs;
  const isShort = ({ jobs, rest }: Line): boolean => rest !== undefined && jobs.length < share / 2;
  const ahead = readsAhead ? lane.leading(READ_AHEAD.lines).filter(isShort) : [];
  const lines = [...new Set([...unread, ...ahead])].filter(({ group }) => group.isLoaded);
  // The jobs whose grants are on their way are read too. One further row shows whether the line has more.
  const byLimit = Map.groupBy(lines, ({ group }) => 2 ** Math.ceil(Math.log2(share + 1 + pendingIn(group))));
  await allEnded([...byLimit].map(async ([limit, own]) => {
    const names = own.map(({ group }) => group.name);
    const rows = lane.name === "counted"
      ? await store.readyJobsAbove(kind, COUNTED_PRIORITY, names, limit)
      : await store.jobsOfGroups(kind, [lane.state], names, limit);
    const inLane = rows.filter(({ priority }) => board.laneOf(lane.state, priority) === lane);
    const byGroup = Map.groupBy(inLane, ({ group }) => group);
    for (const line of own) {
      const jobs = byGroup.get(line.group.name) ?? [];
      lane.fill(line, jobs.filter((job) => !board.isGranted(job)), jobs.length === limit);
      board.changed(line.group);
    }
  }));
}

function pendingIn({ holders, working }: Group): number {
  return working === 0 ? 0 : holders.values().reduce((count, { isPending }) => count + Number(isPending), 0);
}

async function readSharers(board: JobBoard, { kind, store }: BoardSource): Promise<void> {
  for (const field of LENDERS) {
    const unread = board.unreadLenders[field];
    if (unread.size === 0) continue;
    const ids = [...unread];
    const jobs = await store.sharers(kind, field, ids);
    for (const id of ids) unread.delete(id);
    board.setSharers(field, ids, jobs);
  }
}

/** Like `Promise.all`, but a failure waits for the other reads, which must not change the board later. */
async function allEnded(reads: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(reads)) if (result.status === "rejected") throw result.reason;
}
