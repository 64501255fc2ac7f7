import { assertEquals } from "@std/assert";
import type { CompatLocation, NodeInfo } from "../../../cluster/compat/cluster_frame.ts";
import { FORGET_MS, REPEAT_MS } from "../../../cluster/compat/limits.ts";
import { type PeerActor, PeerActors } from "../../../cluster/compat/peer_actors.ts";
import { type CompatEvent, type Heard, Peers, type PeersOptions } from "../../../cluster/compat/peers.ts";
import { Repeats } from "../../../cluster/compat/repeats.ts";
import { test } from "../../support/pure.ts";
import { forSeeds } from "../../support/seeded.ts";

const random = { next: () => 0.5, bytes: (length: number) => new Uint8Array(length) };

/**
 * The view of "deno-1" of the cluster of "deno-1" and "deno-2", Suspect after 500 ms; time passes in steps of 100 ms.
 */
class View {
  readonly peers: Peers;
  readonly own: string[] = ["deno-1", "deno-2"];
  now = 0;

  constructor(options: Partial<PeersOptions> = {}) {
    const own = { nodeId: "deno-1", ownMembers: () => this.own };
    this.peers = new Peers({ ...own, intervalMs: 100, suspectTimeoutMs: 500, random, ...options }, 0);
  }

  /** Time passes; what happens meanwhile. */
  pass(ms: number): CompatEvent[] {
    const events: CompatEvent[] = [];
    for (const end = this.now + ms; this.now < end; events.push(...this.peers.tick(this.now))) this.now += 100;
    return events;
  }

  /** `id` gossips; by itself, or as an answer of the address `asked`. */
  hear(id: string, { asked, addr = `${id}:7000`, members = [], actors = [] }: Said = {}): CompatEvent[] {
    const self: NodeInfo = { id, addr, status: "up" };
    const heard = { gossip: { members: [self, ...members], actors }, sender: id, from: "somewhere:50000" };
    return this.peers.hear(asked === undefined ? heard : { ...heard, asked }, this.now).events;
  }

  get statuses(): Record<string, string> {
    return Object.fromEntries(this.peers.all.map(({ id, status }) => [id, status]));
  }
}

interface Said {
  readonly asked?: Heard["asked"] & string;
  readonly addr?: string;
  readonly members?: readonly NodeInfo[];
  readonly actors?: readonly CompatLocation[];
}

const at = (nodeId: string, actorId: string): CompatLocation => ({ actorId, nodeId, actorType: "Store" });

const member = (id: string, status: NodeInfo["status"] = "up", addr = `${id}:7000`): NodeInfo => ({ id, addr, status });

const reasons = (events: readonly CompatEvent[]): string[] =>
  events.map((event) => event.kind === "rejected" ? event.reason : event.kind);

test(
  "a peer is Up while it gossips, Suspect after a time-out without it, Down after twice that, and Up when heard again",
  () => {
    const view = new View();
    const status = { kind: "status", id: "rust-1", addr: "rust-1:7000" } as const;
    assertEquals(view.hear("rust-1"), [{ ...status, status: "up", before: undefined }]);
    for (let i = 0; i < 10; i++) assertEquals([view.pass(400), view.hear("rust-1")], [[], []]);
    assertEquals(view.pass(400), []);
    assertEquals(view.pass(100), [{ ...status, status: "suspect", before: "up" }]);
    assertEquals(view.pass(400), []);
    assertEquals(view.pass(100), [{ ...status, status: "down", before: "suspect" }]);
    assertEquals(view.pass(5_000), []);
    assertEquals(view.hear("rust-1"), [{ ...status, status: "up", before: "down" }]);
    view.pass(500);
    assertEquals(view.hear("rust-1"), [{ ...status, status: "up", before: "suspect" }]);
  },
);

test("a peer stays Up by answering gossip, even if it never initiates any", () => {
  const view = new View();
  view.peers.seed("rust-1:7000", 0);
  for (let i = 0; i < 10; i++) {
    assertEquals(view.peers.due(view.now), ["rust-1:7000"]);
    view.hear("rust-1", { asked: "rust-1:7000" });
    assertEquals([view.statuses, view.pass(400)], [{ "rust-1": "up" }, []]);
  }
});

