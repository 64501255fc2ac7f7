// The manual's recipe for a staging copy, word for word.

import { assert, assertEquals, assertNotEquals } from "@std/assert";
import postgres from "postgres";
import { Entities, workflow } from "@cinema/cinema/durable";
import { readText } from "../../../.tools/lint/source_tree.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";

Deno.test("a staging copy has its own cluster key, and resumes the workflows of production", async () => {
  await using production = await PostgresServer.start();
  await using staging = await PostgresServer.start();
  const keys: string[] = [];
  const Orders = workflow("order", async (_: null, { receive, step }) => {
    await receive("paid" as never);
    await step("ship", ({ idempotencyKey }) => void keys.push(idempotencyKey));
  });
  const open = async (url: string) => {
    const entities = await Entities.open(url, { listen: "127.0.0.1:0" });
    entities.host(Orders);
    return entities;
  };
  await using live = await open(production.url);
  await live.at(Orders, "1").start(null);

  const page = await readText("examples/guide/production/backups_and_erasure.md");
  const [, script] = /## Make a staging copy[^]*?```sh\n([^]*?)```/.exec(page)!;
  const env = { PRODUCTION_URL: production.url, STAGING_URL: staging.url };
  const { success, stderr } = await new Deno.Command("sh", { args: ["-ec", script!], env }).output();
  assert(success, new TextDecoder().decode(stderr));

  await using copy = await open(staging.url);
  for (const entities of [live, copy]) {
    await entities.at(Orders, "1").send({ type: "paid" } as never, { timeout: 60_000 });
    await entities.at(Orders, "1").result({ timeout: 60_000 });
    assertEquals(entities.node!.members.length, 1);
  }
  assertEquals(new Set(keys).size, 2);
  const [key, otherKey] = await Promise.all([production, staging].map(async ({ url }) => {
    await using sql = postgres(url);
    return (await sql`select key from cinema.cluster_key`.values())[0]![0];
  }));
  assertNotEquals(key, otherKey);
});
