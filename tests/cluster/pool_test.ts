import { assert, assertEquals, assertNotStrictEquals, assertRejects, assertStrictEquals } from "@std/assert";
import { type ActorRef, pool as poolOf } from "../../mod.ts";
import { ClusterClient, NoActorError } from "../../cluster/mod.ts";
import { engineOf } from "../../cluster/node/cluster_node.ts";
import { Cluster } from "../support/cluster_nodes.ts";
import { DeskProtocol, type Note } from "../support/desk.ts";

/** A group with one desk on node a and two on node b. `round` sends numbers, and returns which desk got which. */
async function group(cluster: Cluster) {
  const [a, b] = await cluster.start("a", "b");
  const notes: number[][] = [[], [], []];
  for (const [i, node] of [a!, b!, b!].entries()) {
    node.register("desks", cluster.desk({}, notes[i]), DeskProtocol, { group: true });
  }
  for (const node of [a!, b!]) await cluster.run(node.waitForActor("desks", { count: 3 }));
  const round = async (count: number, to: (n: number) => ActorRef<Note>) => {
    for (let n = 0; n < count; n++) await cluster.run(to(n).send({ type: "note", n }));
    return notes.map((own) => own.splice(0));
  };
  return { a: a!, b: b!, round };
}

Deno.test("a cluster pool routes round-robin over a group and follows membership changes", async () => {
  await using cluster = new Cluster();
  const { a, b, round } = await group(cluster);
  const desks = new ClusterClient(a).pool("desks", DeskProtocol);
  assertEquals(await round(6, () => desks), [[0, 3], [1, 4], [2, 5]]);
  await cluster.run(b.leave());
  assertEquals(await round(3, () => desks), [[0, 1, 2], [], []]);
  a.unregisterActor("desks");
  await assertRejects(() => desks.send({ type: "note", n: 0 }), NoActorError);
  a.register("desks", cluster.desk(), DeskProtocol, { group: true });
  assertEquals(await desks.send({ type: "echo", text: "back" }), "back");
});

Deno.test("unregistering one group member keeps the others on its node", async () => {
  await using cluster = new Cluster();
  const [a, b] = await cluster.start("a", "b");
  const notes: number[][] = [[], [], []];
  const desks = notes.map((own) => cluster.desk({}, own));
  for (const desk of desks) b!.register("desks", desk, DeskProtocol, { group: true });
  const pool = new ClusterClient(a!).pool("desks", DeskProtocol);
  const reached = async () => {
    await cluster.clock.advance(1_000);
    for (let n = 0; n < 6; n++) await cluster.run(pool.send({ type: "note", n }));
    return notes.map((own) => own.splice(0).length);
  };
  assertEquals([b!.unregisterActor("desks", desks[0]), b!.unregisterActor("desks", desks[0])], [true, false]);
  assertEquals([await reached(), desks[0]!.isAlive], [[0, 3, 3], true]);
  b!.register("desks", desks[0]!, DeskProtocol, { group: true });
  assertEquals([b!.unregisterActor("desks", cluster.desk()), b!.unregisterActor("desks", desks[2])], [false, true]);
  assertEquals(await reached(), [3, 3, 0]);
  b!.register("only", desks[0]!, DeskProtocol);
  assertEquals([b!.unregisterActor("only", desks[1]), b!.unregisterActor("only", desks[0])], [false, true]);
});

Deno.test("a least-busy cluster pool skips local and remote workers with a pending ask of any size", async () => {
  for (const gate of ["small", "large".repeat(20_000)]) {
    await using cluster = new Cluster();
    const { a, round } = await group(cluster);
    const desks = new ClusterClient(a).pool("desks", DeskProtocol, { routing: "least-busy" });
    const slow = [desks.send({ type: "wait", gate }), desks.send({ type: "wait", gate })];
    await cluster.clock.advance(100);
    assertEquals(await round(4, () => desks), [[], [], [0, 1, 2, 3]]);
    cluster.gates.open(gate);
    await cluster.run(Promise.all(slow));
    assertEquals(await round(3, () => desks), [[0], [1], [2]]);
  }
});

Deno.test("a keyed pool of a group's addresses keeps the keys of the others when one is left out", async () => {
  await using cluster = new Cluster();
  const { a, round } = await group(cluster);
  const desks = new ClusterClient(a).remoteAddrs("desks", DeskProtocol);
  const roundOf = (list: ActorRef<Note>[]) => round(60, () => poolOf(list, { routing: { key: ({ n }) => `${n}` } }));
  const before = await roundOf([...desks]);
  const after = await roundOf(desks.slice(1));
  assertEquals(after.map((own) => own.filter((n) => !before[0]!.includes(n))), [[], before[1], before[2]]);
});

Deno.test("keyed pools on every node pick the same actor as a keyed address", async () => {
  await using cluster = new Cluster();
  const { a, b, round } = await group(cluster);
  const expected = await round(20, (n) => cluster.at(a, "desks", `${n}`));
  assert(expected.every(({ length }) => length > 0));
  for (const node of [a, b]) {
    const desks = new ClusterClient(node).pool("desks", DeskProtocol, {
      routing: { key: (msg) => `${(msg as Note).n}` },
    });
    assertEquals(await round(20, () => desks), expected);
  }
});

Deno.test("a new cluster pool for each message uses all actors, also beside a pool that is kept", async () => {
  await using cluster = new Cluster();
  const { a, round } = await group(cluster);
  const newPool = () => new ClusterClient(a).pool("desks", DeskProtocol);
  assertEquals(await round(6, newPool), [[0, 3], [1, 4], [2, 5]]);
  const kept = newPool();
  const mixed = await round(18, (n) => n % 3 === 2 ? newPool() : kept);
  assertEquals(mixed.map(({ length }) => length), [6, 6, 6]);
});

Deno.test("a new pool of new addresses for each message uses all actors, also if a name is vacant", async () => {
  await using cluster = new Cluster();
  const { a, round } = await group(cluster);
  const outsider = cluster.node("c");
  await cluster.run(outsider.join(["a:7000"]));
  await cluster.run(outsider.waitForActor("desks", { count: 3 }));
  for (const client of [new ClusterClient(a), new ClusterClient(outsider)]) {
    for (const vacant of [[], ["nobody"]]) {
      const notes = await round(6, () =>
        poolOf([
          ...vacant.map((name) => client.remoteAddr(name, DeskProtocol)),
          ...client.remoteAddrs("desks", DeskProtocol),
        ]));
      assertEquals(notes.map(({ length }) => length), [2, 2, 2]);
    }
  }
});

Deno.test("three cluster pools that take turns each use all three actors", async () => {
  await using cluster = new Cluster();
  const { a, round } = await group(cluster);
  const pools = Array.from({ length: 3 }, () => new ClusterClient(a).pool("desks", DeskProtocol));
  const notes = await round(9, (n) => pools[n % 3]!);
  assertEquals(notes.map((own) => new Set(own.map((n) => n % 3)).size), [3, 3, 3]);
});

Deno.test("a node forgets the rotation of a group once that has no actor", async () => {
  await using cluster = new Cluster();
  const { a, b } = await group(cluster);
  const { locator } = engineOf(a);
  const shared = locator.poolGroupOf("desks");
  a.unregisterActor("desks");
  assertStrictEquals(locator.poolGroupOf("desks"), shared);
  await cluster.run(b.leave());
  assertNotStrictEquals(locator.poolGroupOf("desks"), shared);
});
