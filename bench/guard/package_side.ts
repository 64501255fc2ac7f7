/**
 * Like `side.ts`, for the installed package on any runtime. Its arguments are a label for the names of its benchmarks,
 * and the path or the URL of an empty store.
 *
 * @module
 */

import process from "node:process";
import { createInterface } from "node:readline";
import { Entities } from "@cinema/cinema/durable";
import { hostWorkloads, type Workload } from "../durable/workloads.ts";

/** How often one run does each workload. */
const OPERATIONS: Record<Workload, number> = {
  "a workflow of three steps": 500,
  "a durable change": 5_000,
  "a queued job": 500,
};

/** Runs that only compile the code and open the shards. */
const WARMUP = 3;

const [label, store] = process.argv.slice(2) as [string, string];
const entities = await Entities.open(store);
const workloads = hostWorkloads(entities);
const warm = new Set<Workload>();

console.log(JSON.stringify(Object.keys(OPERATIONS).map((workload) => `${label}: ${workload}`)));
for await (const line of createInterface({ input: process.stdin })) {
  const workload = line.slice(`${label}: `.length) as Workload;
  const operations = OPERATIONS[workload];
  if (!warm.has(workload)) await workloads[workload](WARMUP * operations);
  warm.add(workload);
  const [start, before] = [performance.now(), process.cpuUsage()];
  await workloads[workload](operations);
  const { user, system } = process.cpuUsage(before);
  const ns = (performance.now() - start) * 1e6 / operations;
  console.log(JSON.stringify({ ns, cpuNs: (user + system) * 1_000 / operations }));
}
await entities.close();
