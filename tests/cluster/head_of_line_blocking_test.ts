import { assertEquals, assertLess } from "@std/assert";
import { ClusterClient, ClusterNode, type ClusterNodeOptions } from "../../cluster/mod.ts";
import { ActorSystem } from "../../mod.ts";
import { Cluster, isUp } from "../support/cluster_nodes.ts";
import { Desk, DeskProtocol, Gates } from "../support/desk.ts";
import { isLong } from "../support/long.ts";
import { needs } from "../support/permissions.ts";
import { recordAll } from "../support/record.ts";

needs("net");

Deno.test("a call to an unresponsive node delays no call to another, first calls included", async () => {
  await using cluster = new Cluster();
  const [a, hole, well] = await cluster.start("a", "hole", "well");
  hole!.register("lost", cluster.desk(), DeskProtocol);
  well!.register("desk", cluster.desk(), DeskProtocol);
  for (const name of ["lost", "desk"]) await cluster.known(a!, name);
  // It takes connections and never says a word.
  cluster.hosts.hang("hole", ["a", "well"]);
  const lost = Array.from({ length: 20 }, () => cluster.at(a!, "lost").send({ type: "echo", text: "" }));
  const ends = Promise.allSettled(lost);
  const before = cluster.clock.now();
  for (let n = 0; n < 20; n++) {
    assertEquals(await cluster.run(cluster.at(a!, "desk").send({ type: "echo", text: `${n}` })), `${n}`);
  }
  assertLess(cluster.clock.now() - before, 500);
  const reasons = await cluster.run(ends);
  assertEquals(new Set(reasons.map(({ status }) => status)), new Set(["rejected"]));
  cluster.hosts.resume("hole", ["a", "well"]);
});

/** A node on a free port, with a desk of its own under its name. */
async function join(
  id: string,
  system: ActorSystem,
  seeds: string[],
  options: ClusterNodeOptions,
): Promise<ClusterNode> {
  const node = new ClusterNode(id, "127.0.0.1:0", { preset: "local", ...options });
  node.register(`desk of ${id}`, system.spawn(() => new Desk([], new Gates())), DeskProtocol);
  await node.join(seeds);
  return node;
}

function echo(node: ClusterNode, id: string, text: string): Promise<string> {
  return new ClusterClient(node).remoteAddr(`desk of ${id}`, DeskProtocol).send({ type: "echo", text });
}

// Its probes must be answered in real time, so it needs a quiet machine.
Deno.test(
  "a stream of echoes of 8 MiB between two nodes makes neither of them suspect the other",
  { ignore: !isLong },
  async () => {
    await using system = new ActorSystem();
    await using one = await join("one", system, [], { preset: "lan" });
    await using two = await join("two", system, [one.addr], { preset: "lan" });
    await Promise.all([one.waitForActor("desk of two"), two.waitForActor("desk of one")]);
    const events = [one, two].map((node) => recordAll(node.events));
    const text = "x".repeat(8_388_608);
    // For longer than a probe has, in both directions, with no pause.
    const stream = async (from: ClusterNode, to: string) => {
      for (let n = 0; n < 10; n++) assertEquals((await echo(from, to, text)).length, text.length);
    };
    await Promise.all([stream(one, "two"), stream(two, "one")]);
    assertEquals(events, [[], []]);
    assertEquals([one, two].map(({ members }) => members.every(isUp)), [true, true]);
  },
);
