/**
 * Crawls twelve sites on three processes, and replaces each process meanwhile. It stops a process with SIGTERM, which
 * Windows does not have.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities } from "@cinema/cinema/keyed";
import { delay } from "@std/async";
import { kill } from "../support/kill.ts";
import { toLines } from "../support/to_lines.ts";
import { crawl } from "./crawler.ts";
import { Fetchers } from "./fetcher.ts";
import { Sites } from "./sites.ts";

// The sites are endless until the deployment is over, so that the crawl outlasts it.
await using sites = new Sites({ count: 12, lastPage: Infinity });

// This process is the workers' seed, and starts the crawl. It hosts no actors.
await using system = new ActorSystem();
await using node = new ClusterNode("demo", "127.0.0.1:0");
await node.join([]);
await using entities = await Entities.open(system, { node });

await using cleanUp = new AsyncDisposableStack();
const workers = new Map<string, Deno.ChildProcess>();

async function start(id: string): Promise<void> {
  const args = ["run", "--quiet", "--allow-net", import.meta.resolve("./worker.ts"), id, node.addr];
  const child = new Deno.Command(Deno.execPath(), { args, stdout: "piped" }).spawn();
  cleanUp.defer(async () => {
    await kill(child);
  });
  const { value: line } = await toLines(child.stdout).getReader().read();
  if (line !== `${id} is ready`) throw new Error(`${id} did not start`);
  workers.set(id, child);
}

async function stop(id: string): Promise<void> {
  const child = workers.get(id)!;
  workers.delete(id);
  child.kill("SIGTERM");
  await child.status;
}

async function showFetchers(): Promise<void> {
  await delay(1_000); // the shards move to the newest worker
  const fetchers = await Array.fromAsync(entities.running(Fetchers));
  const counts = workers.keys().map((id) => `${fetchers.filter(({ node }) => node === id).length} on ${id}`);
  console.log(`  Fetchers: ${counts.toArray().join(", ")}`);
}

async function deploy(): Promise<void> {
  await showFetchers();
  for (const n of [1, 2, 3]) {
    console.log(`new-${n} replaces old-${n}`);
    await stop(`old-${n}`);
    await start(`new-${n}`);
    await showFetchers();
  }
  sites.lastPage = 0;
}

for (const n of [1, 2, 3]) await start(`old-${n}`);
console.log("Three workers start to crawl");
const [{ pages }] = await Promise.all([crawl(entities, sites.startUrls), deploy()]);
console.log(`The crawl has ended with ${pages.size} pages.`);
console.log(sites.summary());
await Promise.all(workers.keys().toArray().map(stop));
