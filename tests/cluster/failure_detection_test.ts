import { assert, assertEquals, assertLess, assertRejects } from "@std/assert";
import { type ClusterNode, JoinError } from "../../cluster/mod.ts";
import { MessageRouter, RemoteServer } from "../../remote/mod.ts";
import { Cluster, membersOf } from "../support/cluster_nodes.ts";
import { DeskProtocol } from "../support/desk.ts";
import { heavyTest } from "../support/long.ts";

/** Moves the time until a node has a member for `status`, and returns the ms that it took. */
async function msUntil(cluster: Cluster, node: ClusterNode, id: string, status: string): Promise<number> {
  const start = cluster.clock.now();
  await cluster.until(() => membersOf(node).includes(`${id} ${status}`), 120_000);
  return cluster.clock.now() - start;
}

Deno.test("broken connections to a live node do not make it suspect, and messaging resumes", async () => {
  await using cluster = new Cluster();
  const [a, b] = await cluster.start("a", "b", "c");
  b!.register("desk", cluster.desk(), DeskProtocol);
  await cluster.known(a!, "desk");
  for (let round = 0; round < 5; round++) {
    assertEquals(await cluster.run(cluster.at(a!, "desk").send({ type: "echo", text: "again" })), "again");
    cluster.hosts.breakConnections("b");
    await cluster.clock.advance(3_000 * round);
  }
  for (const id of ["a", "b", "c"]) assertEquals(cluster.statuses(id).filter((line) => !line.endsWith(" up")), []);
});

Deno.test("a process that dies is suspect everywhere at once and down within a second, however often its connections broke before", async () => {
  for (const breaks of [0, 1, 3]) {
    await using cluster = new Cluster();
    const [a, , c] = await cluster.start("a", "b", "c");
    for (let n = 0; n < breaks; n++) {
      cluster.hosts.breakConnections("b");
      await cluster.clock.advance(5_000);
    }
    cluster.hosts.kill("b");
    await cluster.clock.advance(100);
    for (const node of [a!, c!]) assert(!membersOf(node).includes("b up"), "It is up after 100 ms");
    assert(await msUntil(cluster, a!, "b", "down") < 900);
    assert(await msUntil(cluster, c!, "b", "down") < 100);
  }
});

Deno.test("in a two-node cluster, the survivor marks a dead peer down within a second", async () => {
  await using cluster = new Cluster();
  const [a] = await cluster.start("a", "b");
  cluster.hosts.kill("b");
  assert(await msUntil(cluster, a!, "b", "down") < 1_000);
  // Nobody looks all the time for one that is down, but for now and then.
  const dials = cluster.hosts.dials.get("b:7000")!;
  await cluster.clock.advance(60_000);
  assert(cluster.hosts.dials.get("b:7000")! - dials < 40, `${cluster.hosts.dials.get("b:7000")! - dials} attempts`);
});

Deno.test("a hung peer delays neither other messages nor the detection of a dead node", async () => {
  await using cluster = new Cluster();
  const [a, , , d] = await cluster.start("a", "b", "c", "d");
  d!.register("desk", cluster.desk(), DeskProtocol);
  await cluster.known(a!, "desk");
  cluster.hosts.hang("b", ["a", "c", "d"]);
  await cluster.clock.advance(500);
  assertEquals(await cluster.run(cluster.at(a!, "desk").send({ type: "echo", text: "quick" }), 100), "quick");
  cluster.hosts.kill("c");
  await msUntil(cluster, a!, "c", "suspect");
  await msUntil(cluster, a!, "b", "down");
  assert(membersOf(a!).includes("d up"));
  assertEquals(cluster.statuses("a").filter((line) => line.startsWith("d")), ["d up"]);
});

