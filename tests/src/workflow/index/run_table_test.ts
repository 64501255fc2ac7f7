// Counts of workflows, and which are held, come from the store.

import { assertEquals } from "@std/assert";
import { DatabaseSync } from "node:sqlite";
import { ActorSystem, Rejection } from "../../../../mod.ts";
import { durableStoresOf } from "../../../../src/entities/inspection/inspection.ts";
import { Entities, SqliteStore, type Store } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { test } from "../../../support/pure.ts";
import { trip, Trips } from "../../durable/fixtures/actors.ts";
import { at, type Code, hang, Jobs } from "../jobs.ts";

needs("read", "write");

const code: Code = async (way, { step, receive }) => {
  await step("first", () => {}, { undo: () => way === "undoing" ? hang() : undefined });
  await step("second", () => {});
  if (way === "waits") await receive("note");
  if (way === "held") throw new TypeError("A bug \0");
  if (way === "undone" || way === "undoing") throw new Rejection("No money");
};
const WAYS = ["done", "held", "undoing", "undone", "waits"];
const HELD = [{ key: "held", error: "its code has failed: A bug \0" }];

/** A process, with the figures that the observer and the metrics get. */
async function open(store: Store, clock: ManualClock) {
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store });
  const view = durableStoresOf(system).views[0]!;
  return {
    entities,
    view,
    counts: () => ({ total: view.workflows(0).total, held: view.kinds[0]!.held }),
    [Symbol.asyncDispose]: () => entities.close().then(() => system.shutdown()),
  };
}

/** Leaves a workflow in each status, a second after the previous one. */
async function fill(store: Store, clock: ManualClock): Promise<void> {
  await using process = await open(store, clock);
  process.entities.host(Jobs, code);
  for (const way of WAYS) await Promise.all([at(process.entities, way).start(way), clock.advance(1_000)]);
  assertEquals(process.counts(), { total: 3, held: 1 });
}

function rowsIn(path: string): unknown[] {
  using database = new DatabaseSync(path);
  const sql = "select stream, status, version, started_at, ended_at, error from run order by stream";
  return database.prepare(sql).all().map((row) => Object.values(row));
}

test("a workflow updates its index row on each status change, without extra commits", async () => {
  const rows: unknown[] = [];
  const store = interceptedStore(new AuditedStore(), {
    commit: (commit, { actors }) => {
      for (const { run, events } of actors.values()) if (run !== undefined) rows.push([run.status, events.length > 0]);
      return commit();
    },
  });
  await using process = await open(store, new ManualClock());
  process.entities.host(Jobs, code);
  await at(process.entities).start("undone");
  await at(process.entities).result().catch((error) => error);
  assertEquals(rows, [["running", true], ["undoing", true], ["undone", true]]);
});

test("after a restart, workflow counts and held workflows are known before any workflow is loaded", async () => {
  const [store, clock] = [new AuditedStore(), new ManualClock()];
  await fill(store, clock);
  const loading = Promise.withResolvers<void>();
  const slow = interceptedStore(store, { call: (call, name) => name === "load" ? loading.promise.then(call) : call() });
  await using process = await open(slow, clock);
  const { entities, counts, view } = process;
  entities.host(Jobs, code);
  await clock.settle();
  assertEquals([counts(), [...entities.held(Jobs)]], [{ total: 3, held: 1 }, HELD]);
  loading.resolve();
  await clock.settle();
  // The first look finds out that one is missing.
  view.workflows(10);
  await clock.settle();
  const shown = view.workflows(10).shown.map(({ key, status, step, done }) => [key, status, step, done]);
  assertEquals(shown.at(-1), ["waits", "waiting", "receive note", 2]);
  await at(entities, "waits").send({ type: "note", text: "" });
  await at(entities, "held").cancel();
  await clock.settle();
  assertEquals([counts(), [...entities.held(Jobs)]], [{ total: 1, held: 0 }, []]);
});

