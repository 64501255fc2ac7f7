// The advice to give a fleet more shards. In virtual time.

import { assertEquals } from "@std/assert";
import { shardOf } from "../../../../src/keyed/shard_of.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { upTo, Workers } from "../../sharding/simulated_workers.ts";

/** Two workers, and keys that share a shard. */
async function fleetWith(shards: number): Promise<{ sim: Workers; keys: string[] }> {
  const sim = await Workers.with({ a: {}, b: {} }, new AuditedStore({ shards }));
  return { sim, keys: upTo(400).map(String).filter((key) => shardOf(key, shards) === 0) };
}

// The warning is logged once in a process, so the loads that must not cause it come first.
for (const [load, shards, ms] of [["short jobs", 4, 4_000], ["four shards for each worker", 8, 600_000]] as const) {
  Deno.test(`few-shards is not logged for a backlog with ${load}`, async () => {
    using log = recordLog();
    const { sim, keys } = await fleetWith(shards);
    await sim.begin(keys.slice(0, 30), { ms });
    await sim.advance(100_000);
    assertEquals(log.records, []);
  });
}

Deno.test("few-shards is logged once when a job has waited a minute behind a long job of its shard", async () => {
  using log = recordLog();
  const { sim, keys } = await fleetWith(4);
  await sim.begin([keys[0]!], { ms: 600_000 });
  await sim.advance(60_000);
  await sim.begin([keys[1]!], { ms: 600_000 });
  await sim.advance(55_000);
  assertEquals(log.records, []);
  await sim.advance(15_000);
  assertEquals(log.records.map(({ code, subject }) => ({ code, subject })), [{ code: "few-shards", subject: "job" }]);
});
