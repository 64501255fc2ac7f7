// Stored queues, a closing backlog, and the hook around a transaction, on a real server.

import { assertEquals } from "@std/assert";
import { ActorSystem, Rejection } from "@cinema/cinema";
import { Entities, type StepDefaults } from "@cinema/cinema/durable";
import { assertBadJobsAreRefused, assertJobsImport, exportOfJobs } from "../src/workflow/queue/exported_jobs.ts";
import { assertAheadContinues } from "../src/workflow/fixtures/ahead.ts";
import { assertConcurrencyContinues } from "../src/workflow/fixtures/concurrency.ts";
import { assertLentJobContinues } from "../src/workflow/fixtures/loan.ts";
import { assertOldJobsContinue, readOldJobs } from "../src/workflow/fixtures/old_jobs.ts";
import { assertPausedQueueContinues } from "../src/workflow/fixtures/paused_queue.ts";
import { assertQueueOverridesContinue } from "../src/workflow/fixtures/queue_overrides.ts";
import { assertStandstillContinues } from "../src/workflow/fixtures/standstill.ts";
import { hang, Jobs } from "../src/workflow/jobs.ts";
import { until } from "../support/patience.ts";
import { resultOf, withBooks } from "./books.ts";
import { inStore } from "./clients.ts";

Deno.test("A paused queue with group rates in a stored fixture resumes", () =>
  inStore(({ store }) => assertPausedQueueContinues(store)));

Deno.test("A queue with overrides and paused groups in a stored fixture resumes", () =>
  inStore(({ store }) => assertQueueOverridesContinue(store)));

Deno.test("A queue with a concurrency limit in a stored fixture resumes", () =>
  inStore(({ store }) => assertConcurrencyContinues(store)));

Deno.test("Pre-admitted jobs in a stored fixture resume", () => inStore(({ store }) => assertAheadContinues(store)));

Deno.test("Jobs in a stored fixture that yielded their slot during a shard drain resume", () =>
  inStore(({ store }) => assertStandstillContinues(store)));

for (const shards of [1, 64]) {
  Deno.test(`A lent job in a stored fixture continues without its borrower (shards: ${shards})`, () =>
    inStore(({ store }) => assertLentJobContinues(store), { shards }));
}

Deno.test("The jobs of an old queue keep their groups, priorities, order, pauses and callers", () =>
  inStore(async ({ store }) => {
    await store.import(new Response(await readOldJobs()).body!);
    await assertOldJobsContinue(store);
  }));

Deno.test("An export keeps the groups, the priorities and the order of jobs", async () => {
  const text = await inStore(({ store }) => exportOfJobs(store));
  await inStore(({ store }) => assertJobsImport(store, text));
  await inStore(({ store }) => assertBadJobsAreRefused(store, text));
});

Deno.test("close() without a timeout starts no waiting step while the shards close one by one", () =>
  inStore(async ({ store }) => {
    await using system = new ActorSystem();
    const entities = await Entities.open(system, { store });
    const [begun, first] = [[] as string[], Promise.withResolvers<void>()];
    entities.host(Jobs, (_, { key, step }) => step("s", () => (begun.push(key), first.resolve(), hang())), {
      maxSteps: 1,
    });
    await Promise.all([first.promise, ...Array.from({ length: 100 }, (_, n) => entities.at(Jobs, `${n}`).start(0))]);
    await entities.close();
    assertEquals(begun.length, 1);
  }));

Deno.test("A transaction has a result if and only if it has committed, whenever steps.around throws", () =>
  withBooks(async ({ store, all: { postgres: { database, run } }, insert, rows }) => {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store });
    const around: StepDefaults["around"] = async ({ key }, run) => {
      if (key === "rejects") throw new Rejection("No");
      if (key !== "before") await run();
      if (key !== "fine") throw new Error("A bug");
    };
    entities.host(
      Jobs,
      (_, { key, transaction }) =>
        transaction("t", database, async (tx) => (await run(tx, insert(key)), "booked")).catch(({ name }) => name),
      { strict: true, steps: { tries: 2, backoff: () => 1, around } },
    );
    const results = await Promise.all(
      ["before", "after", "fine", "rejects"].map((key) => resultOf(entities.at(Jobs, key))),
    );
    assertEquals(results, ["StepGivenUpError", "booked", "booked", "Rejection"]);
    assertEquals(await rows(), ["after", "fine"]);
  }));

Deno.test("A queue without limits runs 100 jobs, each with all of its three steps, and ends them all", () =>
  inStore(async ({ store }) => {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store });
    const gate = Promise.withResolvers<void>();
    const steps = { open: 0, peak: 0 };
    async function work(): Promise<void> {
      steps.peak = Math.max(steps.peak, ++steps.open);
      await gate.promise;
      steps.open--;
    }
    entities.host(Jobs, (_, { step }) => Promise.all(["a", "b", "c"].map((name) => step(name, work))), {
      queue: { priority: () => 0 },
    });
    const jobs = Array.from({ length: 120 }, (_, n) => entities.at(Jobs, `${n}`));
    await Promise.all(jobs.map((job) => job.start(0)));
    await until(() => steps.open >= 300);
    const { running, waiting } = await entities.queue(Jobs);
    gate.resolve();
    await Promise.all(jobs.map((job) => job.result()));
    assertEquals({ running, waiting, peak: steps.peak }, { running: 100, waiting: 20, peak: 300 });
  }));
