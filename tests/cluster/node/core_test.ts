import { assert, assertEquals, assertThrows } from "@std/assert";
import { type CoreEffect, type CoreEvent, NodeStateMachine } from "../../../cluster/node/core.ts";
import { CATCH_UP_MAX_MS } from "../../../cluster/directory/fetches.ts";
import type { NameAnnouncement } from "../../../cluster/directory/name_announcements.ts";
import { ANNOUNCED_NAMES_MAX, GONE_SPREAD_MS } from "../../../cluster/directory/limits.ts";
import { PRESETS } from "../../../cluster/membership/config.ts";
import { clusterTag } from "../../../cluster/membership/messages.ts";
import { ClusterCodec, type ClusterMessage } from "../../../cluster/wire/cluster_codec.ts";
import { SeededRandom } from "../../../src/testing/seeded_random.ts";
import { test } from "../../support/pure.ts";

/** Nodes whose messages arrive at once, in one order. */
class Nodes {
  readonly cores: Map<string, NodeStateMachine> = new Map();
  readonly events: Map<string, CoreEvent[]> = new Map();
  readonly sent: { from: string; to: string; message: ClusterMessage; isBulk: boolean; isFresh: boolean }[] = [];
  /** Messages to these are lost. */
  readonly deaf: Set<string> = new Set();
  /** Pairs that do not reach each other, as "a b". */
  readonly parted: Set<string> = new Set();
  /** Larger messages to and from these are lost. */
  readonly narrow: Map<string, number> = new Map();
  /** Whether requests for entries, and their pages, are lost. */
  losesEntries = false;
  now = 0;
  /** The knobs of those that are made from now on. */
  config = PRESETS.lan;

  constructor(...ids: string[]) {
    for (const [i, id] of ids.entries()) this.create(id, 100 + i);
  }

  create(id: string, uid: number, seed = uid, entriesMax = 100): NodeStateMachine {
    const cluster = clusterTag("test");
    const random = new SeededRandom(seed);
    const addr = `${id}:1`;
    const core = new NodeStateMachine({
      id,
      uid,
      addr,
      cluster,
      clusterName: "test",
      config: this.config,
      random,
      entriesMax,
    }, 0);
    this.cores.set(id, core);
    this.events.set(id, []);
    return core;
  }

  get(id: string): NodeStateMachine {
    return this.cores.get(id)!;
  }

  /** Lets a node do something; what follows from it is done as well. */
  do(id: string, act: (core: NodeStateMachine) => CoreEffect[]): void {
    const open = act(this.get(id)).map((effect) => ({ id, effect }));
    for (let next = open.shift(); next !== undefined; next = open.shift()) {
      const { id: from, effect } = next;
      if (effect.kind === "event") {
        this.events.get(from)!.push(effect.event);
        continue;
      }
      const to = effect.addr.split(":")[0]!;
      const { message, isBulk, isFresh = false } = effect;
      this.sent.push({ from, to, message, isBulk, isFresh });
      if (this.deaf.has(to) || !this.cores.has(to) || this.#isLost(from, to, effect.message)) continue;
      open.push(...this.get(to).receive(effect.message, this.now).map((each) => ({ id: to, effect: each })));
    }
  }

  #isLost(from: string, to: string, message: ClusterMessage): boolean {
    if (this.losesEntries && message.kind === "directory") return true;
    const isParted = this.parted.has(`${from} ${to}`) || this.parted.has(`${to} ${from}`);
    const bytesMax = Math.min(this.narrow.get(from) ?? Infinity, this.narrow.get(to) ?? Infinity);
    if (isParted || bytesMax === Infinity) return isParted;
    const codec = new ClusterCodec();
    const bytes = message.kind === "packet"
      ? codec.encodePacket(message.packet)
      : codec.encodeDirectory(message.message);
    return bytes.length > bytesMax;
  }

