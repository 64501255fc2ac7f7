import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ClusterNode, JoinError } from "../../../cluster/mod.ts";
import { CinemaError } from "../../../mod.ts";
import { BindError, ConnectionLostError, LocalNode, MessageRouter, type Transport } from "../../../remote/mod.ts";
import { inProcess } from "../../../remote/transport/transport.ts";
import { SeededRandom } from "../../../src/testing/seeded_random.ts";
import { Cluster, membersOf } from "../../support/cluster_nodes.ts";
import { DeskProtocol } from "../../support/desk.ts";
import { CountingSignal, watch } from "../../support/signals.ts";

Deno.test("a node that joins knows all others, and they know it", async () => {
  await using cluster = new Cluster();
  const nodes = await cluster.start("a", "b", "c");
  for (const node of nodes) assertEquals(membersOf(node), ["a up", "b up", "c up"]);
  assertEquals(cluster.eventsOf("b", "joined"), [{ kind: "joined", seed: "a:7000" }]);
  assertEquals([cluster.statuses("a"), cluster.eventsOf("a", "joined")], [["b up", "c up"], []]);
});

Deno.test("join() learns all actors, and gets those of a hung node from another after two seconds", async () => {
  await using cluster = new Cluster();
  const ids = ["a", "b", "c"];
  for (const node of await cluster.start(...ids)) {
    node.register(`desk of ${node.id}`, cluster.desk(), DeskProtocol);
    node.register("desks", cluster.desk(), DeskProtocol, { group: true });
  }
  await cluster.clock.advance(1_000);
  const joined = async (id: string) => {
    const node = cluster.node(id);
    let found: readonly string[] = [];
    const begin = cluster.clock.now();
    await cluster.run(node.join(["a:7000"]).then(() => void (found = node.actors.map(({ name }) => name))));
    return { found: [...found].sort(), ms: cluster.clock.now() - begin, status: cluster.statuses(id) };
  };
  const all = [...ids.map((id) => `desk of ${id}`), "desks", "desks", "desks"];
  const d = await joined("d");
  assertEquals(d.found, all);
  assert(d.ms < 100, `it took ${d.ms} ms`);
  cluster.hosts.hang("b", ["a", "c", "d", "e"]);
  const e = await joined("e");
  assertEquals([e.found, e.status.includes("b down")], [[...all], false]);
  assert(e.ms >= 2_000 && e.ms < 2_100, `it took ${e.ms} ms`);
});

Deno.test("members have roundTripMs, except the local node and departed ones", async () => {
  await using cluster = new Cluster();
  const [a, b] = await cluster.start("a", "b");
  const tripOf = (node: ClusterNode, id: string) => node.members.find((member) => member.id === id)!;
  assert(!Object.hasOwn(tripOf(a!, "b"), "roundTripMs"));
  await cluster.until(() => tripOf(a!, "b").roundTripMs !== undefined && tripOf(b!, "a").roundTripMs !== undefined);
  assert(!Object.hasOwn(tripOf(a!, "a"), "roundTripMs"));
  await cluster.run(b!.leave());
  await cluster.until(() => tripOf(a!, "b").status === "left");
  assert(!Object.hasOwn(tripOf(a!, "b"), "roundTripMs"));
});

Deno.test("join() with no seeds, or only its own address, starts a new cluster", async () => {
  await using cluster = new Cluster();
  const node = cluster.node("a");
  await cluster.run(node.join([]));
  await cluster.run(node.join(["a:7000", "a:7000"]));
  assertEquals([membersOf(node), cluster.hosts.dials.size], [["a up"], 0]);
});

