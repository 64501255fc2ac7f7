/**
 * A queue keeps its limit and finishes every job while two real nodes of a released commit are replaced: one is killed,
 * and the other closes. It is a part of `deno task test:slow rolling`, and runs itself in that commit.
 *
 * @module
 */

import { assertEquals, assertLess } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore, workflow } from "@cinema/cinema/durable";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { toLines } from "../support/to_lines.ts";
import { postgresJs } from "../postgres/clients.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const PROGRAM = "tests/rolling/old_slots.ts";
const [LIMIT, JOBS, IN_ORDER, JOB_MS] = [5, 500, 100, 250];
const Jobs = workflow<void, void>("job");

/** Its jobs append to the file `log` when they begin and end. */
async function open(id: string, { url, log }: { url: string; log: string }, seeds: string[]) {
  const stack = new AsyncDisposableStack();
  const system = stack.use(new ActorSystem());
  const store = stack.use(await PostgresStore.open(stack.use(postgresJs(url)).client));
  const node = stack.use(new ClusterNode(id, "127.0.0.1:0", { preset: "local" }));
  await node.join(seeds);
  const entities = stack.use(await Entities.open(system, { store, node }));
  entities.host(Jobs, async (_, { key, step, sleep }) => {
    const note = (what: string) =>
      step(what, () => Deno.writeTextFileSync(log, `${what} ${key} ${id}\n`, { append: true }));
    await note("begin");
    await sleep(JOB_MS);
    await note("end");
  }, { queue: { limit: LIMIT } });
  return Object.assign(stack, { entities, node });
}

/** Prints its address, and closes at the first line of its input. */
async function serve([id, url, log, ...seeds]: string[]): Promise<void> {
  await using opened = await open(id!, { url: url!, log: log! }, seeds);
  console.log(opened.node.addr);
  await toLines(Deno.stdin.readable)[Symbol.asyncIterator]().next();
}

async function check(commit: string): Promise<void> {
  await using release = await releaseOf(commit, PROGRAM);
  await using server = await PostgresServer.start();
  const [url, log, place] = [server.url, `${release.folder}/jobs.log`, { cwd: release.folder, program: PROGRAM }];
  await using killed = new ReleasedProcess(place, "old-1", url, log);
  await using closed = new ReleasedProcess(place, "old-2", url, log, await killed.read());
  await using first = await open("new-1", { url, log }, [await closed.read()]);
  const jobs = Array.from({ length: JOBS }, (_, n) => first.entities.at(Jobs, `${n}`));
  // Of jobs that start together, this node's own reach the queue first, and the old nodes would end before their turn.
  for (const job of jobs.slice(0, IN_ORDER)) await job.start();
  await Promise.all(jobs.slice(IN_ORDER).map((job) => job.start()));
  await delay(8_000);
  killed.signal("SIGKILL");
  await using _second = await open("new-2", { url, log }, [first.node.addr]);
  await delay(8_000);
  assertLess(0, (await first.entities.queue(Jobs, { timeout: 90_000 })).waiting);
  await closed.ask("close");
  for (const job of jobs) await job.result({ timeout: 90_000 });

  const [working, ended, nodes] = [new Set(), new Set(), new Set()];
  let most = 0;
  for (const [what, key, id] of (await Deno.readTextFile(log)).trim().split("\n").map((line) => line.split(" "))) {
    nodes.add(id);
    if (what === "begin") most = Math.max(most, working.add(key).size);
    else if (working.delete(key)) ended.add(key);
  }
  assertEquals({ most, ended: ended.size, nodes: nodes.size }, { most: LIMIT, ended: JOBS, nodes: 4 });
  console.log(`ok: a queue keeps its limit and finishes every job while nodes of ${commit} are replaced`);
}

if (Deno.args.length > 0) await serve(Deno.args);
else for (const commit of ["4003dae1", "e1e60b14"]) await check(commit);
Deno.exit();