  /** All nodes join through the first. */
  join(): void {
    const [first, ...others] = this.cores.keys();
    for (const id of others) this.do(id, (core) => core.join([`${first}:1`], this.now));
    for (const id of this.cores.keys()) this.do(id, (core) => core.start(this.now));
    this.pass(1_000);
  }

  pass(ms: number): void {
    for (const end = this.now + ms; this.now < end;) {
      this.now += 10;
      for (const [id, core] of this.cores) {
        if (core.nextAt <= this.now) this.do(id, (node) => node.advance(this.now));
      }
    }
  }

  kinds(id: string, ...kinds: CoreEvent["kind"][]): string[] {
    return this.events.get(id)!.filter(({ kind }) => kinds.includes(kind)).map((event) => {
      if (event.kind === "appeared") return `${event.location.name} on ${event.location.node}`;
      if (event.kind === "gone") return `${event.location.name} gone: ${event.reason}`;
      if (event.kind === "name-lost") return `${event.name} lost to ${event.winner.node}`;
      return event.kind;
    });
  }
}

test("Core.advance returns the probe packets that fall due", () => {
  const nodes = new Nodes("a", "b");
  nodes.join();
  nodes.sent.length = 0;
  nodes.pass(3_000);
  const kinds = nodes.sent.map(({ message }) => message.kind === "packet" ? message.packet.body.kind : message.kind);
  assert(kinds.includes("ping") && kinds.includes("ack"), kinds.join());
});

test("Core finds the actors of other nodes and reports why they were removed", () => {
  const nodes = new Nodes("a", "b", "c");
  nodes.join();
  nodes.do("b", (core) => core.register("store", "Store", false, nodes.now));
  nodes.pass(1_000);
  const { uid } = nodes.get("b").self;
  const { entryUid: _, addedIn: __, ...location } = nodes.get("a").lookup("store", "")!;
  assertEquals(location, { name: "store", node: "b", uid, actorType: "Store" });
  assertEquals(nodes.get("c").hosts("store").length, 1);
  nodes.do("b", (core) => core.unregister("store", "failed", nodes.now));
  nodes.pass(1_000);
  assertEquals(nodes.get("a").lookup("store", ""), undefined);
  const seen = ["store on b", "store gone: failed"];
  assertEquals(nodes.kinds("a", "appeared", "gone"), seen);
  assertEquals(nodes.kinds("b", "appeared", "gone"), seen);
  assertEquals(nodes.get("b").unregister("store", "", nodes.now), []);
});

test("Core retries a directory request until it is answered", () => {
  const nodes = new Nodes("a", "b");
  nodes.join();
  const requests = () =>
    nodes.sent.filter(({ from, message }) =>
      from === "a" && message.kind === "directory" && message.message.body.kind === "request"
    ).length;
  // The news arrive, but the answer is lost.
  const version = nodes.get("b").register("store", "Store", false, nodes.now);
  nodes.deaf.add("b");
  nodes.do("b", () => version);
  for (let tries = 0; tries < 100 && requests() === 0; tries++) nodes.pass(100);
  assertEquals(requests(), 1);
  nodes.pass(2_000);
  assertEquals(requests(), 2);
  nodes.deaf.clear();
  nodes.pass(2_100);
  assertEquals(nodes.get("a").lookup("store", "")?.node, "b");
  const after = requests();
  nodes.pass(10_000);
  assertEquals(requests(), after);
});

/** Three nodes with an actor each, and `d`, which joins by way of `a` when it is told to. */
function newcomer(): { nodes: Nodes; join(): void; told(): string[] } {
  const nodes = new Nodes("a", "b", "c");
  for (const id of ["a", "b", "c"]) nodes.do(id, (core) => core.register(`actor of ${id}`, "A", false, 0));
  nodes.join();
  nodes.create("d", 50);
  nodes.do("d", (core) => core.start(nodes.now));
  return {
    nodes,
    join: () => nodes.do("d", (core) => core.join(["a:1"], nodes.now)),
    told: () => nodes.kinds("d", "synced", "appeared", "caught-up"),
  };
}

