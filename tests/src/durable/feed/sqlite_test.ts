import { assertEquals } from "@std/assert";
import { SqliteStore } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { say, Tab } from "./rooms.ts";
import { RULES, serve } from "./store_rules.ts";

needs("read", "write");

for (const [name, rule] of Object.entries(RULES)) {
  Deno.test(name, () =>
    inFolder(async (folder) => {
      await using store = await SqliteStore.open(`${folder}/rooms.db`);
      await rule(store);
    }));
}

Deno.test("a cursor newer than a restored backup is reset, even if its sequence number was reused", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/rooms.db`);
    const cursors = await serve(store, async (entities) => {
      await say(entities, "a", "1");
      await store.backup(`${folder}/backup.db`);
      await say(entities, "a", "lost 2", "lost 3", "lost 4");
      const tab = new Tab(entities, "a");
      await tab.until("lost 4");
      return tab.cursors;
    });
    await using restored = await SqliteStore.open(`${folder}/backup.db`);
    await serve(restored, async (entities) => {
      await say(entities, "a", "2", "3");
      const seen = await Promise.all(cursors.map((after) => new Tab(entities, "a", { after }).until("3")));
      assertEquals(seen, [["2", "3"], ...Array(3).fill(["reset", "1", "2", "3"])]);
    });
  }));

Deno.test("a reader gets the events that an import brings, and cursors from the exported store stay valid", () =>
  inFolder(async (folder) => {
    await using source = await SqliteStore.open(`${folder}/source.db`);
    await using target = await SqliteStore.open(`${folder}/target.db`);
    const after = await serve(source, async (entities) => {
      await say(entities, "a", "1", "2");
      const tab = new Tab(entities, "a");
      await tab.until("2");
      return tab.cursors[0];
    });
    await serve(target, async (entities) => {
      const [waiting, early] = [new Tab(entities, "a"), new Tab(entities, "a", { after })];
      await early.until("reset");
      await target.import(source.export());
      assertEquals([await waiting.until("2"), await early.until("2")], [["1", "2"], ["reset", "1", "2"]]);
      assertEquals(await new Tab(entities, "a", { after }).until("2"), ["2"]);
    });
  }));
