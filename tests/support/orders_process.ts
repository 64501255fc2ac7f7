// Works on orders until it is killed. See `orders.ts`.

import { ActorSystem } from "@cinema/cinema";
import { Entities, SqliteStore } from "@cinema/cinema/durable";
import { delay } from "@std/async";
import { type Ends, hostOrders, Orders, Shelves, type Shift } from "./orders.ts";

const { path, service, orders, isLast }: Shift = JSON.parse(Deno.args[0]!);

/** Kills in quick succession look like a step that kills its process, so an order may be held until it is retried. */
const isCrashLoop = (error: unknown) => /the process has died \d+ times/.test(`${error}`);

await using system = new ActorSystem({
  // The service fails some calls on purpose.
  onUnobservedFailure: ({ error }) =>
    isCrashLoop(error) || /failed on attempt \d+: 50[03]: /.test(`${error}`) || console.error(error),
});
await using store = await SqliteStore.open(path);
await using entities = await Entities.open(system, { store });
hostOrders(entities, service);
console.log("open");
const all = Array.from({ length: orders }, (_, order) => entities.at(Orders, `${order}`));
// Orders that an earlier process started resume by themselves.
await Promise.all(all.map((order, n) => order.start(n, { timeout: Infinity })));
const kinds = await Promise.all(all.map(async (order) => {
  if (isLast) {
    for (let status; !["done", "undone"].includes((status = await order.status()).kind); await delay(200)) {
      if (status.kind === "held" && isCrashLoop(status.error)) await order.retry();
    }
  }
  await order.result().catch(isUndone);
  return (await order.status()).kind;
}));
if (isLast) {
  const left = await entities.at(Shelves, "tea").send({ type: "take", count: 0 });
  console.log(JSON.stringify({ kinds, left } satisfies Ends));
} else await new Promise(() => setInterval(() => {}, 60_000));

/** Ignores the rejection of an undone order, whose status is checked instead. */
function isUndone(): void {}
