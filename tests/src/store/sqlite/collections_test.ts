// Collections in a SQLite file: how they leave it, and what stays behind.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { PAGE_ROWS } from "../../../../src/keyed/limits.ts";
import { SqliteStore } from "../../../../src/durable/mod.ts";
import { encodeKey } from "../../../../src/store/row_keys.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { engineOf, turn, Writer } from "../../durable/engines.ts";
import { assertKeepsRows } from "../exports.ts";
import { rowsTurn } from "../row_rules.ts";
import { itemsIn } from "../../durable/sqlite_file.ts";

needs("read", "write");

const open = (path: string) => SqliteStore.open(path, { durability: "crash" });

Deno.test("SqliteStore exports and imports the rows of collections", () =>
  inFolder(async (folder) => {
    await using store = await open(`${folder}/store.db`);
    await assertKeepsRows(store, engineOf(store));
  }));

Deno.test("Cleared rows are removed in steps that a later process resumes, and compact() erases them", () =>
  inFolder(async (folder) => {
    const path = `${folder}/store.db`;
    {
      await using store = await open(path);
      const writer = await Writer.of(engineOf(store));
      const many = Array.from({ length: 2.5 * PAGE_ROWS }, (_, n): [string, string] => [encodeKey(n), '"secret"']);
      const tags = JSON.stringify(["secret"]);
      const run = { status: "done", version: "0", startedAt: 1, endedAt: 1, text: "", added: 0, tags } as const;
      await writer.write(
        rowsTurn("k/cleared", "x", many),
        rowsTurn("k/deleted", "x", [[encodeKey("secret"), JSON.stringify("secret".repeat(5_000))]]),
        rowsTurn("k/kept", "x", [[encodeKey("secret"), "1"], [encodeKey(1), '"secret"']]),
        turn("k/workflow", { run }),
      );
      await writer.write(
        rowsTurn("k/cleared", "x", [], true),
        turn("k/deleted", { isDeleted: true }),
        rowsTurn("k/kept", "x", [[encodeKey("secret"), null], [encodeKey(1), '"public"']]),
        turn("k/workflow", { isDeleted: true }),
      );
      // The process ends after the first step: a read and a write for expired answers, a read, and a write for rows.
      let calls = 0;
      writer.engine.onIo!(() => ++calls === 4 && store.close());
      await assertRejects(() => writer.engine.tidy(0));
    }
    assertEquals(itemsIn(path), 1.5 * PAGE_ROWS + 2);
    await using store = await open(path);
    assert((await store.compact()).isErased);
    await store.backup(`${folder}/backup.db`);
    await store.close();
    for (const file of [path, `${folder}/backup.db`]) {
      const text = await Deno.readTextFile(file);
      assertEquals([itemsIn(file), text.includes("secret"), text.includes("public")], [1, false, true]);
    }
  }));
