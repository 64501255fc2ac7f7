/**
 * The fetcher of a web host, such as `example.com`. That name is its key, so the whole cluster has one queue for the
 * host, and sends it one request at a time.
 *
 * @module
 */

import { type ContextOf, type MessagesOf, MethodActor, tell } from "@cinema/cinema";
import { type Entities, type Entity, entity } from "@cinema/cinema/keyed";
import { Crawls } from "./crawl.ts";
import type { FetchPage, Page } from "./page.ts";

/** The pause between a host's response and the next request to it. */
export const PAUSE_MS = 100;

export interface Job {
  readonly crawlId: string;
  readonly url: string;
}

export class Fetcher extends MethodActor {
  static handover = (fetcher: Fetcher): Job[] => fetcher.#queue;
  readonly #entities: Entities;
  readonly #fetchPage: FetchPage;
  readonly #queue: Job[];
  #isLooping = false;

  constructor(entities: Entities, fetchPage: FetchPage, queue: Job[] = []) {
    super();
    this.#entities = entities;
    this.#fetchPage = fetchPage;
    this.#queue = queue;
  }

  /** Continues with the queue that the previous node has handed over. */
  override started(ctx: ContextOf<Fetcher>): void {
    this.#startLoop(ctx);
  }

  add({ jobs }: { jobs: Job[] }, ctx: ContextOf<Fetcher>): void {
    this.#queue.push(...jobs);
    this.#startLoop(ctx);
  }

  loopEnded(_: object, ctx: ContextOf<Fetcher>): void {
    this.#isLooping = false;
    this.#startLoop(ctx); // jobs may have arrived since the loop's last check
  }

  /** The loop is a pipe, so the actor accepts jobs while it runs, and a stop or a move waits for it. */
  #startLoop(ctx: ContextOf<Fetcher>): void {
    if (this.#isLooping || !this.#shouldFetch(ctx)) return;
    this.#isLooping = true;
    ctx.pipeToSelf(this.#loop(ctx), () => ({ type: "loopEnded" }));
  }

  /** `ctx.stopping` aborts as soon as a stop or a move begins, which ends the loop between two pages. */
  #shouldFetch(ctx: ContextOf<Fetcher>): boolean {
    return this.#queue.length > 0 && !ctx.stopping.aborted;
  }

  async #loop(ctx: ContextOf<Fetcher>): Promise<void> {
    while (this.#shouldFetch(ctx)) {
      const { crawlId, url } = this.#queue[0]!;
      // The request gets `ctx.signal`. With `ctx.stopping`, a move would cancel it, and the next node would repeat it.
      const page = await this.#fetchPage(url, ctx.signal).catch((error): Page => ({ status: `${error}`, links: [] }));
      if (ctx.signal.aborted) return; // the stop has run out of time, so the job stays in the queue
      await tell(this.#entities.at(Crawls, crawlId)).fetched({ url, page });
      this.#queue.shift();
      await ctx.sleep(PAUSE_MS);
    }
  }
}
export const Fetchers: Entity<MessagesOf<Fetcher>> = entity<Fetcher>("fetcher");
