/**
 * A scripted session with one process for each node. One node reads what another has set, and a node is killed and
 * restarted.
 *
 *     deno run --allow-run examples/distributed_kv/demo.ts
 *
 * If you pass a PostgreSQL URL as its argument, two of four nodes are killed at once, and no value is lost.
 * `deno task demo:kv` starts a PostgreSQL server for that.
 *
 * @module
 */

import { Terminal } from "./terminal.ts";

const [database] = Deno.args;
const startedAt = performance.now();
const first = await start("node-1");
const remaining = database === undefined ? await killOne() : await killTwo();
for (const terminal of [...remaining, first]) await terminal.leave();
console.log(`\nThat took ${((performance.now() - startedAt) / 1_000).toFixed(1)} s`);

/** Without a database the values are on the first node, so only the other nodes may die. */
async function killOne(): Promise<Terminal[]> {
  const second = await start("node-2", first);
  const third = await start("node-3", first);
  await second.type("set greeting Hello from the second node", "greeting =");
  await third.type("get greeting", "Hello from the second node");
  await third.type("members", "node-3");
  await third.type("actors", "kv-store");

  first.mark();
  await third.kill();
  await first.until("is down");
  await first.type("members", "down");

  const again = await start("node-3", first, third.port);
  await again.type("get greeting", "Hello from the second node");
  return [again, second];
}

async function killTwo(): Promise<Terminal[]> {
  const [second, third, fourth] = await Promise.all([
    start("node-2", first),
    start("node-3", first),
    start("node-4", first),
  ]);
  await second.type("set greeting Hello from the second node", "greeting =");
  await third.type("get greeting", "Hello from the second node");
  for (const pair of ["tea green", "jam fig", "rum old"]) await third.type(`set ${pair}`, "=");

  console.log("\nTwo of four nodes are killed at once");
  third.mark();
  await Promise.all([second.kill(), fourth.kill()]);
  await first.type("keys", "greeting");
  await first.type("get greeting", "Hello from the second node");
  await third.until("is down");
  await third.type("set tea black", "tea = black");
  await third.type("members", "down");

  const again = await start("node-4", first, fourth.port);
  await again.type("get tea", "black");
  return [again, third];
}

/** Starts a node, and waits until it takes commands. */
async function start(id: string, seed?: Terminal, port = 0): Promise<Terminal> {
  const seeds = seed === undefined ? [] : [`127.0.0.1:${seed.port}`];
  const terminal = new Terminal(id, [...seeds, "--port", `${port}`], database);
  await terminal.until("ready");
  return terminal;
}
