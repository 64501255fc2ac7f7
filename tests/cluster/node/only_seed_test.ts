// The only seed of a cluster knows no other node after a restart, so the members have to find it.

import { assertEquals, assertLess } from "@std/assert";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Simulation } from "@cinema/cinema/testing";
import type { Transport } from "@cinema/cinema/remote";
import { test } from "../../support/pure.ts";

function start(sim: Simulation, name: string, seeds: string[] = ["seed:7000"]): Promise<ClusterNode> {
  return sim.start(name, async (process) => {
    const node = new ClusterNode(name, process.addr, process);
    await node.join(seeds);
    return node;
  });
}

test("join() of the restarted only seed resolves once it knows the running members", async () => {
  for (const end of ["leave", "kill"]) {
    for (const downMs of [0, 700, 20_000]) {
      const sim = new Simulation({ seed: 1 });
      const seed = await start(sim, "seed");
      await start(sim, "two");
      await start(sim, "three");
      if (end === "leave") await sim.run(seed.leave());
      sim.crash("seed");
      await sim.advance(downMs);
      const { members } = await start(sim, "seed");
      const others = members.map(({ id }) => id).filter((id) => id !== "seed").sort();
      assertEquals(others, ["three", "two"], `${downMs} ms after a ${end}`);
    }
  }
});

test("join() waits a second on the only seed of a new cluster, and not at all without seeds", async () => {
  for (const [seeds, expectedMs] of [[["seed:7000"], 1_000], [[], 0]] as const) {
    const sim = new Simulation({ seed: 1 });
    const before = sim.now;
    await start(sim, "seed", [...seeds]);
    assertEquals(sim.now - before, expectedMs);
  }
});

test("the members find their restarted only seed on a link that is too slow for their quick attempts", async () => {
  for (const delayMs of [100, 600]) {
    const sim = new Simulation({ seed: 1 });
    const seed = await start(sim, "seed");
    await start(sim, "two");
    await sim.run(seed.leave());
    sim.crash("seed");
    sim.setDelay([delayMs, delayMs]);
    const restarted = await start(sim, "seed");
    await sim.until(() => restarted.members.some(({ id }) => id === "two"), 15_000);
  }
});

test("a node that joins the restarted only seed forms no second cluster with it", async () => {
  const sim = new Simulation({ seed: 1 });
  const seed = await start(sim, "seed");
  await start(sim, "two");
  await sim.run(seed.leave());
  sim.crash("seed");
  const knowsTwo: Promise<boolean>[] = [];
  for (const name of ["seed", "new"]) {
    await sim.start(name, (process) => {
      const node = new ClusterNode(name, process.addr, process);
      knowsTwo.push(node.join(["seed:7000"]).then(() => node.members.some(({ id }) => id === "two")));
    });
  }
  assertEquals(await sim.run(Promise.all(knowsTwo)), [true, true]);
});

test("a node that starts together with the only seed joins as soon as that has stopped waiting", async () => {
  const sim = new Simulation({ seed: 1 });
  await sim.start("seed", (process) => void new ClusterNode("seed", process.addr, process).join(["seed:7000"]));
  await start(sim, "two");
  assertLess(sim.now, 1_100);
});

/** Starts a node, and returns a function that counts its attempts to connect during the next minute. */
async function startCounting(sim: Simulation, name: string, ...joins: string[][]): Promise<() => Promise<number>> {
  let dials = 0;
  await sim.start(name, async (process) => {
    const transport: Transport = {
      listen: (at) => process.transport.listen(at),
      connect(to, options) {
        dials++;
        return process.transport.connect(to, options);
      },
    };
    const node = new ClusterNode(name, process.addr, { ...process, transport, insecure: true });
    for (const seeds of joins) await node.join(seeds);
  });
  return async () => {
    const before = dials;
    await sim.advance(60_000);
    return dials - before;
  };
}

test("a restarted only seed does not search for the member that found it, once that has left", async () => {
  const sim = new Simulation({ seed: 1 });
  const seed = await start(sim, "seed");
  const two = await start(sim, "two");
  await sim.run(seed.leave());
  sim.crash("seed");
  const countDials = await startCounting(sim, "seed", ["seed:7000"]);
  await sim.run(two.leave());
  sim.crash("two");
  assertEquals(await countDials(), 0);
});

test("a join without seeds ends the search for the earlier ones", async () => {
  const sim = new Simulation({ seed: 1 });
  const seed = await start(sim, "seed");
  const countDials = await startCounting(sim, "two", ["seed:7000"], []);
  await sim.run(seed.leave());
  sim.crash("seed");
  assertEquals(await countDials(), 0);
});
