import { assert, assertEquals, assertGreater, assertLessOrEqual } from "@std/assert";
import { bytesOf, clusterTag } from "../../../cluster/membership/messages.ts";
import { Lone, Machines, memberOf, updateOf } from "../../support/members.ts";
import { test } from "../../support/pure.ts";

const PING = { kind: "ping", sequence: 9, target: { id: "a", uid: 100 } } as const;

test("Swim acks a ping addressed to it, and replies with its identity to a wrong id or uid", () => {
  const lone = Lone.with(["b"]);
  const kindOf = (id: string, uid: number) =>
    lone.hear(memberOf("b"), { ...PING, target: { id, uid } }).to("b:1")[0]?.body.kind;
  assertEquals(
    [kindOf("a", 100), kindOf("a", 0), kindOf("a", 99), kindOf("x", 100)],
    ["ack", "ack", "gossip", "gossip"],
  );
  assertEquals(lone.hear(memberOf("b"), PING).ofKind("ack")[0]?.body.sequence, 9);
});

test("Swim adds the sender of a packet as a member", () => {
  const lone = new Lone();
  lone.hear(memberOf("b", { version: 2 }), PING);
  assertEquals(lone.swim.members, [memberOf("b", { version: 2 })]);
});

test("Swim does nothing by itself before it is started", () => {
  const lone = new Lone();
  lone.swim.add(memberOf("b"), 0);
  assertEquals([lone.swim.nextAt, lone.run(60_000).sends], [Infinity, []]);
});

test("Swim probes each of n members within n intervals, and suspects those that are silent", () => {
  const lone = Lone.with(["b", "c", "d"]);
  const answers = (addr: string, { body }: { body: { kind: string; sequence?: number } }) => {
    if (body.kind !== "ping" || addr === "b:1") return;
    lone.hear(memberOf(addr[0]!), { kind: "ack", sequence: body.sequence! });
  };
  const done = lone.run(6_500, answers as Parameters<Lone["run"]>[1]);
  assertEquals(new Set(done.ofKind("ping").map(({ addr }) => addr)), new Set(["b:1", "c:1", "d:1"]));
  assertEquals(["b", "c", "d"].map((id) => lone.statusOf(id)), ["suspect", "up", "up"]);
});

test("Swim keeps the updates of every packet within packetBytesMax", () => {
  const lone = Lone.with([], { packetBytesMax: 400 });
  for (let i = 0; i < 50; i++) lone.swim.add(memberOf(`member-${i}`, i % 3 === 0 ? { status: "suspect" } : {}), 0);
  const { sends } = lone.run(3_000);
  assertGreater(sends.length, 10);
  for (const { packet } of sends) {
    assertLessOrEqual(packet.updates.reduce((sum, update) => sum + bytesOf(update), 0), 400);
  }
  assert(sends.some(({ packet }) => packet.updates.length > 2));
});

test("Swim gossips each update up to its retransmit limit and then stops", () => {
  const lone = Lone.with(["b", "c", "d"], { probeIntervalMs: Infinity, syncIntervalMs: Infinity });
  lone.run(10_000);
  lone.gossip(memberOf("b"), updateOf("e"));
  const { sends } = lone.run(60_000);
  const count = sends.filter(({ packet }) => packet.updates.some(({ id }) => id === "e")).length;
  assertEquals(count, 4);
  assertEquals(lone.run(60_000).ofKind("gossip"), []);
});

test("Swim's reply to a suspected or down member starts with that member's status", () => {
  const lone = Lone.with(["b", "c"]);
  lone.gossip(memberOf("c"), updateOf("b", { status: "suspect", from: "c" }));
  lone.run(20_000);
  const done = lone.hear(memberOf("b"), PING);
  assertEquals(done.to("b:1")[0]?.updates.map(({ id, status }) => `${id} ${status}`)[0], "b down");
});

test("Swim answers a suspicion of itself at once, unless it has stopped refuting", () => {
  const lone = Lone.with(["b"]);
  const answers = [0, 1, 2, 3].map((incarnation) => {
    const { sends } = lone.gossip(memberOf("b"), updateOf("a", { status: "suspect", from: "b", incarnation }));
    return sends.map(({ packet }) => packet.sender.incarnation);
  });
  // An answer without a refutation would be answered with the suspicion again, without end.
  assertEquals(answers, [[1], [2], [3], []]);
});

test("Swim.join requests the full state from every seed except itself", () => {
  const lone = new Lone();
  const sent = lone.swim.join(["a:1", "s1:1", "s2:1"], 0).filter((effect) => effect.kind === "send");
  assertEquals(sent.map(({ addr, isBulk }) => [addr, isBulk]), [["s1:1", true], ["s2:1", true]]);
});

test("an unreachable seed is retried periodically and indefinitely", () => {
  const lone = new Lone();
  lone.swim.start(0);
  lone.swim.join(["s:1"], 0);
  const done = lone.run(3_600_000);
  const tries = done.ofKind("digest").filter(({ addr }) => addr === "s:1").length;
  assertGreater(tries, 500);
  assertEquals(lone.swim.members, []);
});

