// Writes `stored.jsonl`: `deno run -A tests/src/durable/values/write.ts`. Once released, it is never written again.

import { ActorSystem } from "../../../../mod.ts";
import { Entities, SqliteStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { inFolder } from "../../../support/folder.ts";
import { write } from "./program.ts";

// Stacks are stored, and would name local paths.
(Error as { stackTraceLimit?: number }).stackTraceLimit = 0;
await inFolder(async (folder) => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using store = await SqliteStore.open(`${folder}/store.db`);
  await using entities = await Entities.open(system, { store });
  await write(entities, () => clock.advance(500));
  await Deno.writeFile(new URL("stored.jsonl", import.meta.url), store.export());
});
