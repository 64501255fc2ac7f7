// A run that downtime has interrupted, and the times that the schedule has missed meanwhile.

import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";

const HOUR = 3_600_000;

/**
 * The hours whose runs have begun, for an hourly schedule whose first run takes `firstMs`. `uptimes` has the hours at
 * which each process starts and stops.
 */
async function hoursOf(firstMs: number, uptimes: [number, number][], missed?: "all" | "none"): Promise<number[]> {
  const clock = new ManualClock(0);
  const store = new MemoryStore();
  const hours: number[] = [];
  const Runs = workflow("run", async (_: void, { scheduledAt, step, sleep }) => {
    const hour = Number(scheduledAt) / HOUR;
    await step("begin", () => void hours.push(hour));
    if (hour !== 1) return;
    await sleep(firstMs);
    await sleep(1_000);
  });
  for (const [from, to] of uptimes) {
    await clock.advance(Math.round(from * HOUR) - clock.now());
    await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system, { store });
    entities.host(Runs);
    await entities.schedule(Runs, "hourly").set({ cron: "0 * * * *", missed });
    await clock.advance(Math.round(to * HOUR) - clock.now());
  }
  return hours;
}

test("the missed run follows the run that downtime has interrupted", async () => {
  assertEquals(await hoursOf(HOUR / 2, [[0, 1.1], [2.2, 2.9]]), [1, 2]);
  assertEquals(await hoursOf(HOUR / 2, [[0, 1.1], [2.2, 2.9]], "all"), [1, 2]);
  assertEquals(await hoursOf(HOUR / 2, [[0, 1.1], [4.01, 4.9]]), [1, 4]);
  assertEquals(await hoursOf(HOUR / 2, [[0, 1.1], [2.01, 2.9]], "none"), [1]);
});

test("only the latest time waits for a long run, however often the process restarts", async () => {
  assertEquals(await hoursOf(4.5 * HOUR, [[0, 1.1], [2.2, 2.9], [3.2, 5.9]]), [1, 5]);
});

test("without downtime, a time is skipped while a run is unfinished", async () => {
  assertEquals(await hoursOf(1.5 * HOUR, [[0, 3.5]]), [1, 3]);
});
