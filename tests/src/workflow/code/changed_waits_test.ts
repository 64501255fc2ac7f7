// A deployment changes a wait that has begun, also between a duration and a point in time.

import { assertEquals } from "@std/assert";
import type { UnobservedFailure } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { type Code, live, newWorld } from "../jobs.ts";

const DAY = 86_400_000;

const until = (days: number): Code => (_, { sleepUntil }) => sleepUntil(days * DAY);
const during = (days: number): Code => (_, { sleep }) => sleep(days * DAY);
const warningsIn = (failures: UnobservedFailure[]) =>
  failures.map(({ error }) => `${error}`.match(/an? (earlier|later)/)?.[1] ?? `${error}`);

/** Starts the job on day 1, and deploys the next code every 3 days. Returns the day of its end, and the warnings. */
async function endOf(codes: Code[]) {
  const failures: UnobservedFailure[] = [];
  const world = { ...newWorld(), failures };
  await world.clock.advance(DAY);
  let day = NaN;
  for (const [index, code] of codes.entries()) {
    await live(code, async (job, clock) => {
      if (index === 0) await job.start(1);
      await clock.advance((index < codes.length - 1 ? 3 : 40) * DAY);
      day = Math.round((await job.history())!.endedAt! / DAY);
    }, world);
  }
  return { day, warnings: warningsIn(failures) };
}

test("a switch between sleep() and sleepUntil() to an earlier end changes nothing, and gets no warning", async () => {
  assertEquals(await endOf([until(11), during(9)]), { day: 11, warnings: [] });
  assertEquals(await endOf([during(10), until(9)]), { day: 11, warnings: [] });
});

test("a switch between sleep() and sleepUntil() to a later end counts from the start of the wait", async () => {
  assertEquals(await endOf([until(11), during(12)]), { day: 13, warnings: ["later"] });
  assertEquals(await endOf([during(10), until(13)]), { day: 13, warnings: ["later"] });
});

test("a sleepUntil() that is extended twice by a sleep() counts the time that has passed once", async () => {
  const { day } = await endOf([until(5), during(8), during(12)]);
  assertEquals(day, 13);
});

test("a wait that is unchanged gets no warning", async () => {
  for (const code of [until(11), during(10)]) assertEquals(await endOf([code, code]), { day: 11, warnings: [] });
});

test("a shortened receive() is warned of when a message wakes the workflow, even if it takes none", async () => {
  const failures: UnobservedFailure[] = [];
  const world = { ...newWorld(), failures };
  const waiting = (days: number): Code => (_, { receive }) => receive("add", { timeout: days * DAY });
  await live(waiting(10), (job, clock) => job.start(1).then(() => clock.advance(1_000)), world);
  await live(waiting(1), async (job, clock) => {
    await job.send({ type: "note", text: "other" });
    await clock.advance(1_000);
    assertEquals(warningsIn(failures), ["earlier"]);
  }, world);
});
