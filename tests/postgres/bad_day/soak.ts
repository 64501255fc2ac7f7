/**
 * Three replicas on PostgreSQL, with small heaps, go through an outage of the service that their jobs call, a burst, a
 * bad deployment and its repair. No process may die, no step may be aborted, and every accepted job must be done once.
 *
 *     deno task soak bad-day [jobs = 30000]
 *
 * @module
 */

import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { Entities, workflow } from "@cinema/cinema/durable";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { HEAP_MB, Replica } from "./replica.ts";

const JOBS = Number(Deno.args[0] ?? 30_000);
if (!(JOBS >= 1)) throw new RangeError("Usage: deno task soak bad-day [jobs]");
const REPLICAS = 3;
const LONGEST_MS = 600_000;
/** How long the service takes to fail, and for each hundredth job. It fits the time that a replica has to close. */
const SLOW_MS = 2_000;
/** The pause of a deployment, in which shards move to the new replica. */
const SETTLE_MS = 10_000;
const BATCH = 100;

const replicas: Replica[] = [];
/** What became of the start of each job. Its index is its key. */
const outcomes: string[] = [];
const delivered: Map<string, number> = new Map();
const heard: Map<string, number> = new Map();
const failure: PromiseWithResolvers<never> = Promise.withResolvers();
let isDown = false;

await using database = await PostgresServer.start();
await using service = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
  const key = new URL(request.url).pathname.slice(1);
  await request.text();
  await delay(isDown || key.endsWith("00") ? SLOW_MS : 20);
  if (!isDown) count(delivered, key);
  return new Response(null, { status: isDown ? 503 : 204 });
});
using stack = new DisposableStack();

function count(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}

function say(text: string): void {
  console.log(`${(performance.now() / 1_000).toFixed(0).padStart(3)} s  ${text}`);
}

function hear(code: string, text: string): void {
  if (code === "died") failure.reject(new Error(text));
  if (!heard.has(code)) say(`  the first "${code}": ${text}`);
  count(heard, code);
}

async function addReplica(release: "good" | "bad"): Promise<void> {
  const replica = stack.use(new Replica([database.url, `http://127.0.0.1:${service.addr.port}`, release], hear));
  await replica.url;
  replicas.push(replica);
}

/** Gives each replica its part of some new jobs, all at once. */
async function offer(jobs: number): Promise<void> {
  await Promise.all(replicas.map(async (replica) => {
    const keys = Array.from({ length: Math.ceil(jobs / replicas.length) }, () => outcomes.push("unknown") - 1);
    (await replica.start(keys.map(String))).forEach((outcome, i) => outcomes[keys[i]!] = outcome);
  }));
}

/** Offers jobs no faster than they are accepted. */
async function offerSteadily(jobs: number): Promise<void> {
  for (let left = jobs; left > 0; left -= BATCH) await Promise.all([offer(Math.min(left, BATCH)), delay(200)]);
}

/** Replaces one replica after the other, while a few jobs arrive. */
async function deploy(release: "good" | "bad"): Promise<void> {
  for (let i = 0; i < REPLICAS; i++) {
    await addReplica(release);
    for (const end = performance.now() + SETTLE_MS; performance.now() < end; await delay(500)) await offer(4);
    const [old, before] = [replicas.shift()!, performance.now()];
    await Promise.all([
      old.close().then(() => report(`closed in ${Math.round(performance.now() - before)} ms`)),
      offer(BATCH),
    ]);
  }
}

/** From the metrics of all replicas: their workflows, and the longest recent delay of an event loop. */
async function figures(): Promise<Record<"unfinished" | "backlog" | "parked" | "held" | "s of lag", number>> {
  const lines = (await Promise.all(replicas.map((replica) => replica.metrics()))).join("").split("\n");
  const values = (name: string): number[] =>
    lines.filter((line) => line.startsWith(`cinema_${name}`)).map((line) => Number(line.split(" ")[1]));
  const sum = (name: string): number => values(`${name}_workflows`).reduce((a, b) => a + b, 0);
  const workflows = {
    unfinished: sum("unfinished"),
    backlog: sum("backlog"),
    parked: sum("parked"),
    held: sum("held"),
  };
  return { ...workflows, "s of lag": Math.max(...values("event_loop_lag")) };
}

async function report(what: string): Promise<void> {
  const counts = Object.entries(await figures()).map(([name, n]) => `${n} ${name}`);
  say(`${what}: ${delivered.size} delivered, ${counts.join(", ")}`);
}

function keysOf(outcome: string): string[] {
  return outcomes.flatMap((one, key) => one === outcome ? [`${key}`] : []);
}

async function liveTheDay(): Promise<void> {
  for (let i = 0; i < REPLICAS; i++) await addReplica("good");
  await offerSteadily(0.1 * JOBS);
  await report("the service goes down");
  isDown = true;
  await offerSteadily(0.6 * JOBS);
  await report("a burst arrives");
  await offer(0.3 * JOBS);
  await report("a bug is deployed");
  await deploy("bad");
  isDown = false;
  for (let now; (now = await figures()).held < now.unfinished || now.held === 0;) await delay(1_000);
  await report("the service is back, and the repair is deployed");
  await deploy("good");
  while ((await figures()).unfinished > 0 || keysOf("accepted").some((key) => !delivered.has(key))) await delay(1_000);
  await report("drained");
  await Promise.all(replicas.map((replica) => replica.close()));
}

async function check(): Promise<void> {
  await using entities = await Entities.open(database.url, { listen: "127.0.0.1:0" });
  const done = new Set(await Array.fromAsync(entities.list(workflow("job"), { status: "done" }), ({ key }) => key));
  const [accepted, refused] = [keysOf("accepted"), keysOf("not-delivered")];
  say(`${outcomes.length} jobs: ${accepted.length} accepted, ${refused.length} refused, ${done.size} done`);
  assertEquals({
    lost: accepted.filter((key) => !done.has(key)).length,
    ranThoughRefused: refused.filter((key) => delivered.has(key)).length,
    repeated: [...delivered.values()].filter((times) => times > 1).length,
    aborted: heard.get("aborted") ?? 0,
  }, { lost: 0, ranThoughRefused: 0, repeated: 0, aborted: 0 });
  say(`No replica died with a heap of ${HEAP_MB} MB, and no step was aborted or delivered twice.`);
}

stack.adopt(setTimeout(() => failure.reject(new Error(`Not done after ${LONGEST_MS} ms`)), LONGEST_MS), clearTimeout);
await Promise.race([liveTheDay().then(check), failure.promise]);
