/**
 * Writes `rollback.jsonl`, a store with a rollback, the name of a collection, and two unnamed timers of one type:
 * `deno run -A tests/src/durable/actor/upgrade/write_rollback.ts`. It is never written again, because later versions
 * have to open it.
 *
 * @module
 */

import { SqliteStore } from "../../../../../src/durable/mod.ts";
import { inFolder } from "../../../../support/folder.ts";
import { deploy } from "./releases.ts";

await inFolder(async (folder) => {
  await using store = await SqliteStore.open(`${folder}/store.db`);
  const rows = { seats: true };
  await deploy(store, { state: { n: 0 }, rows });
  await deploy(store, { state: { n: 0, fax: "" }, rows }, (actor, ctx) => {
    Object.assign(actor.state, { n: 1, fax: "555" });
    actor.seats.set("A1", true);
    for (const seat of ["A1", "A2"]) ctx.runLater(60_000, { type: "act", seat });
  });
  await deploy(store, { state: { n: 0 }, rows });
  await Deno.writeFile(new URL("rollback.jsonl", import.meta.url), store.export());
});
