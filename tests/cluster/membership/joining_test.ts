import { assertEquals } from "@std/assert";
import type { MemberRecord } from "../../../cluster/membership/member.ts";
import { Lone, Machines, memberOf, updateOf } from "../../support/members.ts";
import { test } from "../../support/pure.ts";

/** Nothing spreads by itself: neither rounds of gossip nor probes nor comparisons. */
const SILENT = { gossipNodes: 0, probeIntervalMs: Infinity, syncIntervalMs: Infinity, reconnectIntervalMs: Infinity };

/** Members "m1" to "m<count>", who are up. */
function membersOf(count: number): MemberRecord[] {
  return Array.from({ length: count }, (_, i) => memberOf(`m${i + 1}`));
}

/** A node that has asked "m1" for everything. */
function joining(): Lone {
  const lone = new Lone(SILENT);
  lone.swim.start(0);
  lone.swim.join(["m1:1"], 0);
  return lone;
}

/** Whom it says hello to when a member tells it all of these; news ride on the answer. */
function greeted(lone: Lone, records: readonly MemberRecord[]): string[] {
  const answer = { kind: "state", records, wantsReply: false } as const;
  return lone.hear(records[0]!, answer, [updateOf("m2"), updateOf("m3")]).ofKind("gossip").map(({ addr }) => addr);
}

test("nodes that join in a chain learn of all members without waiting for gossip", () => {
  const machines = new Machines(SILENT);
  const ids = ["a", "b", "c", "d", "e", "f", "g"];
  for (const [i, id] of ids.entries()) {
    machines.start(id, { seeds: ids.slice(Math.max(0, i - 1), i).map((seed) => `${seed}:1`) });
    // The question, the answer and the greeting take 1 ms each.
    machines.run(3);
  }
  const all = ids.map((id) => `${id} up`).join(", ");
  for (const id of ids) assertEquals(machines.viewOf(id), all);
});

test("a node that joins a small cluster announces itself once to each live member except its seed", () => {
  const lone = joining();
  const records = [...membersOf(3), memberOf("m4", { status: "down" }), memberOf("m5", { status: "left" })];
  assertEquals(greeted(lone, records), ["m2:1", "m3:1"]);
  assertEquals(greeted(lone, records), []);
  lone.swim.join(["m1:1"], 0);
  assertEquals(greeted(lone, records), ["m2:1", "m3:1"]);
});

test("a node that joins a large cluster relies on gossip to announce itself", () => {
  assertEquals(greeted(joining(), membersOf(64)).length, 63);
  assertEquals(greeted(joining(), membersOf(65)), []);
});

test("a state sync outside a join sends no announcements", () => {
  const lone = new Lone(SILENT);
  lone.swim.start(0);
  assertEquals(greeted(lone, membersOf(3)), []);
});
