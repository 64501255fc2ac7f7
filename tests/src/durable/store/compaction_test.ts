import { SqliteStore } from "../../../../src/durable/mod.ts";
import { needs } from "../../../support/permissions.ts";
import { COMPACTION_RULES } from "./compaction_rules.ts";
import { inFolder } from "../engines.ts";

needs("read", "write");

for (const [name, rule] of Object.entries(COMPACTION_RULES)) {
  Deno.test(name, () =>
    inFolder(async (folder) => {
      const path = `${folder}/wallets.db`;
      await using store = await SqliteStore.open(path, { durability: "crash" });
      // Reading the file drops this process's locks on it, which no other process could take advantage of here.
      const bytesOf = (file: string) => new TextDecoder("latin1").decode(Deno.readFileSync(file));
      await rule(store, () => Promise.resolve(bytesOf(path) + bytesOf(`${path}-wal`)));
    }));
}
