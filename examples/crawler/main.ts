/**
 * Crawls four small sites in one process. `README.md` explains the crawler.
 *
 * Run it:
 *
 *     deno run --allow-net examples/crawler/main.ts
 *
 * It prints:
 *
 *     The crawl has ended with 32 pages.
 *     The sites served 32 pages. Fetched twice: 0. Never fetched: 0.
 *
 * @module
 */

import { Entities } from "@cinema/cinema/keyed";
import { crawl, hostCrawler } from "./crawler.ts";
import { fetchPage } from "./page.ts";
import { Sites } from "./sites.ts";

await using sites = new Sites({ count: 4, lastPage: 8 });
await using entities = await Entities.open();
hostCrawler(entities, fetchPage);

const { pages } = await crawl(entities, sites.startUrls);
console.log(`The crawl has ended with ${pages.size} pages.`);
console.log(sites.summary());
