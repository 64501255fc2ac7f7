/**
 * Which workflows of a kind a request is about. Lists, counts and repairs share it, so they agree.
 * @module
 */

import { keepStart, type ListedWorkflow, type ListOptions, StoreError, unixMs } from "../../../src/spi.ts";
import { causeOf } from "../causes.ts";
import { CAUSE_CHARS_MAX, MATCHES_MAX, READ_TIMEOUT_MS } from "../limits.ts";
import type { ReachedKind } from "./census.ts";
import type { Disclosure } from "./disclosure.ts";
import { type Query, quoted, RouteError } from "./query.ts";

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
];

/** What the errors of workflows or actors have in common if they fail for the same reason. */
export function sharedCauseOf(error: string): string {
  return keepStart(causeOf(error.slice(0, 2 * CAUSE_CHARS_MAX)), CAUSE_CHARS_MAX).toWellFormed();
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

/** The workflows that match a query. */
export class Filter {
  readonly #kind: ReachedKind;
  readonly #indexed: ListOptions;
  readonly #error: string | undefined;
  readonly #cause: string | undefined;

  constructor(kind: ReachedKind, query: Query, disclosure: Disclosure) {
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
    this.#error = query.text("error")?.toLowerCase();
    this.#cause = query.text("cause");
  }

  /** The newest first. */
  async list({ limit = Infinity, ...options }: ListOptions): Promise<ListedWorkflow[]> {
    const kind = this.#kind;
    const all = { ...this.#indexed, timeout: READ_TIMEOUT_MS, ...options };
    if (!this.#searchesErrors) return await Array.fromAsync(kind.view.entities.list(kind, { ...all, limit }));
    const found: ListedWorkflow[] = [];
    let read = 0;
    for await (const row of kind.view.entities.list(kind, all)) {
      if (++read > MATCHES_MAX) {
        throw new RouteError(
          400,
          `Cannot search the errors of more than ${MATCHES_MAX} workflows: add a status or a time`,
        );
      }
      if (this.#matchesError(row.error) && found.push(row) === limit) break;
    }
    return found;
  }

  async count(options: ListOptions): Promise<number> {
    if (this.#searchesErrors) return (await this.list(options)).length;
    return await this.#kind.view.entities.count(this.#kind, { ...this.#indexed, ...options });
  }

  /** Whether a workflow that has matched still does, as far as that changes by itself. */
  stillMatches(
    now: Pick<ListedWorkflow, "isPaused" | "isFailing"> & { status: string; error?: string | undefined },
  ): boolean {
    const { status = now.status, isPaused = now.isPaused, isFailing = now.isFailing } = this.#indexed;
    return [status].flat().includes(now.status) && isPaused === now.isPaused && isFailing === now.isFailing &&
      this.#matchesError(now.error);
  }

  get #searchesErrors(): boolean {
    return this.#error !== undefined || this.#cause !== undefined;
  }

  #matchesError(error: string | undefined): boolean {
    if (error === undefined) return !this.#searchesErrors;
    if (this.#cause !== undefined && sharedCauseOf(error) !== this.#cause) return false;
    return error.toLowerCase().includes(this.#error ?? "");
  }
}

/** A filter by a tag tells its value by trial, so it needs the right to see that. */
function tagOf(tag: string, disclosure: Disclosure): [name: string, value: string] {
  const at = tag.indexOf("=");
  if (at < 1) throw new RouteError(400, `A tag must be written as name=value, but is ${quoted(tag)}`);
  const name = tag.slice(0, at);
  disclosure.demand(name);
  return [name, tag.slice(at + 1)];
}
