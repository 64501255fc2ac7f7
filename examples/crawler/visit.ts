/**
 * The visit to one page: an actor that sends the request, reports what it found, and ends.
 *
 * If something goes wrong, it throws, and its strategy restarts it after a delay. A restarted visit queues at the
 * throttle again, so retries count towards the rate limit.
 * @module
 */

import { Actor, type ActorRef, type Context, type Message } from "@cinema/cinema";
import type { Turn } from "./throttle.ts";

/** Sent once by a visit: the page has answered, possibly with an error that is not worth a retry. */
export interface Visited extends Message {
  type: "visited";
  url: URL;
  status: number;
  links: readonly URL[];
  retries: number;
}

export interface VisitOptions {
  readonly url: URL;
  readonly timeoutMs: number;
  readonly throttle: ActorRef<Turn>;
  readonly crawler: ActorRef<Visited>;
}

export class Visit extends Actor {
  readonly #options: VisitOptions;

  constructor(options: VisitOptions) {
    super();
    this.#options = options;
  }

  override async started(ctx: Context<never>): Promise<void> {
    const { url, timeoutMs, throttle, crawler } = this.#options;
    await throttle.send({ type: "turn" }, { signal: ctx.signal, timeout: Infinity });
    // The request is aborted if the page is too slow, or when this actor is stopped.
    const signal = AbortSignal.any([AbortSignal.timeout(timeoutMs), ctx.signal]);
    const response = await fetch(url, { signal });
    const html = await response.text();
    if (response.status >= 500) throw new Error(`answered ${response.status}`);
    // Waits while the crawler's mailbox is full. The crawler never waits for a visit, so this cannot deadlock.
    const { status } = response;
    await crawler.doSend({ type: "visited", url, status, links: linksIn(html, url), retries: ctx.restarts });
    ctx.stop();
  }
}

function linksIn(html: string, page: URL): URL[] {
  const links = html.matchAll(/href="([^"#]+)/g).map(([, href = ""]) => new URL(href, page));
  return links.filter(({ origin }) => origin === page.origin).toArray();
}
