// For how long a waiting job keeps its shard in place.

import { assertEquals } from "@std/assert";
import { STICKY_JOB_LIMITS } from "../../../../src/workflow/limits.ts";
import { StickyJobs } from "../../../../src/workflow/steps/sticky_jobs.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";

function stickyTest(name: string, test: (jobs: StickyJobs, clock: ManualClock) => Promise<void> | void): void {
  const clock = new ManualClock();
  Deno.test(name, { permissions: "none" }, () => test(new StickyJobs(clock), clock));
}

stickyTest("a job pins its shard for five minutes of waits, however long its steps take", async (jobs, clock) => {
  const kept: boolean[] = [];
  for (let round = 0; round < 7; round++) {
    jobs.noteWait("job", { ms: 59_000, hasWorked: true });
    await clock.advance(59_000);
    kept.push(jobs.keepShard);
    jobs.noteWake("job");
    jobs.noteAttempt("job");
    await clock.advance(600_000);
  }
  assertEquals(kept, [true, true, true, true, true, false, false]);
});

stickyTest("consecutive waits use up a job's time to pin its shard, and a long wait unpins it", async (jobs, clock) => {
  jobs.noteWait("job", { ms: 50_000, hasWorked: true });
  const kept: boolean[] = [];
  for (let round = 0; round < 6; round++) {
    await clock.advance(50_000);
    jobs.noteWait("job", { ms: 50_000, hasWorked: false });
    kept.push(jobs.keepShard);
  }
  jobs.noteWait("other", { ms: 1, hasWorked: true });
  jobs.noteWait("other", { ms: 60_001, hasWorked: true });
  assertEquals([...kept, jobs.keepShard], [true, true, true, true, true, false, false]);
});

stickyTest("a wait without a deadline pins a job's shard for one minute", async (jobs, clock) => {
  jobs.noteWait("job", { ms: undefined, hasWorked: true });
  await clock.advance(59_999);
  const kept = [jobs.keepShard];
  await clock.advance(1);
  kept.push(jobs.keepShard);
  await clock.advance(86_400_000);
  jobs.noteWake("job");
  assertEquals(jobs.isOnFirstReturn("job"), false);
  jobs.noteAttempt("job");
  jobs.noteWait("job", { ms: 1_000, hasWorked: true });
  assertEquals([...kept, jobs.keepShard], [true, false, true]);
});

stickyTest("StickyJobs tracks only the most recent waiting jobs, up to its limit", (jobs) => {
  const keys = Array.from({ length: 20 * STICKY_JOB_LIMITS.jobsMax }, (_, n) => String(n));
  for (const key of keys) jobs.noteWait(key, { ms: undefined, hasWorked: true });
  assertEquals(keys.filter((key) => jobs.isOnFirstReturn(key)), keys.slice(-STICKY_JOB_LIMITS.jobsMax));
});