test("a joining node learns all members, and they learn of it", () => {
  const machines = Machines.of(["a", "b", "c"]);
  machines.start("d", { seeds: ["b:1"] });
  machines.run(1_000);
  for (const id of ["a", "b", "c", "d"]) assertEquals(machines.viewOf(id), "a up, b up, c up, d up");
  assertEquals(machines.heard(/synced/).at(0), "d: synced");
  assertEquals(machines.heard(/down|suspect|conflict|rejected/), []);
});

test("Swim refuses a packet of another cluster, takes nothing from it, and says which cluster it is", () => {
  const lone = Lone.with(["b"]);
  const stranger = memberOf("x");
  const done = lone.hear(stranger, { kind: "digest", digest: 0, isJoin: true }, [
    updateOf("b", { status: "down" }),
  ], clusterTag("other"));
  assertEquals(done.heard, ["rejected: it belongs to another cluster"]);
  const [refusal] = done.ofKind("refusal");
  assertEquals([refusal?.addr, refusal?.body.code], ["x:1", "cluster"]);
  assertEquals(refusal?.body.message, 'this is the cluster "test", version 1');
  assertEquals([lone.statusOf("x"), lone.statusOf("b")], [undefined, "up"]);
});

test("a Swim refusal carries no updates, and a received refusal is reported but not answered", () => {
  const lone = Lone.with(["b"]);
  lone.gossip(memberOf("b"), updateOf("c", { status: "suspect" }));
  const done = lone.hear(memberOf("c"), { kind: "gossip" }, [], clusterTag("other"));
  assertEquals(done.to("c:1")[0]?.updates, []);
  const answer = lone.hear(memberOf("x"), { kind: "refusal", code: "cluster", message: "no" }, [], clusterTag("other"));
  assertEquals([answer.heard, answer.sends], [["refused cluster"], []]);
});

test("a join is refused with id-taken if a live node at another address has the id", () => {
  const lone = Lone.with(["b"]);
  const join = { kind: "digest", digest: 0, isJoin: true } as const;
  for (const id of ["b", "a"]) {
    const done = lone.hear(memberOf(id, { uid: 200, addr: "elsewhere:1" }), join);
    assertEquals(done.sends.map(({ addr, packet }) => [addr, packet.body]), [["elsewhere:1", {
      kind: "refusal",
      code: "id-taken",
      message: `the id "${id}" is in use by a node at another address`,
    }]]);
  }
  assertEquals([lone.swim.member("b")?.addr, lone.swim.self.uid], ["b:1", 100]);
});

test("a node may take the id of one that is gone, and start anew at its own address", () => {
  const lone = Lone.with(["b", "c"]);
  lone.gossip(memberOf("c"), updateOf("b", { status: "left" }));
  const join = { kind: "digest", digest: 0, isJoin: true } as const;
  lone.hear(memberOf("b", { uid: 200, addr: "elsewhere:1" }), join);
  assertEquals([lone.statusOf("b"), lone.swim.member("b")?.addr], ["up", "elsewhere:1"]);
  lone.hear(memberOf("c", { uid: 300 }), join);
  assertEquals([lone.statusOf("c"), lone.swim.member("c")?.uid], ["up", 300]);
});

test("every packet from a node with a duplicate id is refused, even with a higher uid", () => {
  const lone = Lone.with(["b"]);
  const second = memberOf("b", { uid: 200, addr: "elsewhere:1" });
  for (const body of [{ kind: "gossip" }, { kind: "ping", sequence: 1, target: lone.swim.self }] as const) {
    const { sends } = lone.hear(second, body);
    assertEquals(sends.map(({ packet }) => packet.body.kind), ["refusal"]);
  }
  assertEquals([lone.statusOf("b"), lone.swim.member("b")?.addr], ["up", "b:1"]);
});

test("when partitions merge, gossip gives a duplicate node id to the higher uid", () => {
  const lone = Lone.with(["b", "c"]);
  lone.gossip(memberOf("c"), updateOf("b", { uid: 200, addr: "elsewhere:1" }));
  assertEquals([lone.statusOf("b"), lone.swim.member("b")?.addr], ["up", "elsewhere:1"]);
});

test("Swim.leave says goodbye to every member, and then does nothing any more", () => {
  const ids = Array.from({ length: 40 }, (_, i) => `n${i}`);
  const lone = Lone.with(ids);
  const effects = lone.swim.leave(0).filter((effect) => effect.kind === "send");
  assertEquals(new Set(effects.map(({ addr }) => addr)).size, 40);
  for (const { packet } of effects) assertEquals(packet.sender.status, "left");
  assertEquals(lone.swim.nextAt, Infinity);
  assertEquals(lone.sleep(60_000).sends, []);
  assertEquals(lone.swim.connectionLost("n1:1", lone.now), []);
  assertEquals(lone.hear(memberOf("n1"), PING).sends, []);
  assertEquals(lone.gossip(memberOf("n1"), updateOf("a", { status: "down" })).sends, []);
});

