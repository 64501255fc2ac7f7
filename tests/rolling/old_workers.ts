/**
 * Workers of 112a8697 are replaced by today's, and then the other way round, under long and quick jobs. The old ones
 * know neither loans nor postponed jobs, and rank the same version lower. Each step must still run once, and no slot be
 * lost. It is a part of `deno task test:slow rolling`, and runs itself in that commit.
 *
 * @module
 */

import { assertEquals, assertLess } from "@std/assert";
import { delay } from "@std/async";
import { Entities, workflow } from "@cinema/cinema/durable";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { toLines } from "../support/to_lines.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const [COMMIT, PROGRAM] = ["112a8697", "tests/rolling/old_workers.ts"];
const [BATCH, QUICK_MS, LONG_MS] = [120, 150, 3_000];
const Jobs = workflow<number, void>("job");

/** A worker whose steps append to the file `log`. It closes at the first line of its input. */
async function serve([url, log]: string[]): Promise<void> {
  const entities = await Entities.open(url!, { listen: "127.0.0.1" });
  entities.host(Jobs, async (ms, { key, step }) => {
    for (const name of ["fetch", "store"]) {
      await step(name, () => Deno.writeTextFile(log!, `${name} ${key}\n`, { append: true }).then(() => delay(ms)));
    }
  }, { strict: true, version: "20270105", maxSteps: 3, queue: { concurrency: 8, limit: 10 } });
  console.log("ready");
  await toLines(Deno.stdin.readable)[Symbol.asyncIterator]().next();
  await entities.close({ timeout: 60_000 });
}

async function check(): Promise<void> {
  await using release = await releaseOf(COMMIT, PROGRAM);
  await using server = await PostgresServer.start();
  await using stack = new AsyncDisposableStack();
  const [old, today, log] = [release.folder, Deno.cwd(), `${release.folder}/steps.log`];
  const start = async (cwd: string) => {
    const worker = stack.use(new ReleasedProcess({ cwd, program: PROGRAM }, server.url, log));
    assertEquals(await worker.read(), "ready");
    return worker;
  };
  const workers = [await start(old), await start(old)];
  await using entities = await Entities.open(server.url, { listen: "127.0.0.1" });
  let count = 0;
  for (const cwd of [today, today, old, old]) {
    workers.push(await start(cwd));
    for (let n = 0; n < BATCH; n++) await entities.at(Jobs, `${count++}`).start(n % 20 === 0 ? LONG_MS : QUICK_MS);
    await delay(LONG_MS);
    await workers.shift()!.ask("close");
  }
  for (let n = 0; n < count; n++) await entities.at(Jobs, `${n}`).result({ timeout: 120_000 });
  for (let looks = 0; (await entities.queue(Jobs)).groups.length > 0; await delay(100)) {
    assertLess(++looks, 600, "A slot is lost");
  }
  const steps = (await Deno.readTextFile(log)).trim().split("\n");
  assertEquals([steps.length, new Set(steps).size], [2 * count, 2 * count]);
  console.log(`ok: each step of ${count} jobs has run once through an upgrade and a downgrade, with ${COMMIT}`);
}

await (Deno.args.length > 0 ? serve(Deno.args) : check());
Deno.exit();