Deno.test("join() reports a seed that leads back to the node, and retries until another node answers", async () => {
  await using cluster = new Cluster();
  const alone = cluster.node("a", { advertise: "outside:1", transport: aliased(cluster, "a", "outside") });
  const joined = alone.join(["a-alias:7000"]);
  const state = watch(joined);
  await cluster.clock.advance(20_000);
  const [told] = cluster.eventsOf("a", "unreachable");
  assertEquals([state.ended, told?.addr], ["pending", "a-alias:7000"]);
  assertStringIncludes(String(told?.error), "No other node answers at a-alias:7000");
  const other = cluster.node("b");
  await cluster.run(other.join(["a:7000"]));
  await cluster.run(joined);
  assertEquals(membersOf(alone), ["a up", "b up"]);
  const third = cluster.node("c", { transport: aliased(cluster, "c", "c") });
  await cluster.run(third.join(["c-alias:7000", "b:7000"]));
  assertEquals(cluster.eventsOf("c", "joined"), [{ kind: "joined", seed: "b:7000" }]);
});

/** A network in which the host is also called by its name and "-alias". */
function aliased(cluster: Cluster, host: string, outside: string) {
  const transport = cluster.hosts.of(host);
  const names = new Map([[`${host}-alias`, host], [outside, host]]);
  return inProcess({
    ...transport,
    connect: ({ hostname, port }, options) =>
      transport.connect({ hostname: names.get(hostname) ?? hostname, port: port === 1 ? 7000 : port }, options),
  });
}

Deno.test("join() reports and retries unreachable seeds, and succeeds when one appears", async () => {
  await using cluster = new Cluster();
  const node = cluster.node("b");
  const joined = node.join(["a:7000", "c:7000"]);
  const state = watch(joined);
  await cluster.clock.advance(20_000);
  assertEquals(state.ended, "pending");
  const told = cluster.eventsOf("b", "unreachable");
  assertEquals(new Set(told.map(({ addr }) => addr)), new Set(["a:7000", "c:7000"]));
  const retries = told.filter(({ addr }) => addr === "a:7000").map(({ retryInMs }) => retryInMs);
  assertEquals(retries.slice(0, 4), [200, 400, 800, 1_600]);
  assert(told.every(({ error }) => error instanceof Error));
  await cluster.run(cluster.node("a").join([]));
  await cluster.run(joined);
  assertEquals(membersOf(node), ["a up", "b up"]);
});

Deno.test("a seed that starts later is found, which merges two separate clusters", async () => {
  await using cluster = new Cluster();
  const [a, b] = [cluster.node("a"), cluster.node("b")];
  await cluster.run(a.join([]));
  await cluster.run(b.join(["a:7000", "c:7000"]));
  const c = cluster.node("c");
  await cluster.run(c.join([]));
  await cluster.until(() => [a, b, c].every((node) => node.members.length === 3));
});

Deno.test("an aborted join() rejects with the signal's reason and stops dialling", async () => {
  await using cluster = new Cluster();
  const node = cluster.node("b");
  const aborted = AbortSignal.abort(new Error("never"));
  await assertRejects(() => node.join(["a:7000"], { signal: aborted }), Error, "never");
  assertEquals(cluster.hosts.dials.size, 0);
  const signal = new CountingSignal();
  const joined = node.join(["a:7000"], { signal: signal.signal });
  await cluster.clock.advance(1_000);
  signal.abort(new Error("enough"));
  await assertRejects(() => joined, Error, "enough");
  const dials = cluster.hosts.dials.get("a:7000");
  await cluster.clock.advance(60_000);
  assertEquals([cluster.hosts.dials.get("a:7000"), signal.listeners], [dials, 0]);
  // Aborted while the server was starting.
  const other = cluster.node("c");
  const late = new CountingSignal();
  const rejected = assertRejects(() => other.join(["a:7000"], { signal: late.signal }), Error, "late");
  late.abort(new Error("late"));
  await cluster.run(rejected);
});

Deno.test("leave() during join() or server startup cancels the join", async () => {
  for (const ms of [0, 1_000]) {
    await using cluster = new Cluster();
    const node = cluster.node("b");
    const joined = assertRejects(() => node.join(["a:7000"]), JoinError, "has left");
    if (ms > 0) await cluster.clock.advance(ms);
    await cluster.run(node.leave());
    const { code } = await joined;
    const dials = cluster.hosts.dials.get("a:7000");
    await cluster.clock.runUntilIdle();
    assertEquals([code, cluster.hosts.dials.get("a:7000")], ["closed", dials]);
  }
});

