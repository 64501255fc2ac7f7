/**
 * One process of a contender. It answers each order on its input with its usage, and ends with the input.
 *
 * @module
 */

import process from "node:process";
import { createInterface } from "node:readline";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { Contender, Counters, Load, Order, Role, Setup, Usage } from "./orders.ts";

const KEYS = 1_000;

const [contender, role, callerPort, ownerPort] = process.argv.slice(2) as [Contender, Role, string, string];
let handled = 0;
let keys: string[] = [];
const setup: Setup = { role, ports: { caller: Number(callerPort), owner: Number(ownerPort) }, count: () => handled++ };
const counters: Counters = contender === "moleculer"
  ? await (await import("./moleculer.ts")).open(setup)
  : await (await import("./cinema.ts")).open(setup, contender);

/** Finds keys of the owner, once the placement has stood still for a second. */
async function findKeys(): Promise<void> {
  for (let last = ""; keys.length < KEYS || last !== keys.join(); await sleep(1_000)) {
    last = keys.join();
    keys = [];
    for (let n = 0; n < 5 * KEYS && keys.length < KEYS; n++) {
      if (await counters.where(`user-${n}`) === "owner") keys.push(`user-${n}`);
    }
  }
}

async function send({ verb, loops, count }: Load): Promise<void> {
  let next = 0;
  await Promise.all(Array.from({ length: loops }, async () => {
    while (next < count) await counters[verb](keys[next++ % KEYS]!);
  }));
}

async function waitUntilHandled(count: number): Promise<void> {
  // Polling in every turn would add to the CPU time.
  for (let turns = 0; handled < count; turns++) await (turns < 3 ? nextTurn() : sleep(5));
}

for await (const line of createInterface({ input: process.stdin })) {
  const order: Order = JSON.parse(line);
  if (order.kind === "find keys") await findKeys();
  else if (order.kind === "send") await send(order.load);
  else await waitUntilHandled(order.handled);
  const { user, system } = process.cpuUsage();
  console.log(JSON.stringify({ cpuNs: (user + system) * 1_000, handled } satisfies Usage));
}
process.exit();
