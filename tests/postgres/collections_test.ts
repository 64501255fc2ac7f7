// The model check of collections on a real server, with each client and behind PgBouncer.

import { checkOnDatabase } from "../src/durable/collection/model_runs.ts";
import { CLIENTS, inStore, isLong, postgresJs, serverUrl } from "./clients.ts";
import { behindPgBouncer, hasPgBouncer } from "./pgbouncer.ts";

const MESSAGES = isLong ? 1_500 : 40;

for (const [name, client] of Object.entries(CLIENTS)) {
  Deno.test(`A Collection behaves like a Map through failed and lost commits (${name})`, () =>
    inStore(({ store }) => checkOnDatabase(store, name.length, MESSAGES), { client, shards: 4 }));

  const pooled = name === "npm:postgres"
    ? (url: string) => postgresJs(url, { prepare: false, "max_pipeline": 1 })
    : client;
  Deno.test({
    name: `A Collection behaves like a Map behind PgBouncer (${name})`,
    ignore: !hasPgBouncer || !isLong,
    fn: () =>
      behindPgBouncer(
        serverUrl(),
        (url) => inStore(({ store }) => checkOnDatabase(store, 1, MESSAGES), { client: pooled, url, shards: 4 }),
      ),
  });
}
