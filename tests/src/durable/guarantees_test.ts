import { SqliteStore } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import { inFolder } from "../../support/folder.ts";
import { needs } from "../../support/permissions.ts";
import { Kept, Plain } from "./accounts.ts";
import { FaultyStore } from "./faulty_store.ts";
import { GUARANTEES } from "./guarantees.ts";

needs("read", "write");

for (const [sentence, check] of GUARANTEES) {
  for (const kind of [Plain, Kept]) {
    Deno.test(`${sentence} (${kind.name}, in memory)`, () =>
      check(kind, new FaultyStore(new AuditedStore()), new ManualClock()));
    Deno.test(`${sentence} (${kind.name}, in a file)`, () =>
      inFolder(async (folder) => {
        await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
        await check(kind, new FaultyStore(store), new ManualClock());
      }));
  }
}
