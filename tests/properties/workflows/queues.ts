/**
 * Random starts, cancels and pauses in a queue that has a rate for each group, with kills.
 * @module
 */

import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { workflow } from "../../../src/durable/mod.ts";
import { killEverywhere } from "../../support/audited.ts";
import { alarmOf, HOUR, sample } from "../../src/workflow/stories.ts";
import { asyncProperty, type Property } from "../property.ts";

/** A job calls a child in each of the groups `children`, and then sleeps. */
interface Job {
  readonly group: string;
  readonly hours: number;
  readonly children: readonly string[];
}

const Jobs = workflow<Job>("job");

const group = fc.constantFrom("a", "a", "a", "b", "c", "d", "e");
const job = fc.record({ group, hours: fc.nat(3), children: fc.array(group, { maxLength: 2 }) });
const rate = fc.record({ count: fc.integer({ min: 1, max: 2 }), per: fc.constantFrom(1.5 * HOUR, 5 * HOUR) });

/** Each hour has one request. A number cancels the job of that hour. */
const PLANS = fc.record({
  queue: fc.record({
    concurrency: fc.constantFrom(2, Infinity),
    limit: fc.constantFrom(1, 2, Infinity, Infinity),
    groupRate: fc.option(rate, { nil: undefined, freq: 4 }),
    rate: fc.option(rate, { nil: undefined, freq: 2 }),
  }),
  requests: fc.array(fc.oneof(job, job, fc.constantFrom("pause", "resume"), fc.nat(3)), { minLength: 3, maxLength: 7 }),
});

export const QUEUES: Property = asyncProperty(
  "no job starts during a queue pause or above its rate, and all finish, after a kill at any commit",
  10,
  PLANS,
  async ({ queue, requests: planned }) => {
    const requests = [...planned, "resume" as const];
    const begun = new Map<string, { group: string; at: number }>();
    let hour = 0;
    await killEverywhere({
      before: () => (begun.clear(), hour = 0),
      async run(entities) {
        entities.host(Jobs, async ({ group, hours, children }, { key, step, call, sleep }) => {
          const at = Date.now();
          await step("begin", () => void begun.set(key, { group, at }));
          await Promise.all(children.map((group, n) => call(Jobs, `${key}.${n}`, { group, hours, children: [] })));
          await sleep(hours * HOUR);
        }, { queue: { ...queue, group: ({ group }) => group } });
        const until = alarmOf(entities);
        for (; hour < requests.length; hour++) {
          const request = requests[hour]!;
          await until(hour);
          if (typeof request === "object") await entities.at(Jobs, `${hour}`).start(request);
          else if (typeof request === "number") await entities.at(Jobs, `${request}`).cancel();
          else await entities[`${request}Queue`](Jobs);
        }
        await until(300);
        const { running, waiting, groups } = await entities.queue(Jobs);
        assertEquals([running, waiting, groups], [0, 0, []]);
        for (const [n, request] of requests.entries()) {
          if (typeof request !== "object" || requests.includes(n)) continue;
          assertEquals((await entities.at(Jobs, `${n}`).status()).kind, "done");
        }
      },
      after() {
        const isPausedAt = (at: number) =>
          requests.findLast((request, n) => n * HOUR <= at && typeof request === "string") === "pause";
        for (const [key, { group, at }] of begun) {
          const within = (ms: number) => [...begun.values()].filter((other) => other.at >= at && other.at < at + ms);
          const { groupRate, rate } = queue;
          const ofGroup = within(groupRate?.per ?? 0).filter((other) => other.group === group);
          assert(ofGroup.length <= (groupRate?.count ?? 0), `Too many of its group follow ${key}`);
          assert(rate === undefined || within(rate.per).length <= rate.count, `Too many follow ${key}`);
          assert(key.includes(".") || !isPausedAt(at) || !isPausedAt(at - 1), `${key} has begun in a pause`);
        }
      },
    }, sample(2));
  },
);
