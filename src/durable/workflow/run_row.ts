/**
 * What a journal writes into the `run` table.
 * @module
 */

import { RUN_ERROR_LENGTH_MAX } from "../limits.ts";
import { type FoundRun, isEnded, NO_TAGS, type RunChange, type RunRow, UNFINISHED } from "../store/runs.ts";
import type { History } from "./history.ts";
import type { WorkflowStatus } from "./kind.ts";
import type { ListedWorkflow } from "./list.ts";
import { textOfRefusal } from "./refusal.ts";
import { statusKindOf } from "./status.ts";

/** Something that is true of a workflow beside its status, and that it can be found by. */
interface Flag {
  /** Stands for it among the tags of a row. */
  readonly tag: string;
  /** The statuses in which it can be true. */
  readonly statuses: readonly RunRow["status"][];
}

/** The flags, by their names in a filter. Their tags are stored. */
export const FLAGS: Readonly<Record<"isPaused" | "isFailing", Flag>> = {
  isPaused: { tag: "paused", statuses: UNFINISHED },
  isFailing: { tag: "failing", statuses: ["running", "undoing"] },
};

/** What stands for a tag of the workflow's code among the tags of a row. */
export function tagOf(name: string, value: string): string {
  return JSON.stringify([name, value]);
}

/** The fields of a history that its row is made from, besides its status. Each is replaced whenever it changes. */
export type RowSources = Pick<History, "version" | "held" | "failure" | "pausedAt" | "tags">;

/** Those fields as they are now. */
export function rowSourcesOf({ version, held, failure, pausedAt, tags }: History): RowSources {
  return { version, held, failure, pausedAt, tags };
}

/** Whether none of them has changed. */
export function hasSameSources(a: RowSources, b: RowSources): boolean {
  return a.version === b.version && a.held === b.held && a.failure === b.failure && a.pausedAt === b.pausedAt &&
    a.tags === b.tags;
}

/** The row of a workflow that has started. `before` is its status before the turn. */
export function runRowOf(history: History, before: WorkflowStatus["kind"]): RunChange | undefined {
  const { version, startedAt, endedAt, held, end } = history;
  const status = statusKindOf(history, held);
  if (status === "none") return undefined;
  const refusal = status === "undone" ? end?.refusal : undefined;
  const failure = FLAGS.isFailing.statuses.includes(status) ? history.failure : undefined;
  const reason = refusal === undefined ? failure?.error : textOfRefusal(refusal);
  const error = status === "held" ? held!.error : reason?.slice(0, RUN_ERROR_LENGTH_MAX);
  const tags = Object.entries(history.tags ?? {}).map(([name, value]) => tagOf(name, value));
  if (history.pausedAt !== undefined) tags.push(FLAGS.isPaused.tag);
  if (failure !== undefined) tags.push(FLAGS.isFailing.tag);
  return {
    status,
    version: JSON.stringify(version),
    startedAt: startedAt && Math.floor(startedAt),
    endedAt: endedAt && Math.floor(endedAt),
    text: error === undefined ? "" : JSON.stringify(error),
    tags: tags.length === 0 ? NO_TAGS : JSON.stringify(tags),
    added: Number(!isEnded(status)) - Number(before !== "none" && !isEnded(before)),
  };
}

/** The tags and flags in a row. A node of format 2 changes the status alone, so a flag may have outlived its own. */
export function labelsOf(row: FoundRun): Pick<ListedWorkflow, "tags" | keyof typeof FLAGS> {
  const all: readonly string[] = JSON.parse(row.tags);
  const has = ({ tag, statuses }: Flag): boolean => all.includes(tag) && statuses.includes(row.status);
  const tags = Object.fromEntries(all.filter((tag) => tag.startsWith("[")).map((tag) => JSON.parse(tag)));
  return { tags, isPaused: has(FLAGS.isPaused), isFailing: has(FLAGS.isFailing) };
}
