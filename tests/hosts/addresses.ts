import { assertEquals } from "@std/assert";
import { among, gather } from "../support/node_process.ts";
import { type Host, startHosts } from "./network.ts";
import { HANG_MS } from "../support/patience.ts";

Deno.test("an unreachable node's join is refused with the reason, and the cluster is unaffected", async () => {
  const [one, odd] = await startHosts(2) as [Host, Host];
  await among(gather([one.node("node-1")]), async ([first]) => {
    await first!.ready();
    await odd.run("ip", "addr", "add", "10.9.0.1/24", "dev", "eth0");
    await using node = await odd.node("odd", { seeds: ["10.0.0.1:7000"], options: { advertise: "10.9.0.1:7000" } });
    await node.line("refused", (line) => {
      if (line.kind !== "event" || line.event.kind !== "refused") return false;
      return /does not accept connections.*10\.9\.0\.1/.test(line.event.message);
    });
    assertEquals([await first!.view(), new Set(first!.events())], [["node-1 up"], new Set(["rejected"])]);
  });
});

Deno.test("a vanished node is marked down when a new node answers at its address", async () => {
  const [one, two] = await startHosts(2) as [Host, Host];
  // A suspicion would outlast this test, so only the answer of the new node can mark the old one down.
  const gossip = { interval: 200, suspectTimeout: HANG_MS };
  await among(gather([one.node("node-1", { gossip })]), async ([first]) => {
    const seeds = ["10.0.0.1:7000"];
    await using old = await two.node("container-1", { seeds, gossip });
    await old.ready();
    await first!.event("up", "container-1");
    for (const chain of ["in", "out"] as const) await two.rules(chain, "drop");
    await old.kill();
    // It listens before anything gets through again.
    await using fresh = await two.node("container-2", { seeds, gossip });
    await two.allow();
    await fresh.ready();
    await first!.sees(["container-1 down", "container-2 up", "node-1 up"]);
  });
});
