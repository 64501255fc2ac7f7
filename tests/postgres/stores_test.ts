// The rules that every store keeps, with each client.

import { assertEquals } from "@std/assert";
import type postgres from "postgres";
import { LEASE_MS } from "../../src/keyed/limits.ts";
import { batch, state, turn } from "../src/durable/engines.ts";
import { SHARED_RULES } from "../src/store/shared_store_rules.ts";
import { STORE_RULES } from "../src/store/store_rules.ts";
import { CLIENTS, inStore, isLong, type Trial } from "./clients.ts";
import { engineIn } from "./engine_in.ts";

/** Lets a rule find an empty store. To make the tables anew for each rule would take longer than the rules. */
async function inEmptyStore(packageName: string, check: (trial: Trial) => Promise<void>): Promise<void> {
  const schema = packageName.replaceAll(/\W/g, "_");
  await inStore(async (trial) => {
    try {
      await check(trial);
    } finally {
      await trial.run(`do $$ declare name text; begin
      for name in select tablename from pg_tables where schemaname = '${schema}' and tablename <> 'store' loop
        execute format('delete from %I.%I', '${schema}', name);
      end loop;
    end $$`);
    }
  }, { schema, client: CLIENTS[packageName]! });
}

/** In a short run each rule is checked with one client, and the next one with the other. */
function rulesFor<T>(rules: readonly T[], client: number): readonly T[] {
  return isLong ? rules : rules.filter((_, at) => at % 2 === client);
}

for (const [at, name] of Object.keys(CLIENTS).entries()) {
  for (const [sentence, check] of rulesFor(STORE_RULES, at)) {
    Deno.test(`${sentence} (${name})`, () => inEmptyStore(name, ({ engine }) => check(engineIn(engine))));
  }
  for (const [sentence, check] of rulesFor(SHARED_RULES, at)) {
    Deno.test(`${sentence} (${name})`, () =>
      inEmptyStore(name, async ({ engine: store, run, schema }) => {
        const earlier = `update "${schema}".node set heard_at = heard_at - interval '${LEASE_MS + 1} ms'`;
        await check({ store, silence: async () => void await run(earlier) });
      }));
  }
}

Deno.test("Of two living nodes that take a free shard at the same time, only the first gets it", () =>
  inEmptyStore("npm:postgres", async ({ engine, client, schema }) => {
    const shard = engine.shard("k", 0);
    await engine.renewLease("first");
    await shard.release((await shard.take("first")).claim!);
    const { second } = await (client as postgres.Sql).begin(async (first) => {
      await first.unsafe(`update "${schema}".shard set epoch = 2, claim = 'new', owner = 'first'`);
      const second = shard.take("second");
      const waiting = "select from pg_locks where not granted and pg_backend_pid() = any (pg_blocking_pids(pid))";
      while ((await first.unsafe(waiting)).length === 0);
      return { second };
    });
    assertEquals(await second, { owner: "first", epoch: 2, version: 0 });
  }));

Deno.test("A timer is stored however far in the future it is due", () =>
  inEmptyStore("npm:pg", async ({ engine }) => {
    const store = engineIn(engine);
    const claim = await store.claim();
    const timers = new Map(
      [1e19, Number.MAX_VALUE].map((dueAt) => [`${dueAt}`, { name: `${dueAt}`, dueAt, text: "1" }]),
    );
    assertEquals(await store.commit(claim, batch(claim, turn("k/a", { timers }))), { kind: "stored" });
    assertEquals([(await store.load("k/a")).timers.length, await store.dueTimers(1e15, undefined)], [2, []]);
  }));

Deno.test("keys() accepts a prefix or cursor that contains a NUL character", () =>
  inEmptyStore("npm:pg", async ({ engine }) => {
    const store = engineIn(engine);
    const claim = await store.claim();
    await store.commit(
      claim,
      batch(claim, ...["k/a", "k/ab"].map((entityId) => turn(entityId, { state: state("1") }))),
    );
    assertEquals(await store.keys("k", { prefix: "a\0", after: undefined, limit: 10 }), []);
    assertEquals(await store.keys("k", { prefix: "", after: "a\0z", limit: 10 }), ["ab"]);
  }));
