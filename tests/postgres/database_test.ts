// How the store treats a server that is slow, stuck or away, in virtual time.

import { assertEquals, assertStringIncludes } from "@std/assert";
import type { Clock } from "../../src/base/clock.ts";
import type { AnyPostgresClient, Parameter, PostgresRow } from "../../src/store/postgres/client.ts";
import { StatementRunner } from "../../src/store/postgres/statement_runner.ts";
import { PostgresEngine } from "../../src/store/postgres/engine.ts";
import { Pool } from "../../src/store/postgres/pool.ts";
import { ManualClock } from "../../src/testing/spi.ts";
import { batch, state, turn } from "../src/durable/engines.ts";

type Run = (text: string, parameters: readonly Parameter[]) => Promise<readonly PostgresRow[]>;

function clientOf(connect: AnyPostgresClient["connect"], size = 10): AnyPostgresClient {
  return { size, cancelsAfterMs: Infinity, isKnown: true, lacks: new Set(), connect, endHungConnects() {}, leave() {} };
}

/** Runs a test with an engine whose statements `run` answers. */
async function withServer(
  run: Run,
  check: (engine: PostgresEngine, clock: ManualClock) => Promise<void>,
  size = 10,
): Promise<void> {
  const clock = new ManualClock();
  const client = clientOf(() => Promise.resolve({ run, release() {}, destroy() {} }), size);
  const database = new StatementRunner({ client, clock, timeoutMs: 10_000 });
  const engine = new PostgresEngine({ database, clock, schema: "cinema", shards: 1 });
  await check(engine, clock);
  await Promise.all([engine.close(), clock.advance(20_000)]);
}

const never = (): Promise<never> => new Promise(() => {});
const isProbe = (text: string): boolean => text.includes("pg_stat_activity");
const isHeartbeat = (text: string): boolean => text.includes("heard_at = now()");
const LEASE: PostgresRow[] = [["1", "a", "timeline"]];
const CLAIM = { epoch: 1, id: "c", position: 0 };

const commitTo = (engine: PostgresEngine) =>
  engine.shard("k", 0).commit(CLAIM, batch(CLAIM, turn("k/a", { state: state("1") })));

Deno.test("In an outage every load fails after one time-out, however many there are", () =>
  withServer(() => Promise.reject(new Error()), async (engine, clock) => {
    let failed = 0;
    for (let n = 0; n < 4_500; n++) engine.shard("k", 0).load(`k/${n}`).catch(() => failed++);
    await clock.advance(9_999);
    assertEquals(failed, 0);
    await clock.advance(2);
    assertEquals(failed, 4_500);
  }));

for (const size of [2, 10]) {
  Deno.test(`Statements blocked by a lock do not pile up or block the heartbeat (pool of ${size})`, () => {
    let waiting = 0;
    let isLocked = true;
    const run: Run = (text, [starts]) => {
      if (isHeartbeat(text)) return Promise.resolve(LEASE);
      if (!isLocked) return Promise.resolve([]);
      if (isProbe(text)) return Promise.resolve(starts!.split('","').map((_, at) => [at + 1, "Lock", "relation"]));
      waiting++;
      return never();
    };
    return withServer(run, async (engine, clock) => {
      const errors: string[] = [];
      for (let second = 0; second < 30; second++) {
        const shard = engine.shard("k", second);
        for (const call of [shard.load("k/a"), shard.take("a"), shard.tidy(0)]) {
          call.catch((error) => errors.push(`${error}`));
        }
        commitTo(engine);
        let isRenewed = false;
        engine.renewLease("a").then(() => isRenewed = true);
        await clock.advance(100);
        assertEquals(isRenewed, true);
        await clock.advance(900);
      }
      assertEquals(waiting, size / 2);
      assertStringIncludes(
        errors.at(-1)!,
        "PostgreSQL: the server is unavailable: earlier statements are waiting for a lock",
      );
      isLocked = false;
      const commit = clock.advance(1_000).then(() => Promise.all([commitTo(engine), clock.advance(1)]));
      assertEquals((await commit)[0], { kind: "stored" });
    }, size);
  });
}

const FAILURES: readonly [error: object, outcome: string][] = [
  [{ code: "XX000", severity: "FATAL" }, "unknown"],
  [{ code: "XX000", severity: "ERROR" }, "unknown"],
  [{ code: "58000" }, "unknown"],
  [{ code: "08P01" }, "unknown"],
  [{ code: "40003" }, "unknown"],
  [{ code: "57014" }, "unknown"],
  [{ code: "53100", severity: "PANIC" }, "unknown"],
  [{ code: "QUERY_TIMEOUT" }, "unknown"],
  [{}, "unknown"],
  [{ code: "53100", severity: "ERROR" }, "failed"],
  [{ code: "42501" }, "failed"],
  [{ code: "25006" }, "failed"],
  [{ code: "22021" }, "refused"],
];

Deno.test("A commit counts as not stored only if its error is known to have had no effect", async () => {
  for (const [fields, outcome] of FAILURES) {
    await withServer(() => Promise.reject(Object.assign(new Error(), fields)), async (engine, clock) => {
      const [{ kind }] = await Promise.all([commitTo(engine), clock.advance(1)]);
      assertEquals([fields, kind], [fields, outcome]);
    });
  }
});

Deno.test("A reply delayed by a blocked event loop does not count as a server timeout", async () => {
  const clock = new ManualClock();
  let blockedMs = 0;
  const busy: Clock = {
    tickMs: 0,
    now: () => clock.now() + blockedMs,
    schedule: (ms, callback) => clock.schedule(ms, callback),
    yield: () => clock.yield(),
  };
  const later = <T>(value: T) => new Promise<T>((resolve) => clock.schedule(1_000, () => resolve(value)));
  const connection = { run: () => later(LEASE), release() {}, destroy() {} };
  const pool = new Pool(clientOf(() => later(connection)), busy, 10_000);
  const blocked = async <T>(waiting: Promise<T>): Promise<T> => {
    await clock.advance(10);
    blockedMs += 3_000;
    await clock.advance(1_000);
    return await waiting;
  };
  assertEquals(await blocked(pool.connect()), connection);
  const attempt = { text: "", parameters: [], isPrepared: false, timeoutMs: pool.responseTimeoutMs };
  assertEquals(await blocked(pool.run(connection, attempt)), { rows: LEASE });
});