test("Core emits caught-up once it has the actors of every member that the seed listed", () => {
  const { nodes, join, told } = newcomer();
  join();
  assertEquals(told(), ["synced", "actor of a on a", "actor of b on b", "actor of c on c", "caught-up"]);
  // Once for each answer: what comes later is no part of it.
  nodes.do("b", (core) => core.register("later", "A", false, nodes.now));
  nodes.pass(60_000);
  const [synced, caughtUp] = ["synced", "caught-up"].map((kind) => told().filter((what) => what === kind).length);
  assertEquals(caughtUp, synced);
  join();
  assertEquals(told().slice(-2), ["synced", "caught-up"]);
});

test("Core waits at most CATCH_UP_MAX_MS for the actors of a member that does not answer", () => {
  const { nodes, join, told } = newcomer();
  nodes.deaf.add("b");
  // Nobody can tell of this one.
  nodes.do("b", (core) => core.register("late", "B", false, nodes.now));
  nodes.pass(1_000);
  join();
  nodes.pass(CATCH_UP_MAX_MS - 10);
  assertEquals(told(), ["synced", "actor of a on a", "actor of c on c", "actor of b on b"]);
  nodes.pass(10);
  assertEquals(told().slice(4), ["caught-up"]);
  nodes.deaf.clear();
  nodes.pass(10_000);
  assertEquals(told().slice(5), ["late on b"]);
});

test("a joining Core does not wait for the old actors of a member that has restarted", () => {
  const { nodes, join, told } = newcomer();
  nodes.deaf.add("b");
  join();
  const { uid } = nodes.create("b", 500).self;
  nodes.do("b", (core) => core.start(nodes.now));
  nodes.do("b", (core) => core.join(["d:1"], nodes.now));
  nodes.pass(CATCH_UP_MAX_MS / 2);
  assertEquals([nodes.get("d").member("b")?.uid, told().at(-1)], [uid, "caught-up"]);
});

test(
  "Core stops waiting for a member's actors when it leaves or the join is cancelled",
  () => {
    const { nodes, join, told } = newcomer();
    nodes.deaf.add("b");
    join();
    nodes.do("b", (core) => core.leave(nodes.now));
    nodes.pass(1_000);
    assertEquals([nodes.get("d").member("b")?.status, told().at(-1)], ["left", "caught-up"]);
    const other = newcomer();
    other.nodes.deaf.add("b");
    other.join();
    other.nodes.do("d", (core) => core.join([], other.nodes.now));
    other.nodes.pass(60_000);
    assertEquals(other.told().includes("caught-up"), false);
  },
);

test("Core removes the actors of a down node and finds its new ones after a restart", () => {
  const nodes = new Nodes("a", "b", "c");
  nodes.join();
  nodes.do("b", (core) => core.register("store", "Store", false, nodes.now));
  nodes.pass(1_000);
  nodes.cores.delete("b");
  nodes.pass(20_000);
  assertEquals(nodes.get("a").member("b")?.status, "down");
  assertEquals(nodes.kinds("a", "gone"), ["store gone: node-down"]);
  assertEquals([...nodes.get("a").entries()], []);
  const fresh = nodes.create("b", 50);
  nodes.do("b", (core) => core.register("shop", "Shop", false, nodes.now));
  nodes.do("b", (core) => core.start(nodes.now));
  nodes.do("b", (core) => core.join(["c:1"], nodes.now));
  nodes.pass(5_000);
  assertEquals(nodes.get("a").member("b")?.uid, fresh.self.uid);
  assertEquals([...nodes.get("a").entries()].map(({ name, uid }) => [name, uid]), [["shop", fresh.self.uid]]);
});

