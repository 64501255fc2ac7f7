import { assert, assertEquals, assertGreater, assertLessOrEqual } from "@std/assert";
import { PRESETS } from "../../../cluster/membership/config.ts";
import { type Addressee, Gossip } from "../../../cluster/membership/gossip.ts";
import { bytesOf } from "../../../cluster/membership/messages.ts";
import { memberOf, Seen, updateOf } from "../../support/members.ts";
import { test } from "../../support/pure.ts";

/** The gossip of a node "a" with members whom nobody needs to hear of any more, and when it sent to whom. */
function make(ids: readonly string[]): { view: Seen; gossip: Gossip; sent: string[] } {
  const view = new Seen();
  for (const id of ids) view.apply(updateOf(id));
  view.updates.take(Infinity, 1);
  const sent: string[] = [];
  const send = (to: Addressee) => {
    sent.push(`${to.id} at ${view.time.now}`);
    gossip.updatesFor(to, undefined);
  };
  const gossip: Gossip = new Gossip({ config: PRESETS.lan, time: view.time, view, send });
  gossip.isOn = true;
  return { view, gossip, sent };
}

test("Gossip schedules nothing without updates or while it is off", () => {
  const { view, gossip, sent } = make(["b"]);
  gossip.soon();
  assertEquals(view.time.nextAt, Infinity);
  view.declare({ version: 1 });
  gossip.isOn = false;
  gossip.soon();
  gossip.hurry();
  assertEquals([view.time.nextAt, sent], [Infinity, []]);
});

test("Gossip sends to three members per interval until no updates remain", () => {
  const { view, gossip, sent } = make(["b", "c", "d", "e", "f"]);
  view.declare({ version: 1 });
  gossip.soon();
  gossip.soon();
  view.pass(200);
  assertEquals(new Set(sent).size, 3);
  view.pass(200);
  // Four times in all: that is the budget of news among six.
  assertEquals([sent.length, view.updates.size, view.time.nextAt], [4, 0, Infinity]);
});

test("Gossip.hurry() moves the next round to within 10 ms", () => {
  const { view, gossip, sent } = make(["b"]);
  view.declare({ version: 1 });
  gossip.soon();
  view.pass(50);
  gossip.hurry();
  view.pass(10);
  assertEquals(sent, ["b at 60"]);
  view.pass(150);
  assertEquals(sent, ["b at 60"], "the old round is over");
  view.pass(50);
  assertEquals(sent, ["b at 60", "b at 260"]);
});

test("Gossip.updatesFor puts a correction about the recipient first, without duplicating it", () => {
  const { view, gossip } = make(["b", "c"]);
  const first = (to: Addressee) => gossip.updatesFor(to, view.list.get("b")).map(({ id, status }) => `${id} ${status}`);
  assertEquals(first(view.list.get("b")!), []);
  view.apply(updateOf("b", { status: "suspect", from: "c" }));
  assertEquals(first(view.list.get("b")!), ["b suspect"]);
  view.apply(updateOf("b", { incarnation: 3 }));
  view.updates.take(Infinity, 1);
  assertEquals(first(memberOf("b", { incarnation: 3 })), []);
  assertEquals(first(memberOf("b", { incarnation: 2 })), ["b up"], "an incarnation that it never had");
  assertEquals(first(memberOf("b", { uid: 5 })), ["b up"], "an older start of it, with a higher uid");
});

test("Gossip.updatesFor sets isPortClosed for a member that was declared down for a closed port", () => {
  const { view, gossip } = make(["b", "c"]);
  view.suspect("b", false);
  view.suspect("b", true);
  view.apply(updateOf("b", { status: "suspect", from: "c", isPortClosed: true }));
  assertEquals(view.statusOf("b"), "down");
  const [word] = gossip.updatesFor(memberOf("b"), view.list.get("b"));
  assertEquals([word?.status, word?.isPortClosed, word?.from], ["down", true, "a"]);
  view.apply(updateOf("c", { status: "down" }));
  assertEquals(gossip.updatesFor(memberOf("c"), view.list.get("c"))[0]?.isPortClosed, false);
});

test("closed-port reports from different nodes are gossiped as separate updates", () => {
  const { view } = make(["b", "c", "d", "e"]);
  view.suspect("b", false);
  view.suspect("b", true);
  view.apply(updateOf("b", { status: "suspect", from: "c", isPortClosed: true }));
  const words = view.updates.take(Infinity, 1).filter(({ isPortClosed }) => isPortClosed).map(({ from }) => from);
  assertEquals(words.sort(), ["a", "c"]);
  view.suspect("b", true);
  assertEquals(view.updates.size, 0, "it has just said so");
  view.pass(200);
  view.suspect("b", true);
  assertEquals(
    view.updates.take(Infinity, 1).map(({ from }) => from),
    ["a"],
    "its own word again, as long as it is not believed",
  );
});

test("a refuted suspicion is no longer gossiped", () => {
  const { view } = make(["b", "c", "d", "e"]);
  view.suspect("b", false);
  for (const from of ["c", "d"]) view.apply(updateOf("b", { status: "suspect", from }));
  view.apply(updateOf("b", { incarnation: 1 }));
  const news = view.updates.take(Infinity, 1).map(({ id, status, incarnation }) => `${id} ${status} ${incarnation}`);
  assertEquals(news, ["b up 1"]);
});

test("a gossip update larger than the packet limit is sent alone", () => {
  const view = new Seen({ packetBytesMax: 300 });
  const long = "x".repeat(250);
  view.apply(updateOf(long));
  view.apply(updateOf("b"));
  const packets = [view.updates.take(300, 1), view.updates.take(300, 1)].map((news) => news.map(({ id }) => id));
  assertEquals(packets, [["b"], [long]]);
  assertEquals(view.updates.size, 0);
});

test("Gossip reaches every member within 100 rounds", () => {
  const { view, gossip, sent } = make(["b", "c", "d", "e", "f", "g", "h", "i"]);
  for (let version = 1; version <= 100; version++) {
    view.declare({ version });
    gossip.soon();
    view.pass(200);
  }
  const reached = new Set(sent.map((text) => text[0]));
  assertEquals(reached.size, 8);
  assertGreater(sent.length, 200);
  assert(sent.every((text) => text[0] !== "a"));
});

test("Gossip.updatesFor counts the report that the recipient was down towards the size of a packet", () => {
  const { view, gossip } = make(["b"]);
  view.apply(updateOf("b", { status: "down" }));
  view.apply(updateOf("b", { incarnation: 1 }));
  for (let n = 0; n < 200; n++) view.apply(updateOf(`node-${n}`));
  const updates = gossip.updatesFor(view.list.get("b")!, undefined);
  assertEquals([updates[0]!.id, updates[0]!.status], ["b", "down"]);
  assertGreater(updates.length, 1);
  assertLessOrEqual(updates.reduce((sum, update) => sum + bytesOf(update), 0), PRESETS.lan.packetBytesMax);
});
