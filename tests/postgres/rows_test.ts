// Collections on PostgreSQL: exports, housekeeping, and nodes that do not know them.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { LEASE_MS, PAGE_LENGTH, PAGE_ROWS } from "../../src/durable/common/limits.ts";
import { AFTER_ALL_KEYS, encodeKey } from "../../src/durable/store/row_keys.ts";
import { batch, state, turn, Writer } from "../src/durable/engines.ts";
import { assertKeepsRows } from "../src/durable/store/exports.ts";
import { rowsTurn } from "../src/durable/store/row_rules.ts";
import { inStore } from "./clients.ts";
import { engineIn } from "./engine_in.ts";

const rows = (length: number, text: string) => Array.from({ length }, (_, n): [string, string] => [encodeKey(n), text]);

Deno.test("PostgresStore exports and imports the rows of collections", () =>
  inStore(({ store, engine }) => assertKeepsRows(store, engineIn(engine)), { shards: 1 }));

Deno.test("Large rows are read in pages, and housekeeping removes all detached rows and no others", () =>
  inStore(async ({ store, engine, run, schema }) => {
    const writer = await Writer.of(engineIn(engine));
    const large = JSON.stringify("é".repeat(PAGE_LENGTH / 2));
    await writer.write(
      rowsTurn("k/a", "many", rows(2.5 * PAGE_ROWS, "1")),
      rowsTurn("k/b", "kept", rows(2, "1")),
      rowsTurn("k/a", "large", rows(6, large)),
    );
    const span = { low: "", high: AFTER_ALL_KEYS, isReverse: true, limit: PAGE_ROWS };
    const page = await writer.engine.rowsIn("k/a", "large", span, PAGE_LENGTH);
    assertEquals(page.map(({ key, text }) => [key, text === large]), [[encodeKey(5), true], [encodeKey(4), true]]);
    assertEquals(await writer.engine.rowsAt("k/a", "large", [4, 5, 6].map(encodeKey), PAGE_LENGTH), page.toReversed());
    await writer.write(turn("k/a", { isDeleted: true }));
    await Promise.all([writer.engine.tidy(0), writer.engine.tidy(0), store.compact()]);
    const count = async (table: string) => (await run(`select from "${schema}".${table}`) as unknown[]).length;
    assertEquals([await count("collection"), await count("item")], [1, 2]);
  }));

Deno.test("Collection writes are refused while a node of an older release is alive, and lock it out afterwards", () =>
  inStore(async ({ engine, run, schema }) => {
    // These are the statements of formats 1 and 2.
    const renewOld = () =>
      run(`insert into "${schema}".node values ('old', now()) on conflict (name) do update set heard_at = now()`);
    const takeOld = () => run(`update "${schema}".shard set epoch = epoch + 1, claim = '123', owner = 'old'`);
    await engine.renewLease("tests");
    await Writer.of(engineIn(engine));
    await renewOld();
    await takeOld();
    const shard = engine.shard("k", 1);
    const claim = (await shard.take("tests")).claim!;
    const other = engine.shard("k", 2);
    const otherClaim = (await other.take("tests")).claim!;
    const write = () => shard.commit(claim, batch(claim, rowsTurn("k/a", "x", rows(1, "1"))));
    const [refused, stored] = await Promise.all([
      write(),
      other.commit(otherClaim, batch(otherClaim, turn("k/b", { state: state("1") }))),
    ]);
    assertEquals([refused.kind, stored.kind, (await shard.load("k/a")).state], ["refused", "stored", undefined]);
    assertStringIncludes(`${"error" in refused && refused.error}`, "the node old runs a release of Cinema without");
    await run(`update "${schema}".node set heard_at = now() - interval '${LEASE_MS + 1} ms' where name = 'old'`);
    assertEquals(await write(), { kind: "stored" });
    for (const act of [renewOld, takeOld]) await assertRejects(act, Error, "Upgrade this node");
    await engine.renewLease("old");
    await shard.release(claim);
    assertEquals((await shard.take("old")).claim?.position, 1);
  }));
