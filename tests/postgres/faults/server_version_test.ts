// What opening a store concludes from the server's version.

import { assertEquals } from "@std/assert";
import { PostgresStore } from "@cinema/cinema/durable";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { newSchema, postgresJs } from "../clients.ts";

async function warnsOfPGlite(url: string): Promise<boolean> {
  using log = recordLog();
  await using own = postgresJs(url);
  await using _ = await PostgresStore.open(own.client, { schema: newSchema() });
  return log.records.some(({ code, message }) => code === "postgres-setup" && message.includes("PGlite"));
}

Deno.test("open() warns of PGlite only if the server reports WebAssembly as its platform", async () => {
  await using server = await PostgresServer.start();
  await using admin = postgresJs(server.url);
  assertEquals(await warnsOfPGlite(server.url), false);
  await admin.run(`alter function version rename to real_version;
    create function public.version() returns text return 'PostgreSQL 17.5 on wasm32-unknown-linux-gnu, 32-bit'`);
  assertEquals(await warnsOfPGlite(server.url), true);
});

Deno.test("open() succeeds for a role that may not call version()", async () => {
  await using server = await PostgresServer.start();
  await using admin = postgresJs(server.url);
  const url = Object.assign(new URL(server.url), { username: "app", password: "app" });
  await admin.run(`create role app login password 'app'; grant create on database ${url.pathname.slice(1)} to app;
    revoke execute on function version() from public`);
  assertEquals(await warnsOfPGlite(url.href), false);
});
