// Writes `rows.jsonl`: `deno run -A tests/src/durable/releases/write_rows.ts`. Once released, it is never written
// again.

import { SqliteStore } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { open } from "../collection/boxes.ts";

await inFolder(async (folder) => {
  await using store = await SqliteStore.open(`${folder}/store.db`);
  {
    await using box = await open(store, { initial: { n: 0 } });
    await box.run(({ rows }) => rows.set(0, { n: 1 }));
  }
  {
    await using box = await open(store, { initial: { n: 0, seenBy: { group: "all" }, since: new Date(5) } });
    await box.run(({ state }) => void state.n++);
  }
  await Deno.writeFile(new URL("rows.jsonl", import.meta.url), store.export());
});
