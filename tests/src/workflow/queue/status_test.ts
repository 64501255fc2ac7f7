// Which groups `entities.queue` lists, and how it counts delayed jobs.

import { assertEquals } from "@std/assert";
import { test } from "../../../support/pure.ts";
import { at, Jobs, live } from "../jobs.ts";
import { Meter, MINUTE, startJobs } from "./meter.ts";

test("queue() lists the groups with a rule, then the 20 with the most waiting jobs, and counts the others", () => {
  return new Meter().live({}, async (entities) => {
    await entities.pauseQueue(Jobs);
    await startJobs(entities, { yankee: 2, zulu: 3 });
    assertEquals((await entities.queue(Jobs)).otherGroups, undefined);
    await startJobs(entities, Object.fromEntries(Array.from({ length: 25 }, (_, n) => [`small-${10 + n}`, 1])));
    await entities.pauseQueue(Jobs, { group: "small-34" });
    await entities.pauseQueue(Jobs, { group: "without jobs" });
    const { groups, otherGroups, waiting } = await entities.queue(Jobs);
    assertEquals(
      { first: groups.slice(0, 4).map(({ name }) => name), listed: groups.length, otherGroups, waiting },
      { first: ["small-34", "without jobs", "zulu", "yankee"], listed: 22, otherGroups: 6, waiting: 30 },
    );
    assertEquals((await entities.queue(Jobs, { group: "zulu" })).otherGroups, undefined);
  });
});

test("queue() counts a job as delayed until it is due or cancelled", () => {
  const options = { queue: { group: String }, delay: MINUTE };
  return live(() => Promise.resolve(), async (_, clock, entities) => {
    const counts = async () => {
      const { delayed, waiting, oldestMs, groups } = await entities.queue(Jobs, { group: "a" });
      return { delayed, waiting, oldestMs, delayedInGroup: groups[0]!.delayed };
    };
    await entities.pauseQueue(Jobs);
    await startJobs(entities, { a: 3, b: 1 });
    await at(entities, "a-0").cancel();
    await clock.advance(MINUTE / 2);
    assertEquals(await counts(), { delayed: 2, waiting: 0, oldestMs: 0, delayedInGroup: 2 });
    await clock.advance(MINUTE);
    assertEquals(await counts(), { delayed: undefined, waiting: 2, oldestMs: MINUTE / 2, delayedInGroup: undefined });
  }, { options });
});
