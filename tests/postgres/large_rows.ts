/**
 * An actor of 1 GB in 1,000,000 rows is written to PostgreSQL in the largest turns that are allowed, moved to SQLite
 * and back, and deleted. The task gives it a heap of 256 MB.
 *
 *     deno task test:slow large-rows
 *
 * @module
 */

import { assertEquals } from "@std/assert";
import { PostgresStore, SqliteStore } from "@cinema/cinema/durable";
import { PAGE_LENGTH } from "../../src/store/limits.ts";
import { ROWS_PER_TURN_MAX, TURN_ROWS_LENGTH_MAX } from "../../src/durable/collection/limits.ts";
import { AFTER_ALL_KEYS, encodeKey } from "../../src/store/row_keys.ts";
import type { ExclusiveStore } from "../../src/store/store.ts";
import { engineOf, sharedStoreOf, turn, Writer } from "../src/durable/engines.ts";
import { rowsTurn } from "../src/store/row_rules.ts";
import { inFolder } from "../support/folder.ts";
import { postgresJs } from "./clients.ts";
import { engineIn } from "./engine_in.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";

/** So many turns of so many rows. */
const TURNS = [[10, ROWS_PER_TURN_MAX], [22, 33]] as const;

async function timed(what: string, act: () => Promise<unknown>): Promise<void> {
  const startedAt = performance.now();
  await act();
  console.log(`${what}: ${Math.round(performance.now() - startedAt)} ms`);
}

function textOf(rows: number): string {
  return JSON.stringify("x".repeat(TURN_ROWS_LENGTH_MAX / rows - encodeKey(0).length - 2));
}

let size = 0;

async function fill(engine: ExclusiveStore): Promise<void> {
  const writer = await Writer.of(engine);
  for (const [turns, length] of TURNS) {
    const text = textOf(length);
    await timed(`${turns} turns of ${length} rows`, async () => {
      for (let n = 0; n < turns; n++) {
        const rows = Array.from({ length }, (): [string, string] => [encodeKey(size++), text]);
        assertEquals(await writer.write(rowsTurn("k/a", "x", rows)), "stored");
      }
    });
  }
}

async function checkAndDelete(name: string, engine: ExclusiveStore): Promise<void> {
  assertEquals(await engine.collections("k/a"), [{ name: "x", size }]);
  const [last] = await engine.rowsIn(
    "k/a",
    "x",
    { low: "", high: AFTER_ALL_KEYS, isReverse: true, limit: 1 },
    PAGE_LENGTH,
  );
  assertEquals([last?.key, last?.text === textOf(TURNS[1][1])], [encodeKey(size - 1), true]);
  const writer = await Writer.of(engine);
  await timed(`${name}: deletion`, () => writer.write(turn("k/a", { isDeleted: true })));
  await timed(`${name}: housekeeping`, () => engine.tidy(0));
}

await using server = await PostgresServer.start();
await using client = postgresJs(server.url);
await using first = await PostgresStore.open(client.client, { schema: "first", shards: 1 });
await using second = await PostgresStore.open(client.client, { schema: "second", shards: 1 });
await inFolder(async (folder) => {
  await using file = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
  await fill(engineIn(sharedStoreOf(first)));
  await timed("From PostgreSQL to SQLite", () => file.import(first.export()));
  await timed("From SQLite to PostgreSQL", () => second.import(file.export()));
  await checkAndDelete("SQLite", engineOf(file));
  await checkAndDelete("PostgreSQL", engineIn(sharedStoreOf(second)));
});
assertEquals((await client.run("select from second.item") as unknown[]).length, 0);
console.log(`ok: ${size} rows`);
