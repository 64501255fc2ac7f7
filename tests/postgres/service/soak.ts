/**
 * Runs `examples/service/` as two replicas on a PostgreSQL of their own, under 20 requests a second. About twice a
 * minute a node is killed or shut down, or both are killed. At the end each acknowledged transfer must have ended as it
 * should, and each wallet must have what the books of the clients say.
 *
 *     deno task soak service [minutes, 60] [seed]
 *
 * @module
 */

import { delay } from "@std/async";
import { SeededRandom } from "../../../src/testing/spi.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { Customers } from "./customers.ts";
import { ServiceNode } from "./node.ts";

const PAUSE_MS = 50;
/** So many more requests are sent just before a node ends, so that it has some in progress. */
const BURST = 40;

const [minutes = 60, seed = Date.now() % 1e6] = Deno.args.map(Number);
if (!(minutes > 0) || !Number.isInteger(seed)) throw new RangeError("Usage: deno task soak service [minutes] [seed]");
console.log(`${minutes} minutes, seed ${seed}`);
const random = new SeededRandom(seed);

await using server = await PostgresServer.start({ settings: ["fsync=on", "full_page_writes=on"] });
await using one = new ServiceNode("node-1");
await using two = new ServiceNode("node-2");
const nodes = [one, two];
const settings = { DATABASE_URL: server.url };
await Promise.all(nodes.map((node) => node.start(settings)));
const customers = new Customers(nodes.map(({ url }) => url), new SeededRandom(seed + 1));
await customers.open();

const problems: string[] = [];
const requests = new Set<Promise<unknown>>();
const faults = { "one killed": 0, "one shut down": 0, "both killed": 0 };
const began = performance.now();
const load = setInterval(request, PAUSE_MS);
try {
  while (performance.now() - began < minutes * 60_000) {
    await delay(5_000 + random.next() * 40_000);
    await disturb();
  }
} finally {
  clearInterval(load);
}
await Promise.all(requests);
// New processes answer the audit, so all that they know comes from the database.
await restart(nodes, "SIGKILL");
problems.push(...await customers.audit());
for (const node of nodes) await node.stop("SIGTERM");
report();

function request(): void {
  const made = customers.act().catch((error) => problems.push(`${error}`)).finally(() => requests.delete(made));
  requests.add(made);
}

async function disturb(): Promise<void> {
  const lot = random.next();
  const fault = lot < 0.7 ? "one killed" : lot < 0.9 ? "one shut down" : "both killed";
  const victims = fault === "both killed" ? nodes : [random.next() < 0.5 ? one : two];
  faults[fault]++;
  const minute = ((performance.now() - began) / 60_000).toFixed(1);
  console.log(`minute ${minute}: ${customers.waitsMs.length} acknowledged, ${problems.length} problems; ${fault}`);
  for (let n = 0; n < BURST; n++) request();
  await delay(random.next() * 100);
  await restart(victims, fault === "one shut down" ? "SIGTERM" : "SIGKILL");
}

async function restart(victims: readonly ServiceNode[], signal: "SIGKILL" | "SIGTERM"): Promise<void> {
  await Promise.all(victims.map(async (node) => {
    await node.stop(signal).catch((error) => problems.push(`${error}`));
    await delay(random.next() * 8_000);
    await node.start(settings);
  }));
}

function report(): void {
  const waits = customers.waitsMs.toSorted((a, b) => a - b);
  const [median, p99, longest] = [0.5, 0.99, 1].map((part) => Math.round(waits[Math.ceil(part * waits.length) - 1]!));
  console.log("Faults:", faults);
  for (const { id, logged } of nodes) console.log(`Logged by ${id}:`, Object.fromEntries(logged));
  console.log(`Acknowledged: ${customers.deposits} deposits, ${customers.transfers.size} transfers`);
  console.log(`Waits, with ${customers.repeats} repeats: median ${median} ms, p99 ${p99} ms, longest ${longest} ms`);
  for (const problem of problems.slice(0, 50)) console.log(problem);
  console.log(problems.length === 0 ? "Everything is accounted for" : `${problems.length} problems`);
  if (problems.length > 0) Deno.exitCode = 1;
}
