/**
 * The actor of one crawl. It gives each new URL to the fetcher of its host, and knows when all work has ended.
 *
 * Empty queues would not prove the end, because a message with more links may be in flight. So a URL is pending from
 * before it is sent until its page has come back. One message brings the page and its links, so the set of pending URLs
 * becomes empty only once, at the end.
 *
 * @module
 */

import { type MessagesOf, MethodActor, Rejection, tell } from "@cinema/cinema";
import { type Entities, type Entity, entity } from "@cinema/cinema/keyed";
import { Fetchers } from "./fetcher.ts";
import type { Page } from "./page.ts";

/** A site can be endless, and the state must fit into the 16 MiB of a handover. */
export const PAGES_MAX = 5_000;
const URL_LENGTH_MAX = 2_000;

export interface Report {
  /** The status of each fetched page, by its URL. */
  readonly pages: Map<string, Page["status"]>;
  /** Whether a link was skipped because of `PAGES_MAX` or `URL_LENGTH_MAX`. */
  isTruncated: boolean;
}

export interface CrawlState extends Report {
  /** Links to other hosts are ignored. */
  readonly hosts: Set<string>;
  readonly pending: Set<string>;
}

export class Crawl extends MethodActor {
  static handover = (crawl: Crawl): CrawlState | undefined => crawl.#state;
  readonly #entities: Entities;
  readonly #id: string;
  #state: CrawlState | undefined;

  constructor(entities: Entities, id: string, state?: CrawlState) {
    super();
    this.#entities = entities;
    this.#id = id;
    this.#state = state;
  }

  async start({ urls }: { urls: string[] }): Promise<void> {
    const hosts = new Set(urls.map((url) => new URL(url).host));
    this.#state = { hosts, pending: new Set(), pages: new Map(), isTruncated: false };
    await this.#follow(this.#state, urls);
  }

  async fetched({ url, page }: { url: string; page: Page }): Promise<void> {
    if (!this.#state?.pending.delete(url)) return; // a repeat, or a page of a lost crawl
    this.#state.pages.set(url, page.status);
    await this.#follow(this.#state, page.links);
  }

  progress(): { fetched: number; pending: number } {
    const { pages, pending } = this.#startedState();
    return { fetched: pages.size, pending: pending.size };
  }

  report(): Report {
    const { pages, isTruncated } = this.#startedState();
    return { pages, isTruncated };
  }

  /** After a crash, the key gets an empty actor, which must not look like a finished crawl. */
  #startedState(): CrawlState {
    if (this.#state === undefined) throw new Rejection("The crawl's state is lost. Has a node crashed?");
    return this.#state;
  }

  async #follow(state: CrawlState, links: readonly string[]): Promise<void> {
    const added: URL[] = [];
    for (const link of links) {
      const url = new URL(link);
      url.hash = "";
      if (!state.hosts.has(url.host) || state.pending.has(url.href) || state.pages.has(url.href)) continue;
      if (state.pages.size + state.pending.size >= PAGES_MAX || url.href.length > URL_LENGTH_MAX) {
        state.isTruncated = true;
        continue;
      }
      state.pending.add(url.href);
      added.push(url);
    }
    // A fetcher's handlers never wait, so these tells and those of the fetchers cannot deadlock on full mailboxes.
    for (const [host, urls] of Map.groupBy(added, (url) => url.host)) {
      const jobs = urls.map(({ href }) => ({ crawlId: this.#id, url: href }));
      await tell(this.#entities.at(Fetchers, host)).add({ jobs });
    }
  }
}
export const Crawls: Entity<MessagesOf<Crawl>> = entity<Crawl>("crawl");
