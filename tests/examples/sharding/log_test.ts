// The log that the manual teaches for a cluster, in virtual time.

import { assertEquals } from "@std/assert";
import { setLogger } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Simulation } from "@cinema/cinema/testing";
import { readText } from "../../../.tools/lint/source_tree.ts";
import { needs } from "../../support/permissions.ts";
import { recipeTest } from "../recipes.ts";

needs("read");

recipeTest("the sharding example logs a member that is killed, and none that leaves", async ({ run }) => {
  const sim = new Simulation({ seed: 1 });
  const start = (host: string) =>
    sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["a:7000"]);
      return node;
    });
  const node = await start("a");
  const lines: unknown[] = [];
  const console = { error: (line: string) => lines.push(JSON.parse(line)) };
  const logEvents = await run(await readText("examples/sharding/log.ts"), "logEvents", { node, console });
  setLogger(() => {});
  logEvents(node);
  await sim.run((await start("leaving")).leave());
  await start("killed");
  sim.crash("killed");
  await sim.advance(60_000);
  assertEquals(lines, [{ code: "member-down", message: "killed is down" }]);
});
