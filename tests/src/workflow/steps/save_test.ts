import { assertEquals, assertStringIncludes } from "@std/assert";
import { killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Counters, delay, hostCounters, Jobs, live, newWorld, outcomeOf } from "../jobs.ts";
import { alarmOf, HOUR, sample } from "../stories.ts";

const fail = (): never => {
  throw new Error("429");
};

test("a step goes on from what it has saved, and each of its messages is handled once, wherever it is killed", async () => {
  let [total, pages, processes] = [0, [0], 0];
  await killEverywhere({
    before: () => pages = [],
    run: async (entities) => {
      hostCounters(entities);
      const every = 2 + processes++ % 2;
      entities.host(Jobs, (_, { step, show }) => {
        show("copying");
        return step("copy", async ({ saved, save, attempt, at }) => {
          for (let page = (saved as number | undefined ?? 0) + 1; page <= 7; page++) {
            pages.push(page);
            await at(Counters, "a").send({ type: "add", n: page });
            if (page === 5 && attempt === 1) fail();
            if (page % every === 0) await save(page);
          }
        }, { backoff: () => HOUR });
      });
      await at(entities).start(1);
      await at(entities).result();
      total = await entities.at(Counters, "a").send({ type: "read" });
    },
    after: () => assertEquals([total, pages.length <= 12], [28, true]),
  });
});

test("a step that calls save() regularly outlives its timeout, after a kill at any commit", async () => {
  let result: unknown;
  await killEverywhere({
    run: async (entities) => {
      const until = alarmOf(entities);
      entities.host(Jobs, (_, { step }) =>
        step("copy", async ({ attempt, saved, save }) => {
          for (let hour = (saved as number | undefined ?? 0) + 1; hour <= 3; hour++) {
            await until(hour);
            await save(hour);
          }
          return attempt;
        }, { timeout: 1.5 * HOUR }));
      await at(entities).start(1);
      result = await at(entities).result();
    },
    after: () => assertEquals(result, 1),
  }, sample());
});

test("a save starts the timeout anew, and an attempt that has timed out saves nothing", async () => {
  const world = newWorld();
  const errors: string[] = [];
  await live((_, { step }) =>
    step("copy", async ({ attempt, saved, save }) => {
      if (attempt === 2) return await delay(world.clock, 900).then(() => fail());
      if (attempt === 3) return saved as number;
      for (const ms of [800, 801, 802, 2_500]) {
        await delay(world.clock, ms).then(() => save(ms)).catch((e) => errors.push(e.message));
      }
      return 0;
    }, { timeout: 1_000 }), async (job, clock) => {
    await job.start(1);
    await clock.advance(60_000);
    assertEquals([await job.result({ timeout: 0 }), errors], [802, ["There was no answer within 1000 ms"]]);
  }, world);
  const unstorable: Code = (_, { step }) => step("copy", ({ save }) => void save(new Date(NaN)));
  assertStringIncludes(await outcomeOf(unstorable), 'held: Cannot store the progress of "copy"');
});
