// Copies of a store that SQLite's own tools have made: each opens and works, or is refused with a remedy that works.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { SqliteStore, StoreError } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { isLong } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { add, Kept, live, Plain } from "../../durable/accounts.ts";
import { engineOf, state, turn, Writer } from "../../durable/engines.ts";
import { Neighbour, shell, testWithShell } from "./neighbours.ts";

needs("read", "write", "run");

const open = (path: string) => SqliteStore.open(path, { durability: "crash" });

function addToBoth(store: SqliteStore, n: number): Promise<number[]> {
  return live(store, (entities) => Promise.all([Plain, Kept].map((kind) => entities.at(kind, "ada").send(add(n)))));
}

/** The copy has the data, takes changes, and erases. */
async function assertWorks(path: string, total: number): Promise<void> {
  {
    await using store = await open(path);
    const writer = await Writer.of(engineOf(store));
    await writer.write(turn("k/a", { state: state(JSON.stringify("SECRET".repeat(20_000))) }));
    await writer.write(turn("k/a", { isDeleted: true }));
    assert((await store.compact()).isErased, path);
    assertEquals(await addToBoth(store, 1), [total + 1, total + 1], path);
  }
  assertEquals(await shell(path, "pragma integrity_check"), "ok");
  assert(!new TextDecoder("latin1").decode(await Deno.readFile(path)).includes("SECRET"), path);
}

const restore = async (script: Promise<string>, to: string) => new Neighbour("sqlite3", to).end(`${await script}\n`);

/** Copies with `.backup`, and then changes the copy. */
const changedBy = (sql: string) => async (from: string, to: string) => {
  await shell(from, `.backup ${to}`);
  await shell(to, sql);
};

testWithShell(
  "A copy that keeps the pages or the settings of a store opens and works",
  () =>
    inFolder(async (folder) => {
      const tools = {
        "vacuum_into": (from: string, to: string) => shell(from, `vacuum into '${to}'`),
        "small_pages": changedBy("pragma journal_mode = delete; pragma page_size = 512; vacuum"),
        "large_pages": changedBy("pragma journal_mode = delete; pragma page_size = 65536; vacuum"),
        ...isLong && {
          "backup": changedBy("select 1"),
          "vacuum": changedBy("vacuum"),
          "full_auto_vacuum": changedBy("pragma auto_vacuum = full"),
          "journal": changedBy("pragma journal_mode = truncate"),
        },
      };
      await using store = await open(`${folder}/store.db`);
      await addToBoth(store, 5);
      for (const [name, copy] of Object.entries(tools)) {
        await copy(`${folder}/store.db`, `${folder}/${name}.db`);
        await assertWorks(`${folder}/${name}.db`, 5);
      }
    }),
);

testWithShell(
  "A SQL dump of a store is refused with an error that gives the statements to repair it",
  () =>
    inFolder(async (folder) => {
      const path = `${folder}/store.db`;
      await using store = await open(path);
      await addToBoth(store, 5);
      await restore(shell(path, ".dump"), `${folder}/dump.db`);
      await shell(path, `.clone ${folder}/clone.db`);
      for (const copy of [`${folder}/dump.db`, ...isLong ? [`${folder}/clone.db`] : []]) {
        const { message, reason } = await assertRejects(() => open(copy), StoreError, ".dump");
        assertEquals(reason, "foreign");
        await shell(copy, message.split("shell: ")[1]!);
        await assertWorks(copy, 5);
      }
      await restore(shell(path, ".dump"), `${folder}/part.db`);
      await shell(`${folder}/part.db`, "drop trigger run_added");
      await assertRejects(
        () => open(`${folder}/part.db`),
        StoreError,
        "incomplete copy of a store, which lacks run_added",
      );
    }),
);

testWithShell(
  "A vacuumed or dumped copy is refused next to the WAL of its original, which would corrupt it",
  () =>
    inFolder(async (folder) => {
      const path = `${folder}/store.db`;
      await using store = await open(path);
      await addToBoth(store, 5);
      await shell(path, `vacuum into '${folder}/vacuumed.db'`);
      await restore(shell(path, ".dump"), `${folder}/dumped.db`);
      await addToBoth(store, 1);
      for (const copy of [`${folder}/vacuumed.db`, `${folder}/dumped.db`]) {
        await Deno.copyFile(`${path}-wal`, `${copy}-wal`);
        await assertRejects(() => open(copy), StoreError, "belongs to another copy");
      }
    }),
);

testWithShell(
  "compact() says why it cannot erase in a copy without auto_vacuum, and the remedy works",
  () =>
    inFolder(async (folder) => {
      const path = `${folder}/store.db`;
      await (await open(path)).close();
      await shell(path, "pragma auto_vacuum = none; vacuum");
      const { warn } = console;
      let warning = "";
      console.warn = (text) => warning = text;
      try {
        await using store = await open(path);
        assertEquals((await store.compact()).isErased, false);
      } finally {
        console.warn = warn;
      }
      await shell(path, warning.split("shell: ")[1]!);
      await assertWorks(path, 0);
    }),
);
