// Directories that take many round trips to fetch.

import { assertEquals, assertLess } from "@std/assert";
import { ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";

const NAMES = 15_000;

/** "east" has names for 15 round trips of 400 ms. "west" has not joined yet. */
async function stage(): Promise<{ sim: Simulation; west: ClusterNode }> {
  const sim = new Simulation({ seed: 1, delayMs: [200, 200] });
  const start = (host: string) =>
    sim.start(host, (process) => new ClusterNode(host, process.addr, { ...process, preset: "wan" }));
  const east = await start("east");
  for (let i = 0; i < NAMES; i++) east.registerActor(`device-${i}`, "Device");
  await sim.run(east.join([]));
  return { sim, west: await start("west") };
}

Deno.test("join() waits while names are arriving", async () => {
  const { sim, west } = await stage();
  await sim.run(west.join(["east:7000"]));
  assertEquals(west.actors.length, NAMES);
});

Deno.test("join() resolves if a signal or leave() ends a long wait for names", async () => {
  for (const how of ["signal", "leave"]) {
    const { sim, west } = await stage();
    const deadline = new AbortController();
    const known = west.join(["east:7000"], { signal: deadline.signal }).then(() => west.actors.length);
    await sim.until(() => west.lookupActor("device-10000") !== undefined);
    if (how === "signal") deadline.abort();
    else west.leave();
    assertLess(await sim.run(known), NAMES);
  }
});

Deno.test("names arrive at full speed again after a pause of their node", async () => {
  const { sim, west } = await stage();
  west.join(["east:7000"]);
  await sim.run(west.waitForActor("device-0"));
  sim.pause("east", 4_500);
  await sim.run(west.waitForActor(`device-${NAMES - 1}`), 20_000);
});
