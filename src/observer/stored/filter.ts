/**
 * Which workflows of a kind a request is about. Lists, counts and repairs share it, so they agree.
 * @module
 */

import { systemClock } from "../../../mod.ts";
import {
  entityIdOf,
  findListedError,
  hasFailedSince,
  type ListedWorkflow,
  type ListOptions,
  type RepairCondition,
  StoredWorkflows,
  StoreError,
  UNDONE_SINCE,
  type WorkflowRef,
} from "../../entities/spi.ts";
import { unixMs } from "../../actor/spi.ts";
import { MATCHES_MAX, READ_TIMEOUT_MS, UNTAGGED_READ_MAX } from "../limits.ts";
import type { ReachedKind } from "./inventory.ts";
import type { Disclosure } from "./disclosure.ts";
import type { DistinctErrors } from "./documents.ts";
import { ErrorTally } from "./error_tally.ts";
import { quoted, type RequestFields, RouteError, straySpaceIn } from "./query.ts";

/** The parameters of a filter. */
export const FILTER_NAMES: readonly string[] = [
  "status",
  "isFailing",
  "isPaused",
  "tag",
  "since",
  "until",
  "error",
  "cause",
  "errorId",
  "failedSince",
];

/** The steps and undos that are being retried. A status has only the one that has failed last. */
export async function failingSteps(
  ref: Pick<WorkflowRef<unknown, unknown, never>, "history">,
  timeout: number,
): Promise<{ readonly name: string; readonly error: string }[]> {
  const { entries = [] } = await ref.history({ timeout }) ?? {};
  return entries.flatMap(({ name, status, failures }) => {
    const error = failures?.at(-1)?.error;
    return error !== undefined && (status === "failing" || status === "undoing") ? { name, error } : [];
  });
}

/** Reads from the store's index. While that is incomplete, reads what it has, and says so. */
export async function readIndex<T>(read: (options: ListOptions) => Promise<T>): Promise<[T, isPartial: boolean]> {
  try {
    return [await read({ timeout: 0 }), false];
  } catch (error) {
    if (!(error instanceof StoreError && error.reason === "unindexed")) throw error;
    return [await read({ partial: true }), true];
  }
}

interface Match {
  readonly row: ListedWorkflow;
  /** The error that has matched, if the filter selects by error. */
  readonly error?: string;
}

/** The workflows that match a query. */
export class Filter {
  readonly #kind: ReachedKind;
  readonly #indexed: ListOptions;
  /** Undefined unless the filter selects by error, for which it must read each row. */
  readonly #search: RepairCondition["search"];
  readonly #failedSince: number | undefined;