test("a pause of the local process does not make peers Suspect", () => {
  const view = new View();
  for (let i = 0; i < 20; i++) view.hear(`rust-${i}`);
  view.now += 60_000;
  assertEquals(view.peers.tick(view.now), []);
  assertEquals(view.pass(200), []);
  // A clock that goes back is none that has gone on.
  view.now -= 30_000;
  assertEquals(view.peers.tick(view.now), []);
  assertEquals(view.statuses["rust-7"], "up");
});

test("a peer that is Down is forgotten after an hour", () => {
  const view = new View({ suspectTimeoutMs: 500_000 });
  view.hear("rust-1");
  for (view.now = 0; view.now < 1_000_000 + FORGET_MS - 100_000; view.now += 100_000) view.peers.tick(view.now);
  assertEquals(view.statuses, { "rust-1": "down" });
  view.peers.tick(view.now += 100_000);
  view.peers.tick(view.now += 100_000);
  assertEquals(view.statuses, {});
});

test("no peer can mark anybody Suspect or Down, itself included", () => {
  const view = new View();
  view.hear("rust-1");
  view.hear("rust-2");
  for (const status of ["suspect", "down"] as const) {
    const members = ["rust-2", "rust-1", "deno-1", "deno-2"].map((id) => member(id, status));
    assertEquals(view.hear("rust-1", { members }), []);
    assertEquals(view.hear("rust-1", { members, asked: "rust-1:7000" }), []);
  }
  assertEquals(view.statuses, { "rust-1": "up", "rust-2": "up" });
});

test("third-party gossip cannot revive a peer that is Down", () => {
  const view = new View();
  view.hear("rust-2");
  view.pass(1_000);
  view.hear("rust-1", { members: [member("rust-2", "up")] });
  assertEquals(view.statuses, { "rust-1": "up", "rust-2": "down" });
});

test("a gossiped member is not marked Up until it answers directly", () => {
  const view = new View();
  view.hear("rust-1", { members: [member("rust-2"), member("rust-3", "down")] });
  assertEquals(view.statuses, { "rust-1": "up" });
  assertEquals(view.peers.due(view.now), ["rust-1:7000", "rust-2:7000", "rust-3:7000"]);
  assertEquals(view.peers.missed("rust-2:7000", new Error("refused"), view.now), []);
  assertEquals(reasons(view.hear("rust-3", { asked: "rust-3:7000" })), ["status"]);
  assertEquals(view.statuses, { "rust-1": "up", "rust-3": "up" });
});

test("gossiped native nodes and malformed addresses are never contacted", () => {
  const view = new View();
  const nonsense = ["", "rust-9", "rust-9:0", "rust-9:70000", "a b:1", `${"x".repeat(300)}:1`, "http://rust-9:80/"];
  const members = [member("deno-1"), member("deno-2"), member("", "up", "x:1"), member("x".repeat(256), "up", "x:1")];
  members.push(...nonsense.map((addr, i) => member(`rust-${i + 10}`, "up", addr)));
  assertEquals(reasons(view.hear("rust-1", { members })), ["status"]);
  assertEquals(view.peers.due(view.now), ["rust-1:7000"]);
});

test("a peer that claims a native node's id is rejected and reported", () => {
  const view = new View();
  assertEquals(reasons(view.hear("deno-2")), ['it claims to be "deno-2", a node of our own cluster']);
  assertEquals(reasons(view.hear("deno-1")), [`it claims to be "deno-1", which is this node's id`]);
  const asked = { asked: "evil:1", members: [member("rust-2")], actors: [at("deno-2", "bank"), at("rust-2", "bank")] };
  assertEquals(view.hear("deno-2", asked), [{
    kind: "rejected",
    addr: "evil:1",
    reason: 'it claims to be "deno-2", a node of our own cluster',
  }]);
  assertEquals([view.statuses, view.peers.lookup("bank"), view.peers.due(0)], [{}, undefined, []]);
});

