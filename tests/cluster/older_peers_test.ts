// Nodes of commit 002d5f1 in one cluster with those of today: what is new on the wire must not matter to the rest.
// `deno task test:slow rolling` does the same with real processes of both.

import { assertEquals, assertRejects } from "@std/assert";
import { Actor, type Context, Rejection, type Terminated } from "../../mod.ts";
import { Cluster, membersOf } from "../support/cluster_nodes.ts";
import { DeskProtocol } from "../support/desk.ts";
import { amongOlder } from "../support/older_peers.ts";

Deno.test("nodes without the newer wire fields still join, look up, ask, tell and watch", async () => {
  await using cluster = new Cluster();
  const nodes = ["a", "b", "c"].map((id) => cluster.node(id, { through: amongOlder }));
  const [a, , c] = nodes;
  for (const [i, node] of nodes.entries()) await cluster.run(node.join(i === 0 ? [] : ["a:7000"]));
  await cluster.until(() => nodes.every((node) => membersOf(node).join() === "a up,b up,c up"));
  for (const node of nodes) {
    node.register(`desk of ${node.id}`, cluster.desk(), DeskProtocol);
    node.register("desks", cluster.desk(), DeskProtocol, { group: true });
  }
  for (const node of nodes) {
    for (const { id } of nodes) {
      await cluster.known(node, `desk of ${id}`);
      const desk = cluster.at(node, `desk of ${id}`);
      assertEquals(await cluster.run(desk.send({ type: "echo", text: id })), id);
      assertEquals(await cluster.run(desk.doSend({ type: "note", n: 1 })), "sent");
      await assertRejects(() => cluster.run(desk.send({ type: "fail", how: "reject" })), Rejection, "The desk is shut");
    }
    await cluster.run(node.waitForActor("desks", { count: 3 }));
  }
  await cluster.clock.advance(100);
  assertEquals(cluster.notes.length, 9);
  // A key gets the same actor on every node, and does no harm where it is not understood.
  for (const key of ["Ada", "Grace", "Barbara"]) {
    const desks = nodes.map((node) => cluster.at(node, "desks", key));
    assertEquals(new Set(desks.map(({ node }) => node)).size, 1);
    for (const desk of desks) assertEquals(await cluster.run(desk.send({ type: "echo", text: key })), key);
  }
  const ends: string[] = [];
  class Watcher extends Actor {
    override started(ctx: Context<never>): void {
      ctx.watch(cluster.at(a!, "desk of b"));
    }
    override terminated({ reason }: Terminated): void {
      ends.push(reason);
    }
  }
  cluster.system.spawn(() => new Watcher());
  await cluster.clock.settle();
  cluster.hosts.kill("b");
  await cluster.until(() => [a!, c!].every((node) => membersOf(node).includes("b down")), 5_000);
  assertEquals([ends, a!.lookupActor("desk of b")], [["node-down"], undefined]);
  await cluster.run(c!.leave());
  await cluster.until(() => membersOf(a!).includes("c left"));
});
