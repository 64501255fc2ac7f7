/**
 * Moves the jobs that the formats 3 to 5 have stored into the `job` table. The dispatcher does this before its first
 * read, so it grants nothing until every job has its row.
 *
 * Each journal writes its own row, because only it knows the job's state; see `workflow/journal/old_jobs.ts`. The
 * queue's collections supply the group, the priority and the order. They lack delayed jobs, and those whose request was
 * still on its way, so all other unfinished workflows of the kind are visited too. A repeated visit has no effect.
 * @module
 */

import { warn } from "../../base/log.ts";
import { ActorHeldError } from "../../keyed/errors.ts";
import { PAGE_ROWS } from "../../keyed/limits.ts";
import { MIGRATION, QUEUE_PAGE } from "./limits.ts";
import type { Adopt } from "./messages.ts";
import type { MigrationCursor } from "./old_queue.ts";
import { askOwnQueue, type DispatcherTerm } from "./term.ts";

/** Each job is in one of these indexes. The last is sorted by start time, and then by arrival. */
const OLD_INDEXES: readonly string[] = ["running", "resting", "waiting"];

/** The requests for some journals by key, and the position after them. There is none after the last page. */
interface Page {
  readonly requests: readonly [string, Adopt][];
  readonly next: MigrationCursor;
  readonly isLast?: boolean;
}

/** Continues the migration of a queue until it is complete, or the term ends. Rejects if a request fails. */
export async function migrateQueue(term: DispatcherTerm, onPage: () => void): Promise<void> {
  const { shard, kind } = term;
  let { cursor, total } = await askOwnQueue(shard, kind, { type: "beginMigration" });
  const log = (text: string): void => warn("queue-migration", kind, `The queue of "${kind}" ${text}`);
  let loggedAt = -Infinity;
  for (let isLast = false; !isLast;) {
    if (term.isOver) return;
    const page = await (cursor.indexes < OLD_INDEXES.length ? pageOfIndex : pageOfJournals)(term, cursor);
    const held = await sendAll(term, page.requests);
    [cursor, isLast] = [page.next, page.isLast ?? false];
    await askOwnQueue(shard, kind, { type: "noteMigrated", cursor, held });
    onPage();
    // The search can take long even if `total` is small, because that lacks the delayed jobs and the ended workflows.
    const isSearching = cursor.afterKey !== undefined && !isLast;
    if (!(isSearching || total >= MIGRATION.loggedJobsMin) || shard.now() < loggedAt + MIGRATION.loggedEveryMs) {
      continue;
    }
    loggedAt = shard.now();
    const search = isSearching ? ", is searching its workflows for delayed jobs" : "";
    log(`has migrated ${cursor.moved} of ${total} jobs to format 6${search}, and begins none until it has finished`);
  }
  await askOwnQueue(shard, kind, { type: "endMigration" });
  if (loggedAt > -Infinity) log(`has migrated all ${total} jobs to format 6`);
}

async function pageOfIndex({ shard, kind }: DispatcherTerm, cursor: MigrationCursor): Promise<Page> {
  let { indexes, afterJob, rank = 0, moved, waiting } = cursor;
  const index = OLD_INDEXES[indexes]!;
  const jobs = await askOwnQueue(shard, kind, { type: "readOldJobs", index, after: afterJob });
  const requests = jobs.map(([position, key, job]): [string, Adopt] => {
    if (index === "waiting") rank = afterJob?.[1] === job.run ? rank + 1 : 1;
    afterJob = position;
    return [key, { type: "adopt", job: { ...job, rank } }];
  });
  const counts = { moved: moved + jobs.length, waiting: waiting + (index === "waiting" ? jobs.length : 0) };
  const position = jobs.length < QUEUE_PAGE ? { indexes: indexes + 1 } : { indexes, afterJob, rank };
  return { requests, next: { ...position, ...counts } };
}

async function pageOfJournals({ shard, kind }: DispatcherTerm, cursor: MigrationCursor): Promise<Page> {
  const journals = await shard.store.journals(kind, cursor.afterKey);
  const keys = journals.filter(({ hasEnded }) => !hasEnded).map(({ key }) => key);
  const strangers = await askOwnQueue(shard, kind, { type: "findStrangers", keys });
  return {
    requests: strangers.map((key) => [key, { type: "adopt" }]),
    next: { ...cursor, afterKey: journals.at(-1)?.key ?? cursor.afterKey },
    isLast: journals.length < PAGE_ROWS,
  };
}

/** Returns the requests whose journals cannot be read. Those must not stop all other jobs. */
async function sendAll(term: DispatcherTerm, requests: Page["requests"]): Promise<[string, Adopt][]> {
  const held: [string, Adopt][] = [];
  const unsent = requests.values();
  const senders = Array.from({ length: MIGRATION.requestsMax }, async () => {
    for (const [key, request] of unsent) {
      try {
        await term.send(key, request);
      } catch (error) {
        if (!(error instanceof ActorHeldError)) throw error;
        held.push([key, request]);
      }
    }
  });
  for (const result of await Promise.allSettled(senders)) if (result.status === "rejected") throw result.reason;
  return held;
}
