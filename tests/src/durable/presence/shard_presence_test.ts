import { assert, assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, SqliteStore } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { olderExport } from "../index/rules.ts";
import { runInFile } from "../sqlite_file.ts";
import { report, Spy, Tables } from "./tables.ts";

needs("read", "write");

Deno.test("stored presence keeps the order of tabs and the deletion of a room, also after an import", () =>
  inFolder(async (folder) => {
    runInFile(`${folder}/store.db`, await Deno.readTextFile(new URL("fixtures/attended.sql", import.meta.url)));
    await using store = await SqliteStore.open(`${folder}/store.db`);
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store });
    const spy = new Spy();
    spy.host(entities);
    const tell = (users: string[]) => Promise.all([new Promise((told) => spy.act = told), report(entities, users)]);
    await report(entities, ["eve"], { key: "deleted" });
    await tell(["eve", "bob", "ada"]);
    assert(!(await new Response(store.export()).text()).includes("attendance"));
    await store.import(await olderExport());
    await tell(["joe", "eve", "bob", "ada"]);
    assertEquals(
      [spy.news(), await Array.fromAsync(entities.keys(Tables))],
      [["ada,bob,eve", "ada,bob,eve,joe"], ["t"]],
    );
  }));
