// An error that a setting causes names the setting, without waiting for the store's timeout.

import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { PostgresStore, StoreError } from "@cinema/cinema/durable";
import { batch, sharedStoreOf, state, turn } from "../src/durable/engines.ts";
import { CLIENTS, inStore, newSchema, pgPool, postgresJs, serverUrl, type TestClient } from "./clients.ts";
import { behindPgBouncer, hasPgBouncer } from "./pgbouncer.ts";
import { HANG_MS } from "../support/patience.ts";

const timeout = HANG_MS;

function withQuery(query: string, server = serverUrl()): string {
  const url = new URL(server);
  url.search += `&${query}`;
  return url.href;
}

async function refusal(given: TestClient): Promise<string> {
  const schema = newSchema();
  await using client = given;
  const startedAt = performance.now();
  const error = await assertRejects(() => PostgresStore.open(client.client, { schema, timeout }), StoreError);
  assert(performance.now() - startedAt < timeout, `It has waited for the timeout: ${error}`);
  return `${error.reason}: ${error.message}`;
}

Deno.test("The error of open() names a URL parameter that the server does not know (npm:postgres)", async () => {
  for (const name of ["pgbouncer", "schema", "connection_limit", "pool_timeout", "sslaccept", "supa"]) {
    for (const max of [1, 10]) {
      const why = await refusal(postgresJs(withQuery(`${name}=1`), { max }));
      assertMatch(why, new RegExp(`^misconfigured: .*"${name}".*Remove or correct`));
    }
  }
});

for (const [name, connect] of Object.entries(CLIENTS)) {
  Deno.test(`The error of open() names a connection parameter with an invalid value (${name})`, async () => {
    for (const option of ["statement_timeout=soon", "max_connections=1", "nonsense"]) {
      const why = await refusal(connect(withQuery(`options=${encodeURIComponent(`-c ${option}`)}`)));
      assertMatch(why, new RegExp(`^misconfigured: .*${option.split("=")[0]}`));
    }
  });

  Deno.test(`The error of open() names default_transaction_read_only (${name})`, async () => {
    const url = withQuery(`options=${encodeURIComponent("-c default_transaction_read_only=on")}`);
    assertMatch(await refusal(connect(url)), /^read-only: .*default_transaction_read_only/);
  });

  Deno.test(`A commit's error names statement_timeout, and open() waits out a lock that exceeds it (${name})`, () => {
    const url = withQuery("statement_timeout=200");
    return inStore(async ({ schema, engine }) => {
      await using holder = postgresJs(serverUrl(), { max: 1 });
      await using client = connect(url);
      await using store = await PostgresStore.open(client.client, { schema });
      const limited = sharedStoreOf(store);
      const claim = (await engine.shard("k", 0).take("a")).claim!;
      await holder.run(`begin; lock table "${schema}".store, "${schema}".state`);
      await using other = connect(url);
      const opening = PostgresStore.open(other.client, { schema, timeout });
      const commit = await limited.shard("k", 0).commit(claim, batch(claim, turn("k/a", { state: state("1") })));
      assertEquals(commit.kind, "unknown");
      for (const error of ["error" in commit && commit.error, limited.trouble!()]) {
        assertMatch(`${error}`, /Raise statement_timeout/);
      }
      // Once a later read has timed out too, so has the first attempt of open().
      await assertRejects(() => client.run(`select from "${schema}".store`));
      await holder.run("rollback");
      await (await opening).close();
    });
  });

  Deno.test({
    name: `The error of open() names the setting that PgBouncer refuses (${name})`,
    ignore: !hasPgBouncer,
    fn: () =>
      behindPgBouncer(serverUrl(), async (url) => {
        const why = await refusal(connect(withQuery("statement_timeout=5000", url)));
        assertMatch(why, /^misconfigured: .*statement_timeout.*The pooler/);
        assertMatch(await refusal(connect(`${url}_other`)), /^misconfigured: .*database in the connection URL/);
        assertMatch(await refusal(connect(withQuery("sslmode=verify-full", url))), /^misconfigured: .*sslmode/);
      }),
  });
}

Deno.test("A query_timeout in the URL does not limit the store (npm:pg)", () =>
  inStore(async ({ engine }) => assertEquals((await engine.renewLease("a")).nodes, ["a"]), {
    client: (url) => pgPool(withQuery("query_timeout=1", url)),
  }));

Deno.test("A store in use outlasts a pooler that refuses connections for a moment", () =>
  inStore(async ({ client, engine }) => {
    const pool = client as unknown as { connect(callback: (error: Error) => void): void };
    const { connect } = pool;
    let refusals = 0;
    pool.connect = (callback) => {
      refusals++;
      pool.connect = connect;
      callback(Object.assign(new Error("no such database: shop"), { code: "08P01", severity: "FATAL" }));
    };
    const { nodes } = await engine.renewLease("a");
    assertEquals({ nodes, refusals }, { nodes: ["a"], refusals: 1 });
  }, { client: pgPool }));