Deno.test("a second join() supersedes one in progress", async () => {
  await using cluster = new Cluster();
  await cluster.run(cluster.node("a").join([]));
  const node = cluster.node("b");
  const first = assertRejects(() => node.join(["nobody:7000"]), JoinError, "superseded by a later call");
  await cluster.clock.advance(100);
  await cluster.run(node.join(["a:7000"]));
  assertEquals((await first).code, "closed");
  await cluster.run(node.join(["a:7000"]));
  assertEquals(membersOf(node), ["a up", "b up"]);
});

Deno.test("join() is refused by a cluster with another name, and no members are exchanged", async () => {
  await using cluster = new Cluster();
  const blue = cluster.node("a", { clusterName: "blue", advertise: "elsewhere:7000" });
  await cluster.run(blue.join([]));
  const green = cluster.node("b", { clusterName: "green" });
  const error = await cluster.run(assertRejects(() => green.join(["a:7000"]), JoinError, 'this is the cluster "blue"'));
  assertEquals(error.code, "cluster");
  await cluster.clock.advance(60_000);
  assertEquals([membersOf(blue), membersOf(green)], [["a up"], ["b up"]]);
  assert(cluster.eventsOf("a", "rejected").some(({ addr }) => addr === "b:7000"));
});

Deno.test("join() with an id in use is refused, and the existing node is unaffected", async () => {
  await using cluster = new Cluster();
  const [a, b] = await cluster.start("a", "b");
  b!.register("desk", cluster.desk(), DeskProtocol);
  await cluster.known(a!, "desk");
  for (const seed of ["a:7000", "b:7000"]) {
    const rival = cluster.node("b", { host: "elsewhere" });
    const joined = assertRejects(
      () => rival.join([seed]),
      JoinError,
      'the id "b" is in use by a node at another address',
    );
    assertEquals((await cluster.run(joined, 70_000)).code, "id-taken");
    await cluster.clock.advance(20_000);
    await cluster.run(rival.leave());
  }
  assertEquals([cluster.statuses("a"), cluster.statuses("b")], [["b up"], ["a up"]]);
  assertEquals(a!.members.find(({ id }) => id === "b")?.addr, "b:7000");
  assertEquals(await cluster.run(cluster.at(a!, "desk").send({ type: "echo", text: "still" })), "still");
});

Deno.test("join() with an id in use succeeds once the node that has the id has left", async () => {
  await using cluster = new Cluster();
  const [a, b] = await cluster.start("a", "b");
  const joined = cluster.node("b", { host: "elsewhere" }).join(["a:7000"]);
  await cluster.clock.advance(2_000);
  await cluster.run(b!.leave());
  await cluster.run(joined);
  await cluster.until(() => a!.members.some(({ addr, status }) => addr === "elsewhere:7000" && status === "up"));
});

Deno.test("after a fast restart at the same address, old asks fail and new ones reach the node", async () => {
  // Its random number may be the higher or the lower one.
  for (const seed of [101, 102, 103, 104]) {
    await using cluster = new Cluster();
    const [a, b, c] = await cluster.start("a", "b", "c");
    b!.register("desk", cluster.desk(), DeskProtocol);
    for (const node of [a!, c!]) await cluster.known(node, "desk");
    const desk = cluster.at(a!, "desk");
    await cluster.run(desk.send({ type: "echo", text: "" }));
    const asked = assertRejects(
      () => desk.send({ type: "wait", gate: "never" }, { timeout: Infinity }),
      ConnectionLostError,
    );
    await cluster.clock.settle();
    cluster.hosts.kill("b");
    const again = cluster.node("b", { random: new SeededRandom(seed) });
    again.register("desk", cluster.desk(), DeskProtocol);
    await cluster.run(again.join(["c:7000"]));
    const error = await cluster.run(asked);
    assertEquals(error.outcome, "unknown");
    await cluster.until(() => [a!, c!, again].every((node) => membersOf(node).join() === "a up,b up,c up"));
    await cluster.known(a!, "desk");
    assertEquals(await cluster.run(desk.send({ type: "echo", text: "new" })), "new");
    const told = cluster.statuses("a").filter((line) => line.startsWith("b "));
    assertEquals([told[0], ...told.slice(-2)], ["b up", "b down", "b up"]);
  }
});

