// Stores that were copied and moved with PostgreSQL's own tools. Each works, or open() says what to do.

import { assertEquals, assertMatch } from "@std/assert";
import { PostgresStore } from "@cinema/cinema/durable";
import { whyNoServer } from "../../../.tools/postgres/binaries.ts";
import { postgresJs } from "../clients.ts";
import { assertSample, refusalAt, warningsOf, writeSample } from "../sample_store.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { retried } from "./retried.ts";

const ignore = whyNoServer() !== undefined;

async function serverWithSample(...settings: string[]): Promise<PostgresServer> {
  const server = await PostgresServer.start({ settings });
  await writeSample(server.url);
  return server;
}

/** Creates a database, and returns its URL. */
async function newDatabase(server: PostgresServer, clause = ""): Promise<string> {
  const url = new URL(server.url);
  url.pathname = `copy_${crypto.randomUUID().slice(0, 8)}`;
  await server.value(`create database ${url.pathname.slice(1)} ${clause}`);
  return url.href;
}

Deno.test("A store copied by pg_dump or from a template works, or open() explains the fix", { ignore }, async (t) => {
  await using server = await serverWithSample();
  const psql = (url: string, ...args: string[]) => server.tool("psql", "-Xq", ...args, url);
  /** Dumps as SQL, and runs that in a new database, after `before`. Like `psql`, it continues after an error. */
  const restored = async (flags: string[], before = ""): Promise<string> => {
    const url = await newDatabase(server);
    await server.tool("pg_dump", ...flags, "-f", "dump.sql", server.url);
    await psql(url, "-c", before, "-f", "dump.sql");
    return url;
  };

  for (
    const flags of [
      [],
      ["--schema=cinema", "--no-owner", "--no-acl"],
      ["--column-inserts"],
      ["--no-unlogged-table-data"],
    ]
  ) {
    await t.step(`a SQL dump restores ${flags.join(" ")}`, async () => await assertSample(await restored(flags)));
  }
  await t.step("a dump with --clean replaces another store", async () => {
    await assertSample(await restored(["--clean", "--if-exists"], PostgresStore.script()));
  });
  for (
    const [format, flag] of [
      ["custom", "--single-transaction"],
      ["directory", "--jobs=2"],
      ["tar", "--no-owner"],
    ] as const
  ) {
    await t.step(`pg_restore restores a ${format} dump with ${flag}`, async () => {
      const url = await newDatabase(server);
      await server.tool("pg_dump", "-F", format, "-f", format, server.url);
      await server.tool("pg_restore", flag, "-d", url, format);
      await assertSample(url);
    });
  }
  await t.step("a schema-only restore is refused until the data is restored too", async () => {
    const url = await restored(["--schema-only"]);
    assertMatch(await refusalAt(url), /Restore the data too/);
    await server.tool("pg_restore", "--data-only", "--disable-triggers", "--exit-on-error", "-d", url, "custom");
    await assertSample(url);
  });
  await t.step("a data-only restore works only in unused tables with the same number of shards", async () => {
    await assertSample(await restored(["--data-only"], PostgresStore.script({ shards: 4 })));
    assertMatch(await refusalAt(await restored(["--data-only"], PostgresStore.script())), /^shards: .*data alone/);
    const used = `${PostgresStore.script({ shards: 4 })}
      insert into cinema.shard select 'account/' || n, 1, '', 0 from generate_series(0, 3) as n`;
    assertMatch(await refusalAt(await restored(["--data-only"], used)), /^damaged: .*data alone/);
  });
  await t.step("a partial restore is refused with the missing object named", async () => {
    assertMatch(await refusalAt(await restored(["--table=cinema.*"], "create schema cinema")), /function .* missing/);
    assertMatch(await refusalAt(await restored(["--section=pre-data", "--section=data"])), /primary key .* missing/);
  });
  await t.step("a database created from a template has a working store", async () => {
    await assertSample(await newDatabase(server, `template ${new URL(await restored([])).pathname.slice(1)}`));
  });
});

Deno.test("A store copied by pg_dumpall works on another server", { ignore }, async () => {
  await using old = await serverWithSample();
  await using next = await PostgresServer.start();
  await old.tool("pg_dumpall", "--no-role-passwords", "-d", old.url, "-f", "all.sql");
  await old.tool("psql", "-Xq", "-f", "all.sql", next.url);
  await assertSample(next.url);
});

Deno.test("A store works after pg_basebackup and after point-in-time recovery", { ignore }, async () => {
  await using server = await PostgresServer.start({
    settings: ["archive_mode=on", "archive_command=cp %p ../small/%f"],
  });
  const backUp = (folder: string) => server.tool("pg_basebackup", "-d", server.url, "-D", folder, "-c", "fast", "-N");
  await backUp("empty");
  await writeSample(server.url);
  await backUp("full");
  await server.value("select pg_create_restore_point('sample')");
  await assertSample(server.url);
  const last = await server.value("select pg_walfile_name(pg_switch_wal())");
  await retried(() => Deno.stat(`${server.folder}/small/${last}`));
  {
    await using copy = await server.copy((data) => Deno.rename(`${server.folder}/full`, data));
    await assertSample(copy.url);
  }
  await using recovered = await server.copy(async (data) => {
    await Deno.rename(`${server.folder}/empty`, data);
    await Deno.writeTextFile(`${data}/recovery.signal`, "");
    const settings = `restore_command = 'cp ${server.folder}/small/%f %p'
      recovery_target_name = 'sample'
      recovery_target_action = promote`;
    await Deno.writeTextFile(`${data}/postgresql.auto.conf`, settings);
  });
  await retried(async () => assertEquals(await recovered.value("select pg_is_in_recovery()"), false));
  await assertSample(recovered.url);
});

Deno.test("A store copied by logical replication works, and open() checks the subscription", { ignore }, async () => {
  await using old = await serverWithSample("wal_level=logical");
  await using next = await PostgresServer.start();
  await old.tool("pg_dump", "--schema-only", "-f", "schema.sql", old.url);
  await old.tool("psql", "-Xq", "-f", "schema.sql", next.url);
  await old.value("create publication move for all tables");
  await using client = postgresJs(next.url);
  // One table cannot be copied at first.
  await client.run("alter table cinema.item add constraint refuses check (false)");
  await client.run(`create subscription move connection '${old.url}' publication move`);
  await retried(async () => assertMatch(await refusalAt(next.url), /"move" has not finished copying the table "item"/));
  await client.run("alter table cinema.item drop constraint refuses");
  await retried(async () => assertMatch(await warningsOf(client.client), /"move" still writes/));
  await client.run("alter subscription move disable");
  assertEquals(await warningsOf(client.client), "");
  await client.run("drop subscription move");
  await assertSample(next.url);
});
