import { assert, assertEquals } from "@std/assert";
import { AntiEntropy, syncScale } from "../../../cluster/membership/anti_entropy.ts";
import type { Body } from "../../../cluster/membership/messages.ts";
import { SeededRandom } from "../../../src/testing/seeded_random.ts";
import { memberOf, Seen, updateOf } from "../../support/members.ts";
import { test } from "../../support/pure.ts";

interface Sent {
  readonly addr: string;
  readonly body: Body;
}

/** The anti-entropy of a node "a", and what it sends. */
function make(ids: readonly string[] = []): { view: Seen; sync: AntiEntropy; sent: Sent[] } {
  const view = new Seen();
  const sent: Sent[] = [];
  const send = ({ addr }: { addr: string }, body: Body) => void sent.push({ addr, body });
  const sync = new AntiEntropy({ view, random: new SeededRandom(1), togetherMs: 10_000, send });
  for (const id of ids) view.apply(updateOf(id));
  return { view, sync, sent };
}

/** The ids in a state that was sent. */
function idsOf(sent: Sent | undefined): string[] {
  assert(sent?.body.kind === "state");
  return sent.body.records.map(({ id }) => id).sort();
}

test("syncScale() is 1 up to 32 nodes and grows logarithmically after that", () => {
  const cases = [[1, 1], [32, 1], [33, 2], [64, 2], [65, 3], [128, 3], [1_000, 6]] as const;
  for (const [members, expected] of cases) assertEquals(syncScale(members), expected, String(members));
});

test("AntiEntropy.sync sends its digest alone to a member that is up", () => {
  const { view, sync, sent } = make(["b", "c"]);
  view.apply(updateOf("c", { status: "suspect", from: "b" }));
  for (let i = 0; i < 20; i++) sync.sync();
  assertEquals(new Set(sent.map(({ addr }) => addr)), new Set(["b:1"]));
  assertEquals(sent[0]!.body, { kind: "digest", digest: view.digest, isJoin: false });
});

test("AntiEntropy.sync sends nothing when no member is up", () => {
  const { sync, sent } = make();
  sync.sync();
  assertEquals(sent, []);
});

test("AntiEntropy.answer is silent where the digests agree, and sends its state where they differ", () => {
  const { view, sync, sent } = make(["b", "c"]);
  sync.answer(memberOf("b"), view.digest);
  assertEquals(sent, []);
  sync.answer(memberOf("b"), view.digest + 1);
  assertEquals([sent[0]!.addr, idsOf(sent[0])], ["b:1", ["a", "b", "c"]]);
  sync.answer(memberOf("b"), undefined);
  assertEquals(sent.length, 2);
});

test("AntiEntropy.compare merges newer records and sends back only what the peer lacks", () => {
  const { view, sync, sent } = make(["b", "c", "d", "e", "f"]);
  view.apply(updateOf("d", { incarnation: 2 }));
  view.apply(updateOf("e", { version: 5 }));
  view.apply(updateOf("f", { status: "left" }));
  const records = [
    memberOf("a"),
    memberOf("b", { incarnation: 1 }),
    memberOf("c"),
    memberOf("d"),
    memberOf("e"),
    memberOf("f"),
  ];
  sync.compare(memberOf("b"), records, true);
  assertEquals(view.list.get("b")?.incarnation, 1);
  assertEquals(idsOf(sent[0]), ["d", "e", "f"]);
  assert(sent[0]!.body.kind === "state");
  assertEquals(sent[0]!.body.wantsReply, false, "the exchange comes to an end");
});

test("AntiEntropy.compare does not reply if no reply was requested or the peer lacks nothing", () => {
  const { view, sync, sent } = make(["b"]);
  sync.compare(memberOf("b"), [], false);
  sync.compare(memberOf("b"), [view.self, ...view.list.values()], true);
  assertEquals(sent, []);
});

test("AntiEntropy.compare only suspects a member that a peer reports down, so it can refute", () => {
  for (const status of ["suspect", "down"] as const) {
    const { view, sync } = make(["b", "c"]);
    sync.compare(memberOf("b"), [memberOf("c", { status })], false);
    assertEquals(view.statusOf("c"), "suspect", status);
    view.apply(updateOf("c", { incarnation: 1 }));
    assertEquals(view.statusOf("c"), "up", status);
  }
  const { view, sync } = make(["b", "c"]);
  sync.compare(memberOf("b"), [memberOf("c", { status: "down" })], false);
  view.pass(24_000);
  assertEquals(view.statusOf("c"), "down", "but not for ever");
});

test("AntiEntropy.compare accepts `left` directly, and any status of an unknown member", () => {
  const { view, sync } = make(["b", "c"]);
  sync.compare(memberOf("b"), [memberOf("c", { status: "left" }), memberOf("d", { status: "down" })], false);
  assertEquals([view.statusOf("c"), view.statusOf("d")], ["left", "down"]);
});

test("AntiEntropy.compare on a new node does not gossip the state that it has just received", () => {
  const records = [memberOf("b"), memberOf("c"), memberOf("d")];
  const fresh = make(["b"]);
  fresh.sync.compare(memberOf("b"), records, false);
  assertEquals([fresh.view.list.alive, fresh.view.updates.about("c")], [3, undefined]);
  const old = make(["b", "x"]);
  old.sync.compare(memberOf("b"), records, false);
  assertEquals(old.view.updates.about("c")?.id, "c");
});

test("AntiEntropy.reconnect contacts down members and non-member seeds, but not itself", () => {
  const { view, sync, sent } = make(["b", "c", "d"]);
  view.apply(updateOf("c", { status: "down" }));
  view.apply(updateOf("d", { status: "left" }));
  sync.seeds = ["a:1", "b:1", "x:1"];
  for (let i = 0; i < 25; i++) sync.reconnect();
  assertEquals(sent.length, 50, "each has its turn, and none is lost on itself");
  assertEquals(new Set(sent.map(({ addr }) => addr)), new Set(["c:1", "x:1"]));
  // Behind a name of its own a seed may be a member that is known: then nothing but the digest is sent, for ever.
  assertEquals(sent[0]!.body, { kind: "digest", digest: view.digest, isJoin: false });
});

test("AntiEntropy.reconnect contacts four down members per round and eventually all", () => {
  const ids = Array.from({ length: 10 }, (_, i) => `n${i}`);
  const { view, sync, sent } = make();
  for (const id of ids) view.apply(updateOf(id, { status: "down" }));
  for (let round = 0; round < 4; round++) sync.reconnect();
  assertEquals(sent.length, 16);
  assertEquals(new Set(sent.map(({ addr }) => addr)).size, 10);
});

test("AntiEntropy.reconnect sends nothing when no member or seed is missing", () => {
  const { sync, sent } = make(["b"]);
  sync.seeds = ["a:1", "b:1"];
  sync.reconnect();
  sync.askForState("a:1");
  assertEquals(sent, []);
});
