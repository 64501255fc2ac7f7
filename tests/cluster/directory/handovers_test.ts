import { assertEquals } from "@std/assert";
import { type Handover, Handovers } from "../../../cluster/directory/handovers.ts";
import { DROPPED_NODES_MAX, HANDOVER_NAMES_MAX, HANDOVER_NODES_MAX } from "../../../cluster/directory/limits.ts";
import { test } from "../../support/pure.ts";

function handoverOf(change: Partial<Handover> = {}): Handover {
  return { name: "leader", node: "b", uid: 1, entryUid: 7, addedIn: 5, reason: "", ...change };
}

test("Handovers.add() ignores a repeated or older handover, so an ended registration stays ended", () => {
  const handovers = new Handovers();
  const ended = handoverOf({ reason: "stopped" });
  handovers.add(ended);
  for (const late of [ended, handoverOf(), handoverOf({ addedIn: 4 })]) assertEquals(handovers.add(late), false);
  assertEquals(handovers.of("leader"), [ended]);
});

test("Handovers keeps the registration of a restarted node, although the previous run had a higher version", () => {
  const previous = handoverOf({ uid: 1, addedIn: 5 });
  const restarted = handoverOf({ uid: 2, addedIn: 1 });
  for (const order of [[previous, restarted], [restarted, previous]]) {
    const handovers = new Handovers();
    for (const handover of order) handovers.add(handover);
    assertEquals(handovers.of("leader"), [restarted]);
  }
});

test("Handovers drops the oldest names beyond HANDOVER_NAMES_MAX", () => {
  const handovers = new Handovers();
  const names = Array.from({ length: HANDOVER_NAMES_MAX + 2 }, (_, n) => `actor-${n}`);
  for (const name of names) handovers.add(handoverOf({ name }));
  assertEquals(names.filter((name) => !handovers.has(name)), ["actor-0", "actor-1"]);
});

test("Handovers.mayHaveDropped() remembers the dropped members of a large group, up to DROPPED_NODES_MAX", () => {
  const handovers = new Handovers();
  const length = 1 + DROPPED_NODES_MAX + HANDOVER_NODES_MAX;
  const members = Array.from({ length }, (_, n) => handoverOf({ node: `node-${n}` }));
  for (const member of members) handovers.add(member);
  assertEquals(members.filter((member) => handovers.mayHaveDropped(member)), members.slice(1, -HANDOVER_NODES_MAX));
  assertEquals(handovers.mayHaveDropped({ ...members[1]!, reason: "stopped" }), false);
});
