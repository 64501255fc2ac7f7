/**
 * What children cost: the memory of parents that wait for them, and the time of one child as a family grows. It is a
 * task of its own, `deno task bench children`.
 *
 * @module
 */

import { cpuUsage } from "node:process";
import { ActorSystem, type Message } from "@cinema/cinema";
import { Entities, SqliteStore, workflow } from "@cinema/cinema/durable";
import { delay } from "@std/async";
import { expectHandled, times } from "../support/compare.ts";

const PARENTS = times(10_000, 20);
const IDLE_MS = 500;

interface Go extends Message {
  readonly type: "go";
}
const Parents = workflow<void, number>("parent");
const Children = workflow<void, number, Go>("child");
const Trees = workflow<{ width: number; depth: number }, number>("tree");

/** Runs `measure` on a new store. */
async function withEntities<T>(measure: (entities: Entities) => Promise<T>): Promise<T> {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (at) => Deno.remove(at, { recursive: true }));
  const system = stack.use(new ActorSystem());
  const store = stack.use(await SqliteStore.open(`${folder}/store.db`, { durability: "crash" }));
  return await measure(stack.use(await Entities.open(system, { store })));
}

/** Bytes on the heap once all workflows are unloaded. */
async function idleHeap(): Promise<number> {
  await delay(4 * IDLE_MS);
  (globalThis as unknown as { gc(): void }).gc();
  return Deno.memoryUsage().heapUsed;
}

/** The bytes that each further parent and its child keep while they wait in `call`, or else in a step. */
function bytesOfWaiting(how: "call" | "step"): Promise<number> {
  return withEntities(async (entities) => {
    const options = { idleTimeout: IDLE_MS };
    const begun = new Set<string>();
    entities.host(Children, (_, { key, receive }) => (begun.add(key), receive("go").then(() => 1)), options);
    entities.host(Parents, (_, { key, call, step }) => {
      if (how === "call") return call(Children, key, undefined);
      return step("wait", () => entities.at(Children, key).start().then(() => entities.at(Children, key).result()));
    }, options);
    const keys = Array.from({ length: 2 * PARENTS }, (_, n) => `${n}`);
    const heaps: number[] = [];
    // The first half fills the caches and compiles the code.
    for (const from of [0, PARENTS]) {
      await Promise.all(keys.slice(from, from + PARENTS).map((key) => entities.at(Parents, key).start()));
      while (begun.size < PARENTS) await delay(IDLE_MS);
      begun.clear();
      heaps.push(await idleHeap());
    }
    await entities.at(Children, "0").send({ type: "go" });
    expectHandled(await entities.at(Parents, "0").result(), 1);
    return (heaps[1]! - heaps[0]!) / PARENTS;
  });
}

/** CPU time in µs for each child of a tree. */
function microsOfChild(width: number, depth: number): Promise<number> {
  return withEntities(async (entities) => {
    entities.host(Trees, async ({ width, depth }, { call }) => {
      const below = (_: unknown, n: number) => call(Trees, `${depth} ${n}`, { width, depth: depth - 1 });
      const sizes = await Promise.all(Array.from({ length: depth === 0 ? 0 : width }, below));
      return sizes.reduce((sum, size) => sum + size + 1, 0);
    });
    const before = cpuUsage();
    await entities.at(Trees, "root").start({ width, depth });
    expectHandled(await entities.at(Trees, "root").result(), width * depth);
    const { user, system } = cpuUsage(before);
    return (user + system) / (width * depth);
  });
}

for (const how of ["call", "step"] as const) {
  console.log(`${PARENTS} more parents wait in ${how}(): ${(await bytesOfWaiting(how)).toFixed(0)} bytes each`);
}
for (
  const [shape, measure] of [
    ["side by side", (count: number) => microsOfChild(count, 1)],
    ["one below the other", (count: number) => microsOfChild(1, count)],
  ] as const
) {
  const [few, many] = [await measure(PARENTS / 10), await measure(PARENTS)];
  const costs = `${few.toFixed(0)} µs each of ${PARENTS / 10}, ${many.toFixed(0)} µs each of ${PARENTS}`;
  console.log(`children ${shape}: ${costs}; ratio ${(many / few).toFixed(2)}`);
}