test("Core accepts only requested directory pages from a member's known uid", () => {
  const nodes = new Nodes("a", "b");
  nodes.join();
  const change = { name: "bank", actorType: "Bank", entryUid: 7, reason: "" };
  const { self } = nodes.get("b");
  const forged = (uid: number): ClusterMessage => ({
    kind: "directory",
    message: {
      cluster: clusterTag("test"),
      sender: self,
      body: { kind: "page", page: { uid, since: 0, version: 9, compacted: 0, changes: [change] } },
    },
  });
  nodes.do("a", (core) => core.receive(forged(self.uid), nodes.now));
  assertEquals(nodes.get("a").lookup("bank", ""), undefined);
  nodes.deaf.add("b");
  const effects = nodes.get("b").register("store", "Store", false, nodes.now);
  nodes.do("b", () => effects);
  nodes.pass(1_000);
  nodes.do("a", (core) => core.receive(forged(self.uid + 1), nodes.now));
  assertEquals(nodes.get("a").lookup("bank", ""), undefined);
  const other = { ...forged(self.uid), message: { ...(forged(self.uid) as never as { message: object }).message } };
  Object.assign(other.message, { cluster: 1 });
  nodes.do("a", (core) => core.receive(other as ClusterMessage, nodes.now));
  assertEquals(nodes.get("a").lookup("bank", ""), undefined);
});

test("Core agrees on one owner of a name, and notifies the loser once", () => {
  const nodes = new Nodes("a", "b", "c");
  nodes.do("a", (core) => core.register("leader", "A", false, 0));
  nodes.do("b", (core) => core.register("leader", "B", false, 0));
  nodes.join();
  nodes.pass(5_000);
  const winners = [...nodes.cores.values()].map((core) => core.lookup("leader", "any")!.node);
  const [winner] = winners;
  assertEquals(winners, [winner, winner, winner]);
  const loser = winner === "a" ? "b" : "a";
  assertEquals(nodes.kinds(loser, "name-lost"), [`leader lost to ${winner}`]);
  assertEquals(nodes.kinds(winner!, "name-lost"), []);
  assertEquals(nodes.get("c").hosts("leader").length, 2);
  // A change of something else tells nothing again; when the winner goes, the loser has the name.
  nodes.do(winner!, (core) => core.register("other", "O", false, nodes.now));
  nodes.do(winner!, (core) => core.register("leader", "Another", false, nodes.now));
  nodes.pass(2_000);
  assertEquals(nodes.get(loser).lookup("leader", "")?.actorType, "Another");
  assertEquals(nodes.kinds(loser, "name-lost").length, 1);
  nodes.do(winner!, (core) => core.unregister("leader", "stopped", nodes.now));
  nodes.pass(2_000);
  assertEquals([...nodes.cores.values()].map((core) => core.lookup("leader", "")!.node), [loser, loser, loser]);
});

/** Two nodes, which both know that "a" has the name "session". */
function withSession(): Nodes {
  const nodes = new Nodes();
  // With the usual timeout, the timer of a probe would hide that a wait of 500 ms has no timer of its own.
  nodes.config = { ...PRESETS.lan, probeTimeoutMs: 300 };
  nodes.create("a", 100);
  nodes.create("b", 101);
  nodes.do("a", (core) => core.register("session", "S", false, 0));
  nodes.join();
  return nodes;
}

test("Core reports no loss of a name to an actor whose end it has not heard of yet", () => {
  const nodes = withSession();
  nodes.get("a").unregister("session", "stopped", nodes.now);
  nodes.do("b", (core) => core.register("session", "S", false, nodes.now));
  nodes.pass(5_000);
  assertEquals(nodes.kinds("b", "name-lost"), []);
  assertEquals(nodes.get("a").lookup("session", "")?.node, "b");
});

test("Core reports the loss of a name as soon as it has the winner's latest entries", () => {
  const nodes = withSession();
  nodes.get("a").register("other", "O", false, nodes.now);
  nodes.do("b", (core) => core.register("session", "S", false, nodes.now));
  assertEquals(nodes.kinds("b", "name-lost"), ["session lost to a"]);
});

