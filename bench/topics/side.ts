/**
 * One process of a contender. It answers each order on its input with its usage, and ends with the input.
 *
 * @module
 */

import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { CONTENDERS } from "./contenders.ts";
import { type Contender, type Item, type Load, type Order, READER_COUNTS, type Role, type Usage } from "./orders.ts";

const LOSS_MS = 30_000;

const [contender, role, publisherPort, subscriberPort] = process.argv.slice(2) as [Contender, Role, string, string];
let delivered = 0;
let isLinked = false;
let awaited: { readonly count: number; readonly resolve: () => void } | undefined;

function onItem({ n }: Item): void {
  isLinked = true;
  if (n >= 0) delivered++;
  if (delivered === awaited?.count) awaited.resolve();
}

const bus = await CONTENDERS[contender]({
  role,
  ports: { publisher: Number(publisherPort), subscriber: Number(subscriberPort) },
  keys: role === "subscriber" ? READER_COUNTS.flatMap((count) => Array(count).fill(`k${count}`)) : [],
  onItem,
});

function itemOf(n: number): Item {
  return { n, user: "ada", x: 12.5, y: 80, text: "A line of about forty characters in all." };
}

async function publish({ readers, perTick, count }: Load): Promise<void> {
  const key = `k${readers}`;
  for (let n = 0; n < count; await sleep(1)) {
    for (const end = n + perTick; n < end; n++) bus.publish(key, itemOf(n));
  }
}

async function waitUntilDelivered(count: number): Promise<void> {
  if (delivered >= count) return;
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  awaited = { count, resolve };
  const timer = setTimeout(() => reject(new Error(`${contender} has lost items`)), LOSS_MS);
  await promise;
  clearTimeout(timer);
}

for await (const line of createInterface({ input: process.stdin })) {
  const order: Order = JSON.parse(line);
  if (order.kind === "probe") bus.publish("k1", itemOf(-1));
  else if (order.kind === "publish") await publish(order.load);
  else await waitUntilDelivered(order.delivered);
  const serverNs = await bus.serverCpuNs?.() ?? 0;
  const { user, system } = process.cpuUsage();
  console.log(JSON.stringify({ cpuNs: (user + system) * 1_000 + serverNs, delivered, isLinked } satisfies Usage));
}
process.exit();
