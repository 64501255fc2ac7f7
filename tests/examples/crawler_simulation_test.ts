import { assert, assertEquals, assertRejects } from "@std/assert";
import { ClusterNode } from "../../cluster/mod.ts";
import { Crawls, PAGES_MAX } from "../../examples/crawler/crawl.ts";
import { crawl, hostCrawler, STOP_TIMEOUT_MS } from "../../examples/crawler/crawler.ts";
import { Fetchers, PAUSE_MS } from "../../examples/crawler/fetcher.ts";
import { FETCH_TIMEOUT_MS, type FetchPage } from "../../examples/crawler/page.ts";
import { ActorSystem, type Clock } from "../../mod.ts";
import { Entities } from "../../src/entities/keyed/mod.ts";
import { type SimulatedProcess, Simulation } from "../../src/testing/mod.ts";
import { isLong } from "../support/long.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";
import { forSeeds, Seeded } from "../support/seeded.ts";

const HOSTS = ["a", "b", "c", "d", "e", "f"];
const PAGES = 40;
const LIMIT_MS = 300_000;
const urlOf = (host: string, page: number) => `http://${host}.example/${page}`;
const ALL_URLS = HOSTS.flatMap((host) => Array.from({ length: PAGES }, (_, page) => urlOf(host, page))).sort();
const START_URLS = HOSTS.map((host) => urlOf(host, 0));

/** Three workers and a caller. Each site's first page links to all others, so the fetchers have long queues. */
async function startCluster(random: Seeded) {
  const sim = new Simulation({ seed: random.below(1e9), delayMs: [0.2, random.pick([1, 20])] });
  const requests: string[] = [];
  const tooEarly: string[] = [];
  const nextAllowedAt = new Map<string, number>();
  const sites = { areSlow: true };
  const workers = new Map<string, () => Promise<void>>();

  const fetchPageOn = (clock: Clock): FetchPage => async (url, signal) => {
    const { host, pathname } = new URL(url);
    requests.push(url);
    if (clock.now() < (nextAllowedAt.get(host) ?? 0)) tooEarly.push(url);
    const ms = sites.areSlow ? random.pick([0, 30, 300, FETCH_TIMEOUT_MS]) : 0;
    nextAllowedAt.set(host, clock.now() + ms + PAUSE_MS - 1);
    await new Promise<void>((resolve, reject) => {
      clock.schedule(ms, resolve);
      signal.addEventListener("abort", () => reject(signal.reason));
    });
    // Half of the pages are found late, each through one link from another host.
    const page = Number(pathname.slice(1));
    const nextHost = HOSTS[(HOSTS.indexOf(host[0]!) + 1) % HOSTS.length]!;
    const own = page === 0 ? Array.from({ length: PAGES / 2 }, (_, next) => urlOf(host[0]!, next)) : [];
    return { status: 200, links: [...own, urlOf(nextHost, (page + PAGES / 2) % PAGES)] };
  };

  async function join(process: SimulatedProcess) {
    const system = new ActorSystem(process);
    const node = new ClusterNode(process.host, process.addr, process);
    await node.join(["caller:7000"]);
    return { system, node, entities: await Entities.open(system, { node }) };
  }

  const start = (id: string) =>
    sim.start(id, async (process) => {
      const { system, node, entities } = await join(process);
      hostCrawler(entities, fetchPageOn(process.clock));
      workers.set(id, () => system.shutdown({ timeout: STOP_TIMEOUT_MS }).then(() => node.leave()));
    });

  async function stop(id: string) {
    await sim.run(workers.get(id)!());
    sim.crash(id); // the process exits
  }

  const { entities } = await sim.start("caller", join);
  for (const n of [1, 2, 3]) await start(`old-${n}`);
  await sim.advance(1_000);
  return { sim, entities, start, stop, sites, requests, tooEarly };
}

test("crawler/: a rolling deployment fetches each page once, and keeps the pause between requests", () =>
  forSeeds(isLong ? 40 : 3, async (random) => {
    using log = recordLog();
    const { sim, entities, start, stop, sites, requests, tooEarly } = await startCluster(random);
    const crawled = crawl(entities, START_URLS, "crawl");
    const startsFirst = random.below(2) === 0;
    for (const n of [1, 2, 3]) {
      await sim.advance(random.below(2_000));
      if (startsFirst) await start(`new-${n}`);
      await stop(`old-${n}`);
      if (!startsFirst) await start(`new-${n}`);
    }
    assert(requests.length < ALL_URLS.length, "The crawl must outlast the deployment");
    sites.areSlow = false;
    const { pages, isTruncated } = await sim.run(crawled);
    assertEquals(
      { requested: requests.toSorted(), reported: [...pages.keys()].sort(), isTruncated, tooEarly, log: log.records },
      { requested: ALL_URLS, reported: ALL_URLS, isTruncated: false, tooEarly: [], log: [] },
    );
    assertEquals(new Set(pages.values()), new Set([200]));
  }));

test("crawler/: crawl() rejects if a crash loses the crawl's state, or a fetcher's queue", async () => {
  using _log = recordLog();
  for (const message of ["state is lost", "has stalled"]) {
    const { sim, entities, sites } = await startCluster(new Seeded(1));
    const rejected = assertRejects(() => crawl(entities, START_URLS, "crawl"), Error, message);
    await sim.advance(6_100);
    const { node: ofCrawl } = (await sim.run(entities.locate(Crawls, "crawl")))!;
    const fetchers = await sim.run(Array.fromAsync(entities.running(Fetchers)));
    sim.crash(message === "state is lost" ? ofCrawl! : fetchers.find(({ node }) => node !== ofCrawl)!.node!);
    sites.areSlow = false;
    await sim.run(rejected, LIMIT_MS);
  }
});

test("crawler/: all workers can stop during a crawl, and crawl() then rejects", async () => {
  using _log = recordLog();
  const { sim, entities, stop } = await startCluster(new Seeded(1));
  const rejected = assertRejects(() => crawl(entities, START_URLS, "crawl"));
  await sim.advance(2_000);
  for (const n of [1, 2, 3]) await stop(`old-${n}`);
  await sim.run(rejected);
});

test("crawler/: the crawl of an endless site ends, and is reported as truncated", async () => {
  const sim = new Simulation();
  let found = 0;
  const entities = await sim.start("one", (process) => Entities.open(new ActorSystem(process)));
  hostCrawler(entities, () => Promise.resolve({ status: 200, links: HOSTS.map((host) => urlOf(host, ++found)) }));
  const { pages, isTruncated } = await sim.run(crawl(entities, START_URLS), LIMIT_MS);
  assertEquals({ pages: pages.size, isTruncated }, { pages: PAGES_MAX, isTruncated: true });
});
