import { assertEquals } from "@std/assert";
import { CommitSpeedMeter } from "../../../../src/durable/actor/commit_speed_meter.ts";
import { mayReturn, shardsToLend } from "../../../../src/durable/work_stealing/loan_rule.ts";

function load({ hasBegun = false, isHeld = false, isSticky = false, isLong = false, ...changes } = {}) {
  const searches = { hasBegunWork: () => hasBegun, hasHeldCode: () => isHeld, hasStickyJobs: () => isSticky };
  const times = { waitedMs: 1_000, fullMs: 0, commitMs: 2 };
  return {
    workflows: 1,
    waitingSteps: 1,
    isLoading: false,
    ...times,
    ...searches,
    hasLongHistory: () => isLong,
    hasLendableJob: () => false,
    ...changes,
  };
}

const UNMEASURED_MS = new CommitSpeedMeter().latestMs;

const LENT: [what: string, shards: object[], room: number, lent: number[]][] = [
  ["a shard whose step waits", [{}], 1, [0]],
  ["nothing to a node without free capacity", [{}], 0, []],
  ["no shard without waiting steps", [{ waitingSteps: 0 }], 1, []],
  ["no shard after a short wait", [{ waitedMs: 150 }], 1, []],
  ["a shard at once if it has long been full", [{ waitedMs: 0, fullMs: 300 }], 1, [0]],
  ["no shard at once if its store is distant", [{ waitedMs: 0, fullMs: 1_000, commitMs: 60 }], 1, []],
  ["no shard at once before its first commit", [{ waitedMs: 0, fullMs: 1_000, commitMs: UNMEASURED_MS }], 1, []],
  ["no shard at once if it has only just become full", [{ waitedMs: 0, fullMs: 150 }], 1, []],
  ["no shard with a long history at once", [{ waitedMs: 0, fullMs: 1_000, isLong: true }], 1, []],
  ["a long history one poll later than a short one", [{ waitedMs: 254, isLong: true }, { waitedMs: 205 }], 2, [1]],
  ["a shard with a long history after that poll", [{ waitedMs: 255, isLong: true }], 1, [0]],
  ["no shard with a job in progress", [{ hasBegun: true, waitedMs: 9_000 }, {}], 1, [1]],
  ["no shard with a job in a short wait", [{ isSticky: true }], 1, []],
  ["no shard with a held workflow", [{ isHeld: true }], 1, []],
  ["no shard that is still loading", [{ isLoading: true }], 1, []],
  ["the longest wait first", [{}, { waitedMs: 3_000 }, { waitedMs: 2_000 }], 2, [1, 2]],
  ["a shard with many short waits before one with one long wait", [{ waitedMs: 2_000 }, { waitingSteps: 3 }], 1, [1]],
  ["no further shard once the borrower's capacity is filled", [{ waitingSteps: 3, waitedMs: 2_000 }, {}], 3, [0]],
  ["no large shard until the wait outweighs the cost of moving it", [{ workflows: 2_000, waitedMs: 9_000 }], 1, []],
  ["a large shard after a long wait", [{ workflows: 2_000, waitedMs: 11_000 }], 1, [0]],
];
for (const [what, shards, room, lent] of LENT) {
  Deno.test(`a node lends ${what}`, { permissions: "none" }, () => {
    assertEquals(shardsToLend(new Map(shards.map(load).entries()), room), lent);
  });
}

Deno.test("a borrowed shard goes back once it is loaded and has no work", { permissions: "none" }, () => {
  const shards = [{ waitingSteps: 0 }, {}, { waitingSteps: 0, hasBegun: true }, { waitingSteps: 0, isLoading: true }];
  assertEquals(shards.map(load).map(mayReturn), [true, false, false, false]);
});