test("Core reports the loss of a name once after 500 ms, if the winner's latest entries do not arrive", () => {
  const nodes = withSession();
  nodes.losesEntries = true;
  nodes.do("a", (core) => core.register("other", "O", false, nodes.now));
  // The retries of the fetch start earlier, so that none of them happens to end the wait.
  nodes.pass(1_330);
  nodes.do("b", (core) => core.register("session", "S", false, nodes.now));
  nodes.pass(490);
  assertEquals(nodes.kinds("b", "name-lost"), []);
  nodes.pass(10);
  assertEquals(nodes.kinds("b", "name-lost"), ["session lost to a"]);
  nodes.losesEntries = false;
  nodes.pass(10_000);
  assertEquals(nodes.kinds("b", "name-lost"), ["session lost to a"]);
});

for (const wakes of [false, true]) {
  test(
    `Core reports no lost name conflict against a hung node, ${
      wakes ? "until it wakes" : "and owns the names once it is down"
    }`,
    () => {
      const nodes = new Nodes("seed", "old", "new");
      const names = Array.from({ length: 20 }, (_, n) => `service-${n}`);
      for (const name of names) nodes.do("old", (core) => core.register(name, "Old", false, 0));
      nodes.join();
      nodes.parted.add("old seed").add("old new");
      for (const name of names) nodes.do("new", (core) => core.register(name, "New", false, nodes.now));
      nodes.pass(1_500);
      assertEquals(nodes.kinds("new", "name-lost"), []);
      if (wakes) nodes.parted.clear();
      nodes.pass(30_000);
      const ofOld = names.filter((name) => nodes.get("seed").lookup(name, "")?.node !== "new");
      assertEquals(ofOld.length > 0, wakes);
      assertEquals(nodes.kinds("new", "name-lost"), ofOld.map((name) => `${name} lost to old`));
    },
  );
}

test("Core places the keys of a group in the same way on every node", () => {
  const nodes = new Nodes("a", "b", "c");
  for (const id of ["a", "b", "c"]) nodes.do(id, (core) => core.register("worker", "W", true, 0));
  nodes.join();
  nodes.pass(5_000);
  const placed = new Set<string>();
  for (let i = 0; i < 50; i++) {
    const hosts = [...nodes.cores.values()].map((core) => core.lookup("worker", `key-${i}`)!.node);
    assertEquals(new Set(hosts).size, 1);
    placed.add(hosts[0]!);
  }
  assertEquals([...placed].sort(), ["a", "b", "c"]);
  assertEquals(nodes.kinds("a", "name-lost"), []);
});

test("Core.register throws and changes nothing for an invalid name or beyond maxEntries", () => {
  const nodes = new Nodes();
  const core = nodes.create("a", 1, 1, 1);
  assertThrows(() => core.register("", "A", false, 0), TypeError);
  core.register("one", "A", false, 0);
  assertThrows(() => core.register("two", "A", false, 0), Error, "(maxEntries)");
  assertEquals([core.ownSize, core.self.version], [1, 1]);
  // Again the same is no change.
  const again = core.register("one", "A", false, 0);
  assertEquals([again, core.self.version], [[], 1]);
});

test("Core.configure keeps the node, its members and its actors", () => {
  const nodes = new Nodes("a", "b");
  const core = nodes.get("a");
  core.register("store", "Store", false, 0);
  core.add({ ...nodes.get("b").self }, 0);
  const { uid } = core.self;
  core.configure({ config: PRESETS.wan }, 0);
  assertEquals([core.self.uid, core.self.version, core.members.map(({ id }) => id)], [uid, 1, ["b"]]);
  assertEquals(core.lookup("store", "")?.node, "a");
});

test("Core.leave notifies every member and then schedules nothing", () => {
  const nodes = new Nodes("a", "b", "c");
  nodes.join();
  nodes.do("c", (core) => core.leave(nodes.now));
  assertEquals(["a", "b"].map((id) => nodes.get(id).member("c")?.status), ["left", "left"]);
  assertEquals(nodes.get("c").nextAt, Infinity);
  nodes.pass(30_000);
  assertEquals(nodes.get("a").member("c")?.status, "left");
});

