// Fan-outs in which more steps fail than may be awake at a time. `small_heap/` checks their memory.

import { assert, assertEquals } from "@std/assert";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { HistoryMatcher } from "../../../../src/workflow/code/matcher.ts";
import { countBackoffs, earliestBackoff } from "../../../../src/workflow/history/backoffs.ts";
import { History } from "../../../../src/workflow/history/history.ts";
import { EXTRA_CONCURRENT_RETRIES_MAX } from "../../../../src/workflow/limits.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { test } from "../../../support/pure.ts";
import { forSeeds } from "../../../support/seeded.ts";
import { type Code, live } from "../jobs.ts";

const SIZE = EXTRA_CONCURRENT_RETRIES_MAX + 300;
const newWorld = () => ({ store: new MemoryStore({ forgets: false }) });

/** Steps that fail until `isUp` says otherwise. */
function fanOut(isUp: (attempt: number, i: number) => boolean, backoffMs: number): Code {
  return (_, { step }) =>
    Promise.all(Array.from({ length: SIZE }, (_, i) =>
      step("s", ({ attempt }) => {
        if (!isUp(attempt, i)) throw new Error(`Item ${i} is refused`);
        return attempt;
      }, { backoff: () => backoffMs })));
}

for (const backoffMs of [1_000, 100_000]) {
  test(`all steps of a wide fan-out are retried on time after ${backoffMs} ms, and keep their stacks`, async () => {
    await live(fanOut((attempt) => attempt === 3, backoffMs), async (job, clock) => {
      await job.start(1);
      await clock.advance(2 * backoffMs - 1);
      assertEquals((await job.status()).done, 0);
      await clock.advance(1);
      assertEquals(await job.result(), Array(SIZE).fill(3));
      const [failure] = (await job.history({ from: SIZE - 1 }))!.entries[0]!.failures!;
      assert(failure!.stack!.startsWith(`Error: Item ${SIZE - 1} is refused\n    at `), failure!.stack);
    }, newWorld());
  });
}

test("the retries of a wide fan-out wait for a slow store, and the first failures share commits", async () => {
  let [commits, tries] = [0, 0];
  let stall: PromiseWithResolvers<void> | undefined;
  const store = interceptedStore(newWorld().store, {
    commit: async (commit) => (commits++, await stall?.promise, commit()),
  });
  await live(fanOut((attempt) => (tries++, attempt === 3), 1_000), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    assert(tries === SIZE && commits < SIZE / 10, `${tries} tries in ${commits} commits`);
    stall = Promise.withResolvers();
    await clock.advance(1_000);
    assertEquals(tries - SIZE, EXTRA_CONCURRENT_RETRIES_MAX + 100);
    stall.resolve();
    await clock.advance(2_000);
    assertEquals((await job.status()).done, SIZE);
  }, { store });
});

test("retries that succeed wait for a slow store too, so that their outcomes do not pile up", async () => {
  let tries = 0;
  let stall: PromiseWithResolvers<void> | undefined;
  const store = interceptedStore(newWorld().store, { commit: async (commit) => (await stall?.promise, commit()) });
  await live(fanOut((attempt) => (tries++, attempt === 2), 1_000), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    stall = Promise.withResolvers();
    await clock.advance(1_000);
    const retries = tries - SIZE;
    stall.resolve();
    await clock.advance(1);
    assertEquals([retries, (await job.status()).done], [EXTRA_CONCURRENT_RETRIES_MAX + 100, SIZE]);
  }, { store });
});

test("retries leave half of the step permits for first attempts", async () => {
  const attempts: number[] = [];
  let wait = (_: number): Promise<unknown> => Promise.resolve();
  const code: Code = (_, { step }) =>
    Promise.all(Array.from({ length: 100 }, () =>
      step("s", async ({ attempt }) => {
        attempts.push(attempt);
        await wait(10);
        throw new Error("The service is down");
      }, { backoff: () => 1 })));
  await live(code, async (job, clock) => {
    wait = (ms) => new Promise<void>((resolve) => clock.schedule(ms, resolve));
    await job.start(1);
    await clock.advance(1_100);
    assertEquals(attempts.filter((attempt) => attempt === 1).length, 100);
    assert(attempts.length >= 190, `${attempts.length} attempts`);
  }, { ...newWorld(), options: { maxSteps: 2 } });
});

test("a step of a wide fan-out can be skipped during its backoff, and a cancel ends all backoffs", async () => {
  let tries = 0;
  await live(fanOut(() => (tries++, false), 50_000), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    await job.skip(`s#${SIZE}`);
    await job.cancel();
    await clock.advance(1);
    const { kind, done } = await job.status();
    assertEquals([kind, done, tries], ["undone", 1, SIZE]);
  }, { ...newWorld(), options: { strict: true } });
});

test("History tracks the first failure and the backoffs, in whatever order steps fail and finish", async () => {
  await forSeeds(20, (random) => {
    const history = new History();
    const names = Array.from({ length: 30 }, (_, n) => `s${n}`);
    while (names.length > 0) {
      const name = random.pick(names);
      const wasShown = history.failure?.step === name;
      if (random.below(3) > 0) {
        const tries = {
          failures: 1,
          error: random.pick([name, undefined]),
          retryAt: random.pick([1, 2, 3, undefined]),
        };
        history.tried({ name, isUndo: false, tries });
      } else {
        history.settled({ outcomes: [{ name: names.splice(names.indexOf(name), 1)[0]! }] });
        const first = Object.values(history.tries ?? {}).find(({ error }) => error !== undefined);
        if (wasShown) assertEquals(history.failure?.error, first?.error);
      }
      const times = Object.values(history.tries ?? {}).flatMap(({ retryAt }) => retryAt ?? []);
      const { backoffs } = history;
      assertEquals([countBackoffs(backoffs), earliestBackoff(backoffs)], [times.length, Math.min(...times)]);
    }
  });
});

test("HistoryMatcher.unique() appends the lowest unused number, even to a label that looks numbered", async () => {
  await forSeeds(50, (random) => {
    const [matcher, used] = [new HistoryMatcher([]), new Set<string>()];
    for (let n = 0; n < 40; n++) {
      const label = random.pick(["a", "a", "a#1", "a#2", "a#3", "a#5", "a#02", "a#2#2", "a#", "#2", ""]);
      let expected = label;
      for (let number = 2; used.has(expected); number++) expected = `${label}#${number}`;
      used.add(expected);
      assertEquals(matcher.unique(label), expected);
    }
  });
});
