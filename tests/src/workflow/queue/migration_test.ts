// The jobs of earlier formats move into the `job` table, and exports keep that table.

import { assertEquals, assertMatch } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { SqliteStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { inFolder } from "../../../support/folder.ts";
import { heavyTest } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { exportDuringMigration } from "../fixtures/migrating_jobs.ts";
import { assertOldJobsContinue, hostOldJobs, Mails, readOldJobs } from "../fixtures/old_jobs.ts";
import { assertBadJobsAreRefused, assertJobsImport, exportOfJobs } from "./exported_jobs.ts";

needs("read", "write");

function withImport<T>(text: string, use: (store: SqliteStore) => Promise<T>): Promise<T> {
  return inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    if (text !== "") await store.import(new Response(text).body!);
    return await use(store);
  });
}

function exportOf(store: SqliteStore): Promise<string> {
  return new Response(store.export()).text();
}

/** Edits the lines of an export. */
function edited(text: string, edit: (lines: string[]) => string[]): string {
  return edit(text.replace(/,"lines":\d+/, "").split("\n")).join("\n");
}

function assertContinues(text: string): Promise<void> {
  return withImport(text, (store) => assertOldJobsContinue(store, new ManualClock(1_000)));
}

Deno.test("the jobs of an old queue keep their groups, priorities, order, pauses and callers", async () => {
  await assertContinues(await readOldJobs());
});

Deno.test("a job is migrated even if the old queue never gets its request", async () => {
  await assertContinues(edited(await readOldJobs(), (lines) => lines.filter((line) => !line.includes('"join"'))));
});

Deno.test("a waiting job that was replaced does not replace its successor, if it learns of that late", async () => {
  const isLate = (line: string) => line.includes('"key":"2","tell":{"type":"dismiss"');
  await assertContinues(edited(await readOldJobs(), (lines) => lines.filter((line) => !isLate(line))));
});

Deno.test("a journal that cannot be read keeps no other job waiting, and gets its request later", async () => {
  const damage = (line: string) => line.replace('"key":"paused","event":"queued"', '"key":"paused","event":"unknown"');
  await withImport(edited(await readOldJobs(), (lines) => lines.map(damage)), async (store) => {
    await using system = new ActorSystem({ clock: new ManualClock(1_000) });
    await using entities = await hostOldJobs(system, store);
    await entities.resumeQueue(Mails);
    await entities.at(Mails, "w").result();
    assertMatch(await exportOf(store), /"key":"paused","tell":{"type":"adopt"/);
  });
});

Deno.test("the migration in a stored fixture continues", async () => {
  await assertContinues(await Deno.readTextFile(new URL("../fixtures/migrating_jobs.jsonl", import.meta.url)));
});

heavyTest("a migration continues from whatever it has stored", async () => {
  for (const count of [0, 1, 2, 5, 7]) {
    const text = await exportDuringMigration(count);
    assertMatch(text, /"key":"mail","state".*"holding"/);
    await assertContinues(text);
  }
});

/** Adds copies of the waiting mail "z" to the fixture, which all started in the same millisecond. */
function withCopies(text: string, keys: readonly string[]): string {
  return edited(text.replaceAll(/,"order":\d+/g, ""), (lines) => {
    const own = lines.filter((line) => /"key":"z"|"row":\["waiting",0,\d+\],"value":"z"/.test(line));
    const copies = keys.flatMap((key, n) =>
      own.map((line) => line.replaceAll('"z"', `"${key}"`).replace(/"waiting",0,\d+/, `"waiting",0,${100 + n}`))
    );
    return lines.toSpliced(1, 0, ...copies);
  });
}

heavyTest("a long migration logs its progress, continues after a restart, and keeps the order", async () => {
  const keys = Array.from({ length: 1_010 }, (_, n) => `copy ${2_000 - n}`);
  using log = recordLog();
  await withImport(withCopies(await readOldJobs(), keys), async (store) => {
    for (const pattern of [/"key":"copy \d+","job"/, /"key":"mail","state":(?!.*"holding")/]) {
      await using system = new ActorSystem({ clock: new ManualClock(1_000) });
      await using _entities = await hostOldJobs(system, store);
      while (!pattern.test(await exportOf(store))) await Promise.resolve();
    }
    const jobs = (await exportOf(store)).split("\n").filter((line) => /"key":"copy \d+","job"/.test(line));
    const inOrder = jobs.map((line) => JSON.parse(line)).sort((a, b) => a.job.place - b.job.place);
    assertEquals(inOrder.map(({ key }) => key), keys);
  });
  const logged = log.records.filter(({ code }) => code === "queue-migration").map(({ message }) => message);
  assertMatch(logged[0]!, /has migrated \d+ of 1017 jobs/);
  assertEquals(logged.at(-1), 'The queue of "mail" has migrated all 1017 jobs to format 6');
});

Deno.test("a migration logs its search for many delayed jobs, although few jobs wait", async () => {
  const text = edited((await readOldJobs()).replaceAll(/,"order":\d+/g, ""), (lines) => {
    const own = lines.filter((line) => line.includes('"key":"delayed"'));
    const copies = Array.from({ length: 1_010 }, (_, n) => own.map((line) => line.replace('"delayed"', `"copy ${n}"`)));
    return lines.toSpliced(1, 0, ...copies.flat());
  });
  using log = recordLog();
  await withImport(text, async (store) => {
    await using system = new ActorSystem({ clock: new ManualClock(1_000) });
    await using _entities = await hostOldJobs(system, store);
    while (/"key":"mail","state".*"holding"/.test(await exportOf(store))) await Promise.resolve();
    assertEquals((await exportOf(store)).match(/"key":"copy \d+","job"/g)!.length, 1_010);
  });
  const logged = log.records.filter(({ code }) => code === "queue-migration").map(({ message }) => message);
  assertMatch(logged[0]!, /"mail" .* is searching its workflows for delayed jobs/);
});

Deno.test("an export keeps the groups, the priorities and the order of jobs", async () => {
  const text = await withImport("", exportOfJobs);
  await withImport("", (store) => assertJobsImport(store, text));
  await withImport("", (store) => assertBadJobsAreRefused(store, text));
});