test("Core fetches the names of an unreachable node through a third node, and agrees on their owners", () => {
  const nodes = new Nodes("a", "b", "c");
  nodes.join();
  nodes.parted.add("a b");
  nodes.do("b", (core) => core.register("of b", "B", false, nodes.now));
  for (const id of ["a", "b"]) nodes.do(id, (core) => core.register("leader", id, false, nodes.now));
  nodes.pass(5_000);
  assertEquals(nodes.get("a").lookup("of b", "")?.node, "b");
  const winners = [...nodes.cores.values()].map((core) => core.lookup("leader", "")!.node);
  assertEquals(new Set(winners).size, 1);
  const loser = winners[0] === "a" ? "b" : "a";
  assertEquals(nodes.kinds(loser, "name-lost"), [`leader lost to ${winners[0]}`]);
  // Who has helped once is asked at once the next time.
  const at = nodes.now;
  nodes.do("b", (core) => core.register("next", "B", false, nodes.now));
  nodes.do("b", (core) => core.unregister("of b", "failed", nodes.now));
  while (nodes.get("a").lookup("next", "") === undefined) nodes.pass(10);
  assert(nodes.now - at < 2_000, `after ${nodes.now - at} ms`);
  nodes.pass(1_000);
  assertEquals(nodes.kinds("a", "gone"), ["of b gone: failed"]);
});

test(
  "Core accepts relayed entries only if it requested them, and not beyond the owner's version",
  () => {
    const nodes = new Nodes("a", "b", "c");
    nodes.join();
    const { self: { uid } } = nodes.get("b");
    const forged = (version: number): ClusterMessage => {
      const changes = [{ name: "bank", actorType: "Bank", entryUid: 7, reason: "" }];
      const page = { node: "b", uid, since: 0, version, compacted: 0, changes };
      const message = {
        cluster: clusterTag("test"),
        sender: nodes.get("c").self,
        body: { kind: "page", page } as const,
      };
      return { kind: "directory", message };
    };
    nodes.do("a", (core) => core.receive(forged(1), nodes.now));
    nodes.parted.add("a b").add("a c");
    const effects = nodes.get("b").register("store", "Store", false, nodes.now);
    const record = { ...nodes.get("b").self };
    assert(effects.length >= 0);
    nodes.do("a", (core) => core.add(record, nodes.now));
    nodes.do("a", (core) => core.receive(forged(2), nodes.now));
    assertEquals(nodes.get("a").lookup("bank", ""), undefined);
  },
);

test("Core fetches a large directory over a link that drops large packets", () => {
  const nodes = new Nodes("a", "b");
  for (let i = 0; i < 90; i++) nodes.do("b", (core) => core.register(`a long name of an actor ${i}`, "B", false, 0));
  nodes.narrow.set("b", 1_150);
  nodes.join();
  // After a small page it tries a larger one, once.
  nodes.pass(5_000);
  assertEquals([...nodes.get("a").entries()].length, 90);
  assert(nodes.sent.some(({ isFresh }) => isFresh), "what is stuck must not stop what is asked again");
});

test("Core.forget takes a member that is gone out of the lists of all nodes, and it may come back", () => {
  const nodes = new Nodes("a", "b", "c", "d");
  nodes.join();
  const listed = () => ["a", "b", "c"].map((id) => nodes.get(id).members.map((member) => member.id).sort().join(""));
  nodes.do("a", (core) => core.forget("d", nodes.now));
  nodes.pass(1_000);
  assertEquals(listed(), ["bcd", "acd", "abd"], "it is alive");
  nodes.cores.delete("d");
  nodes.pass(30_000);
  nodes.do("a", (core) => core.forget("d", nodes.now));
  nodes.pass(1_000);
  assertEquals([listed(), nodes.get("b").member("d")], [["bc", "ac", "ab"], undefined]);
  // Nor does a newcomer hear of it, or anybody of it from the newcomer.
  nodes.create("e", 7);
  nodes.do("e", (core) => core.start(nodes.now));
  nodes.do("e", (core) => core.join(["b:1"], nodes.now));
  nodes.pass(120_000);
  assertEquals([...listed(), nodes.get("e").member("d")], ["bce", "ace", "abe", undefined]);
  nodes.create("d", 500);
  nodes.do("d", (core) => core.start(nodes.now));
  nodes.do("d", (core) => core.join(["c:1"], nodes.now));
  nodes.pass(2_000);
  assertEquals(listed(), ["bcde", "acde", "abde"]);
});

