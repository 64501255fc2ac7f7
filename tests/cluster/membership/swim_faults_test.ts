import { assert, assertEquals, assertGreater, assertLess, assertLessOrEqual } from "@std/assert";
import { CLUSTER, Lone, Machines, memberOf, updateOf } from "../../support/members.ts";
import { test } from "../../support/pure.ts";

const names = (count: number) => Array.from({ length: count }, (_, i) => `n${i}`);

/** A process dies: it is heard no more, all connections to it break, and its port refuses when others look. */
function kill(machines: Machines, id: string): void {
  const { addr } = machines.nodes.get(id)!.self;
  machines.nodes.delete(id);
  for (const other of machines.nodes.keys()) {
    machines.perform(other, (now, swim) => swim.connectionLost(addr, now));
    machines.perform(other, (now, swim) => swim.portClosed(addr, now));
  }
}

/** Who is believed to have a status, by all nodes together. */
function believed(machines: Machines, status: string): Set<string> {
  const all = [...machines.nodes.values()].flatMap(({ members }) => members);
  return new Set(all.filter((member) => member.status === status).map(({ id }) => id));
}

test("twenty healthy nodes that run for ten minutes suspect nobody, and agree", () => {
  const machines = Machines.of(names(20));
  machines.run(600_000);
  assertEquals(machines.heard(/suspect|down/), []);
  assertEquals(new Set([...machines.nodes.values()].map(({ digest }) => digest)).size, 1);
});

test("a forged frame that declares every node down is refuted everywhere", () => {
  const machines = Machines.of(["a", "b", "c", "d"]);
  const updates = ["a", "b", "c"].map((id) => updateOf(id, { status: "down", from: "evil" }));
  const sender = memberOf("evil", { status: "left" });
  machines.perform(
    "b",
    (now, swim) => swim.receive({ cluster: CLUSTER, sender, body: { kind: "gossip" }, updates }, now),
  );
  // What somebody says of others is a suspicion here: they have the time to contradict.
  assertEquals(machines.heard(/ (suspect|down)/), ["b: a suspect", "b: c suspect"]);
  machines.run(1_000);
  assertEquals(believed(machines, "down"), new Set());
  for (const id of ["a", "b", "c"]) assertGreater(machines.nodes.get(id)!.self.incarnation, 0, id);
  machines.run(60_000);
  for (const id of machines.nodes.keys()) {
    assertEquals(machines.viewOf(id).replace(", evil left", ""), "a up, b up, c up, d up");
  }
});

test("an update with an incarnation too high to refute is rejected, and its subject stays up", () => {
  const machines = Machines.of(["a", "b", "c"]);
  const updates = [
    updateOf("a", { status: "down", incarnation: 2 ** 40 }),
    updateOf("b", { status: "left", incarnation: 2 ** 50 }),
  ];
  const sender = memberOf("c");
  machines.perform(
    "b",
    (now, swim) => swim.receive({ cluster: CLUSTER, sender, body: { kind: "gossip" }, updates }, now),
  );
  assertEquals(machines.heard(/rejected/).length, 2);
  machines.run(60_000);
  for (const id of machines.nodes.keys()) assertEquals(machines.viewOf(id), "a up, b up, c up");
});

test("a member wrongly marked down by one node is informed on its next packet and recovers", () => {
  const lone = Lone.with(["b", "c"]);
  lone.gossip(memberOf("c"), updateOf("b", { status: "down", isPortClosed: true }));
  for (const kind of ["ack", "nack"] as const) {
    const done = lone.hear(memberOf("b"), { kind, sequence: 999 });
    assertEquals(done.to("b:1")[0]?.updates.map(({ id, status }) => `${id} ${status}`)[0], "b down", kind);
  }
  lone.gossip(memberOf("b", { incarnation: 1 }));
  assertEquals(lone.statusOf("b"), "up");
  assertEquals(lone.gossip(memberOf("b", { incarnation: 1 })).to("b:1"), [], "there is nothing to say then");
});

test("a node that restarts undetected with a lower uid regains its id", () => {
  for (const uid of [5, 5_000]) {
    const machines = Machines.of(["a", "b", "c", "d"]);
    machines.start("b", { uid });
    machines.perform("b", (now, swim) => swim.add(memberOf("c"), now));
    machines.run(2_000);
    const { self } = machines.nodes.get("b")!;
    assertGreater(self.uid, uid === 5 ? 100 : 4_999);
    for (const id of ["a", "c", "d"]) {
      assertEquals(
        [machines.viewOf(id), machines.nodes.get(id)!.member("b")?.uid],
        ["a up, b up, c up, d up", self.uid],
      );
    }
    assertEquals(machines.heard(/^b down/).sort(), ["a: b down", "c: b down", "d: b down"], "the old start is over");
  }
});

