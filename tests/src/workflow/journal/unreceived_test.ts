// A message that a workflow has accepted is received, or reported.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, hang, type Job, live, liveAndDie, newWorld } from "../jobs.ts";

const NOTE = { type: "note", text: "hello" } as const;
const textsOf = (failures: readonly UnobservedFailure[]) => failures.map(({ error }) => (error as Error).message);
const LOST = 'The message "note" is lost: The workflow has ended without receiving this message';

test("each message that is left in the inbox is reported, however the workflow ends", async () => {
  const ends: ((job: Job) => Promise<unknown>)[] = [
    (job) => job.send({ type: "add", n: 1 }),
    (job) => job.send({ type: "add", n: -1 }),
    (job) => job.cancel(),
    (job) => job.terminate(),
  ];
  for (const end of ends) {
    const failures: UnobservedFailure[] = [];
    await live(async (_, { receive }) => {
      if ((await receive("add")).n < 0) throw new Rejection("Too little");
    }, async (job, clock) => {
      await job.start(1);
      await job.send(NOTE);
      await job.send(NOTE);
      // Its sender gets a rejection instead.
      const asked = assertRejects(() => job.ask(NOTE), Rejection, "without a reply");
      await clock.settle();
      await end(job);
      await clock.settle();
      await asked;
    }, { failures });
    assertEquals(textsOf(failures), [LOST, LOST]);
  }
});

test("a message is reported as lost if terminate() arrives before the workflow receives it", async () => {
  const failures: UnobservedFailure[] = [];
  await live((_, { receive }) => receive("note"), async (job, clock) => {
    await job.start(1);
    await clock.settle();
    await Promise.all([job.send(NOTE), job.terminate()]);
    await clock.settle();
    assertEquals([(await job.status()).isTerminated, textsOf(failures)], [true, [LOST]]);
  }, { failures });
});

test("a message is not reported as lost if the end of its workflow fails to commit", async () => {
  const failures: UnobservedFailure[] = [];
  const world = { ...newWorld(), failures };
  await live(async (_, { receive }) => {
    await receive("add");
    return await receive("note");
  }, async (job, clock) => {
    await job.start(1);
    await job.send(NOTE);
    await clock.settle();
    world.store.failCommits(1);
    await Promise.all([assertRejects(() => job.terminate()), clock.advance(1_000)]);
    await job.send({ type: "add", n: 1 });
    await clock.advance(10_000);
    assertEquals([await job.result(), textsOf(failures).includes(LOST)], [NOTE, false]);
  }, world);
});

test("a message is reported by the next process if the process dies while it commits the end", async () => {
  const failures: UnobservedFailure[] = [];
  const world = { ...newWorld(), failures };
  const code: Code = (_, { receive }) => receive("add");
  let isDying = false;
  const store = interceptedStore(world.store, { commit: (commit) => isDying ? commit().then(hang) : commit() });
  await liveAndDie(code, async (job, clock) => {
    await job.start(1);
    await job.send(NOTE);
    await clock.advance(1_000);
    isDying = true;
    job.terminate();
    await clock.settle();
  }, { ...world, store });
  await live(code, async (job, clock) => {
    await clock.advance(1_000);
    assertEquals([(await job.status()).isTerminated, textsOf(failures)], [true, [LOST]]);
  }, world);
});

test("again() keeps the inbox, and reports nothing", async () => {
  const failures: UnobservedFailure[] = [];
  await live(async (round, { again, receive, sleep }) => {
    await sleep(10);
    return round === 1 ? await again(2) : await receive("note");
  }, async (job, clock) => {
    await job.start(1);
    await job.send(NOTE);
    await clock.advance(100);
    assertEquals([await job.result(), failures], [NOTE, []]);
  }, { failures });
});

test("a message that missed its receive() deadline is reported when the workflow ends", async () => {
  const code: Code = async (_, { receive }) => (await receive("note", { timeout: 10 }))?.text ?? "none";
  const failures: UnobservedFailure[] = [];
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.settle();
    await job.pause();
    await clock.advance(20);
    await job.send(NOTE);
    await job.resume();
    await clock.settle();
    assertEquals([await job.result(), textsOf(failures)], ["none", [LOST]]);
  }, { failures });
});

test("a workflow receives a message that arrives between its last empty poll and its return", async () => {
  const polls: Code[] = [
    (_, { receive }) => receive("note", { timeout: 0 }),
    (_, { race, receive, sleep }) => race([() => receive("note"), () => sleep(0)]),
  ];
  for (const poll of polls) {
    let accepted = 0;
    // The message comes at each point of the workflow's short life.
    for (let ticks = 0; ticks < 400; ticks += 10) {
      await live(poll, async (job, clock) => {
        await job.start(1);
        for (let n = 0; n < ticks; n++) await (n % 100 === 99 ? clock.yield() : undefined);
        const isAccepted = await job.send(NOTE).then(() => true, () => false);
        await clock.advance(10);
        assertEquals(await job.result(), isAccepted ? NOTE : undefined);
        accepted += Number(isAccepted);
      });
    }
    assertEquals(accepted > 0, true);
  }
});

test("a message for a receive().then() that lost Promise.race() is reported on arrival, once per kind", async () => {
  for (const hasFlag of [true, false]) {
    const failures: UnobservedFailure[] = [];
    await live(async (_, { receive, sleep }) => {
      await Promise.race([hasFlag ? receive("note").then(() => {}) : receive("note"), sleep(10)]);
      await sleep(86_400_000);
    }, async (_, clock, entities) => {
      for (const job of [at(entities, "a"), at(entities, "b")]) {
        await job.start(1);
        await clock.advance(3_600_000);
        await job.send({ type: "add", n: 1 });
        await job.send(NOTE);
      }
      await clock.settle();
    }, { failures });
    assertEquals(failures.length, Number(hasFlag));
    for (const text of textsOf(failures)) assertStringIncludes(text, 'The message "note" stays in the inbox');
  }
});
