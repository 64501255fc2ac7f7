import { SqliteStore } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { isLong, sampleOf } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { checkInCluster, checkInOneProcess, checkOnDatabase } from "./model_runs.ts";

needs("read", "write");

Deno.test("A Collection behaves like a Map under every store fault, in one process", async () => {
  for (let seed = 1; seed <= sampleOf(12); seed++) await checkInOneProcess(seed, 180);
});

Deno.test("A Collection behaves like a Map while nodes join, leave, are killed and lose the store", async () => {
  for (let seed = 1; seed <= (isLong ? 40 : 4); seed++) await checkInCluster(seed, 160);
});

Deno.test("A Collection behaves like a Map through failed and lost commits, on SQLite", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await checkOnDatabase(store, 1, 300);
  }));