test("a node paused during its probes suspects no member when it resumes", () => {
  for (let pauseAt = 3_000; pauseAt < 5_000; pauseAt += 50) {
    const machines = Machines.of(["a", "b", "c", "d", "e"]);
    machines.run(pauseAt);
    machines.paused.add("a");
    machines.run(3_000);
    machines.paused.delete("a");
    machines.told.length = 0;
    machines.run(1);
    assertGreater(machines.nodes.get("a")!.health, 0, "it noticed");
    machines.run(10_000);
    assertEquals(machines.heard(/ down$|^[b-e] suspect/), [], `paused at ${pauseAt}`);
    for (const id of machines.nodes.keys()) assertEquals(machines.viewOf(id), "a up, b up, c up, d up, e up");
  }
});

test("after a local pause, a pending refutation is read before the suspicion expires", () => {
  const lone = Lone.with(["b", "c"]);
  lone.gossip(memberOf("c"), updateOf("b", { status: "suspect", from: "c" }));
  lone.run(3_990);
  assertEquals(lone.statusOf("b"), "suspect");
  const woken = lone.sleep(60_000);
  assertEquals([woken.heard, lone.swim.health > 0], [[], true]);
  lone.gossip(memberOf("b", { incarnation: 1 }));
  lone.run(100);
  assertEquals(lone.statusOf("b"), "up");
});

test("a clock that jumps ahead or back ends no suspicion and starts none", () => {
  for (const jump of [3_600_000, -3_600_000]) {
    const lone = Lone.with(["b", "c", "d"]);
    lone.gossip(memberOf("c"), updateOf("b", { status: "suspect", from: "c" }));
    lone.run(100);
    const before = ["b", "c", "d"].map((id) => lone.statusOf(id));
    lone.sleep(jump);
    lone.run(100);
    assertEquals(["b", "c", "d"].map((id) => lone.statusOf(id)), before, `${jump}`);
  }
});

test("two sides of a partition mark each other down and merge again without a restart", () => {
  const machines = Machines.of(["a", "b", "c", "d", "e", "f"]);
  const side = (id: string) => id < "d";
  machines.passes = (from, to) => side(from) === side(to);
  machines.run(600_000);
  assertEquals(machines.viewOf("a"), "a up, b up, c up, d down, e down, f down");
  assertEquals(machines.viewOf("f"), "a down, b down, c down, d up, e up, f up");
  machines.passes = () => true;
  machines.run(30_000);
  for (const id of machines.nodes.keys()) assertEquals(machines.viewOf(id), "a up, b up, c up, d up, e up, f up");
});

test("two nodes that cannot reach each other are never marked down while others reach both", () => {
  const machines = Machines.of(["a", "b", "c", "d"]);
  machines.passes = (from, to) => !(from + to === "ab" || from + to === "ba");
  machines.run(120_000);
  assertEquals(machines.heard(/down/), []);
});

test("a hung member does not delay the detection of a dead one", () => {
  const machines = Machines.of(["a", "b", "c", "d", "e", "f"]);
  machines.paused.add("b");
  machines.nodes.delete("c");
  machines.run(30_000);
  for (const id of ["a", "d", "e", "f"]) assertEquals(machines.viewOf(id), "a up, b down, c down, d up, e up, f up");
});

test("a lost connection makes a member suspect but not down", () => {
  const machines = Machines.of(["a", "b", "c"]);
  machines.perform("a", (now, swim) => swim.connectionLost("b:1", now));
  assertEquals(machines.heard(/./), ["a: b suspect"]);
  machines.run(10_000);
  assertEquals(machines.viewOf("a"), "a up, b up, c up");
  assertEquals(machines.heard(/down/), []);
});

test(
  "a closed port only triggers a ping to a member that is up, and an unknown address is ignored",
  () => {
    const lone = Lone.with(["b"]);
    const pings = () =>
      lone.swim.portClosed("b:1", 0).flatMap((effect) => effect.kind === "send" ? [effect.packet.body.kind] : []);
    assertEquals([pings(), pings()], [["ping"], []]);
    assertEquals(lone.swim.connectionLost("x:1", 0), []);
    assertEquals(lone.statusOf("b"), "up");
  },
);

test("in a two-node cluster, two refused connections 200 ms apart mark the peer down", () => {
  const lone = Lone.with(["b"]);
  lone.swim.connectionLost("b:1", 0);
  lone.swim.portClosed("b:1", 0);
  lone.swim.portClosed("b:1", 199);
  lone.swim.connectionLost("b:1", 300);
  assertEquals(lone.statusOf("b"), "suspect");
  lone.swim.portClosed("b:1", 301);
  assertEquals(lone.statusOf("b"), "down");
});