test("workflows that start and end while the counts are read are counted once", async () => {
  for (const isReadLate of [false, true]) {
    const [store, clock] = [new AuditedStore(), new ManualClock()];
    await fill(store, clock);
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const slow = interceptedStore(store, {
      call: (call, name) =>
        name !== "countRuns" ? call() : isReadLate ? late.then(call) : call().then((counts) => late.then(() => counts)),
    });
    await using process = await open(slow, clock);
    process.entities.host(Jobs, code);
    for (const key of ["b", "c"]) await at(process.entities, key).start("held");
    await at(process.entities, "held").cancel();
    await clock.settle();
    resolve();
    await clock.settle();
    assertEquals(process.counts(), { total: 4, held: 2 });
  }
});

test("workflow counts are reread after a store error", async () => {
  const [store, clock] = [new AuditedStore(), new ManualClock()];
  await fill(store, clock);
  const failing = interceptedStore(store, {
    call: (call, name) => name === "countRuns" && clock.now() < 10_000 ? Promise.reject(new Error("Down")) : call(),
  });
  await using process = await open(failing, clock);
  process.entities.host(Jobs, code);
  await clock.advance(60_000);
  assertEquals(process.counts(), { total: 3, held: 1 });
});

Deno.test("import() recreates the workflow index rows, even while the kind is hosted", () =>
  inFolder(async (folder) => {
    const clock = new ManualClock(1_000);
    {
      await using source = await SqliteStore.open(`${folder}/source.db`, { durability: "crash" });
      await fill(source, clock);
      await using target = await SqliteStore.open(`${folder}/target.db`, { durability: "crash" });
      await using process = await open(target, clock);
      process.entities.host(Jobs, code);
      await clock.settle();
      await target.import(source.export());
      await clock.settle();
      assertEquals([process.counts(), [...process.entities.held(Jobs)]], [{ total: 3, held: 1 }, HELD]);
    }
    assertEquals(rowsIn(`${folder}/target.db`), [
      ["job/done", "done", "0", 1_000, 1_000, ""],
      ["job/held", "held", "0", 2_000, null, JSON.stringify(HELD[0]!.error)],
      ["job/undoing", "undoing", "0", 3_000, null, ""],
      ["job/undone", "undone", "0", 4_000, 4_000, '"No money"'],
      ["job/waits", "running", "0", 5_000, null, ""],
    ]);
    assertEquals(rowsIn(`${folder}/source.db`), rowsIn(`${folder}/target.db`));
  }));

Deno.test("format 1 workflows are indexed once, when their kind is first hosted", () =>
  inFolder(async (folder) => {
    const path = `${folder}/store.db`;
    {
      using database = new DatabaseSync(path);
      database.exec(await Deno.readTextFile(new URL("../../durable/fixtures/format_1.sql", import.meta.url)));
    }
    const clock = new ManualClock();
    for (const loaded of [undefined, 3, 0]) {
      await using store = await SqliteStore.open(path, { durability: "crash" });
      await using process = await open(store, clock);
      if (loaded === undefined) continue;
      process.entities.host(Trips, trip([]));
      await clock.settle();
      assertEquals([process.counts(), process.view.kinds[0]!.loaded], [{ total: 2, held: 0 }, loaded]);
    }
    assertEquals(rowsIn(path), [
      ["trip/Bern", "done", "0", 0, 0, ""],
      ["trip/Oslo", "running", "0", 0, null, ""],
      ["trip/Rome", "running", "0", 0, null, ""],
    ]);
  }));

Deno.test("an unreadable workflow does not block indexing the others, and is retried after a restart", () =>
  inFolder(async (folder) => {
    const [path, clock] = [`${folder}/store.db`, new ManualClock()];
    {
      await using store = await SqliteStore.open(path, { durability: "crash" });
      await fill(store, clock);
    }
    const rename = (from: string, to: string) =>
      `update event set name = '${to}' where name = '${from}' and stream = 'job/waits'`;
    const lives = [
      [`delete from run; insert into unindexed values ('job'); ${rename("started", "unknown")}`, 2],
      [rename("unknown", "started"), 3],
    ] as const;
    for (const [sql, total] of lives) {
      {
        using database = new DatabaseSync(path);
        database.exec(sql);
      }
      await using store = await SqliteStore.open(path, { durability: "crash" });
      await using process = await open(store, clock);
      process.entities.host(Jobs, code);
      await clock.settle();
      assertEquals(process.counts(), { total, held: 1 });
    }
  }));
