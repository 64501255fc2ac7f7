// A stored note of crashes, beside the command line, backups and erasure.

import { assertEquals, assertFalse, assertMatch } from "@std/assert";
import { observer } from "../../../../src/observer/mod.ts";
import { ActorSystem, ask } from "../../../../mod.ts";
import { Entities, SqliteStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { json, ok, serve, TOKEN, withEnv } from "../../cli/support.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { runInFile, sqlOf } from "../sqlite_file.ts";
import { hostPreviews } from "./fixtures/previews.ts";
import { Billings, hostBillings, hostReports, hostSessions, Reports, Sessions } from "./fixtures/reports.ts";
import { hostUploads, projectSizes } from "./fixtures/uploads.ts";

needs("net", "read", "write");

async function openCrashed(folder: string, fixture = "crashed.sql"): Promise<SqliteStore> {
  runInFile(`${folder}/store.db`, await Deno.readTextFile(new URL(`fixtures/${fixture}`, import.meta.url)));
  return await SqliteStore.open(`${folder}/store.db`);
}

/** Runs a release with a fix, a second after the last crash. */
async function runFixed(
  store: SqliteStore,
  act: (service: { system: ActorSystem; clock: ManualClock }) => Promise<void>,
): Promise<{ renders: number; logged: string[] }> {
  using log = recordLog();
  const clock = new ManualClock(5_000);
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store });
  let renders = 0;
  hostPreviews(entities, () => renders++);
  await clock.advance(0);
  await act({ system, clock });
  await clock.advance(0);
  return { renders, logged: log.records.map(({ code }) => code) };
}

Deno.test("a stored note postpones its timer, which the command line shows and retries", () =>
  inFolder(async (folder) => {
    await using store = await openCrashed(folder);
    const outcome = await runFixed(store, async ({ system }) => {
      using page = observer(system, { token: TOKEN, history: false, admin: true });
      await using server = serve(page);
      const cinema = withEnv({ CINEMA_SERVICE: server.url, CINEMA_TOKEN: TOKEN });
      assertMatch(await ok(cinema("show preview ada.pdf")), /postponed, because it has outlasted 3 crashes/);
      const [{ pending }] = await json(cinema("show preview ada.pdf --json"));
      await ok(cinema(["retry", "preview", "ada.pdf", "--id", pending[0].id]));
    });
    assertEquals(outcome, { renders: 1, logged: ["crash-suspect", "crash-suspect"] });
  }));

Deno.test("an export has the timer but not the note, so a restored store postpones nothing", () =>
  inFolder(async (folder) => {
    await using store = await openCrashed(folder);
    assertFalse((await new Response(store.export()).text()).includes("cinema.shard"));
    await using restored = await SqliteStore.open(`${folder}/restored.db`);
    await restored.import(store.export());
    assertEquals(await runFixed(restored, async () => {}), { renders: 1, logged: [] });
  }));

Deno.test("a store with a note imports an earlier release's export that has one too", () =>
  inFolder(async (folder) => {
    await using store = await openCrashed(folder);
    const lines = [
      { format: "cinema-durable", version: 6, unicode: "é€😀" },
      { kind: "preview", key: "bob.pdf", state: { uploads: 1 }, seq: 0, version: 0 },
      {
        kind: "cinema.shard",
        key: "",
        answered: "crashes",
        content: "",
        answer: { opened: [], at: 0 },
        at: 0,
        until: 1,
      },
      { kind: "cinema.shard", key: "of a program", state: {}, seq: 0, version: 0 },
      { end: true, lines: 5 },
    ];
    await store.import(new Blob(lines.map((line) => `${JSON.stringify(line)}\n`)).stream());
    const exported = await new Response(store.export()).text();
    assertMatch(exported, /bob\.pdf/);
    assertMatch(exported, /of a program/);
  }));

Deno.test("erasing a former suspect leaves no trace of its key in the store", () =>
  inFolder(async (folder) => {
    {
      await using store = await openCrashed(folder);
      await runFixed(store, ({ clock }) => clock.advance(4_000));
      assertEquals((await store.compact({ onlyDeleted: true })).isErased, true);
    }
    assertFalse(sqlOf(`${folder}/store.db`).includes("ada.pdf"));
  }));

Deno.test("the stored notes of a projection and an index build postpone both, and are not exported", () =>
  inFolder(async (folder) => {
    await using store = await openCrashed(folder, "crashed_work.sql");
    assertFalse((await new Response(store.export()).text()).includes("cinema.shard"));
    using log = recordLog();
    const clock = new ManualClock(7_000);
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    const projected: number[] = [];
    hostUploads(entities, () => {});
    projectSizes(entities, (sizes) => projected.push(...sizes));
    await clock.advance(1_000);
    const suspects = log.records.map(({ subject }) => subject).sort();
    assertEquals(
      { projected, suspects },
      { projected: [], suspects: ['index build of "upload"', 'projection "sizes"'] },
    );
    await clock.advance(3_000);
    assertEquals(projected, [7]);
  }));

Deno.test("stored notes postpone their workflow, which then continues", () =>
  inFolder(async (folder) => {
    await using store = await openCrashed(folder, "crashed_workflow.sql");
    using log = recordLog();
    const clock = new ManualClock(6_000);
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    let renders = 0;
    hostReports(entities, () => renders++);
    await clock.advance(1_000);
    assertEquals({ renders, subject: log.records[0]?.subject }, { renders: 0, subject: "/report/q3" });
    await clock.advance(3_000);
    assertEquals(await entities.at(Reports, "q3").result(), "rendered");
  }));

Deno.test("a stored tell to an ended workflow is logged with its own type and its sender", () =>
  inFolder(async (folder) => {
    await using store = await openCrashed(folder, "crashed_workflow.sql");
    using log = recordLog();
    const clock = new ManualClock(6_000);
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    hostBillings(entities);
    await clock.advance(100);
    assertMatch(log.records[0]!.message, /^Actor \/billing\/b rejected a message: .*"finished" from \/session\/s /);
  }));

Deno.test("a new tell to an ended workflow is logged likewise, also while the events are read", async () => {
  using log = recordLog();
  const clock = new ManualClock(1_000);
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  hostBillings(entities);
  hostSessions(entities);
  const { events } = entities;
  await entities.at(Billings, "b").start();
  await entities.at(Billings, "b").result();
  await ask(entities.at(Sessions, "s")).stop();
  await clock.advance(100);
  assertMatch(log.records.at(-1)!.message, /^Actor \/billing\/b rejected a message: .*"finished" from \/session\/s /);
  for await (const event of events) {
    if (event.kind !== "delivery-failed") continue;
    assertEquals([event.messageType, event.sender], ["finished", "/session/s"]);
    break;
  }
});