test("a node that leaves is marked `left` everywhere, never suspected, and stays so", () => {
  const machines = Machines.of(["a", "b", "c", "d"]);
  machines.perform("b", (now, swim) => swim.leave(now));
  machines.run(5);
  for (const id of ["a", "c", "d"]) assertEquals(machines.viewOf(id), "a up, b left, c up, d up");
  machines.run(120_000);
  for (const id of ["a", "c", "d"]) assertEquals(machines.viewOf(id), "a up, b left, c up, d up");
  assertEquals(machines.heard(/ (suspect|down)/), []);
});

test("a node that left can rejoin after a restart with any uid", () => {
  for (const uid of [7, 7_000]) {
    const machines = Machines.of(["a", "b", "c"]);
    machines.perform("b", (now, swim) => swim.leave(now));
    machines.run(1_000);
    machines.start("b", { uid, seeds: ["a:1"] });
    machines.run(1_000);
    for (const id of ["a", "b", "c"]) assertEquals(machines.viewOf(id), "a up, b up, c up", `uid ${uid}`);
  }
});

test("a version from setVersion() reaches every node within a few gossip rounds", () => {
  const machines = Machines.of(["a", "b", "c", "d", "e"]);
  machines.perform("c", (now, swim) => swim.setVersion(42, now));
  machines.run(1_500);
  for (const id of ["a", "b", "d", "e"]) assertEquals(machines.nodes.get(id)!.member("c")?.version, 42);
});

test("a join request gets the full state even if the digests match", () => {
  const lone = Lone.with(["b"]);
  const { digest } = lone.swim;
  const ask = (isJoin: boolean) => lone.hear(memberOf("b"), { kind: "digest", digest, isJoin }).ofKind("state").length;
  assertEquals([ask(false), ask(true)], [0, 1]);
});

test("a node that has left neither probes nor gossips, even when it is still woken on time", () => {
  const lone = Lone.with(["b", "c"]);
  lone.swim.leave(0);
  for (let i = 0; i < 300; i++) {
    const { sends, events } = lone.sleep(50);
    assertEquals([sends, events], [[], []]);
  }
});

test("Swim accepts a very high incarnation only from the member itself", () => {
  const lone = Lone.with(["c"]);
  const far = { incarnation: 5_000_000 };
  assertEquals(lone.gossip(memberOf("c"), updateOf("b", far)).heard.length, 1);
  assertEquals(lone.statusOf("b"), undefined);
  lone.gossip(memberOf("b", far));
  assertEquals(lone.statusOf("b"), "up");
});

test("a closed-port report is gossiped immediately, even for an old suspicion", () => {
  const lone = Lone.with(["b", "c", "d", "e"], { probeIntervalMs: 1e6 });
  lone.gossip(memberOf("c"), updateOf("b", { status: "suspect", from: "c" }));
  lone.run(3_500);
  lone.gossip(memberOf("d"), updateOf("b", { status: "suspect", from: "d", isPortClosed: true }));
  const words = lone.run(11).sends.flatMap(({ packet }) => packet.updates);
  assert(words.some(({ from, isPortClosed }) => from === "d" && isPortClosed));
});

test("Swim does not answer its own join request, which arrives if a seed is an alias of its address", () => {
  const lone = Lone.with([]);
  const { sends, events } = lone.hear(lone.swim.self, { kind: "digest", digest: lone.swim.digest, isJoin: true });
  assertEquals({ sends, events }, { sends: [], events: [] });
});

test("Swim refuses a node that advertises this node's address, and does not add it", () => {
  const lone = Lone.with([]);
  const outcome = lone.hear(memberOf("b", { addr: "a:1" }), PING);
  assertEquals(outcome.ofKind("refusal").map(({ body }) => body.code), ["unreachable"]);
  assertEquals(outcome.heard, [`rejected: "b" advertises a:1, which is this node's address`]);
  assertEquals(lone.swim.members, []);
});

test("a second Swim.start() does not change what the node sends", () => {
  const once = Lone.with(["b"]);
  const twice = Lone.with(["b"]);
  twice.swim.start(0);
  assertEquals(twice.run(3_000).sends, once.run(3_000).sends);
});

test("Swim passes on a member's new status before the next round of gossip is due", () => {
  const gossipIntervalMs = 200;
  const lone = Lone.with(["b", "c", "d"], { gossipIntervalMs, probeIntervalMs: Infinity, syncIntervalMs: Infinity });
  lone.run(10_000);
  lone.gossip(memberOf("b"), updateOf("c", { status: "suspect", from: "b" }));
  const updates = lone.run(gossipIntervalMs / 2).sends.flatMap(({ packet }) => packet.updates);
  assert(updates.some(({ id, status }) => id === "c" && status === "suspect"));
});

test("Swim.livenessOf() reports an earlier run of this node as ended, and a later one as unknown", () => {
  const { swim } = new Lone();
  const { id, uid } = swim.self;
  assertEquals([uid - 1, uid, uid + 1].map((run) => swim.livenessOf(id, run)), ["ended", "alive", "unknown"]);
});