Deno.test("a hung peer that resumes is marked up again, and its actors are reachable", async () => {
  await using cluster = new Cluster();
  const [a, b, c] = await cluster.start("a", "b", "c");
  b!.register("desk", cluster.desk(), DeskProtocol);
  await cluster.known(a!, "desk");
  cluster.hosts.hang("b", ["a", "c"]);
  await msUntil(cluster, a!, "b", "down");
  cluster.hosts.resume("b", ["a", "c"]);
  await cluster.until(() => [a!, b!, c!].every((node) => membersOf(node).join() === "a up,b up,c up"), 60_000);
  await cluster.known(a!, "desk");
  assertEquals(await cluster.run(cluster.at(a!, "desk").send({ type: "echo", text: "back" })), "back");
});

Deno.test("two nodes that cannot reach each other stay up through a third node", async () => {
  await using cluster = new Cluster();
  const nodes = await cluster.start("a", "b", "c");
  cluster.hosts.cut("a", "b");
  await cluster.clock.advance(120_000);
  cluster.hosts.heal("a", "b");
  await cluster.until(() => nodes.every((node) => membersOf(node).join() === "a up,b up,c up"), 60_000);
  for (const id of ["a", "b", "c"]) assertEquals(cluster.statuses(id).filter((line) => line.endsWith(" down")), []);
});

heavyTest("the sides of a long partition merge into one cluster when the network heals", async () => {
  await using cluster = new Cluster();
  const nodes = await cluster.start("a", "b", "c", "d");
  const pairs = ["a", "b"].flatMap((one) => ["c", "d"].map((other) => [one, other] as const));
  for (const [one, other] of pairs) cluster.hosts.cut(one, other);
  await cluster.until(
    () => nodes.every((node) => membersOf(node).filter((line) => line.endsWith(" down")).length === 2),
    300_000,
  );
  await cluster.clock.advance(600_000);
  for (const [one, other] of pairs) cluster.hosts.heal(one, other);
  await cluster.until(() => nodes.every((node) => membersOf(node).every((line) => line.endsWith(" up"))), 60_000);
});

Deno.test("join() fails for a seed that is a plain server, and succeeds once a node has that address", async () => {
  await using cluster = new Cluster();
  const server = await RemoteServer.bind(
    "a:7000",
    { transport: cluster.hosts.of("a"), clock: cluster.clock },
    new MessageRouter(),
  );
  const node = cluster.node("b");
  await assertRejects(() => cluster.run(node.join(["a:7000"])), JoinError, "no cluster node");
  await cluster.run(server.shutdown({ timeout: 0 }));
  await cluster.run(cluster.node("a").join([]));
  await cluster.run(cluster.node("c").join(["a:7000"]));
});

heavyTest("an idle cluster opens few new connections", async () => {
  await using cluster = new Cluster();
  await cluster.start("a", "b", "c");
  await cluster.clock.advance(60_000);
  const dials = [...cluster.hosts.dials.values()].reduce((sum, count) => sum + count, 0);
  await cluster.clock.advance(600_000);
  const more = [...cluster.hosts.dials.values()].reduce((sum, count) => sum + count, 0) - dials;
  // Only for the comparison now and then, whose connections are not kept.
  assert(more <= 3 * 600 / 5 + 10, `${more} connections in ten minutes`);
});

Deno.test("silently dropped connections make no node suspect, and asks work again within 5 s", async () => {
  await using cluster = new Cluster();
  const nodes = await cluster.start("a", "b", "c");
  const [a, b, c] = nodes;
  for (const [node, name] of [[b!, "of b"], [c!, "of c"]] as const) node.register(name, cluster.desk(), DeskProtocol);
  const echo = (name: string) => cluster.run(cluster.at(a!, name).send({ type: "echo", text: name }));
  for (const name of ["of b", "of c"]) {
    await cluster.known(a!, name);
    assertEquals(await echo(name), name);
  }
  const before = ["a", "b", "c"].map((id) => cluster.statuses(id));
  cluster.hosts.forgetConnections();
  const forgottenAt = cluster.clock.now();
  for (const name of ["of b", "of c"]) while (await echo(name).catch(() => "lost") !== name);
  assertLess(cluster.clock.now() - forgottenAt, 5_000);
  await cluster.clock.advance(60_000);
  assertEquals(["a", "b", "c"].map((id) => cluster.statuses(id)), before);
});
