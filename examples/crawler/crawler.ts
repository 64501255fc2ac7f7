/**
 * The two calls of the crawler, which are the same in one process and in a cluster.
 *
 * @module
 */

import { ask } from "@cinema/cinema";
import type { Entities } from "@cinema/cinema/keyed";
import { Crawl, Crawls, type CrawlState, type Report } from "./crawl.ts";
import { Fetcher, Fetchers, type Job, PAUSE_MS } from "./fetcher.ts";
import { FETCH_TIMEOUT_MS, type FetchPage } from "./page.ts";

/** A pipe that moves gets two fifths of a stop's timeout, and the slowest page must fit into that. */
export const STOP_TIMEOUT_MS: number = 4 * (FETCH_TIMEOUT_MS + PAUSE_MS);
const POLL_MS = 250;
/** Raise this if you run several crawls of one host at once, because they wait in the same queue. */
const STALL_MS = 60_000;

/** Lets this process run its share of the crawler's actors. */
export function hostCrawler(entities: Entities, fetchPage: FetchPage): void {
  entities.hostInMemory(Crawls, (id, state?: CrawlState) => new Crawl(entities, id, state), {
    handover: Crawl.handover,
    stopTimeout: STOP_TIMEOUT_MS,
  });
  entities.hostInMemory(Fetchers, (_host, queue?: Job[]) => new Fetcher(entities, fetchPage, queue), {
    handover: Fetcher.handover,
    stopTimeout: STOP_TIMEOUT_MS,
  });
}

/**
 * Crawls the hosts of `urls`, and resolves when all work has ended. Rejects if a crash has lost some of the work. Each
 * crawl needs a new `id`.
 */
export async function crawl(entities: Entities, urls: string[], id: string = crypto.randomUUID()): Promise<Report> {
  const { clock } = entities.system;
  const actor = ask(entities.at(Crawls, id));
  const options = { timeout: STOP_TIMEOUT_MS }; // an ask may have to wait for a move
  await actor.start({ urls }, options);

  // This polls, because a reply that waited for the end would fail when the crawl's actor moves.
  let last = { fetched: 0, at: clock.now() };
  while (true) {
    const { fetched, pending } = await actor.progress({}, options);
    if (pending === 0) return await actor.report({}, options);
    if (fetched > last.fetched) last = { fetched, at: clock.now() };
    if (clock.now() - last.at > STALL_MS) {
      throw new Error(`The crawl has stalled with ${pending} pages pending. Has a node crashed?`);
    }
    await new Promise<void>((resolve) => clock.schedule(POLL_MS, resolve));
  }
}
