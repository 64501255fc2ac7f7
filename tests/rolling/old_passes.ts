/**
 * Quick jobs, which today's nodes admit ahead, keep their `concurrency` and all run while real nodes of 27903867 are
 * replaced by today's, and the other way round. So does a pause with an end, and so does a `limit` beside nodes of
 * fc9c13c0. It is a part of `deno task test:slow rolling`, and runs itself in those commits.
 *
 * @module
 */

import { assertEquals, assertLess } from "@std/assert";
import { delay } from "@std/async";
import { Entities, workflow } from "@cinema/cinema/durable";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { toLines } from "../support/to_lines.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

/** The option of the queue that bounds its jobs. */
type Bound = "concurrency" | "limit";

const PROGRAM = "tests/rolling/old_passes.ts";
const [CONCURRENCY, BATCH, JOB_MS] = [5, 1_500, 10];
const Jobs = workflow<void, void>("job");

/** A replica whose jobs append to the file `log`. Each line of its input is a request. */
async function serve([id, url, log, bound]: string[]): Promise<void> {
  const entities = await Entities.open(url!, { listen: "127.0.0.1" });
  const note = (line: string) => Deno.writeTextFileSync(log!, `${line} ${id}\n`, { append: true });
  entities.host(Jobs, (_, { key, step }) =>
    step("work", async () => {
      note(`begin ${key}`);
      await delay(JOB_MS);
      note(`end ${key}`);
    }), { queue: { [bound!]: CONCURRENCY } });
  console.log("ready");
  for await (const line of toLines(Deno.stdin.readable)) {
    if (line === "close") await entities.close({ timeout: 5_000 });
    else if (line === "pause") await entities.pauseQueue(Jobs, { until: Date.now() + 2_000 });
    else if (line !== "look") {
      for (let n = 0; n < BATCH; n += 100) {
        await Promise.all(Array.from({ length: 100 }, (_, m) => entities.at(Jobs, `${line}-${n + m}`).start()));
      }
    }
    console.log(line === "look" ? (await entities.queue(Jobs, { timeout: 60_000 })).groups.length : "done");
  }
}

/** The replicas of one story, and what their jobs have done. */
class Cluster implements AsyncDisposable {
  readonly #stack = new AsyncDisposableStack();
  readonly #ids = new Map<ReleasedProcess, string>();
  readonly #url: string;
  readonly #log: string;
  readonly #bound: Bound;

  constructor(url: string, log: string, bound: Bound) {
    this.#bound = bound;
    this.#url = url;
    Deno.writeTextFileSync(this.#log = log, "");
  }

  async start(cwd: string): Promise<ReleasedProcess> {
    const id = crypto.randomUUID();
    const node = this.#stack.use(new ReleasedProcess({ cwd, program: PROGRAM }, id, this.#url, this.#log, this.#bound));
    this.#ids.set(node, id);
    await node.read();
    return node;
  }

  async kill(node: ReleasedProcess): Promise<void> {
    node.signal("SIGKILL");
    await node.status;
    await Deno.writeTextFile(this.#log, `dead - ${this.#ids.get(node)}\n`, { append: true });
  }

  /** Waits until so many jobs have run, and returns the most that ran at once. */
  async until(count: number): Promise<number> {
    for (const end = Date.now() + 120_000;; await delay(50)) {
      assertLess(Date.now(), end, `${count} jobs have not run`);
      const [working, ended] = [new Set<string>(), new Set<string>()];
      let most = 0;
      for (const [what, key, id] of (await Deno.readTextFile(this.#log)).split("\n").map((line) => line.split(" "))) {
        if (what === "begin") most = Math.max(most, working.add(`${id} ${key}`).size);
        if (what === "end" && working.delete(`${id} ${key}`)) ended.add(key!);
        if (what === "dead") working.forEach((attempt) => attempt.startsWith(id!) && working.delete(attempt));
      }
      if (ended.size >= count) return most;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }
}

/** One node closes, and the other is killed. Jobs are added before that, and while the nodes are mixed. */
async function replace(cluster: Cluster, from: string, to: string): Promise<ReleasedProcess> {
  const [closed, killed] = await Promise.all([cluster.start(from), cluster.start(from)]);
  await closed.ask("first");
  await cluster.until(0.3 * BATCH);
  const last = await cluster.start(to);
  await cluster.until(0.8 * BATCH);
  await Promise.all([last.ask("second"), closed.ask("close")]);
  await cluster.start(to);
  await cluster.until(1.5 * BATCH);
  await cluster.kill(killed);
  return last;
}

/** Two nodes die at once with jobs ahead, in a pause with an end or without, and one of the other release follows. */
async function rollBack(cluster: Cluster, from: string, to: string, pauses: boolean): Promise<ReleasedProcess> {
  const nodes = await Promise.all([cluster.start(from), cluster.start(from)]);
  await Promise.all([nodes[0].ask("first"), nodes[1].ask("second")]);
  await cluster.until(1.5 * BATCH);
  if (pauses) await nodes[0].ask("pause");
  await Promise.all(nodes.map((node) => cluster.kill(node)));
  return await cluster.start(to);
}

async function check(commit: string, bound: Bound): Promise<void> {
  await using release = await releaseOf(commit, PROGRAM);
  const [old, today] = [release.folder, Deno.cwd()];
  const stories: Record<string, (cluster: Cluster) => Promise<ReleasedProcess>> = {
    "an upgrade": (cluster) => replace(cluster, old, today),
    "a downgrade": (cluster) => replace(cluster, today, old),
    "a rollback after a crash": (cluster) => rollBack(cluster, today, old, false),
    "a rollback during a pause": (cluster) => rollBack(cluster, today, old, true),
  };
  for (const [name, story] of Object.entries(stories)) {
    await using server = await PostgresServer.start();
    await using cluster = new Cluster(server.url, `${release.folder}/jobs.log`, bound);
    const last = await story(cluster);
    assertEquals(await cluster.until(2 * BATCH), CONCURRENCY);
    for (let tries = 0; await last.ask("look") !== "0"; await delay(100)) assertLess(++tries, 600, "A slot is lost");
    console.log(`ok: quick jobs keep their ${bound} and all run through ${name}, with ${commit}`);
  }
}

if (Deno.args.length > 0) await serve(Deno.args);
else {
  await check("27903867", "concurrency");
  await check("fc9c13c0", "limit");
}
Deno.exit();
