import { SqliteStore } from "../../../src/durable/mod.ts";
import { AuditedStore } from "../../support/audited.ts";
import { inFolder } from "../../support/folder.ts";
import { needs } from "../../support/permissions.ts";
import { engineOf } from "../durable/engines.ts";
import { STORE_RULES } from "./store_rules.ts";

needs("read", "write");

for (const [sentence, check] of STORE_RULES) {
  Deno.test(`${sentence} (in memory)`, () => check(engineOf(new AuditedStore())));
  Deno.test(`${sentence} (in a file)`, () =>
    inFolder(async (folder) => {
      await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
      await check(engineOf(store));
    }));
}
