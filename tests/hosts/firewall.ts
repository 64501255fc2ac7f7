import { assert, assertEquals } from "@std/assert";
import { among, gather } from "../support/node_process.ts";
import { startHosts } from "./network.ts";
import { HANG_MS } from "../support/patience.ts";

// `tests/cluster/node/firewall_test.ts` checks in virtual time how quickly the nodes recover.
Deno.test("asks and gossip work again after a real firewall forgets every connection, and no node goes down", async () => {
  const hosts = await startHosts(3);
  const nodes = gather(hosts.map((host, i) => host.node(`node-${i + 1}`, { seeds: ["10.0.0.1:7000"] })));
  await among(nodes, async ([one, two, three]) => {
    const all = [one!, two!, three!];
    await Promise.all(all.map((node) => node.ready()));
    await three!.ask({ kind: "register", name: "actor" });
    await Promise.all(all.map((node) => node.event("registered", "actor")));
    await Promise.all(all.map((node) => node.sees(all.map((_, i) => `node-${i + 1} up`))));
    assertEquals(await one!.call("actor", "before"), "node-3: before");
    const marks = all.map((node) => node.mark);
    await Promise.all(hosts.map((host) => host.forgetConnections()));
    const forgottenAt = performance.now();
    // The first asks are lost with their connection.
    while (await one!.call("actor", "after").catch(() => "none") !== "node-3: after") {
      assert(performance.now() - forgottenAt < HANG_MS, "No ask works again");
    }
    for (const node of all) await node.ask({ kind: "register", name: `of ${node.id}` });
    for (const node of all) {
      for (const { id } of all) await node.event("registered", `of ${id}`);
      await node.sees(all.map(({ id }) => `${id} up`));
    }
    const events = all.flatMap((node, i) => node.events(marks[i]));
    assertEquals(events.filter((event) => /^(down|unregistered) /.test(event)), []);
  });
});
