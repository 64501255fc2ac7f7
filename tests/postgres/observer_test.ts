// What the observer shows and does only on PostgreSQL.

import { assertEquals, assertMatch } from "@std/assert";
import { observer } from "../../src/observer/mod.ts";
import { client, TOKEN } from "../src/observer/client.ts";
import { until } from "../support/patience.ts";
import { isLong } from "./clients.ts";
import { Echoes, Logs, Shop } from "./inbox_shop.ts";

Deno.test("The observer shows a rejected inbox row, rejects a key too long to index, and exports the store", async () => {
  await using shop = await Shop.open();
  await using node = await shop.node();
  using page = observer(node.entities.system, { token: TOKEN, admin: true });
  const { ask, read, post } = client(page, (promise) => promise);
  await shop.run(`select cinema.start('${Logs.name}', 'a', '1')`);
  await until(async () => (await read("state")).durable.troubles.length > 0);
  const [{ kind, about, error }] = (await read("state")).durable.troubles;
  assertEquals([kind, about], ["delivery-failed", `/${Logs.name}/a`]);
  assertMatch(error, /kind of actor, not of workflow/);

  const start = { action: "start", kind: Echoes.name, input: 1 };
  assertEquals((await post({ ...start, key: "語".repeat(900) })).status, 400);
  assertEquals((await post({ ...start, key: "short" })).status, 200);
  const { lines, body } = await ask("export.jsonl");
  assertEquals([lines.some(({ key }) => key === "short"), body], [true, { end: true, lines: lines.length }]);
});

Deno.test({ name: "The observer lists the inbox rows of a kind until it is hosted", ignore: !isLong }, async () => {
  await using shop = await Shop.open();
  await using node = await shop.node();
  using page = observer(node.entities.system, { token: TOKEN, data: true });
  const { read } = client(page, (promise) => promise);
  await shop.run(`select cinema.tell('late', key, '{"type":"note"}') from unnest(array['a', 'b']) as key`);
  await until(async () => (await read("troubles.json")).total > 0);
  const [{ source, kind, some, error }, ...others] = (await read("troubles.json")).groups;
  assertEquals([source, kind, some, others], ["inbox", "late", [{ key: "a" }], []]);
  assertMatch(error, /"late" is not hosted/);
  node.hostLog("late");
  await until(async () => (await read("troubles.json")).total === 0);
});
