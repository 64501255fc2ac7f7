// Needs its own isolate: it measures the heap.

// While all nodes are alive and within the documented limits, no connection drops, no node is declared down, no message
// is lost or reordered, every stream ends as its source or its reader chose, a watcher gets an actor's results before
// its end, and the tables of names empty again. The seed chooses the number of nodes, the delay and bandwidth of each
// link, the order of the loads, the sizes of the messages and chunks, and the pauses.

import { assertEquals, assertLess } from "@std/assert";
import { isLong } from "../../support/long.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { forSeeds, Seeded } from "../../support/seeded.ts";
import { blockedUploads, EPISODES, guests } from "./episodes.ts";
import { HealthyWorld } from "./world.ts";
import { collect } from "../../support/garbage.ts";

/** A seed takes about two seconds. */
const SEEDS = isLong ? 30 : 2;

async function startWorld(random: Seeded, hosts: number, isDurable: boolean): Promise<HealthyWorld> {
  const world = new HealthyWorld(random, isDurable);
  while (world.hosts.length < hosts) await world.join({ isLasting: true });
  world.changeLinks();
  await world.sim.advance(20_000);
  return world;
}

for (const kind of ["plain", "durable"]) {
  Deno.test(`a healthy cluster of ${kind} actors keeps its connections, members, messages and their order`, async () => {
    using _ = recordLog();
    await forSeeds(SEEDS, async (random) => {
      const world = await startWorld(random, 2 + random.below(4), kind === "durable");
      const names = () => world.hosts.map(({ node }) => node.actors.length);
      const namesBefore = names();
      await blockedUploads(world);
      await world.check();
      for (const left = [...EPISODES]; left.length > 0;) {
        world.changeLinks();
        await left.splice(random.below(left.length), 1)[0]!(world);
        await world.check();
      }
      await world.sim.advance(30_000);
      await world.check();
      assertEquals(names(), namesBefore);
    });
  });
}

Deno.test("a healthy cluster keeps no memory for the names that have come and gone", async () => {
  const world = await startWorld(new Seeded(1), 2, false);
  async function heapAfter(names: number): Promise<number> {
    for (let done = 0; done < names; done += 500) await guests(world, 500);
    await world.sim.advance(30_000);
    await world.check();
    collect();
    return Deno.memoryUsage().heapUsed;
  }
  const before = await heapAfter(3_000);
  // Tables that never empty take over 800 bytes a name. Bounded caches and compiled code explain about 200 here.
  assertLess((await heapAfter(5_000) - before) / 5_000, 400);
});
