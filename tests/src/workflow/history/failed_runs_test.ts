// What a key shows of its other runs, and how long failures are kept.

import { assertEquals, assertThrows } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { Entities, SqliteStore, workflow } from "../../../../src/durable/mod.ts";
import { FAILED_RUN_LIMITS, HISTORY_KEPT_MS } from "../../../../src/workflow/limits.ts";
import type { ManualClock } from "../../../../src/testing/spi.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, type Job, live } from "../jobs.ts";

needs("read", "write");

const DAY = 86_400_000;
const WAIT = { options: { rerun: "wait" } } as const;

/** It fails before its first command, unless its input says otherwise. */
const code: Code = async (input, { receive }) => {
  if (input === "waits") await receive("note");
  if (input !== "good") throw new Rejection("Bad");
};

async function run(job: Job, clock: ManualClock, ...inputs: unknown[]): Promise<void> {
  for (const input of inputs) await job.start(input).then(() => clock.advance(1_000));
}

const failedInputs = async (job: Job) => (await job.history())!.failedRuns?.map(({ input }) => input);

test("history() lists a key's failed runs with their values, and its pending next start", () =>
  live(code, async (job, clock) => {
    await run(job, clock, new Date(5), "good", "waits", "waits");
    assertEquals((await job.history())!.nextStart, { startedAt: 3_000, input: "waits" });
    await job.send({ type: "note", text: "hi" });
    await clock.advance(5_000);
    await run(job, clock, "good");
    const { failedRuns, nextStart } = (await job.history())!;
    assertEquals(nextStart, undefined);
    assertEquals(failedRuns, [
      { endedAt: 0, error: "Bad", input: new Date(5), messages: [] },
      { endedAt: 4_000, error: "Bad", input: "waits", messages: [{ type: "note", text: "hi" }] },
      { endedAt: 9_000, error: "The workflow has timed out after 5000 ms", input: "waits", messages: [] },
    ]);
  }, { options: { rerun: "wait", timeout: 5_000 } }));

test("a run that was debounced, cancelled, terminated or repeated by rerun() is not listed as a failed run", () =>
  live(code, async (job, clock) => {
    await job.start("debounced");
    await job.start("cancelled in its delay");
    await job.cancel();
    for (const stop of ["cancel", "terminate"] as const) await run(job, clock, "waits").then(() => job[stop]("No"));
    await run(job, clock, "bad");
    assertEquals([await job.rerun(), await failedInputs(job)], [true, undefined]);
  }, { options: { rerun: "wait", delay: 100 } }));

test("the stored failed runs of a key are limited in number, size and age", () =>
  live(code, async (job, clock) => {
    const inputs = Array.from({ length: FAILED_RUN_LIMITS.most + 1 }, (_, n) => n);
    await run(job, clock, ...inputs, "good");
    assertEquals(await failedInputs(job), inputs.slice(1));
    const half = "x".repeat(FAILED_RUN_LIMITS.length / 2);
    await run(job, clock, half, 1, half, "x".repeat(FAILED_RUN_LIMITS.length - 2), "good");
    assertEquals(await failedInputs(job), [1, half, undefined]);
    for (const _ of [1, 2]) await clock.advance(HISTORY_KEPT_MS / 2).then(() => run(job, clock, "good"));
    assertEquals(await failedInputs(job), undefined);
    await run(job, clock, "bad", "good");
    await clock.advance(HISTORY_KEPT_MS);
    assertEquals(await failedInputs(job), undefined);
  }, WAIT));

test("keep.undone retains failed workflows longer, even after a later successful run", () =>
  live(code, async (_, clock, entities) => {
    const keys = ["good", "bad", "bad good"];
    const kinds = () => Promise.all(keys.map(async (key) => (await at(entities, key).status()).kind));
    for (const key of keys) await run(at(entities, key), clock, ...key.split(" "));
    await clock.advance(39 * DAY);
    assertEquals(await kinds(), ["none", "undone", "done"]);
    await clock.advance(DAY);
    assertEquals(await kinds(), ["none", "none", "none"]);
  }, { options: { rerun: "wait", keep: { done: DAY, undone: 40 * DAY } } }));

test("host() throws for an invalid keep option", async () => {
  await using entities = await Entities.open();
  const refuses = (keep: object, text: string) =>
    assertThrows(() => entities.host(workflow("any"), async () => {}, { keep: keep as never }), Error, text);
  refuses({ done: DAY }, "{ done, undone }");
  refuses({ done: DAY, undone: DAY, failed: DAY }, "{ done, undone }");
  refuses({ done: 0, undone: DAY }, "keep.done must be at least");
  refuses({ done: DAY, undone: "30d" }, "keep.undone");
});

Deno.test("delete() and compact() leave no trace of a failed run in the files", () =>
  inFolder(async (folder) => {
    const isOnDisk = () =>
      [...Deno.readDirSync(folder)].some(({ name }) => Deno.readTextFileSync(`${folder}/${name}`).includes("a secret"));
    const withJob = async (act: (job: Job) => Promise<unknown>) => {
      await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
      await live(code, act, { ...WAIT, store });
      await store.compact();
    };
    await withJob(async (job) => {
      for (const input of ["a secret", "good"]) await job.start(input).then(() => job.result()).catch(String);
    });
    assertEquals(isOnDisk(), true);
    await withJob((job) => job.delete());
    assertEquals(isOnDisk(), false);
  }));