Deno.test("the Cinema-rs cluster walkthrough works with the same API names", async () => {
  await using cluster = new Cluster();
  const [one, two] = [cluster.node("node-1"), cluster.node("node-2")];
  two.registerActor("pingpong", "PingPong");
  const handler = new LocalNode("node-2").handler(cluster.desk(), { name: "pingpong" });
  await two.startServer(7000, new MessageRouter().route(DeskProtocol, handler));
  two.startPeriodicGossip({ interval: 100, suspectTimeout: 10_000 });
  await one.startServer(7000);
  one.addMember({ id: "node-2", addr: "node-2:7000", status: "up" });
  one.startPeriodicGossip({ interval: 100, suspectTimeout: 5_000 });
  await cluster.known(one, "pingpong");
  assertEquals(one.lookupActor("pingpong"), { name: "pingpong", node: "node-2", actorType: "PingPong" });
  assertEquals(await cluster.run(cluster.at(one, "pingpong").call({ type: "echo", text: "hello" })), "hello");
  assertEquals(await cluster.run(cluster.at(one, "pingpong").doSend({ type: "note", n: 1 })), "sent");
  assertEquals(membersOf(two), ["node-1 up", "node-2 up"]);
});

Deno.test("startServer() and startPeriodicGossip() work once, in that order, and not after leave()", async () => {
  await using cluster = new Cluster();
  const node = cluster.node("a");
  assertThrows(() => node.startPeriodicGossip(), CinemaError, "start the server first");
  const started = node.startServer();
  await assertRejects(() => node.startServer(), CinemaError, "twice");
  await started;
  assertThrows(() => node.startPeriodicGossip({ interval: 0, suspectTimeout: 1 }), RangeError, "interval");
  node.startPeriodicGossip();
  assertThrows(() => node.startPeriodicGossip(), CinemaError, "is already gossiping");
  await cluster.run(node.leave());
  await assertRejects(() => node.startServer(), JoinError, "has left");
  assertThrows(() => node.startPeriodicGossip(), JoinError, "has left");
  await assertRejects(() => node.join([]), JoinError, "has left");
});

Deno.test("a server that could not start may be started again, at another port", async () => {
  await using cluster = new Cluster();
  const [one, two] = [cluster.node("a"), cluster.node("b", { host: "a" })];
  await one.startServer();
  two.register("desk", cluster.desk(), DeskProtocol);
  const router = new MessageRouter();
  await assertRejects(() => two.startServer(7000, router), BindError, "already in use");
  await assertRejects(() => two.join([]), BindError);
  await two.startServer(7001, router);
  assertEquals(two.addr, "a:7001");
  await cluster.run(two.join([one.addr]));
});