test("a Cinema-rs peer is dropped when a native node takes its id", () => {
  const view = new View();
  view.hear("rust-1", { actors: [at("rust-1", "store")] });
  view.own.push("rust-1");
  const kinds = view.peers.tick(0).map(({ kind }) => kind);
  assertEquals([kinds, view.statuses, view.peers.lookup("store")], [["rejected", "status", "actor"], {}, undefined]);
});

test("a peer id that is empty or too long is rejected", () => {
  const view = new View();
  assertEquals(reasons(view.hear("")), ["its id has 0 characters, not 1 to 255"]);
  assertEquals(reasons(view.hear("x".repeat(256))), ["its id has 256 characters, not 1 to 255"]);
  assertEquals(view.statuses, {});
});

test("a peer that advertises no address is accepted only at an address that this node dialled", () => {
  const view = new View();
  assertEquals(reasons(view.hear("rust-1", { addr: "" })), ['"rust-1" did not advertise an address']);
  view.hear("rust-1", { addr: "", asked: "rust-1:7000" });
  assertEquals(view.peers.get("rust-1")?.addr, "rust-1:7000");
});

test("a peer's gossip can register only its own actors", () => {
  const view = new View();
  view.hear("rust-2", { actors: [at("rust-2", "bank")] });
  const actors = [at("rust-1", "shop"), at("rust-1", "bank"), at("deno-1", "kv"), at("rust-2", "kv"), at("rust-1", "")];
  assertEquals(view.hear("rust-1", { actors, asked: "rust-1:7000" }).slice(1), [
    { kind: "actor", name: "shop", node: "rust-1" },
  ]);
  // The bank stays where it is: its peer lives, and was the first to claim it.
  assertEquals(view.peers.lookup("bank"), { node: "rust-2", actorType: "Store" });
  assertEquals([view.peers.lookup("kv"), view.peers.lookup("")], [undefined, undefined]);
});

test(
  "a peer's actor is removed when its reply omits it or it goes Down, but not by unsolicited gossip",
  () => {
    const view = new View();
    view.hear("rust-1", { actors: [at("rust-1", "a"), at("rust-1", "b")] });
    assertEquals(view.hear("rust-1", { actors: [at("rust-1", "a")] }), []);
    assertEquals(view.hear("rust-1", { actors: [at("rust-1", "a")], asked: "rust-1:7000" }), [
      { kind: "actor", name: "b", node: undefined },
    ]);
    assertEquals(view.pass(900).length, 1);
    assertEquals(view.peers.lookup("a")?.node, "rust-1");
    assertEquals(view.pass(100).slice(1), [{ kind: "actor", name: "a", node: undefined }]);
  },
);

test("a truncated gossip reply removes no actor and is reported", () => {
  const view = new View();
  view.hear("rust-1", { actors: [at("rust-1", "a")] });
  const gossip = { members: [member("rust-1")], actors: [], isCut: true };
  const { events } = view.peers.hear({ gossip, sender: "rust-1", from: "", asked: "rust-1:7000" }, 0);
  assertEquals(reasons(events), ["it lists more members or actors than the limit: the rest are ignored"]);
  assertEquals(view.peers.lookup("a")?.node, "rust-1");
});

test("an impostor at another address cannot move a live peer or change its actors", () => {
  const view = new View();
  view.hear("rust-1", { actors: [at("rust-1", "bank")], asked: "rust-1:7000" });
  const evil = { addr: "evil:1", actors: [at("rust-1", "more")] };
  const why = 'it claims to be "rust-1" at evil:1, which is known at rust-1:7000';
  assertEquals(reasons(view.hear("rust-1", evil)), [why]);
  assertEquals(reasons(view.hear("rust-1", { ...evil, asked: "evil:1" })), [why]);
  assertEquals([view.peers.get("rust-1")?.addr, view.peers.lookup("more")], ["rust-1:7000", undefined]);
  // It is no sign of life of the real one either.
  for (let i = 0; i < 5; i++) view.pass(100), view.hear("rust-1", evil);
  assertEquals(view.statuses, { "rust-1": "suspect" });
});