test("a closed port must be confirmed by min(2, n - 2) distinct members before a node is marked down", () => {
  const refused = (from: string) => updateOf("b", { status: "suspect", from, isPortClosed: true });
  const lone = Lone.with(["b", "c", "d", "e"]);
  for (const from of ["c", "d", "e"]) lone.gossip(memberOf(from), refused(from));
  assertEquals(lone.statusOf("b"), "suspect", "this node has not looked itself");
  lone.swim.portClosed("b:1", 0);
  assertEquals(lone.statusOf("b"), "down");
  for (const [ids, confirmers] of [[["b", "c"], 1], [["b", "c", "d"], 2], [["b", "c", "d", "e", "f"], 2]] as const) {
    const made = Lone.with(ids);
    made.swim.connectionLost("b:1", 0);
    made.swim.portClosed("b:1", 0);
    made.swim.portClosed("b:1", 250);
    made.gossip(
      memberOf(ids[1]),
      updateOf("b", { status: "suspect", from: ids[1] }),
      refused("stranger"),
      refused("other"),
    );
    for (let i = 1; i <= confirmers; i++) {
      assertEquals(made.statusOf("b"), "suspect", `${ids.length + 1} nodes`);
      made.gossip(memberOf(ids[i]!), refused(ids[i]!), refused(ids[i]!));
    }
    assertEquals(made.statusOf("b"), "down", `${ids.length + 1} nodes`);
  }
});

test("a killed process is suspect everywhere within 100 ms and down within 1 s, with 3 to 12 nodes", () => {
  for (let count = 3; count <= 12; count++) {
    const machines = Machines.of(names(count));
    const at = machines.now;
    kill(machines, "n1");
    machines.run(1_000);
    for (const id of machines.nodes.keys()) {
      const times = (status: string) => machines.told.filter((told) => told.id === id && told.text === `n1 ${status}`);
      assertLess(times("suspect")[0]!.at - at, 100);
      assertEquals(times("down").length, 1, `${id} of ${count}`);
    }
    assertEquals(believed(machines, "down"), new Set(["n1"]));
    assertEquals(believed(machines, "suspect"), new Set());
  }
});

test("a killed process whose connections only some nodes had is down within 1 s for all", () => {
  const machines = Machines.of(names(12));
  machines.nodes.delete("n1");
  for (const id of ["n2", "n3", "n4"]) {
    machines.perform(id, (now, swim) => swim.connectionLost("n1:1", now));
    machines.perform(id, (now, swim) => swim.portClosed("n1:1", now));
  }
  machines.run(1_000);
  for (const { members } of machines.nodes.values()) {
    assertEquals(members.find(({ id }) => id === "n1")?.status, "down");
  }
});

test("with the Lifeguard extensions off, a silent member is detected within plain SWIM's timeouts", () => {
  const machines = Machines.of(["a", "b", "c"], { healthMax: 0, suspicionMaxMult: 1 });
  machines.nodes.delete("b");
  machines.run(8_000);
  assertEquals(machines.viewOf("a"), "a up, b down, c up");
  assertEquals(machines.nodes.get("a")!.health, 0);
});

test("gossiped members beyond membersMax are rejected, and known members are kept", () => {
  const lone = Lone.with(["b", "c"], { membersMax: 2 });
  const done = lone.gossip(memberOf("b"), ...names(100).map((id) => updateOf(id)));
  assertEquals(done.heard.length, 100);
  assert(done.heard.every((text) => text.startsWith("rejected: ")));
  assertEquals(lone.swim.members.length, 2);
});

test("slow members cause at most one new probe connection per second and requester", () => {
  const ids = ["b", "c", "d", "e", "f"];
  const lone = Lone.with(ids);
  const late: { at: number; id: string; sequence: number }[] = [];
  let fresh = 0;
  for (let second = 1; second <= 60; second++) {
    // Another node asks for an indirect ping each second.
    const asked = { kind: "ping-req", sequence: 1_000 + second, target: { id: "c", uid: 100 }, addr: "c:1" } as const;
    const outcomes = [lone.hear(memberOf("b"), asked)];
    for (let step = 0; step < 20; step++) {
      outcomes.push(lone.run(50));
      for (const { sends } of outcomes.splice(0)) {
        for (const { addr, packet: { body }, isFresh } of sends) {
          if (isFresh) fresh++;
          // Longer than a probe waits before it asks others, and shorter than it takes in all.
          if (body.kind === "ping") late.push({ at: lone.now + 700, id: addr[0]!, sequence: body.sequence });
        }
      }
      while (late.length > 0 && late[0]!.at <= lone.now) {
        const { id, sequence } = late.shift()!;
        outcomes.push(lone.hear(memberOf(id), { kind: "ack", sequence }));
      }
    }
  }
  assert(ids.every((id) => lone.statusOf(id) === "up"));
  assertGreater(fresh, 60);
  assertLessOrEqual(fresh, 2 * 60);
});
