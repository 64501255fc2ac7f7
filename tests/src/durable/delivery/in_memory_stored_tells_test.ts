// The tells to in-memory actors that lie in a SQLite store of 5c11644e, which never delivered them.

import { assertEquals } from "@std/assert";
import { Entities, SqliteStore } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { runInFile } from "../sqlite_file.ts";
import { hostRooms, NEWS } from "./fixtures/room_tells.ts";

needs("read", "write");

/** Opens the released store, and returns the news that arrive in the first and the second process. */
function arrivingNews(): Promise<{ first: string[]; second: string[] }> {
  return inFolder(async (folder) => {
    const path = `${folder}/store.db`;
    runInFile(path, await Deno.readTextFile(new URL("fixtures/room_tells.sql", import.meta.url)));
    const run = async () => {
      await using system = new VirtualSystem();
      await using store = await SqliteStore.open(path);
      await using entities = await Entities.open(system, { store });
      const heard = hostRooms(entities);
      await system.clock.advance(60_000);
      return heard.sort();
    };
    return { first: await run(), second: await run() };
  });
}

Deno.test("the tells to in-memory actors in a released SQLite store arrive once, and are then deleted", async () => {
  assertEquals(await arrivingNews(), { first: [...NEWS.ofRoommates, ...NEWS.ofRooms], second: [] });
});