test("a silent peer's address is updated when it answers at a new one", () => {
  const view = new View();
  view.hear("rust-1", { asked: "rust-1:7000" });
  assertEquals(view.peers.get("rust-1")?.moves, 0);
  view.pass(500);
  assertEquals(reasons(view.hear("rust-1", { addr: "new:1" })).length, 1);
  assertEquals(view.peers.due(view.now).includes("new:1"), true);
  assertEquals(view.hear("rust-1", { addr: "new:1", asked: "new:1" }), [
    { kind: "status", id: "rust-1", addr: "new:1", status: "up", before: "suspect" },
  ]);
  assertEquals([view.peers.get("rust-1")?.addr, view.peers.get("rust-1")?.moves], ["new:1", 1]);
});

test("a peer is dialled at the address that worked, and gossiped with the one it advertises", () => {
  const view = new View();
  view.peers.seed("seed:7000", 0);
  view.hear("rust-1", { asked: "seed:7000" });
  view.hear("rust-1");
  assertEquals(view.peers.get("rust-1")?.addr, "seed:7000");
  assertEquals(view.peers.known, [member("rust-1")]);
});

test("only peers that are Up are gossiped to others", () => {
  const view = new View();
  view.hear("rust-1");
  view.pass(500);
  view.hear("rust-2");
  assertEquals(view.peers.known, [member("rust-2")]);
});

test(
  "a seed that is this node is dropped, and an unreachable one is retried and reported once a minute",
  () => {
    const view = new View();
    view.peers.seed("me:1", 0);
    view.peers.seed("gone:1", 0);
    assertEquals(view.peers.due(0), ["me:1", "gone:1"]);
    assertEquals(view.hear("deno-1", { asked: "me:1" }), [
      { kind: "rejected", addr: "me:1", reason: "it is this node itself" },
    ]);
    const error = new Error("refused");
    assertEquals(view.peers.missed("gone:1", error, 0), [{ kind: "unreachable", addr: "gone:1", error }]);
    view.now = REPEAT_MS - 100;
    assertEquals(view.peers.due(view.now), ["gone:1"]);
    assertEquals(view.peers.missed("gone:1", error, view.now), []);
    view.now += REPEAT_MS;
    assertEquals(view.peers.due(view.now), ["gone:1"]);
    assertEquals(view.peers.missed("gone:1", error, view.now).length, 1);
  },
);

test("a repeated peer rejection is reported once a minute", () => {
  const view = new View();
  assertEquals([view.hear("deno-2").length, view.hear("deno-2").length], [1, 0]);
  view.now = REPEAT_MS;
  assertEquals(view.hear("deno-2").length, 1);
});

test("peers and their actors are bounded, and a new peer evicts one that is Down", () => {
  const view = new View({ peersMax: 2, actorsMax: 3 });
  const actors = (id: string) => ({ actors: ["a", "b"].map((name) => at(id, `${name}-${id}`)) });
  view.hear("rust-1", actors("rust-1"));
  view.hear("rust-2", actors("rust-2"));
  assertEquals(view.peers.lookup("b-rust-2"), undefined);
  assertEquals(reasons(view.hear("rust-3")), ["the limit of 2 peers is reached"]);
  view.pass(1_000);
  view.hear("rust-1");
  view.hear("rust-3");
  assertEquals(view.statuses, { "rust-1": "up", "rust-3": "up" });
});

test("only a bounded number of addresses is contacted when a peer gossips thousands", () => {
  const view = new View();
  const members = Array.from({ length: 4_000 }, (_, i) => member(`x-${i}`));
  assertEquals(reasons(view.hear("rust-1", { members })), [
    "status",
    "it reports more addresses than this node can contact",
  ]);
});

const actor = (name: string, actorType = "Store"): PeerActor => ({ name, actorType });

Deno.test({
  name: "PeerActors finds an actor until its peer stops listing it",
  permissions: "none",
  fn() {
    const actors = new PeerActors();
    assertEquals(actors.take("node-1", [actor("a"), actor("b")], true), [
      { name: "a", node: "node-1" },
      { name: "b", node: "node-1" },
    ]);
    assertEquals(actors.lookup("a"), { node: "node-1", actorType: "Store" });
    assertEquals(actors.take("node-1", [actor("a", "Shop")], true), [{ name: "b", node: undefined }]);
    assertEquals([actors.lookup("a")?.actorType, actors.lookup("b"), actors.size], ["Shop", undefined, 1]);
  },
});

