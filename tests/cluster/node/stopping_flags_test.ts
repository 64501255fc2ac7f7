import { assertEquals, assertRejects } from "@std/assert";
import { ClusterClient, type ClusterNode } from "../../../cluster/mod.ts";
import { engineOf } from "../../../cluster/node/cluster_node.ts";
import { ask, MailboxClosedError, tell } from "../../../mod.ts";
import { Cluster } from "../../support/cluster_nodes.ts";
import { DeskProtocol } from "../../support/desk.ts";

/** Adds a desk to the group. The returned function starts a drain, which lasts until the gate "end" opens. */
function enter(cluster: Cluster, node: ClusterNode): () => Promise<unknown> {
  const desk = cluster.desk({ stopTimeout: 60_000 });
  node.register("desks", desk, DeskProtocol, { group: true });
  return () => {
    tell(desk).wait({ gate: "end" });
    return cluster.system.stop(desk, { drain: true });
  };
}

/** Returns a function that calls the group in every way, and rejects if a call fails. */
function callerOn(cluster: Cluster, node: ClusterNode): () => Promise<unknown> {
  const routings = ["round-robin", "least-busy", { key: JSON.stringify }] as const;
  const pools = routings.map((routing) => new ClusterClient(node).pool("desks", DeskProtocol, { routing }));
  const calls = [..."abcdefghij"].flatMap((text) =>
    [...pools, cluster.at(node, "desks", text)].map((to) => () => ask(to).echo({ text }))
  );
  return () => cluster.run(Promise.all(calls.map((call) => call())));
}

Deno.test("a stopping group member gets no new calls but stays registered until it ends", async () => {
  await using cluster = new Cluster();
  const [front, a, b] = await cluster.start("front", "a", "b");
  const drain = enter(cluster, a!);
  enter(cluster, b!);
  await cluster.until(() => front!.actors.length === 2 && a!.actors.length === 2);
  const [callHere, callThere] = [callerOn(cluster, a!), callerOn(cluster, front!)];
  await callHere();
  await callThere();

  const drained = drain();
  await callHere();
  await cluster.clock.advance(1_000);
  await callThere();
  assertEquals([front!.actors.length, cluster.eventsOf("front", "registered").length], [2, 2]);

  cluster.gates.open("end");
  await cluster.run(drained);
  await cluster.until(() => [...engineOf(front!).core.entries()].length === 1);
});

Deno.test("the last actor of a group refuses calls while it stops, until another one registers", async () => {
  await using cluster = new Cluster();
  const [node] = await cluster.start("a");
  const call = callerOn(cluster, node!);
  enter(cluster, node!)();
  await assertRejects(call, MailboxClosedError);
  enter(cluster, node!);
  await call();
});

Deno.test("a group member can stop when the directory is full or it is already unregistered", async () => {
  await using cluster = new Cluster();
  const node = cluster.node("a", { maxEntries: 1 });
  cluster.gates.open("end");
  await cluster.run(enter(cluster, node)());
  const drain = enter(cluster, node);
  node.unregisterActor("desks");
  await cluster.run(drain());
  assertEquals(node.actors, []);
});
