/**
 * Three replicas on PostgreSQL, with small heaps, go through an outage of the service that their jobs call, a burst, a
 * bad deployment and its repair. Before that, the database is out of reach for 30 s, restarts, and stops for 30 s; and
 * again afterwards, behind PgBouncer. No process may die, no step may be aborted, and every accepted job must be done
 * once.
 *
 * Only a new start of the database may repeat steps; with `LISTEN=false`, so may the time in which it is out of reach.
 *
 *     deno task soak bad-day [jobs = 30000]
 *
 * @module
 */

import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { Entities, workflow } from "@cinema/cinema/durable";
import { Relay } from "../../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { behindPgBouncer, hasPgBouncer } from "../pgbouncer.ts";
import { HEAP_MB, Replica } from "./replica.ts";

const JOBS = Number(Deno.args[0] ?? 30_000);
if (!(JOBS >= 1)) throw new RangeError("Usage: deno task soak bad-day [jobs]");
const REPLICAS = 3;
const LONGEST_MS = 900_000;
/** How long the service takes to fail, and for each hundredth job. It fits the time that a replica has to close. */
const SLOW_MS = 2_000;
/** The pause of a deployment, in which shards move to the new replica. */
const SETTLE_MS = 10_000;
const BATCH = 100;
/** Three times the lease. */
const STOP_MS = 30_000;
const HAS_PORTS = Deno.env.get("LISTEN") !== "false";

const replicas: Replica[] = [];
/** What became of the start of each job. Its index is its key. */
const outcomes: string[] = [];
const delivered: Map<string, number> = new Map();
const heard: Map<string, number> = new Map();
const failure: PromiseWithResolvers<never> = Promise.withResolvers();
/** The keys of the jobs that may run twice. */
const mayRepeat: Set<string> = new Set();
let mayNewJobsRepeat = false;
let isDown = false;
/** Each tenth job runs until this resolves. */
let databaseBack: Promise<void> | undefined;

await using database = await PostgresServer.start();
await using network = new Relay(database.url);
await using service = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
  const key = new URL(request.url).pathname.slice(1);
  await request.text();
  if (key.endsWith("0")) await databaseBack;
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
  if (code === "aborted" && mayRepeat.has(text.split(" ")[0]!)) return;
  if (!heard.has(code)) say(`  the first "${code}": ${text}`);
  count(heard, code);
}

async function addReplica(release: "good" | "bad", url = network.url): Promise<void> {
  const replica = stack.use(new Replica([url, `http://127.0.0.1:${service.addr.port}`, release], hear));
  await replica.url;
  replicas.push(replica);
}

/** Gives each replica its part of some new jobs, all at once. */
async function offer(jobs: number): Promise<void> {
  await Promise.all(replicas.map(async (replica) => {
    const keys = Array.from({ length: Math.ceil(jobs / replicas.length) }, () => outcomes.push("unknown") - 1);
    if (mayNewJobsRepeat) keys.forEach((key) => mayRepeat.add(`${key}`));
    (await replica.start(keys.map(String))).forEach((outcome, i) => outcomes[keys[i]!] = outcome);
  }));
}

/** Offers jobs no faster than they are accepted. */
async function offerSteadily(jobs: number): Promise<void> {
  for (let left = jobs; left > 0; left -= BATCH) await Promise.all([offer(Math.min(left, BATCH)), delay(200)]);
}

/** Replaces one replica after the other, while a few jobs arrive. */
async function deploy(release: "good" | "bad", url?: string): Promise<void> {
  for (let i = 0; i < REPLICAS; i++) {
    await addReplica(release, url);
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

async function drain(): Promise<void> {
  while ((await figures()).unfinished > 0 || keysOf("accepted").some((key) => !delivered.has(key))) await delay(1_000);
  // The metrics leave out the shards that nobody has taken again after an outage.
  while (await database.value("select exists (select from cinema.run where ended_at is null)")) await delay(1_000);
  await report("drained");
}

/** Takes the database away in three ways, each time amid long steps, short ones and new jobs. */
async function interruptDatabase(): Promise<void> {
  const stopFor = (ms: number) => database.stop().then(() => delay(ms)).then(() => database.run());
  const interruptions = [
    { what: "is out of reach", repeatsSteps: !HAS_PORTS, happen: () => network.cut(() => delay(STOP_MS)) },
    { what: "restarts", repeatsSteps: true, happen: () => stopFor(0) },
    { what: "stops", repeatsSteps: true, happen: () => stopFor(STOP_MS) },
  ];
  for (const { what, repeatsSteps, happen } of interruptions) {
    mayNewJobsRepeat = repeatsSteps;
    const back = Promise.withResolvers<void>();
    databaseBack = back.promise;
    await offerSteadily(3 * BATCH);
    await report(`the database ${what}`);
    await offer(BATCH);
    await Promise.all([offerSteadily(2 * BATCH), happen()]);
    await delay(SETTLE_MS);
    databaseBack = undefined;
    back.resolve();
    await drain();
  }
  mayNewJobsRepeat = false;
}

/** The repaired replicas connect to `laterUrl`. */
async function liveTheDay(laterUrl: string): Promise<void> {
  for (let i = 0; i < REPLICAS; i++) await addReplica("good");
  await interruptDatabase();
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
  await deploy("good", laterUrl);
  await drain();
  await interruptDatabase();
  await Promise.all(replicas.map((replica) => replica.close()));
}

async function check(): Promise<void> {
  await using entities = await Entities.open(database.url, { listen: "127.0.0.1:0" });
  const done = new Set(await Array.fromAsync(entities.list(workflow("job"), { status: "done" }), ({ key }) => key));
  const [accepted, refused] = [keysOf("accepted"), keysOf("not-delivered")];
  say(`${outcomes.length} jobs: ${accepted.length} accepted, ${refused.length} refused, ${done.size} done`);
  assertEquals(
    {
      lost: accepted.filter((key) => !done.has(key)).length,
      ranThoughRefused: refused.filter((key) => delivered.has(key)).length,
      repeated: [...delivered].filter(([key, times]) => times > 1 && !mayRepeat.has(key)).length,
      aborted: heard.get("aborted") ?? 0,
    },
    { lost: 0, ranThoughRefused: 0, repeated: 0, aborted: 0 },
  );
  say(`No replica died with a heap of ${HEAP_MB} MB, and no step was aborted or delivered twice without need.`);
}

stack.adopt(setTimeout(() => failure.reject(new Error(`Not done after ${LONGEST_MS} ms`)), LONGEST_MS), clearTimeout);
const soak = (url: string) => Promise.race([liveTheDay(url).then(check), failure.promise]);
if (!hasPgBouncer) say("PgBouncer is not installed, so all replicas connect directly");
await (hasPgBouncer ? behindPgBouncer(network.url, soak) : soak(network.url));
