import { assertEquals } from "@std/assert";
import { SqliteStore } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { FaultyStore } from "../faulty_store.ts";
import { runInFile } from "../sqlite_file.ts";
import { Carts, keysIn, set } from "./carts.ts";
import { checkErasure, checkTransfer, deploy, olderExport } from "./rules.ts";

needs("read", "write");

Deno.test("a stored index answers without a build, and its entries can be replaced", () =>
  inFolder(async (folder) => {
    runInFile(`${folder}/store.db`, await Deno.readTextFile(new URL("fixtures/indexed.sql", import.meta.url)));
    await using file = await SqliteStore.open(`${folder}/store.db`);
    const store = new FaultyStore(file);
    store.failsRead = (method) => method === "load";
    await deploy(store, async (entities) => {
      const read = (index: string) =>
        Array.fromAsync(entities.list(Carts, { index, timeout: 0 }), ({ fields }) => Object.values(fields));
      assertEquals(await read("byCustomer"), [
        [null, null],
        ["ada", new Date(-1)],
        ["ada", new Date(5)],
        ["é\0😀", null],
      ]);
      assertEquals(await read("byCents"), [[false, -1.5], [false, 0], [false, Infinity], [true, 0]]);
      store.failsRead = () => false;
      await set(entities, "early", { at: new Date(9) });
      assertEquals(await keysIn(entities), ["nobody", "late", "early", "😀"]);
    });
  }));

Deno.test("an index is neither exported nor imported, and covers imported actors", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`);
    await checkTransfer(store);
  }));

Deno.test("an index covers actors that are imported while it is in use", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`);
    await deploy(store, async (entities) => {
      await set(entities, "own", { customer: "bob" });
      assertEquals(await keysIn(entities), ["own"]);
      await store.import(await olderExport());
      await set(entities, "own", { customer: "" });
      assertEquals(await keysIn(entities), ["nobody", "own", "early", "late", "😀"]);
    });
  }));

Deno.test("compact() erases the entries of deleted actors and of removed indexes", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`);
    const read = (name: string) => Deno.readTextFile(`${folder}/${name}`);
    await checkErasure(store, async () => await read("store.db") + await read("store.db-wal"));
  }));
