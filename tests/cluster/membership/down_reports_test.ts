import { assertEquals } from "@std/assert";
import { AntiEntropy } from "../../../cluster/membership/anti_entropy.ts";
import type { Body } from "../../../cluster/membership/messages.ts";
import { SeededRandom } from "../../../src/testing/seeded_random.ts";
import { Lone, memberOf, Seen, updateOf } from "../../support/members.ts";
import { test } from "../../support/pure.ts";

/** A view with members who are up. */
function viewOf(...ids: string[]): Seen {
  const view = new Seen();
  for (const id of ids) view.apply(updateOf(id));
  view.heard();
  return view;
}

test("a member reported down by others is only suspected for half the minimum suspicion timeout", () => {
  const view = viewOf("b", "c", "d", "e");
  view.hear(updateOf("b", { status: "down", from: "c" }));
  view.hear(updateOf("b", { status: "down", from: "d" }));
  assertEquals(view.heard(), ["b suspect"]);
  view.pass(1_990);
  view.hear(updateOf("b", { status: "down", from: "c" }));
  assertEquals(view.statusOf("b"), "suspect");
  view.pass(10);
  view.hear(updateOf("b", { status: "down", from: "c" }));
  assertEquals(view.heard(), ["b down"]);
});

test("a member that refutes a second-hand down report in time is never marked down", () => {
  const view = viewOf("b", "c", "d", "e");
  view.hear(updateOf("b", { status: "down", from: "c" }));
  view.apply(updateOf("b", { incarnation: 1 }));
  view.hear(updateOf("b", { status: "down", from: "d" }));
  view.pass(60_000);
  assertEquals(view.heard(), ["b suspect", "b up"]);
});

test("further down reports confirm a suspicion and shorten it to the minimum timeout", () => {
  for (const [witnesses, expected] of [[["c"], "suspect"], [["c", "d", "e"], "down"]] as const) {
    const view = viewOf("b", "c", "d", "e");
    for (const from of witnesses) view.hear(updateOf("b", { status: "down", from }));
    view.pass(4_010);
    assertEquals(view.statusOf("b"), expected);
  }
});

test("a gossiped leave or confirmed closed port takes effect immediately", () => {
  const view = viewOf("b", "c", "d");
  view.hear(updateOf("b", { status: "left" }));
  view.hear(updateOf("c", { status: "down", from: "d", isPortClosed: true }));
  assertEquals(view.heard(), ["b left", "c down"]);
  assertEquals(view.updateAbout(view.list.get("c")!).isPortClosed, true);
  assertEquals(view.updateAbout(view.list.get("d")!), updateOf("d", { from: "a" }));
});

test("a down report for a node's earlier process with a higher uid does not affect the live one", () => {
  const view = viewOf("b");
  for (const status of ["down", "left"] as const) view.hear(updateOf("b", { uid: 900, status }));
  assertEquals([view.heard(), view.statusOf("b")], [[], "up"]);
  // One that is suspected may well be the earlier one, but has half of the shortest time to contradict.
  view.suspect("b", false);
  for (const status of ["down", "left"] as const) {
    view.hear(updateOf("b", { uid: 900, status, from: "c", isPortClosed: status === "down" }));
  }
  assertEquals([view.heard(), view.statusOf("b")], [["b suspect"], "suspect"]);
  view.pass(2_000);
  view.hear(updateOf("b", { uid: 900, status: "left" }));
  assertEquals(view.list.get("b")?.uid, 900);
});

test("one confirmation is enough for a suspicion when two of four nodes are unresponsive", () => {
  const view = viewOf("b", "c", "d");
  view.suspect("b", false);
  view.apply(updateOf("b", { status: "suspect", from: "d" }));
  view.pass(5_000);
  assertEquals(view.statusOf("b"), "suspect", "the word of c is missing");
  view.suspect("c", false);
  view.pass(1);
  assertEquals(view.statusOf("b"), "down", "that of d is enough, now that c is suspected itself");
  // This node alone may be the one that is cut off: then it waits for the longest time.
  const alone = viewOf("b", "c", "d");
  for (const id of ["b", "c", "d"]) alone.suspect(id, false);
  alone.pass(23_000);
  assertEquals(["b", "c", "d"].map((id) => alone.statusOf(id)), ["suspect", "suspect", "suspect"]);
  alone.pass(1_001);
  assertEquals(["b", "c", "d"].map((id) => alone.statusOf(id)), ["down", "down", "down"]);
});

test("a node that gossips a stale record is sent the current one", () => {
  const lone = Lone.with(["b", "c", "d"]);
  lone.gossip(memberOf("c"), updateOf("d", { incarnation: 3 }));
  const done = lone.gossip(memberOf("b"), updateOf("d", { status: "suspect", incarnation: 2, from: "b" }));
  const [packet] = done.to("b:1");
  assertEquals(packet?.body.kind, "gossip");
  assertEquals([packet?.updates[0]?.id, packet?.updates[0]?.incarnation, packet?.updates[0]?.status], ["d", 3, "up"]);
  assertEquals(lone.gossip(memberOf("b"), updateOf("d", { incarnation: 3 })).to("b:1"), []);
});

test("AntiEntropy.recheck sends its digest only if the view is unchanged since the last check", () => {
  const view = viewOf("b");
  const sent: Body[] = [];
  const sync = new AntiEntropy({
    view,
    random: new SeededRandom(1),
    togetherMs: 10_000,
    send: (_, body) => void sent.push(body),
  });
  sync.recheck();
  assertEquals(sent, [], "it has not looked before");
  sync.recheck();
  assertEquals(sent.length, 1);
  view.apply(updateOf("c"));
  sync.recheck();
  assertEquals(sent.length, 1, "the news may be under way still");
  sync.recheck();
  assertEquals(sent[1], { kind: "digest", digest: view.digest, isJoin: false });
});

test("an echo of this node's closed-port report does not count as its own observation", () => {
  const view = viewOf("b", "c", "d");
  view.hear(updateOf("b", { status: "suspect", from: "a", isPortClosed: true }));
  view.hear(updateOf("b", { status: "suspect", from: "c", isPortClosed: true }));
  view.hear(updateOf("b", { status: "suspect", from: "d", isPortClosed: true }));
  assertEquals(view.heard(), ["b suspect"], "it has not found the port closed itself");
});