test("Core forgets members that have been gone for forgetAfterMs, on all nodes and for good", () => {
  const nodes = new Nodes();
  nodes.config = { ...PRESETS.lan, forgetAfterMs: 120_000 };
  for (const [i, id] of ["a", "b", "c"].entries()) nodes.create(id, 100 + i);
  nodes.join();
  nodes.cores.delete("c");
  nodes.pass(100_000);
  assertEquals(nodes.get("a").member("c")?.status, "down");
  nodes.pass(200_000);
  assertEquals(["a", "b"].map((id) => nodes.get(id).members.map((member) => member.id)), [["b"], ["a"]]);
});

/** Three nodes that know the name "room" of "b", and the announcement that announces it. */
function nodesWithRoom(): { nodes: Nodes; room: NameAnnouncement } {
  const nodes = new Nodes("a", "b", "c");
  nodes.join();
  nodes.do("b", (core) => core.register("room", "Room", false, nodes.now));
  nodes.pass(1_000);
  return { nodes, room: nodes.get("b").announcements.of("room")[0]! };
}

/** Whether "a" records an announcement that `sender` tells it, and so will pass it on. */
function isNews(nodes: Nodes, announcement: NameAnnouncement, sender = "c"): boolean {
  const core = nodes.get("a");
  const before = core.announcements.last;
  const body = { kind: "handovers", handovers: [announcement] } as const;
  const message = { cluster: clusterTag("test"), sender: nodes.get(sender).self, body };
  core.receive({ kind: "directory", message }, nodes.now);
  return core.announcements.last > before;
}

/** Like `isNews`, after "a" has recorded the announcement and dropped it for newer ones. */
function isNewsAgain(nodes: Nodes, announcement: NameAnnouncement, sender?: string): boolean {
  const { announcements } = nodes.get("a");
  announcements.add(announcement);
  for (let n = 0; n < ANNOUNCED_NAMES_MAX; n++) {
    announcements.add({ ...announcement, node: "c", name: `${announcements.last}` });
  }
  return isNews(nodes, announcement, sender);
}

test("Core ignores a dropped announcement that its directory shows, unless the name's own node sends it", () => {
  const { nodes, room } = nodesWithRoom();
  assertEquals(isNews(nodes, room), true);
  assertEquals(isNewsAgain(nodes, room), false);
  assertEquals(isNewsAgain(nodes, room, "b"), true);
});

test("Core takes a dropped announcement for news until its directory shows the change", () => {
  const { nodes, room } = nodesWithRoom();
  const ended = { ...room, reason: "stopped" };
  assertEquals(isNewsAgain(nodes, { ...room, name: "hall", addedIn: room.addedIn + 1 }), true);
  assertEquals(isNewsAgain(nodes, ended), true);
  nodes.do("b", (core) => core.unregister("room", "stopped", nodes.now));
  nodes.pass(1_000);
  assertEquals(isNewsAgain(nodes, ended), false);
  nodes.do("b", (core) => core.register("room", "Room", false, nodes.now));
  nodes.pass(1_000);
  assertEquals(isNewsAgain(nodes, ended), false);
});

test("Core takes a dropped announcement of a node that has left for news only while the leave spreads", () => {
  const { nodes, room } = nodesWithRoom();
  const ended = { ...room, reason: "stopped" };
  nodes.do("b", (core) => core.leave(nodes.now));
  assertEquals(isNewsAgain(nodes, ended), true);
  nodes.pass(GONE_SPREAD_MS);
  assertEquals(isNewsAgain(nodes, ended), false);
});