Deno.test({
  name: "an incomplete list adds actors to PeerActors and removes none",
  permissions: "none",
  fn() {
    const actors = new PeerActors();
    actors.take("node-1", [actor("a")], true);
    assertEquals(actors.take("node-1", [actor("b")], false), [{ name: "b", node: "node-1" }]);
    assertEquals(actors.lookup("a")?.node, "node-1");
  },
});

Deno.test({
  name: "a name stays with the first peer that claimed it, and goes to the next one when that has gone",
  permissions: "none",
  fn() {
    const actors = new PeerActors();
    actors.take("node-2", [actor("a")], true);
    assertEquals(actors.take("node-1", [actor("a")], true), []);
    assertEquals(actors.take("node-2", [actor("a", "Shop")], true), []);
    assertEquals(actors.lookup("a"), { node: "node-2", actorType: "Shop" });
    actors.take("node-3", [actor("a")], true);
    assertEquals(actors.drop("node-3"), []);
    assertEquals(actors.drop("node-2"), [{ name: "a", node: "node-1" }]);
    assertEquals(actors.take("node-2", [actor("a")], true), []);
    assertEquals(actors.drop("node-1"), [{ name: "a", node: "node-2" }]);
    assertEquals(actors.drop("node-1"), []);
    assertEquals(actors.drop("node-2"), [{ name: "a", node: undefined }]);
    assertEquals(actors.size, 0);
  },
});

Deno.test({
  name: "PeerActors enforces its limit on names and reuses freed capacity",
  permissions: "none",
  fn() {
    const actors = new PeerActors(2);
    assertEquals(actors.take("node-1", [actor("a"), actor("b"), actor("c")], true).length, 2);
    assertEquals(actors.take("node-2", [actor("a")], true), []);
    assertEquals([actors.size, actors.lookup("c")], [2, undefined]);
    actors.drop("node-1");
    assertEquals(actors.lookup("a"), undefined);
    assertEquals(actors.take("node-2", [actor("a"), actor("a")], true), [{ name: "a", node: "node-2" }]);
    assertEquals(actors.size, 1);
  },
});

Deno.test({
  name: "the changes that PeerActors reports agree with lookup() under random operations",
  permissions: "none",
  async fn() {
    await forSeeds(200, (random) => {
      const actors = new PeerActors(12);
      const told = new Map<string, string>();
      for (let step = 0; step < 60; step++) {
        const node = `node-${random.below(4)}`;
        const names = Array.from({ length: random.below(6) }, () => actor(`actor-${random.below(8)}`));
        const changes = random.below(4) === 0 ? actors.drop(node) : actors.take(node, names, random.below(2) === 0);
        for (const { name, node } of changes) node === undefined ? told.delete(name) : told.set(name, node);
        for (let i = 0; i < 8; i++) assertEquals(actors.lookup(`actor-${i}`)?.node, told.get(`actor-${i}`));
      }
      for (let i = 0; i < 4; i++) actors.drop(`node-${i}`);
      assertEquals(actors.size, 0);
    });
  },
});

Deno.test({
  name: "Repeats suppresses the same key for a minute, but not a different key",
  permissions: "none",
  fn() {
    const repeats = new Repeats();
    assertEquals([0, 1, REPEAT_MS - 1].map((now) => repeats.isNews("a", now)), [true, false, false]);
    assertEquals(repeats.isNews("b", 1), true);
    assertEquals([repeats.isNews("a", REPEAT_MS), repeats.isNews("a", REPEAT_MS + 1)], [true, false]);
  },
});

Deno.test({
  name: "Repeats remembers a bounded number of keys",
  permissions: "none",
  fn() {
    const repeats = new Repeats();
    for (let i = 0; i < 1_024; i++) repeats.isNews(`${i}`, 0);
    assertEquals(repeats.isNews("0", 0), false);
    repeats.isNews("one more", 0);
    assertEquals(repeats.isNews("0", 0), true);
  },
});
