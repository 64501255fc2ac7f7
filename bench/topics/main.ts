/**
 * Compares topics between two processes on Node.js with Redis pub/sub and Moleculer's broadcast. It needs
 * `redis-server`. `../figures/network.md` has the method.
 *
 *     deno task bench topics
 *
 * @module
 */

import { fileURLToPath } from "node:url";
import { delay } from "@std/async";
import { NODE, Project } from "../../tests/runtimes/project.ts";
import { type Row, table } from "../peers/table.ts";
import { median } from "../support/median.ts";
import { freePorts, Side } from "../support/node_side.ts";
import type { Contender, Load, Order, Usage } from "./orders.ts";

const PACKAGES = "redis@latest moleculer@0.15";
const COLUMNS: Readonly<Record<Contender, string>> = { redis: "Redis", moleculer: "Moleculer", cinema: "topic" };
const LOADS: Readonly<Record<string, Load>> = {
  "bursts, 1 reader": { readers: 1, perTick: 500, count: 20_000 },
  "bursts, 100 readers": { readers: 100, perTick: 500, count: 1_000 },
  "one at a time, 1 reader": { readers: 1, perTick: 1, count: 600 },
  "one at a time, 100 readers": { readers: 100, perTick: 1, count: 200 },
};
const WARMUPS = 5;
const ROUNDS = 7;

interface Pair {
  readonly publisher: Side<Order, Usage>;
  readonly subscriber: Side<Order, Usage>;
}

const NOW: Order = { kind: "wait", delivered: 0 };

/** Returns the CPU time of all processes for one delivery, in ns. */
async function measure({ publisher, subscriber }: Pair, load: Load): Promise<number> {
  const subscriberBefore = await subscriber.obey(NOW);
  const publisherBefore = await publisher.obey(NOW);
  const deliveries = load.count * load.readers;
  await publisher.obey({ kind: "publish", load });
  const subscriberAfter = await subscriber.obey({ kind: "wait", delivered: subscriberBefore.delivered + deliveries });
  const publisherAfter = await publisher.obey(NOW);
  return (subscriberAfter.cpuNs - subscriberBefore.cpuNs + publisherAfter.cpuNs - publisherBefore.cpuNs) / deliveries;
}

const project = await Project.create({ ...NODE, package: "node@26" });
await project.sh(`cp "${import.meta.dirname}"/*.ts . && npm init --yes --init-type=module
  (cd "${fileURLToPath(new URL("../../", import.meta.url))}" && deno task pack "${project.folder}/cinema.tgz")
  npm install --ignore-scripts ./cinema.tgz ${PACKAGES}`);

await using stack = new AsyncDisposableStack();
const pairs: Pair[] = [];
for (const contender of Object.keys(COLUMNS)) {
  const ports = freePorts();
  if (contender === "redis") {
    const args = ["--bind", "127.0.0.1", "--port", ports[1]!, "--save", ""];
    stack.use(new Deno.Command("redis-server", { args, cwd: project.folder, stdout: "null" }).spawn());
    await delay(1_000);
  }
  const subscriber = stack.use(new Side<Order, Usage>(project, [contender, "subscriber", ...ports]));
  await subscriber.obey(NOW);
  const publisher = stack.use(new Side<Order, Usage>(project, [contender, "publisher", ...ports]));
  while (!(await subscriber.obey(NOW)).isLinked) {
    await publisher.obey({ kind: "probe" });
    await delay(200);
  }
  pairs.push({ publisher, subscriber });
}

const rows: Row[] = [];
for (const [name, load] of Object.entries(LOADS)) {
  const times = pairs.map((): number[] => []);
  for (let round = -WARMUPS; round < ROUNDS; round++) {
    for (const [at, pair] of pairs.entries()) {
      const ns = await measure(pair, load);
      if (round >= 0) times[at]!.push(ns);
    }
  }
  const medians = times.map((own) => median(own));
  rows.push({ name, cells: medians.map((value) => ({ value, ratio: value / medians[0]!, unit: "ns" })) });
}
console.log(`Node.js ${await project.sh("node --version")}, ${PACKAGES}. In brackets: the ratio to Redis\n`);
console.log(table(Object.values(COLUMNS), rows));
