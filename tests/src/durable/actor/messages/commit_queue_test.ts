import { assertEquals } from "@std/assert";
import { CommitSpeedMeter } from "../../../../../src/durable/actor/commit_speed_meter.ts";
import { CommitQueue } from "../../../../../src/durable/actor/messages/commit_queue.ts";
import { ManualClock } from "../../../../../src/testing/spi.ts";
import { upTo } from "../../workers.ts";

/** How many asks that may take 1.5 s pass after a commit of a second. */
async function admittedAfter(turns: number): Promise<number> {
  const [clock, gate] = [new ManualClock(), { waiting: 0, commitSpeed: new CommitSpeedMeter() }];
  gate.commitSpeed.ended(1_000, turns);
  const line = new CommitQueue(gate as never, clock);
  for (const _ of upTo(200)) {
    line.enter({ onFailure: () => {} } as never, 1_500).then(() => {
      gate.waiting++;
      line.leave();
    });
  }
  await clock.settle();
  return gate.waiting;
}

Deno.test("the commit queue admits one turn while throughput is unknown, and otherwise as many as it can commit in time", async () => {
  assertEquals(await Promise.all([0, 100].map(admittedAfter)), [1, 150]);
});
