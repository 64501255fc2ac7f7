// Which certificates of a server a PostgreSQL URL accepts.

import { assertEquals, assertMatch, assertThrows } from "@std/assert";
// @ts-types="@types/pg"
import pg from "pg";
import { whyNoServer } from "../../.tools/postgres/binaries.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { connectTo } from "../../src/entities/replica/database_url.ts";
import { checkTlsSettings } from "../../src/store/postgres/client_check.ts";
import { certificateTable, opensslTest } from "../security/certificate_table.ts";
import { until } from "../support/patience.ts";
import { pretendDeno } from "../support/pretend.ts";

async function accepts(url: string): Promise<boolean> {
  await using parts = new AsyncDisposableStack();
  try {
    const { sql } = connectTo(url, parts);
    await sql`select 1`;
    return true;
  } catch (error) {
    assertMatch(`${(error as { code?: string }).code} ${error}`, /cert|INVALID_PURPOSE/i);
    return false;
  }
}

opensslTest("a URL that verifies accepts only a server that its authority has signed", async (openssl) => {
  await using server = await PostgresServer.start();
  const { uid, gid } = await Deno.stat(server.folder);
  const data = `${server.folder}/data`;
  const url = server.url.replace("127.0.0.1", "localhost");
  for (const { name, cert, key, ca, fault } of certificateTable(openssl)) {
    const files = {
      "server.crt": cert,
      "server.key": key,
      "ca.pem": ca,
      "pg_hba.conf": "host all all 127.0.0.1/32 trust",
      "postgresql.auto.conf": `ssl = on\ntest.row = '${name}'`,
    };
    for (const [file, text] of Object.entries(files)) {
      await Deno.writeTextFile(`${data}/${file}`, text, { mode: 0o600 });
      await Deno.chown(`${data}/${file}`, uid, gid);
    }
    await server.value("select pg_reload_conf()");
    await until(async () => await server.value("select current_setting('test.row', true)") === name);
    const accepted = {
      verifyFull: await accepts(`${url}?sslmode=verify-full&sslrootcert=${data}/ca.pem`),
      verifyCa: await accepts(`${url}?sslmode=verify-ca&sslrootcert=${data}/ca.pem`),
      withoutRoot: await accepts(`${url}?sslmode=verify-ca&sslcert=${data}/server.crt&sslkey=${data}/server.key`),
    };
    assertEquals(accepted, { verifyFull: fault === undefined, verifyCa: fault !== "chain", withoutRoot: false }, name);
  }
}, whyNoServer());

Deno.test("a URL that verifies its server gives no client on Deno before 2.9.10, so no password is sent", async () => {
  using _ = pretendDeno("2.9.6");
  await using parts = new AsyncDisposableStack();
  const url = "postgres://ada:secret@127.0.0.1:1/shop?connect_timeout=30&sslmode=";
  assertThrows(() => connectTo(`${url}verify-full`, parts), Error, "Upgrade to Deno 2.9.10");
  connectTo(`${url}require`, parts);
});

Deno.test("a pool of npm:pg is refused on Deno before 2.9.10 if its URL makes it verify the server", () => {
  using _ = pretendDeno("2.9.6");
  const check = (mode: string) => {
    checkTlsSettings(new pg.Pool({ connectionString: `postgres://ada@127.0.0.1:1/shop?sslmode=${mode}` }) as object);
  };
  assertThrows(() => check("verify-full"), Error, "Upgrade to Deno 2.9.10");
  check("no-verify");
  check("disable");
});
