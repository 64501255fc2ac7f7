import { assertEquals } from "@std/assert";
import { RECENT_CHANGES_MAX } from "../../../cluster/directory/limits.ts";
import { RecentChanges } from "../../../cluster/directory/recent_changes.ts";
import { test } from "../../support/pure.ts";

test("RecentChanges.since() lists a member first when its names have changed again", () => {
  const changes = new RecentChanges();
  for (const id of ["a", "b", "c", "a"]) changes.add(id);
  assertEquals(changes.since(0), ["a", "c", "b"]);
});

test("RecentChanges drops the oldest members beyond RECENT_CHANGES_MAX", () => {
  const changes = new RecentChanges();
  const ids = Array.from({ length: RECENT_CHANGES_MAX + 2 }, (_, n) => `node-${n}`);
  for (const id of ids) changes.add(id);
  assertEquals(changes.since(0), ids.slice(2).reverse());
});
