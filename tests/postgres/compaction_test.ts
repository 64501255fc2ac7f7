// The options of compact() on PostgreSQL, and what is removed without it.

import { assertEquals } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, workflow } from "@cinema/cinema/durable";
import { COMPACTION_RULES } from "../src/store/compaction_rules.ts";
import { ENDED_STEPS_RULES } from "../src/store/ended_steps_rules.ts";
import { until } from "../support/patience.ts";
import { CLIENTS, inStore, newDatabase, postgresJs } from "./clients.ts";

for (const [name, rule] of Object.entries(COMPACTION_RULES)) {
  Deno.test(name, () => inStore(({ store }) => rule(store, () => new Response(store.export()).text()), { shards: 2 }));
}

Deno.test("compact() removes the replies that have expired, and no others", () =>
  inStore(async ({ store, schema, run }) => {
    await run(`insert into "${schema}".answered values ('k/a', 'old', '', '', 0, 1), ('k/a', 'new', '', '', 0, 1e15)`);
    await store.compact({ onlyDeleted: true });
    assertEquals([...await run(`select id from "${schema}".answered`) as object[]], [{ id: "new" }]);
  }));

Deno.test("A process purges the data that a short-lived process deleted, even for a kind that it does not host", () =>
  inStore(async ({ store, schema, run }) => {
    const Mails = workflow("mail", (_to: string, { step }) => step("send", () => {}));
    await using system = new ActorSystem();
    {
      await using first = await Entities.open(system, { store });
      first.host(Mails, { keep: 1_000 });
      for (const key of "abc") await first.at(Mails, key).start("ada@example.com");
      await until(async () => await first.count(Mails) === 0);
    }
    await using _second = await Entities.open(system, { store });
    const left = `select from "${schema}".event where text like '%ada@%' union all select from "${schema}".obsolete`;
    await until(async () => (await run(left) as unknown[]).length === 0);
  }));

for (const [name, rule] of Object.entries(ENDED_STEPS_RULES)) {
  for (const [library, client] of Object.entries(CLIENTS)) {
    Deno.test(`${name}, with ${library}`, () =>
      inStore(({ store, schema, run }) => {
        const allTables = async () => JSON.stringify(await run(`select schema_to_xml('${schema}', true, false, '')`));
        return rule(store, allTables);
      }, { shards: 2, client }));
  }
}

Deno.test("isErased is false while an earlier transaction can read what was deleted", async () => {
  await using database = await newDatabase();
  await using reader = postgresJs(database.url, { max: 1 });
  await inStore(async ({ store }) => {
    await reader.run("begin isolation level repeatable read; select 1");
    assertEquals(await store.compact(), { heldBackBy: [], isErased: false });
    await reader.run("commit");
    assertEquals(await store.compact(), { heldBackBy: [], isErased: true });
  }, { url: database.url });
});
