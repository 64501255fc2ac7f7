import { assert, assertEquals, assertThrows } from "@std/assert";
import type { Location } from "../../../cluster/directory/entry.ts";
import { Groups, numberedName } from "../../../cluster/directory/groups.ts";
import { ClusterClient } from "../../../cluster/mod.ts";
import { Cluster } from "../../support/cluster_nodes.ts";
import { DeskProtocol } from "../../support/desk.ts";
import { test } from "../../support/pure.ts";

const KEYS = Array.from({ length: 300 }, (_, i) => `key-${i}`);

Deno.test("a node can host several members of a group, and every node maps a key to the same member", async () => {
  await using cluster = new Cluster();
  const [a, b] = await cluster.start("a", "b");
  const notes: number[][] = [];
  const desks = [a!, a!, b!, a!].map((node) => {
    const own: number[] = [];
    notes.push(own);
    const desk = cluster.desk({}, own);
    node.register("desk", desk, DeskProtocol, { group: true });
    return desk;
  });
  await cluster.run(b!.waitForActor("desk", { count: 4 }));
  assertEquals(b!.actors.map(({ name, node }) => `${name} on ${node}`).sort(), [
    ...Array(3).fill("desk on a"),
    "desk on b",
  ]);
  /** Which desk has which keys, as a node sees it. */
  const placesFrom = async (node: typeof a) => {
    for (const own of notes) own.length = 0;
    const client = new ClusterClient(node!);
    const sent = KEYS.map((key, n) => client.remoteAddr("desk", DeskProtocol, { key }).doSend({ type: "note", n }));
    assertEquals(new Set(await cluster.run(Promise.all(sent))), new Set(["sent"]));
    await cluster.until(() => notes.flat().length === KEYS.length);
    return notes.map((own) => own.toSorted((x, y) => x - y));
  };
  const before = await placesFrom(a);
  assertEquals(await placesFrom(b), before);
  assert(before.every((own) => own.length > KEYS.length / 10), `${before.map(({ length }) => length)}`);

  // One ends: only its keys move, and who takes its place gets them back.
  await cluster.run(cluster.system.stop(desks[1]!));
  await cluster.until(() => b!.actors.length === 3);
  const without = await placesFrom(b);
  assertEquals(without[1], []);
  for (const i of [0, 2, 3]) assert(before[i]!.every((n) => without[i]!.includes(n)));
  a!.register("desk", cluster.desk({}, notes[1]!), DeskProtocol, { group: true });
  await cluster.until(() => b!.actors.length === 4);
  assertEquals(await placesFrom(b), before);

  assertEquals([a!.unregisterActor("desk"), a!.unregisterActor("desk")], [true, false]);
  await cluster.until(() => b!.actors.length === 1);
  assertEquals((await placesFrom(b)).map(({ length }) => length), [0, 0, KEYS.length, 0]);
  const told = cluster.eventsOf("b", "unregistered").map(({ name, node }) => `${name} ${node}`);
  assertEquals(told, Array(4).fill("desk a"));
});

Deno.test("registering a group member is idempotent, and a group cannot share its name with a single actor", async () => {
  await using cluster = new Cluster();
  const node = cluster.node("a");
  const desk = cluster.desk();
  node.register("desk", desk, DeskProtocol, { group: true });
  node.register("desk", desk, DeskProtocol, { group: true });
  assertThrows(() => node.register("desk", cluster.desk(), DeskProtocol), TypeError, "a group of that name");
  node.register("store", cluster.desk(), DeskProtocol);
  assertThrows(() => node.register("store", cluster.desk(), DeskProtocol, { group: true }), TypeError);
  assertEquals(node.actors.length, 2);
});

test("Groups forgets a group once its last numbered member is gone", () => {
  const second: Location = { name: numberedName("desk", 2), node: "a", uid: 1, actorType: "Desk", entryUid: 0 };
  const hosts = [second];
  const groups = new Groups(() => hosts);
  groups.changed(second);
  assertEquals(groups.has("desk"), true);
  hosts.pop();
  groups.changed(second);
  assertEquals(groups.has("desk"), false);
});
