import { assertEquals } from "@std/assert";
import { test } from "../../../support/pure.ts";
import { type at, hang, Jobs, live } from "../jobs.ts";

test("a fractional maxSteps is rounded down", async () => {
  let begun = 0;
  const run = () => (begun++, hang());
  await live((_, { step }) => Promise.all([step("a", run), step("b", run), step("c", run)]), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    assertEquals(begun, 1);
  }, { options: { maxSteps: 1.5 } });
});

test("maxSteps limits the number of concurrent steps", async () => {
  let running = 0;
  let most = 0;
  await live(async (_, { step }) => {
    await Promise.all(Array.from({ length: 20 }, (_, i) =>
      step(`${i}`, async () => {
        most = Math.max(most, ++running);
        await Promise.resolve();
        running--;
      })));
  }, async (job) => {
    await job.start(1);
    await job.result();
  }, { options: { maxSteps: 3 } });
  assertEquals(most, 3);
});

test("workflows that wait for each other within steps make progress, within maxSteps", async () => {
  let [running, most] = [0, 0];
  let child: (key: string) => ReturnType<typeof at>;
  await live((depth, { step, key }) =>
    step("count", async () => {
      const children = depth === 0 ? [] : [child(`${key}/0`), child(`${key}/1`)];
      for (const one of children) await one.start(depth as number - 1);
      const counts = await Promise.all(children.map((one) => one.result() as Promise<number>));
      most = Math.max(most, ++running);
      await Promise.resolve();
      running--;
      return counts.reduce((sum, count) => sum + count, 1);
    }), async (job, _, entities) => {
    child = (key) => entities.at(Jobs, key);
    await job.start(3);
    assertEquals([await job.result(), most], [15, 1]);
  }, { options: { maxSteps: 1 } });
});
