/**
 * Three processes on PostgreSQL work off queued trees of workflows while one after the other is killed, every second
 * time the one that has the queue. Each workflow must run once, and never more of them than the limits allow. It runs
 * with a `limit`, and then with a `concurrency`, under which each workflow is also retried and parked. Then
 * `deployments.ts` replaces replicas under both options. A count of 0 leaves its part out.
 *
 *     deno task soak queues [trees] [releases]
 *
 * @module
 */

import postgres from "postgres";
import { assertEquals, assertLessOrEqual } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore } from "@cinema/cinema/durable";
import { durableStoresOf } from "../../../src/entities/inspection/inspection.ts";
import { QUEUE_KIND } from "../../../src/workflow/queue/messages.ts";
import { shardOf } from "../../../src/keyed/shard_of.ts";
import { toLines } from "../../support/to_lines.ts";
import { soakDeployments } from "./deployments.ts";
import { CHILDREN, GROUP_LIMIT, SLOTS, Trees } from "./trees.ts";

const url = Deno.args.at(-1)!;
const [TREES = 5_000, RELEASES = 3] = Deno.args.slice(0, -1).map(Number);
const TENANTS = 8;
const KILLS = 8;
const LONGEST_MS = 2_700_000;
const RUN = ["run", "--quiet", "--no-check", "--allow-all", "--config", "tests/postgres/deno.json"];

const schema = `trees_${Date.now()}`;
const inSchema = new URL(url);
inSchema.searchParams.set("schema", schema);
const sql = postgres(url, { onnotice: () => {} });
const work = sql(`${schema}.work`);
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const deadline = setTimeout(() => fail(`The trees are not done after ${LONGEST_MS} ms`), LONGEST_MS);

/** The nodes end with this process. */
function fail(why: string): never {
  console.error(why);
  Deno.exit(1);
}

/** The most workflows that have worked at one time: in all, or for one tenant. */
async function mostAtOnce(byTenant: boolean): Promise<number> {
  const [row] = await sql`select max(working)::int as most from (
    select sum(change) over (partition by case when ${byTenant} then tenant end order by at, change) as working
    from ${work}, lateral (values (began, 1), (ended, -1)) as changes(at, change)) as sums`;
  return row!["most"];
}

const nodes = new Map<string, Deno.ChildProcess>();

async function kill(id: string): Promise<void> {
  const child = nodes.get(id)!;
  nodes.delete(id);
  child.kill("SIGKILL");
  await child.status;
}

async function soak(bound: keyof typeof SLOTS): Promise<void> {
  const slots = SLOTS[bound];
  await using system = new ActorSystem({ askTimeout: 60_000 });
  await using store = await PostgresStore.open(sql, { schema });
  await sql`create table ${work} (id text primary key, key text, tenant int, began timestamptz, ended timestamptz)`;
  await using node = new ClusterNode("client", "127.0.0.1:0");
  await node.join([]);
  await using entities = await Entities.open(system, { store, node });
  let started = 0;
  const startNode = async (): Promise<void> => {
    const id = `node-${++started}`;
    const args = [...RUN, "tests/postgres/trees/node.ts", url, schema, id, node.addr, bound];
    const child = new Deno.Command(Deno.execPath(), { args, stdin: "piped", stdout: "piped" }).spawn();
    nodes.set(id, child);
    child.status.then(({ code }) => nodes.has(id) && fail(`${id} has exited with ${code}`));
    for await (const line of toLines(child.stdout)) if (line === "ready") return;
  };
  const queueOwner = async (): Promise<string | undefined> => {
    const { owners } = (await durableStoresOf(system).shardOwners()).find(({ kind }) => kind === QUEUE_KIND)!;
    return owners[shardOf(Trees.name, owners.length)];
  };
  await Promise.all([startNode(), startNode(), startNode()]);
  await entities.queue(Trees);

  const begin = performance.now();
  let [next, done] = [0, 0];
  const persist = async <T>(call: () => Promise<T>): Promise<T> =>
    await call().catch(() => pause(200).then(() => persist(call)));
  const starting = Promise.all(Array.from({ length: 100 }, async () => {
    while (next < TREES) {
      const n = next++;
      await persist(() => entities.at(Trees, `${n}`).start({ tenant: n % TENANTS, isRoot: true }));
    }
  }));
  const total = TREES * (1 + CHILDREN);
  for (let kills = 0; done < total; await pause(200)) {
    done = (await sql`select count(ended)::int as done from ${work}`)[0]!["done"];
    if (done < total * (kills + 1) / (KILLS + 1) || kills === KILLS) continue;
    const owner = await queueOwner();
    const id = [...nodes.keys()].find((id) => (id === owner) === (kills % 2 === 0)) ?? [...nodes.keys()][0]!;
    console.log(`${done} of ${total} workflows: kill -9 ${id}${id === owner ? ", which has the queue" : ""}`);
    await kill(id);
    kills++;
    await startNode();
  }
  await starting;
  const sizes = await Promise.all(Array.from({ length: TREES }, (_, n) => entities.at(Trees, `${n}`).result()));
  assertEquals(new Set(sizes), new Set([1 + CHILDREN]));
  const [counts] = await sql`select count(*)::int as runs, count(distinct key)::int as keys from ${work}`;
  assertEquals({ ...counts }, { runs: total, keys: total });
  const [most, mostOfTenant] = [await mostAtOnce(false), await mostAtOnce(true)];
  assertLessOrEqual(most, slots);
  assertLessOrEqual(mostOfTenant, GROUP_LIMIT);
  while ((await entities.queue(Trees)).groups.length > 0) await pause(100);
  const { running, idle = 0, waiting } = await entities.queue(Trees);
  assertEquals({ running, idle, waiting }, { running: 0, idle: 0, waiting: 0 });
  console.log(
    `${TREES} trees in ${((performance.now() - begin) / 1_000).toFixed(0)} s: each of ${total} workflows ran once, ` +
      `at most ${most} at a time (${bound} ${slots}) and ${mostOfTenant} of a tenant (limit ${GROUP_LIMIT}); no slot is lost`,
  );
}

async function cleanUp(): Promise<void> {
  await Promise.all([...nodes.keys()].map(kill));
  await sql`drop schema if exists ${sql(schema)} cascade`;
}

try {
  for (const bound of ["limit", "concurrency"] as const) {
    if (TREES > 0) await soak(bound).finally(cleanUp);
    if (RELEASES > 0) await soakDeployments(inSchema.href, bound, RELEASES).finally(cleanUp);
  }
} finally {
  clearTimeout(deadline);
  await sql.end();
}
