// Bursts of large starts on a shared store that is slow or unreachable. In virtual time.

import { assertEquals, assertGreater } from "@std/assert";
import { MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { upTo } from "../../durable/workers.ts";

const INPUT = "x".repeat(200_000);
const Imports = workflow("import", (_: string) => Promise.resolve());

/** Starts `count` workflows together. `commitEnd` returns the time at which a commit is acknowledged. */
async function startBurst(count: number, commitEnd: (now: number, length: number) => number, options = {}) {
  using _log = recordLog();
  const clock = new ManualClock();
  const store = interceptedStore(new MemoryStore({ shards: 32, forgets: false }), {
    async commit(commit, { length }) {
      await new Promise<void>((resolve) => clock.schedule(commitEnd(clock.now(), length) - clock.now(), resolve));
      return await commit();
    },
  });
  await using nodes = new Nodes(store, clock);
  const entities = await nodes.start("a", (entities) => entities.host(Imports));
  const startedAt = clock.now();
  const outcome = { failed: 0, tookMs: 0 };
  const starts = upTo(count).map(async (n) => {
    await entities.at(Imports, `${n}`).start(INPUT, options).catch(() => outcome.failed++);
    outcome.tookMs = clock.now() - startedAt;
  });
  await Promise.all([...starts, clock.advance(60_000)]);
  return outcome;
}

/** Returns the `commitEnd` of a link that carries the commits of all shards one after another. */
function sharedLink(charactersPerMs: number): (now: number, length: number) => number {
  let freeAt = 0;
  return (now, length) => freeAt = Math.max(freeAt, now) + length / charactersPerMs;
}

Deno.test("large starts with an infinite timeout succeed on a link that is too slow for the default", async () => {
  assertGreater((await startBurst(15, sharedLink(100))).failed, 0);
  assertEquals((await startBurst(15, sharedLink(100), { timeout: Infinity })).failed, 0);
});

Deno.test("in an outage, large starts fail together if they have a timeout, and otherwise in turn", async () => {
  const outage = (now: number) => Math.max(now, 50_000);
  assertEquals(await startBurst(40, outage, { timeout: 10_000 }), { failed: 40, tookMs: 10_000 });
  assertEquals(await startBurst(30, outage), { failed: 30, tookMs: 25_000 });
});
