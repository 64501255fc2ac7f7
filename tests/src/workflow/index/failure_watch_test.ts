import { assertEquals } from "@std/assert";
import { compareRuns, type FoundRun } from "../../../../src/store/runs.ts";
import { FailureWatch } from "../../../../src/workflow/index/failure_watch.ts";

function row(startedAt: number, ...flags: string[]): FoundRun {
  const tags = JSON.stringify(["failing", ...flags]);
  return { stream: `job/${startedAt}`, startedAt, endedAt: undefined, status: "running", version: "0", text: "", tags };
}

/** Looks at the times 0 to 29. Returns the highest figure, and the most reads of one look. */
async function watched(failingAt: (now: number) => FoundRun[]): Promise<number[]> {
  let [now, reads, highest, readsMax] = [0, 0, 0, 0];
  const watch = new FailureWatch("job", {
    findRuns({ since, before, limit }) {
      reads++;
      const rows = failingAt(now).filter((row) => row.startedAt >= since && compareRuns(row, before) < 0);
      return Promise.resolve(rows.sort(compareRuns).reverse().slice(0, limit));
    },
  });
  for (; now < 30; now++, reads = 0) {
    await Promise.all([watch.poll(now), watch.poll(now)]);
    [highest, readsMax] = [Math.max(highest, watch.failingMs), Math.max(readsMax, reads)];
  }
  return [highest, readsMax];
}

/** 900 workflows, each of which is failing at three looks. */
const passing = (now: number) => Array.from({ length: 900 }, (_, n) => row(1 + 300 * now + n));

Deno.test("the failure duration gauge does not add up brief failures, nor let them hide a persistent one", async () => {
  assertEquals(await watched(passing), [2, 2]);
  assertEquals(await watched((now) => [row(0), ...passing(now)]), [26, 2]);
});

Deno.test("the failure duration gauge ignores a workflow once it is paused", async () => {
  assertEquals(await watched((now) => [now > 5 ? row(0, "paused") : row(0)]), [5, 2]);
});

Deno.test("the failure duration gauge does not give a newly failing workflow the duration of others", async () => {
  assertEquals(await watched((now) => now < 15 ? [row(1), row(3)] : [row(2)]), [14, 2]);
});
