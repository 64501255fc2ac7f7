/**
 * The actions that pause, resume or limit a queue, or one of its groups.
 * @module
 */

import { DELAY_MAX_MS } from "../../entities/spi.ts";
import { ignore, unixMs } from "../../actor/spi.ts";
import { READ_TIMEOUT_MS, SURVEY_TIMEOUT_MS } from "../limits.ts";
import { groupOption } from "./background.ts";
import { type KindFinder, type ReachedKind, reachesQueue, unhostedError } from "./inventory.ts";
import type { RepairProgress } from "./documents.ts";
import { quoted, RequestFields, RouteError } from "./query.ts";
import { recorder } from "./recorder.ts";
import { ONE_CHANGED } from "./repairs.ts";

type Body = Readonly<Record<string, unknown>>;

interface QueueTarget {
  readonly kind: ReachedKind;
  readonly options: { readonly timeout: number; readonly group?: string };
  /** How errors name it. */
  readonly name: string;
}

const TARGET_NAMES = ["action", "kind", "group"];

/** The words that stand for what JSON lacks, or says less clearly. */
const LIMIT_WORDS: ReadonlyMap<unknown, number | null> = new Map([["unlimited", Infinity], ["hosted", null]]);

/** Performs `pause-queue`. */
export async function pauseQueue(body: Body, inventory: KindFinder): Promise<RepairProgress> {
  const query = RequestFields.of(body, [...TARGET_NAMES, "forMs"]);
  const forMs = query.integer("forMs", 1);
  if (forMs !== undefined && forMs >= DELAY_MAX_MS) {
    throw new RouteError(400, "A pause must be shorter than ten years: leave its duration out to pause until resumed");
  }
  const target = await targetOf(query, inventory);
  const { kind, options } = target;
  const end = forMs === undefined ? undefined : { until: Math.ceil(unixMs()) + forMs };
  const record = recorderOf(target, "pause-queue");
  if (await kind.view.entities.pauseQueue(kind, { ...options, ...end }).catch(record.failed)) return changed(target);
  const needless = new RouteError(409, `The ${target.name} is already paused`);
  if (end === undefined) throw needless;
  const storedEnd = await endOfPause(target) ?? Infinity;
  if (storedEnd > end.until) throw needless;
  // The library neither counts a prolonged pause as a change, nor reports it. If the stored end is earlier than the
  // requested one, an earlier attempt of this request has prolonged the pause.
  if (storedEnd === end.until) record.done();
  return changed(target);
}

/** Performs `resume-queue`. */
export async function resumeQueue(body: Body, inventory: KindFinder): Promise<RepairProgress> {
  const target = await targetOf(RequestFields.of(body, TARGET_NAMES), inventory);
  const { kind, options } = target;
  const record = recorderOf(target, "resume-queue");
  if (await kind.view.entities.resumeQueue(kind, options).catch(record.failed)) return ONE_CHANGED;
  throw new RouteError(409, `The ${target.name} is not paused`);
}

/** Performs `limit-queue`. The library checks the names and values of the limits. */
export async function limitQueue({ limits, ...fields }: Body, inventory: KindFinder): Promise<RepairProgress> {
  const query = RequestFields.of(fields, [...TARGET_NAMES, "limits"]);
  const change = limitsOf(limits);
  const target = await targetOf(query, inventory);
  const { kind, options } = target;
  if (options.group === undefined && (change["groupLimit"] ?? null) !== null) await demandGroups(target);
  const record = recorderOf(target, "limit-queue");
  if (await kind.view.entities.limitQueue(kind, change, options).catch(record.failed)) return changed(target);
  throw new RouteError(409, `The ${target.name} already has these limits`);
}

/** A group can be paused or limited before its first job, so a misspelt name gets a hint, and no error. */
async function changed({ kind, options: { group } }: QueueTarget): Promise<RepairProgress> {
  if (group === undefined) return ONE_CHANGED;
  const status = await kind.view.entities.queue(kind, { group, timeout: SURVEY_TIMEOUT_MS })
    .catch(ignore("The change has been made, and only the hint is missing"));
  const hasNoJobs = status?.groups.every(({ running, idle = 0, waiting, delayed = 0 }) =>
    running + idle + waiting + delayed === 0
  );
  return hasNoJobs ? { ...ONE_CHANGED, hint: "This group has no jobs." } : ONE_CHANGED;
}

/**
 * Without groups, all workflows count as one group, so a limit that is meant for each tenant would throttle the whole
 * queue. An application can rely on that, so a `groupLimit` that it hosts may be changed.
 */
async function demandGroups({ kind, name }: QueueTarget): Promise<void> {
  const { hasGroups, hosted } = await kind.view.queue(kind.name);
  if (hasGroups !== false || hosted.groupLimit !== Infinity) return;
  throw new RouteError(400, `The ${name} has no groups: limit the whole queue, or host the kind with queue.group`);
}

async function targetOf(query: RequestFields, inventory: KindFinder): Promise<QueueTarget> {
  const options = { timeout: READ_TIMEOUT_MS, ...groupOption(query) };
  const kind = await inventory.kind(query.required("kind"), "workflow");
  if (!reachesQueue(kind)) throw unhostedError(kind);
  const what = options.group === undefined ? "queue" : `group ${quoted(options.group)}`;
  return { kind, options, name: `${what} of ${quoted(kind.name)}` };
}

/** The library itself reports a change that has succeeded, so this is needed only for the other outcomes. */
function recorderOf({ kind, options: { group } }: QueueTarget, action: string): ReturnType<typeof recorder> {
  return recorder(kind, action, "", group === undefined ? {} : { group });
}

async function endOfPause({ kind, options }: QueueTarget): Promise<number | undefined> {
  const status = await kind.view.entities.queue(kind, options);
  return (options.group === undefined ? status : status.groups[0])?.pausedUntil;
}

function limitsOf(limits: unknown): Body {
  if (typeof limits !== "object" || limits === null || Array.isArray(limits)) {
    throw new RouteError(400, '"limits" must be a JSON object, such as {"concurrency":2}');
  }
  const entries = Object.entries(limits).map(([name, value]) => {
    // In `queues.json`, null means no limit, whereas the library would remove the override.
    if (value === null) throw new RouteError(400, `${quoted(name)} must not be null: pass "hosted" or "unlimited"`);
    if (value?.per > DELAY_MAX_MS) throw new RouteError(400, "The period of a rate can be at most ten years");
    return [name, LIMIT_WORDS.has(value) ? LIMIT_WORDS.get(value) : value];
  });
  return Object.fromEntries(entries);
}
