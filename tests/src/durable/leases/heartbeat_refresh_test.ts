// How a node learns of a lease that has just begun.

import { assertEquals } from "@std/assert";
import { Heartbeat } from "../../../../src/durable/leases/heartbeat.ts";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/manual_clock.ts";
import { test } from "../../../support/pure.ts";
import { sharedStoreOf } from "../engines.ts";

test("refresh() lists a lease that a pending heartbeat has missed, and renews no lease that has ended", async () => {
  const clock = new ManualClock();
  const store = sharedStoreOf(new MemoryStore(), clock);
  const renew = store.renewLease.bind(store);
  const heartbeat = new Heartbeat(store, { self: "a", members: () => [] }, clock, () => {});
  await heartbeat.begin();
  const replies = Promise.withResolvers<void>();
  store.renewLease = (node) => renew(node).finally(() => replies.promise);
  heartbeat.beat();
  await clock.settle();
  await renew("b");
  const refreshed = heartbeat.refresh();
  replies.resolve();
  await refreshed;
  assertEquals(heartbeat.liveNodes, new Set(["a", "b"]));
  await Promise.all([heartbeat.refresh(), heartbeat.end()]);
  assertEquals((await renew("b")).nodes, ["b"]);
});
