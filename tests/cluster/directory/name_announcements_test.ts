import { assertEquals } from "@std/assert";
import { type NameAnnouncement, NameAnnouncements } from "../../../cluster/directory/name_announcements.ts";
import { ANNOUNCED_NAMES_MAX, ANNOUNCED_NODES_MAX, DROPPED_NODES_MAX } from "../../../cluster/directory/limits.ts";
import { test } from "../../support/pure.ts";

function announcementOf(change: Partial<NameAnnouncement> = {}): NameAnnouncement {
  return { name: "leader", node: "b", uid: 1, entryUid: 7, addedIn: 5, reason: "", ...change };
}

test("NameAnnouncements.add() ignores a repeated or older announcement, so an ended registration stays ended", () => {
  const announcements = new NameAnnouncements();
  const ended = announcementOf({ reason: "stopped" });
  announcements.add(ended);
  for (const late of [ended, announcementOf(), announcementOf({ addedIn: 4 })]) {
    assertEquals(announcements.add(late), false);
  }
  assertEquals(announcements.of("leader"), [ended]);
});

test("NameAnnouncements keeps the registration of a restarted node, although the previous run had a higher version", () => {
  const previous = announcementOf({ uid: 1, addedIn: 5 });
  const restarted = announcementOf({ uid: 2, addedIn: 1 });
  for (const order of [[previous, restarted], [restarted, previous]]) {
    const announcements = new NameAnnouncements();
    for (const announcement of order) announcements.add(announcement);
    assertEquals(announcements.of("leader"), [restarted]);
  }
});

test("NameAnnouncements drops the oldest names beyond ANNOUNCED_NAMES_MAX", () => {
  const announcements = new NameAnnouncements();
  const names = Array.from({ length: ANNOUNCED_NAMES_MAX + 2 }, (_, n) => `actor-${n}`);
  for (const name of names) announcements.add(announcementOf({ name }));
  assertEquals(names.filter((name) => !announcements.has(name)), ["actor-0", "actor-1"]);
});

test("NameAnnouncements.mayHaveDropped() remembers the dropped members of a large group, up to DROPPED_NODES_MAX", () => {
  const announcements = new NameAnnouncements();
  const length = 1 + DROPPED_NODES_MAX + ANNOUNCED_NODES_MAX;
  const members = Array.from({ length }, (_, n) => announcementOf({ node: `node-${n}` }));
  for (const member of members) announcements.add(member);
  assertEquals(
    members.filter((member) => announcements.mayHaveDropped(member)),
    members.slice(1, -ANNOUNCED_NODES_MAX),
  );
  assertEquals(announcements.mayHaveDropped({ ...members[1]!, reason: "stopped" }), false);
});
