import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../mod.ts";
import { Entities, SqliteStore } from "../../../src/durable/mod.ts";
import { inFolder } from "../../support/folder.ts";
import { needs } from "../../support/permissions.ts";
import { COMPACTION_RULES } from "./compaction_rules.ts";
import { ENDED_STEPS_RULES } from "./ended_steps_rules.ts";
import { assertEndedStepsGo } from "../workflow/fixtures/ended_steps.ts";

needs("read", "write");

for (const [name, rule] of Object.entries({ ...COMPACTION_RULES, ...ENDED_STEPS_RULES })) {
  Deno.test(name, () =>
    inFolder(async (folder) => {
      const path = `${folder}/wallets.db`;
      await using store = await SqliteStore.open(path, { durability: "crash" });
      // Reading the file drops this process's locks on it, which no other process could take advantage of here.
      const bytesOf = (file: string) => new TextDecoder("latin1").decode(Deno.readFileSync(file));
      await rule(store, () => Promise.resolve(bytesOf(path) + bytesOf(`${path}-wal`)));
    }));
}

Deno.test("stored markers of finished steps purge their replies, and compact() purges expired replies only on a real clock", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/visits.db`);
    await assertEndedStepsGo(store);
    await using system = new ActorSystem();
    await using _entities = await Entities.open(system, { store });
    await store.compact();
    assertEquals((await new Response(store.export()).text()).match(/"answered"/g), null);
  }));