Deno.test("new ClusterNode() throws for an invalid id, address or option", () => {
  const make = (id: string, addr: string, options = {}) => () => new ClusterNode(id, addr, options);
  for (const id of ["", "x".repeat(256), 7]) assertThrows(make(id as string, "a:1"), TypeError);
  for (const addr of ["a", "a:x", "0.0.0.0:7000", "[::]:7000"]) assertThrows(make("a", addr), TypeError);
  for (const advertise of ["a", "a:0", "0.0.0.0:1"]) assertThrows(make("a", "a:1", { advertise }), TypeError);
  assertThrows(make("a", "a:1", { preset: "fast" }), TypeError, 'Unknown preset "fast"');
  assertThrows(make("a", "a:1", { preset: "toString" }), TypeError);
  assertThrows(make("a", "a:1", { clusterName: "" }), TypeError, "a cluster");
  for (const askTimeout of [-1, NaN, "5"]) assertThrows(make("a", "a:1", { askTimeout }), RangeError, "askTimeout");
  for (const maxEntries of [-1, NaN]) assertThrows(make("a", "a:1", { maxEntries }), RangeError, "maxEntries");
  assertThrows(make("a", "a:1", { key: "short" }), RangeError, "Cannot use a key of 5 bytes");
  assertThrows(make("a", "a:1", { key: ["x".repeat(32), ""] }), RangeError, "Cannot use a key of 0 bytes");
  assertThrows(make("a", "a:1", { frameBytesMax: 1 }), RangeError, "frameBytesMax");
  assertThrows(make("a", "a:1", { tuning: { probeIntervalMs: 0 } }), RangeError, "probeIntervalMs");
  assertEquals(new ClusterNode("a", "0.0.0.0:7000", { advertise: "host:1" }).addr, "host:1");
});

Deno.test("ClusterNode methods throw TypeError for invalid seeds, members and names", async () => {
  await using cluster = new Cluster();
  const node = cluster.node("a");
  for (const seed of ["", "a", "a:0"]) await assertRejects(() => node.join([seed]), TypeError);
  assertEquals(cluster.hosts.dials.size, 0);
  const member = { id: "b", addr: "b:7000", status: "up" } as const;
  for (const wrong of [{ id: "" }, { addr: "b:0" }, { addr: "b" }, { status: "UP" as "up" }]) {
    assertThrows(() => node.addMember({ ...member, ...wrong }), TypeError);
  }
  assertThrows(() => node.registerActor("", "Desk"), TypeError);
  await assertRejects(() => node.waitForActor(""), TypeError);
  assertEquals(membersOf(node), ["a up"]);
});

Deno.test("register() throws beyond maxEntries and for a name in use", async () => {
  await using cluster = new Cluster();
  const node = cluster.node("a", { maxEntries: 2 });
  node.register("one", cluster.desk(), DeskProtocol, { actorType: "Desk" });
  assertThrows(() => node.register("one", cluster.desk(), DeskProtocol), TypeError);
  node.registerActor("two", "Store");
  assertThrows(() => node.register("three", cluster.desk(), DeskProtocol), CinemaError, "limit of 2 names");
  assertThrows(() => node.registerActor("three", "Store"), CinemaError);
  assertEquals(node.actors.map(({ name, actorType }) => `${name} ${actorType}`), ["one Desk", "two Store"]);
  assertEquals([node.unregisterActor("two"), node.unregisterActor("two")], [true, false]);
  node.register("three", cluster.desk(), DeskProtocol);
});

Deno.test("waitForActor() with count waits for that many registrations", async () => {
  await using cluster = new Cluster();
  const [a, b, c] = await cluster.start("a", "b", "c");
  const locationAt = (node: string) => ({ name: "shard", node, actorType: "actor" });
  const states = [1, 2, 3].map((count) => watch(a!.waitForActor("shard", { count, signal: undefined })));
  let late: ReturnType<typeof watch> | undefined;
  for (const [i, node] of [c!, a!, b!].entries()) {
    assertEquals(states.map(({ ended }) => ended === "pending"), [i < 1, i < 2, i < 3]);
    node.register("shard", cluster.desk(), DeskProtocol, { group: true });
    await cluster.clock.advance(1_000);
    late ??= watch(a!.waitForActor("shard", { count: 2 })); // one is known by now
    await cluster.clock.settle();
    assertEquals(late.ended === "pending", i < 1);
  }
  assertEquals((await a!.waitForActor("shard", { count: 3 })).name, "shard");
  assertEquals(states.map(({ ended }) => ended), ["c", "a", "b"].map((node) => locationAt(node)));
  for (const count of [0, -1, 1.5, NaN, Infinity]) {
    await assertRejects(() => a!.waitForActor("shard", { count }), RangeError, `Cannot wait for ${count} actors`);
  }
});

