// Writes `stored.jsonl`: `deno run -A tests/src/durable/releases/write.ts`. Once released, it is never written again.

import { SqliteStore } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { ADDED, deploy } from "./program.ts";

await inFolder(async (folder) => {
  await using store = await SqliteStore.open(`${folder}/store.db`);
  await deploy(store, {}, ["asleep"]);
  await deploy(store, ADDED, ["awake"]);
  await Deno.writeFile(new URL("stored.jsonl", import.meta.url), store.export());
});
