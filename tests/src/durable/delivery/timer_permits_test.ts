import { assertEquals } from "@std/assert";
import { TimerPermits } from "../../../../src/durable/delivery/timer_permits.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { recordLog } from "../../../support/recorded_log.ts";

/** What is logged if `count` timers that each take `ms` are due in each of two minutes. */
async function logged(count: number, ms: number, isWorkflow = false): Promise<string[]> {
  using log = recordLog();
  const clock = new ManualClock();
  const permits = new TimerPermits(clock);
  let round: Promise<void> | undefined;
  const deliver = () => round ??= new Promise((resolve) => clock.schedule(ms, () => resolve(round = undefined)));
  for (let minute = 0; minute < 2; minute++) {
    for (let n = 0; n < count; n++) permits.run(`${n === 0 ? "other" : "check"}/${n}`, isWorkflow, deliver);
    await clock.advance(60_000);
  }
  return log.records.map(({ code, subject }) => `${code} ${subject}`);
}

Deno.test("timers delayed by slow handlers are logged once, with the kind of the slow handlers", async () => {
  assertEquals(await logged(501, 10_000), ["timers-late check"]);
  assertEquals(await logged(3_000, 2_000), ["timers-late check"]);
});

Deno.test("timers-late is not logged for a burst of quick timers, a short delay or a workflow backlog", async () => {
  assertEquals(await logged(10_000, 400), []);
  assertEquals(await logged(1_000, 4_000), []);
  assertEquals(await logged(501, 10_000, true), []);
});
