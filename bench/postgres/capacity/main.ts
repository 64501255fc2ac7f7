/**
 * The costs that `examples/guide/production/capacity.md` lists: on disk, and in the CPU time, the write-ahead log,
 * the statements and the connections of a PostgreSQL server. All parts but `disk` need Linux.
 *
 *     deno task bench capacity [count = 5000] [disk] [work] [replicas] [rows]
 *
 * @module
 */

import { delay } from "@std/async";
import { Deployment, type Usage } from "./deployment.ts";
import { measureDisk } from "./disk.ts";
import { CALLERS, type LoadName, LOADS } from "./loads.ts";
import type { Order } from "./replica.ts";

const COUNT = Number(Deno.args.find((arg) => /^\d+$/.test(arg)) ?? 5_000);
const IDLE_S = 10;

const busy = (load: LoadName, count = COUNT): Order => ({ load, count, callers: CALLERS });

function print(what: string, { serverMs, replicasMs, busiestMs, logBytes, statements }: Usage): void {
  const short = (figure: number) => Number(figure.toPrecision(2));
  console.log(
    `${what}: server ${short(serverMs)} ms, log ${short(logBytes / 1_000)} KB, ${short(statements)} statements, ` +
      `replicas ${short(replicasMs)} ms, of which the busiest ${short(busiestMs)}`,
  );
}

/** Each load on one replica: with many callers, whose changes share commits, and with one. */
async function measureWork(): Promise<void> {
  await using deployment = await Deployment.start();
  await deployment.growTo(1);
  const loads = Object.keys(LOADS) as LoadName[];
  // The loads share most of their code, so a later one would otherwise gain from the warm-up of the earlier ones.
  for (const load of loads) await deployment.run(busy(load));
  for (const load of loads) {
    print(load, await deployment.run(busy(load)));
    print("  one at a time", await deployment.run({ load, count: COUNT / 20, callers: 1 }));
  }
}

/** The same work, spread over more and more replicas. */
async function measureReplicas(): Promise<void> {
  await using deployment = await Deployment.start();
  for (const size of [1, 4, 16]) {
    await deployment.growTo(size);
    console.log(`${size} replicas`);
    print("  an idle second of each", await deployment.measure(size * IDLE_S, () => delay(IDLE_S * 1_000)));
    console.log(`  connections of each, before the load: ${await deployment.connections() / size}`);
    for (const load of ["a job under maxSteps", "a queued job"] as const) {
      await deployment.run(busy(load, COUNT / 2));
      print(`  ${load}`, await deployment.run(busy(load)));
    }
    console.log(`  connections of each, after the load: ${await deployment.connections() / size}`);
  }
}

/**
 * A queued job among the usual rows and among ten times as many. After a checkpoint, the first change to each page puts
 * the whole page into the log. In a large table, most jobs with random keys are the first in some pages.
 */
async function measureRows(): Promise<void> {
  await using deployment = await Deployment.start();
  await deployment.growTo(1);
  const load = "a queued job";
  await deployment.run(busy(load));
  print(`${load} after ${COUNT} others`, await deployment.run(busy(load)));
  await deployment.run(busy(load, 8 * COUNT));
  print(`${load} after ${10 * COUNT} others`, await deployment.run(busy(load)));
  for (const compression of ["off", "on"]) {
    await deployment.sql.unsafe(`alter system set wal_compression = ${compression}`);
    await deployment.sql`select pg_reload_conf()`;
    await deployment.sql`checkpoint`;
    console.log(`just after a checkpoint, with wal_compression = ${compression}`);
    // These write the few pages that all jobs share.
    await deployment.run({ ...busy(load, 1_000), hasGrowingKeys: true });
    print("  keys that grow", await deployment.run({ ...busy(load, 100), hasGrowingKeys: true }));
    print("  random keys", await deployment.run(busy(load, 100)));
  }
}

const PARTS: Record<string, () => Promise<void>> = {
  disk: () => measureDisk(COUNT),
  work: measureWork,
  replicas: measureReplicas,
  rows: measureRows,
};

const named = Deno.args.filter((arg) => !/^\d+$/.test(arg));
const unknown = named.find((name) => !Object.hasOwn(PARTS, name));
if (unknown !== undefined) {
  throw new Error(`There is no part "${unknown}": choose among ${Object.keys(PARTS).join(", ")}`);
}
for (const name of named.length > 0 ? named : Object.keys(PARTS)) await PARTS[name]!();
