import { assertEquals } from "@std/assert";
import { type Handover, Handovers } from "../../../cluster/directory/handovers.ts";
import { HANDOVER_NAMES_MAX } from "../../../cluster/directory/limits.ts";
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
