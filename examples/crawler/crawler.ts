/**
 * The crawler tracks which pages are waiting, which are being visited, and what was found.
 *
 * Waiting URLs are kept in its state and not as messages, so they fill no mailbox. A visit may have to wait for the
 * crawler, but the crawler never waits: it starts a visit whenever a slot is free.
 * @module
 */

import {
  type ActorRef,
  type ActorSystem,
  type AddrOf,
  type ContextOf,
  MethodActor,
  SupervisorStrategy,
  type Terminated,
} from "@cinema/cinema";
import { Throttle } from "./throttle.ts";
import { Visit, type Visited } from "./visit.ts";

export interface CrawlOptions {
  readonly start: string;
  /** Paths with these prefixes are skipped. */
  readonly disallowed: readonly string[];
  readonly requestsPerSecond: number;
  /** The most concurrent visits. */
  readonly concurrency: number;
  readonly timeoutMs: number;
  /** How many times a failed page is retried. */
  readonly retries: number;
  /** Links beyond this many pages are skipped, because a site may be endless. */
  readonly pagesMax: number;
}

/** What a crawl has found; pages are named by their paths. */
export class Report {
  readonly pages: string[] = [];
  /** What is wrong with a page, by its path. */
  readonly broken: Map<string, string> = new Map();
  /** The pages that link to a page, by its path. */
  readonly linkedFrom: Map<string, string[]> = new Map();
  readonly excluded: Set<string> = new Set();
  readonly beyondMax: Set<string> = new Set();
  retries = 0;
}

/** Crawls a site. Returns the report when nothing is left to visit, or when the system shuts down. */
export async function crawl(system: ActorSystem, options: CrawlOptions): Promise<Report> {
  const report = new Report();
  const { error } = await system.spawn(() => new Crawler(options, report)).closed;
  if (error !== undefined) throw error;
  return report;
}

/** Starts the visits, and collects what they find. */
export class Crawler extends MethodActor {
  readonly #options: CrawlOptions;
  readonly #report: Report;
  readonly #known = new Set<string>();
  readonly #frontier: URL[] = [];
  readonly #visits = new Map<ActorRef<never>, URL>();
  /** The origins of the first page and of its target, because a whole site may redirect, for example to HTTPS. */
  #origins: readonly string[] | undefined;
  #throttle!: AddrOf<Throttle>;

  constructor(options: CrawlOptions, report: Report) {
    super();
    this.#options = options;
    this.#report = report;
  }

  override started(ctx: ContextOf<Crawler>): void {
    const { start, requestsPerSecond } = this.#options;
    this.#throttle = ctx.spawnChild(() => new Throttle(requestsPerSecond), { strategy: SupervisorStrategy.escalate });
    this.#add(new URL(start));
    this.#visitMore(ctx);
  }

  visited({ url, target, status, links, retries }: Visited): void {
    this.#origins ??= [url.origin, target.origin];
    this.#report.retries += retries;
    if (status === 200) this.#report.pages.push(url.pathname);
    else this.#report.broken.set(url.pathname, `answered ${status}`);
    for (const link of links) {
      if (!this.#origins.includes(link.origin)) continue;
      const from = this.#report.linkedFrom.get(link.pathname);
      if (from === undefined) this.#report.linkedFrom.set(link.pathname, [url.pathname]);
      else from.push(url.pathname);
      this.#add(link);
    }
  }

  /** A visit has ended. Its result has already arrived. */
  override terminated({ addr, reason, error }: Terminated, ctx: ContextOf<Crawler>): void {
    const url = this.#visits.get(addr);
    if (url === undefined) return;
    this.#visits.delete(addr);
    if (reason === "restart-limit") {
      this.#report.retries += this.#options.retries;
      this.#report.broken.set(url.pathname, error instanceof Error ? error.message : String(error));
    }
    this.#visitMore(ctx);
  }

  #add(url: URL): void {
    const { disallowed, pagesMax } = this.#options;
    if (this.#known.has(url.pathname)) return;
    if (disallowed.some((prefix) => url.pathname.startsWith(prefix))) this.#report.excluded.add(url.pathname);
    else if (this.#known.size >= pagesMax) this.#report.beyondMax.add(url.pathname);
    else {
      this.#known.add(url.pathname);
      this.#frontier.push(url);
    }
  }

  #visitMore(ctx: ContextOf<Crawler>): void {
    while (this.#visits.size < this.#options.concurrency) {
      const url = this.#frontier.shift();
      if (url === undefined) break;
      this.#visit(url, ctx);
    }
    if (this.#visits.size === 0) ctx.stop();
  }

  #visit(url: URL, ctx: ContextOf<Crawler>): void {
    const { retries, timeoutMs } = this.#options;
    const throttle = this.#throttle;
    const crawler = ctx.address;
    const visit = ctx.spawnChild(() => new Visit({ url, timeoutMs, throttle, crawler }), {
      strategy: SupervisorStrategy.restart(retries, 60_000, { backoff: (n) => 50 * 2 ** (n - 1) }),
    });
    this.#visits.set(visit, url);
  }
}
