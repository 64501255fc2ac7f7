import { assertEquals } from "@std/assert";
import { PresentTabs } from "../../../../src/durable/presence/tabs.ts";
import { reportOf } from "./tables.ts";

const [OLD, NEW] = [{ gateway: "old", since: 1 }, { gateway: "new", since: 2 }];

Deno.test("a tab's presence ignores reports from all but its latest connection", { permissions: "none" }, () => {
  const tabs = new PresentTabs([], 0);
  const steps: [now: number, users: string[], from: typeof OLD, endsAt: number][] = [
    [0, ["ada"], OLD, 15_000],
    [1, ["ada"], NEW, 15_001],
    [2, ["ada"], OLD, 15_001],
    [3, [], OLD, 15_001],
    [4, [], NEW, 4_504],
    [5, [], NEW, 4_504],
    [6, ["ada"], OLD, 15_006],
    [7, ["ada"], { ...OLD, since: 0 }, 15_007],
  ];
  for (const [now, users, from, endsAt] of steps) {
    tabs.report(reportOf(users, from), now);
    assertEquals([now, tabs.all.length, tabs.nextExpiry], [now, 1, endsAt]);
  }
});

Deno.test(
  "a late expiry check extends the presence of an unreported tab once, but not of a closed tab",
  { permissions: "none" },
  () => {
    const tabs = new PresentTabs(reportOf(["ada", "bob"]).tabs, 0);
    tabs.report(reportOf(["ada"]), 0);
    const leftAt = (now: number) => (tabs.expire(now), tabs.all.map(({ id }) => id));
    assertEquals([20_000, 34_000, 40_000].map(leftAt), [["ada"], ["ada"], []]);
  },
);