  constructor(kind: ReachedKind, query: RequestFields, disclosure: Disclosure) {
    const now = unixMs();
    const statuses = query.all("status") as ListedWorkflow["status"][];
    const tags = query.all("tag").map((tag) => tagOf(tag, disclosure));
    if (new Map(tags).size < tags.length) throw new RouteError(400, "Each tag can be given only once");
    this.#kind = kind;
    this.#indexed = {
      status: statuses.length === 0 ? undefined : statuses,
      isFailing: query.flag("isFailing"),
      isPaused: query.flag("isPaused"),
      tags: Object.fromEntries(tags),
      since: query.time("since", now),
      until: query.time("until", now),
    };
    const search = { error: query.text("error"), cause: query.text("cause"), errorId: query.text("errorId") };
    if (search.error?.trim() === "") {
      throw new RouteError(
        400,
        '"error" is empty, and would match any error: give a part of its text, or leave it out',
      );
    }
    this.#failedSince = query.time("failedSince", now);
    this.#search = (search.error ?? search.cause ?? search.errorId ?? this.#failedSince) === undefined
      ? undefined
      : search;
  }

  /** A likely reason for an empty result. Texts are never trimmed, because a repair must hit only what was named. */
  get hint(): string | undefined {
    const { since = -Infinity, until = Infinity, tags = {} } = this.#indexed;
    const ofTags = Object.entries(tags).flatMap(([name, value]) => {
      return [straySpaceIn("tag name", name), straySpaceIn("tag value", value)];
    });
    const hints = [
      ...ofTags,
      straySpaceIn("error text", this.#search?.error),
      straySpaceIn("cause", this.#search?.cause),
      Number(since) >= Number(until) &&
      '"since" is not before "until": "since" must be the earlier time, as in since=7d and until=2h.',
    ];
    return hints.filter(Boolean).join(" ") || undefined;
  }

  /** What a repair checks again in each workflow's own turn. */
  get condition(): RepairCondition {
    return { filter: this.#indexed, search: this.#search, failedSince: this.#failedSince };
  }

  /** The newest first; with `failedSince`, the last to end first. */
  async *matches({ limit = Infinity, ...options }: ListOptions): AsyncIterable<Match> {
    const kind = this.#kind;
    const all = { ...this.#indexed, timeout: READ_TIMEOUT_MS, ...options };
    if (this.#search === undefined) {
      for await (const row of kind.view.entities.list(kind, { ...all, limit })) yield { row };
      return;
    }
    const failedSince = this.#failedSince;
    const stored = new StoredWorkflows({
      clock: systemClock,
      shardOf: (id) => kind.view.storeOf(id),
      hasStart: () => Promise.resolve(false),
    });
    let read = 0;
    let found = 0;
    for await (const row of kind.view.entities.list(kind, { ...all, ...{ [UNDONE_SINCE]: failedSince } })) {
      options.signal?.throwIfAborted();
      if (++read > MATCHES_MAX) {
        throw new RouteError(
          400,
          `Cannot search the errors of more than ${MATCHES_MAX} workflows: filter by status or time as well`,
        );
      }
      if (failedSince !== undefined && !hasFailedSince(row, failedSince)) continue;
      const error = await findListedError(row, this.#search, () => stored.errors(entityIdOf(kind.name, row.key)));
      if (error === undefined) continue;
      yield { row, error };
      if (++found === limit) return;
    }
  }

  /** Keeps no row, because 100,000 rows with their errors can fill the heap. */
  async count(options: ListOptions): Promise<{ readonly count: number } & Partial<DistinctErrors>> {
    const kind = this.#kind;
    if (this.#search === undefined) {
      return { count: await kind.view.entities.count(kind, { ...this.#indexed, ...options }) };
    }
    const tally = new ErrorTally();
    let count = 0;
    for await (const { error } of this.matches(options)) {
      count++;
      tally.add(error!);
    }
    return { count, ...tally.result };
  }

  /**
   * How many of the newest workflows a filter by tag misses only because they have no tags, as those that wait in a
   * queue may not. Undefined if there are none.
   */
  async untagged(): Promise<number | undefined> {
    const kind = this.#kind;
    const { status = "running", tags = {}, isFailing } = this.#indexed;
    const takesWaiting = [status].flat().includes("running") && !isFailing && this.#search === undefined;
    if (!kind.hasQueue || !takesWaiting || Object.keys(tags).length === 0) return undefined;
    const all = { ...this.#indexed, status: "running", tags: {}, partial: true, limit: UNTAGGED_READ_MAX } as const;
    let count = 0;
    for await (const row of kind.view.entities.list(kind, all)) if (Object.keys(row.tags).length === 0) count++;
    return count || undefined;
  }
}

/** Filtering by a tag reveals its value by trial and error, so it needs the right to see that value. */
function tagOf(tag: string, disclosure: Disclosure): [name: string, value: string] {
  const at = tag.indexOf("=");
  if (at < 1) throw new RouteError(400, `A tag must be written as name=value, but is ${quoted(tag)}`);
  const name = tag.slice(0, at);
  disclosure.demand(name);
  return [name, tag.slice(at + 1)];
}
