/**
 * Sites on loopback for the demos to crawl. Each has its own port, and so is a host of its own. They count the
 * requests, to check the crawler.
 *
 * @module
 */

import { delay } from "@std/async";

export class Sites implements AsyncDisposable {
  /** No page links to a page with a higher number. */
  lastPage: number;
  readonly #servers: Deno.HttpServer<Deno.NetAddr>[];
  readonly #linked = new Set<string>();
  readonly #requests: string[] = [];

  constructor({ count, lastPage }: { count: number; lastPage: number }) {
    this.lastPage = lastPage;
    const options = { hostname: "127.0.0.1", port: 0, onListen(): void {} };
    this.#servers = Array.from(
      { length: count },
      (_, site) => Deno.serve(options, ({ url }) => this.#serve(site, url)),
    );
  }

  get startUrls(): string[] {
    return this.#servers.map((_, site) => this.#url(site, 1));
  }

  summary(): string {
    const requested = new Set(this.#requests);
    const repeated = this.#requests.length - requested.size;
    const missed = this.#linked.difference(requested).size;
    return `The sites served ${requested.size} pages. Fetched twice: ${repeated}. Never fetched: ${missed}.`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.shutdown()));
  }

  #url(site: number, page: number): string {
    return `http://127.0.0.1:${this.#servers[site % this.#servers.length]!.addr.port}/${page}`;
  }

  /** A page links to the first page, to the three next ones, and to the same page of the next site. */
  async #serve(site: number, url: string): Promise<Response> {
    this.#requests.push(url);
    await delay(50); // so that a stop meets open requests
    const page = Number(new URL(url).pathname.slice(1));
    const pages = [1, page + 1, page + 2, page + 3].filter((next) => next <= this.lastPage);
    const links = [...pages.map((next) => this.#url(site, next)), this.#url(site + 1, page)];
    for (const link of links) this.#linked.add(link);
    const html = links.map((link) => `<a href="${link}">${link}</a>`).join("\n");
    return new Response(html, { headers: { "content-type": "text/html" } });
  }
}