Deno.test("waitForActor() resolves with the location, and rejects on abort or leave()", async () => {
  await using cluster = new Cluster();
  const [a, b] = await cluster.start("a", "b");
  const waiting = a!.waitForActor("desk");
  b!.register("desk", cluster.desk(), DeskProtocol);
  const location = { name: "desk", node: "b", actorType: "actor" };
  assertEquals([await cluster.run(waiting), await a!.waitForActor("desk")], [location, location]);
  const signal = new CountingSignal();
  const aborted = assertRejects(() => a!.waitForActor("other", { signal: signal.signal }), Error, "enough");
  signal.abort(new Error("enough"));
  await aborted;
  const left = assertRejects(() => a!.waitForActor("other"), CinemaError, "has left");
  await cluster.run(a!.leave());
  await left;
  await assertRejects(() => a!.waitForActor("other"), CinemaError, "has left");
  assertEquals(signal.listeners, 0);
});

Deno.test("a join that rejects closes what it has opened, and the node may join again", async () => {
  await using cluster = new Cluster();
  await cluster.run(cluster.node("a", { clusterName: "blue" }).join([]));
  await cluster.run(cluster.node("c").join([]));
  const node = cluster.node("b");
  node.register("desk", cluster.desk(), DeskProtocol);
  const timeout = new CountingSignal();
  const ways = [
    () => cluster.run(assertRejects(() => node.join(["a:7000"]), JoinError, "blue")),
    () => {
      const aborted = assertRejects(() => node.join(["nobody:7000"], { signal: timeout.signal }), Error, "enough");
      return cluster.clock.advance(1_000).then(() => timeout.abort(new Error("enough"))).then(() =>
        cluster.run(aborted)
      );
    },
  ];
  for (const fail of ways) {
    await fail();
    // The port is free, and nothing is left that would keep a program alive.
    const probe = await cluster.hosts.of("b").listen({ hostname: "b", port: 7000 });
    probe.close();
    const dials = [...cluster.hosts.dials];
    await cluster.clock.advance(60_000);
    assertEquals([...cluster.hosts.dials], dials);
  }
  await cluster.run(node.join(["c:7000"]));
  assertEquals(membersOf(node), ["b up", "c up"]);
  await cluster.until(() => cluster.eventsOf("c", "registered").length === 1);
  // Now it is a member, and stays one whatever another seed says.
  await cluster.run(assertRejects(() => node.join(["a:7000"]), JoinError, "blue"));
  await cluster.clock.advance(10_000);
  assertEquals([membersOf(node), cluster.statuses("c")], [["b up", "c up"], ["b up"]]);
});

Deno.test("a server that the user has started stays open when a join rejects", async () => {
  await using cluster = new Cluster();
  await cluster.run(cluster.node("a", { clusterName: "blue" }).join([]));
  const node = cluster.node("b");
  await node.startServer();
  await cluster.run(assertRejects(() => node.join(["a:7000"]), JoinError, "blue"));
  await assertRejects(() => cluster.hosts.of("b").listen({ hostname: "b", port: 7000 }), Error, "already in use");
});

Deno.test("a departed member is removed from all nodes by forget() or after a timeout", async () => {
  await using cluster = new Cluster();
  const [a, b, c] = await cluster.start("a", "b", "c");
  assertEquals(a!.forget("nobody"), false);
  for (const id of ["a", "c"]) assertThrows(() => a!.forget(id), CinemaError, `Cannot forget "${id}"`);
  await cluster.run(c!.leave());
  await cluster.until(() => [a!, b!].every((node) => membersOf(node).includes("c left")));
  assertEquals([a!.forget("c"), a!.forget("c")], [true, false]);
  await cluster.until(() => [a!, b!].every((node) => membersOf(node).join() === "a up,b up"));

  const quick = cluster.node("d", { forgetAfter: 60_000 });
  await cluster.run(quick.join(["a:7000"]));
  await cluster.run(b!.leave());
  await cluster.until(() => membersOf(quick).includes("b left"));
  await cluster.until(() => !membersOf(quick).includes("b left"), 180_000);
  assert(membersOf(a!).includes("b left"));
});

