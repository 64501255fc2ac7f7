// The only seed of a cluster knows no other node after a restart, so the members have to find it.

import { assertEquals } from "@std/assert";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Simulation } from "@cinema/cinema/testing";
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
