// Who gets the next permit, and when a worker borrows.

import { assertEquals } from "@std/assert";
import { type PermitRank, StepPermits } from "../../../../src/workflow/steps/step_permits.ts";

const PURE = { permissions: "none" } as const;
/** With a single permit, one task can stand for all. */
const TASK = {};

function permitsOf({ isShared = true, isBehind = false, maxSteps = 1 } = {}): StepPermits {
  const permits = new StepPermits(maxSteps, { eventLoop: { slices: { steps: { isBehind } } } } as never);
  if (isShared) permits.shareWith(() => {});
  return permits;
}

/** The initials of the ranks in the order of their permits. All attempts of a rank take `ms`, and retries may fail. */
async function orderOf(permits: StepPermits, ranks: PermitRank[], { retryMs = 1, newMs = 1, fails = true } = {}) {
  let order = "";
  permits.request("new", TASK);
  const attempts = ranks.map(async (rank) => {
    await permits.request(rank, TASK)!.granted;
    order += rank[0];
    const isRetry = rank === "retry";
    permits.count({ beganAt: 0, endedAt: isRetry ? retryMs : newMs, isRetry, hasFailed: isRetry && fails });
    permits.release(TASK);
  });
  assertEquals([permits.waiting, permits.size], [ranks.length, ranks.length + 1]);
  permits.release(TASK);
  await Promise.all(attempts);
  assertEquals(permits.size, 0);
  return order;
}

const MIXED = [...new Array(6).fill("new"), ...new Array(6).fill("retry")];

Deno.test("step permits go to started jobs, then retries, then new jobs; a single worker is FIFO", PURE, async () => {
  assertEquals(await orderOf(permitsOf(), ["new", "retry", "begun"]), "brn");
  assertEquals(await orderOf(permitsOf({ isShared: false }), ["new", "retry", "begun"]), "nrb");
});

Deno.test("retries that fail slowly get half of the step permit time while new jobs wait", PURE, async () => {
  assertEquals(await orderOf(permitsOf(), MIXED, { retryMs: 8_000, newMs: 4_000 }), "rrnnrnnrnnrr");
});

Deno.test("retries that fail at once, or succeed, all go before new jobs", PURE, async () => {
  assertEquals(await orderOf(permitsOf(), MIXED, { retryMs: 50 }), "rrrrrrnnnnnn");
  assertEquals(await orderOf(permitsOf(), MIXED, { retryMs: 60_000, fails: false }), "rrrrrrnnnnnn");
});

Deno.test("past step durations do not bias the order of retries and new jobs in the next backlog", PURE, async () => {
  const permits = permitsOf();
  await orderOf(permits, ["retry", "retry"], { retryMs: 3_600_000 });
  assertEquals(await orderOf(permits, ["new", "retry"]), "rn");
  const ranks: PermitRank[] = ["begun", "new", "retry", "retry"];
  assertEquals(await orderOf(permits, ranks, { newMs: 3_600_000, retryMs: 20_000 }), "brnr");
});

Deno.test("when failing retries have long had all permits, a new job waits for one attempt", PURE, () => {
  const permits = permitsOf();
  const failAndRetry = () => {
    permits.count({ beganAt: 0, endedAt: 4_000, isRetry: true, hasFailed: true });
    permits.request("retry", TASK);
    permits.release(TASK);
  };
  permits.request("retry", TASK);
  for (let n = 0; n < 100; n++) failAndRetry();
  const [first, second] = [permits.request("new", TASK)!, permits.request("new", TASK)!];
  failAndRetry();
  // The retries owe only that attempt, so they go next.
  permits.count({ beganAt: 0, endedAt: 4_000, isRetry: false, hasFailed: false });
  permits.release(TASK);
  assertEquals([first, second].map((waiter) => permits.leave(waiter)), [false, true]);
});

Deno.test("after a long timeout, retries still get half of the permits, and no more", PURE, () => {
  const permits = permitsOf({ maxSteps: 6 });
  const request = (rank: PermitRank, length: number) =>
    Array.from({ length }, () => ({})).map((task) => ({ task, waiter: permits.request(rank, task)! }));
  request("retry", 1);
  const [running, jobs, retries] = [request("new", 5), request("new", 6), request("retry", 6)];
  permits.count({ beganAt: 0, endedAt: 600_000, isRetry: true, hasFailed: true });
  // Five permits become free at the same moment, and then one retry passes its permit on to another.
  for (const { task } of [...running, retries[0]!]) permits.release(task);
  const granted = [jobs, retries].map((queued) => queued.filter(({ waiter }) => !permits.leave(waiter)).length);
  assertEquals(granted, [3, 3]);
});

Deno.test("a retry that has left the queue for step permits gets none", PURE, () => {
  const permits = permitsOf();
  permits.request("new", TASK);
  assertEquals(permits.leave(permits.request("retry", TASK)!), true);
  permits.release(TASK);
  assertEquals(permits.size, 0);
});

Deno.test("a worker stops borrowing shards for as long as its steps have been failing consecutively", PURE, () => {
  const permits = permitsOf();
  const end = (endedAt: number, { isRetry = false, hasFailed = true } = {}) => {
    permits.count({ beganAt: endedAt, endedAt, isRetry, hasFailed });
    return permits.pausedUntil;
  };
  assertEquals([end(0), end(10), end(20, { isRetry: true })], [-Infinity, -Infinity, -Infinity]);
  assertEquals([end(30), end(9_000), end(3_600_000)], [2_030, 18_000, 4_200_000]);
  assertEquals(end(3_600_001, { isRetry: true, hasFailed: false }), -Infinity);
});

Deno.test("a CPU-saturated worker reports no capacity to borrow shards", PURE, () => {
  assertEquals([permitsOf().room, permitsOf({ isBehind: true }).room], [1, 0]);
});

Deno.test("a worker is full from the beginning of the last attempt that found a free permit", PURE, () => {
  const permits = permitsOf({ maxSteps: 2 });
  for (const at of [100, 200]) {
    permits.request("new", TASK);
    assertEquals(permits.fullMs(at), 0);
    permits.began(at);
  }
  permits.request("new", TASK);
  permits.count({ beganAt: 100, endedAt: 300, isRetry: false, hasFailed: false });
  assertEquals(permits.changedAt, 300);
  permits.release(TASK);
  permits.began(310);
  assertEquals([permits.fullMs(500), permits.changedAt], [300, 310]);
});