Deno.test("nodes seeded by one DNS name form one cluster, even after starting alone", async () => {
  await using cluster = new Cluster();
  let pods: string[] = [];
  const ids = ["a", "b", "c"];
  const lookup = () => Promise.resolve(pods);
  const nodes = ids.map((id) => cluster.node(id, { lookup }));
  const isOne = () => nodes.every((node) => membersOf(node).join() === "a up,b up,c up");
  // The service knows nobody yet: each is the first one, for all that it can tell.
  await cluster.run(Promise.all(nodes.map((node) => node.join(["pods:7000"], { firstAfter: 10_000 }))));
  assertEquals(nodes.map((node) => membersOf(node).length), [1, 1, 1]);
  pods = ids;
  await cluster.until(isOne);
  // One that comes later needs no such time.
  const late = cluster.node("d", { lookup });
  await cluster.run(late.join(["pods:7000"]), 2_000);
  assertEquals(membersOf(late).length, 4);
});

Deno.test("ClusterNode accepts padded addresses and string ports, and quotes other strings in its errors", async () => {
  await using cluster = new Cluster();
  const text = (value: string) => value as unknown as number;
  const one = new ClusterNode("one", " one:7000\r\n", { transport: cluster.hosts.of("one"), clock: cluster.clock });
  await one.startServer(text("7001"));
  assertEquals(one.addr, "one:7001");
  await cluster.run(one.join([]));
  const two = cluster.node("two", { advertise: "two:7000\n" });
  await cluster.run(two.join(["\uFEFFone:7001\n"]));
  assertEquals([two.addr, membersOf(two)], ["two:7000", ["one up", "two up"]]);
  await cluster.run(one.leave());
  const node = cluster.node("three");
  await assertRejects(() => node.join("one:7000,two:7000" as unknown as string[]), TypeError, "must be a list");
  await assertRejects(() => node.join(["one:7000,two:7000"]), TypeError, "must be split");
  await assertRejects(() => node.join([], { firstAfter: text("5000") }), RangeError, 'Cannot use firstAfter "5000"');
  await assertRejects(() => node.waitForActor("x", { count: text("2") }), RangeError, 'Cannot wait for "2" actors');
  await node.startServer();
  const gossip = { interval: text("100"), suspectTimeout: 5_000 };
  assertThrows(() => node.startPeriodicGossip(gossip), RangeError, 'Cannot use interval "100"');
  const wrong = { maxEntries: text("100") };
  assertThrows(
    () => new ClusterNode("x", "x:1", wrong),
    RangeError,
    'Cannot use maxEntries "100": it must be a number',
  );
});

Deno.test("join() succeeds if lookup returns one address, whether that or the name leads to the seed", async () => {
  for (const host of ["10.0.0.1", "shop"]) {
    await using cluster = new Cluster();
    await cluster.run(cluster.node("a", { host }).join([]));
    await cluster.run(cluster.node("b", { lookup: () => Promise.resolve(["10.0.0.1"]) }).join(["shop:7000"]), 1_000);
  }
});

Deno.test("one address from lookup beside its name neither delays join() nor changes the reported error", async () => {
  await using cluster = new Cluster();
  const through = (transport: Transport): Transport => (inProcess({
    listen: (address) => transport.listen(address),
    connect: ({ port }, options) => transport.connect({ hostname: "10.0.0.1", port }, options),
  }));
  const options = { through, lookup: () => Promise.resolve(["10.0.0.1"]) };
  await cluster.run(cluster.node("early", options).join(["shop:7000"], { firstAfter: 100 }));
  const reports = cluster.eventsOf("early", "unreachable").map(({ addr, error }) => [addr, (error as Error).name]);
  assertEquals(reports, [["shop:7000", "ConnectError"]]);
  await cluster.run(cluster.node("a", { host: "10.0.0.1" }).join([]));
  await cluster.run(cluster.node("b", options).join(["shop:7000"]), 100);
});
