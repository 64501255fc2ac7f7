/**
 * Compares calls between two processes on Node.js with Moleculer's. `../figures/network.md` has the method.
 *
 *     deno task bench moleculer
 *
 * @module
 */

import { fileURLToPath } from "node:url";
import { NODE, Project } from "../../tests/runtimes/project.ts";
import { type Row, table } from "../peers/table.ts";
import { median } from "../support/median.ts";
import { freePorts, Side } from "../support/node_side.ts";
import type { Contender, Load, Order, Usage } from "./orders.ts";

const MOLECULER = "moleculer@0.15";
const COLUMNS: Readonly<Record<Contender, string>> = { moleculer: "Moleculer", named: "named actor", keys: "by key" };
const LOADS: Readonly<Record<string, Load & { readonly warmups?: number }>> = {
  "ask, after 10,000": { verb: "ask", loops: 1, count: 1_000 },
  // The first row has made 19,000 calls.
  "ask, after 40,000": { verb: "ask", loops: 1, count: 1_000, warmups: 21 },
  "ask, 100 at a time": { verb: "ask", loops: 100, count: 4_000 },
  "tell": { verb: "tell", loops: 1, count: 1_000 },
  "tell, 100 at a time": { verb: "tell", loops: 100, count: 4_000 },
};
const WARMUPS = 10;
const ROUNDS = 9;

interface Pair {
  readonly caller: Side<Order, Usage>;
  readonly owner: Side<Order, Usage>;
}

/** Returns the CPU time of both processes for one message, until that has been handled, in ns. */
async function measure({ caller, owner }: Pair, load: Load): Promise<number> {
  const ownerBefore = await owner.obey({ kind: "wait", handled: 0 });
  const callerBefore = await caller.obey({ kind: "wait", handled: 0 });
  const callerAfter = await caller.obey({ kind: "send", load });
  const handled = ownerBefore.handled + load.count;
  const ownerAfter = await owner.obey({ kind: "wait", handled });
  if (ownerAfter.handled !== handled) throw new Error("Too many messages were handled");
  return (ownerAfter.cpuNs - ownerBefore.cpuNs + callerAfter.cpuNs - callerBefore.cpuNs) / load.count;
}

const project = await Project.create({ ...NODE, package: "node@26" });
await project.sh(`cp "${import.meta.dirname}"/*.ts . && npm init --yes --init-type=module
  (cd "${fileURLToPath(new URL("../../", import.meta.url))}" && deno task pack "${project.folder}/cinema.tgz")
  npm install --ignore-scripts ./cinema.tgz ${MOLECULER}`);

await using stack = new AsyncDisposableStack();
const pairs: Pair[] = [];
for (const contender of Object.keys(COLUMNS)) {
  const ports = freePorts();
  const owner = stack.use(new Side<Order, Usage>(project, [contender, "owner", ...ports]));
  await owner.obey({ kind: "wait", handled: 0 });
  const caller = stack.use(new Side<Order, Usage>(project, [contender, "caller", ...ports]));
  await caller.obey({ kind: "find keys" });
  pairs.push({ caller, owner });
}

const rows: Row[] = [];
for (const [name, load] of Object.entries(LOADS)) {
  const times = pairs.map((): number[] => []);
  for (let round = -(load.warmups ?? WARMUPS); round < ROUNDS; round++) {
    for (const [at, pair] of pairs.entries()) {
      const ns = await measure(pair, load);
      if (round >= 0) times[at]!.push(ns);
    }
  }
  const medians = times.map((own) => median(own));
  rows.push({ name, cells: medians.map((value) => ({ value, ratio: value / medians[0]!, unit: "ns" })) });
}
console.log(`Node.js ${await project.sh("node --version")}, ${MOLECULER}. In brackets: the ratio to Moleculer\n`);
console.log(table(Object.values(COLUMNS), rows));
