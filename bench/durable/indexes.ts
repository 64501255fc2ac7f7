/**
 * What an index costs: a change, a page of 50, and a build. Times are the CPU time of this process, which includes
 * SQLite but not a PostgreSQL server. Each ratio is of two medians, whose samples alternate.
 *
 *     deno task bench indexes [URL of an empty PostgreSQL database]
 *
 * @module
 */

import { cpuUsage } from "node:process";
import { ask } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
import { median } from "../support/median.ts";

class Cart extends DurableMethodActor<{ customer: string; at: number; views: number }> {
  touch({ n }: { n: number }): void {
    this.state.customer = `customer-${n % 100}`;
    this.state.at += n + 1;
  }
  view(_: { n: number }): void {
    this.state.views++;
  }
}

const make = (): Cart => new Cart({ customer: "", at: 0, views: 0 });
const indexes = { byCustomer: ["customer", "at"] } as const;
const index = "byCustomer";
const SIZES: readonly number[] = [10_000, 100_000];
const CALLERS = 500;

async function cpuMs(act: () => Promise<unknown>): Promise<number> {
  const before = cpuUsage();
  await act();
  const { user, system } = cpuUsage(before);
  return (user + system) / 1_000;
}

/** Prints what one of the `count` things costs that each side does. */
async function compare(what: string, count: number, sides: readonly (() => Promise<unknown>)[]): Promise<void> {
  const samples = sides.map((): number[] => []);
  for (let round = 0; round < 15; round++) {
    for (const [at, side] of sides.entries()) samples[at]!.push(await cpuMs(side) * 1_000 / count);
  }
  const [floor, cost] = samples.map(median) as [number, number];
  console.log(`${what}: ${cost.toFixed(0)} µs beside ${floor.toFixed(0)} µs, ${(cost / floor).toFixed(2)} times`);
}

async function fromCallers(count: number, call: (n: number) => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: CALLERS }, async (_, first) => {
    for (let n = first; n < count; n += CALLERS) await call(n);
  }));
}

async function measureChanges(entities: Entities): Promise<void> {
  const kinds = [entity<Cart>("plain"), entity<Cart>("indexed")] as const;
  entities.host(kinds[0], make);
  entities.host(kinds[1], make, { indexes });
  for (const [method, what] of [["touch", "an indexed field"], ["view", "another field"]] as const) {
    const sides = kinds.map((kind) => () =>
      fromCallers(5_000, (n) => ask(entities.at(kind, `${n % 1_000}`))[method]({ n }))
    );
    await compare(`A change of ${what}, with and without the index`, 5_000, sides);
  }
}

const Sized = SIZES.map((size) => entity<Cart>(`carts-${size}`));

async function fill(entities: Entities): Promise<void> {
  for (const [at, kind] of Sized.entries()) {
    entities.host(kind, make, { idleTimeout: 10 });
    await fromCallers(SIZES[at]!, (n) => ask(entities.at(kind, `${n}`)).touch({ n }));
  }
}

async function measureQueries(entities: Entities): Promise<void> {
  for (const kind of Sized) {
    let [heap, count] = [0, 0];
    const watch = setInterval(() => heap = Math.max(heap, Deno.memoryUsage().heapUsed), 20);
    entities.host(kind, make, { indexes });
    const ms = await cpuMs(async () => count = await entities.count(kind, { index, timeout: Infinity }));
    clearInterval(watch);
    console.log(`A build over ${count} actors: ${ms.toFixed(0)} ms, with a heap of up to ${heap >> 20} MB`);
  }
  const sides = Sized.map((kind) => async () => {
    for (let n = 0; n < 20; n++) {
      await Array.fromAsync(entities.list(kind, { index, after: [`customer-${n}`], limit: 50 }));
    }
  });
  await compare("A page of 50, among 100,000 and 10,000 actors", 20, sides);
}

const folder = await Deno.makeTempDir({ prefix: "cinema-" });
try {
  for (const part of [measureChanges, fill, measureQueries]) {
    await using entities = await Entities.open(Deno.args[0] ?? `${folder}/store.db`);
    await part(entities);
  }
} finally {
  await Deno.remove(folder, { recursive: true });
}
