// URLs as providers print them, on a server that requires TLS and has a certificate of its own authority.

import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Entities, StoreError, workflow } from "@cinema/cinema/durable";
import { Authority } from "../../support/certificates.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";

const Echoes = workflow("echo", (text: string) => Promise.resolve(text));

Deno.test("the URLs of Heroku, RDS, Neon, Supabase and Prisma open the same store", async () => {
  await using server = await PostgresServer.start();
  const authority = await Authority.create("provider");
  const { cert, key } = await authority.issue("db");
  const files = {
    "server.crt": cert,
    "server.key": key,
    "ca.pem": authority.cert,
    "other.pem": (await Authority.create("other")).cert,
    "pg_hba.conf": "hostssl all all 127.0.0.1/32 scram-sha-256",
    "postgresql.auto.conf": "ssl = on",
  };
  const { uid, gid } = await Deno.stat(server.folder);
  await server.stop();
  for (const [name, text] of Object.entries(files)) {
    await Deno.writeTextFile(`${server.folder}/data/${name}`, text, { mode: 0o600 });
    await Deno.chown(`${server.folder}/data/${name}`, uid, gid);
  }
  await server.run();

  const starts = async (url: string): Promise<boolean> => {
    await using entities = await Entities.open(url);
    entities.host(Echoes);
    const isNew = await entities.at(Echoes, "a").start("hello");
    assertEquals(await entities.at(Echoes, "a").result(), "hello");
    return isNew;
  };
  const { url } = server;
  const ca = `${server.folder}/data/ca.pem`;
  assert(await starts(url));
  for (
    const other of [
      `${url}?sslmode=verify-full&sslrootcert=${ca}`,
      `${url.replace("postgres:", "postgresql:")}?sslmode=require&channel_binding=require`,
      `${url}?sslmode=require&supa=base-pooler.x&pgbouncer=true&connection_limit=1`,
      `${url}?schema=public&pool_timeout=10&sslcert=${ca}&sslaccept=strict`,
    ]
  ) assert(!await starts(other), other);
  assert(await starts(`${url}?schema=staging`));
  for (const query of ["sslmode=disable", "sslmode=verify-full", "sslaccept=strict", "no_such_setting=1"]) {
    const { message } = await assertRejects(() => starts(`${url}?${query}`), StoreError);
    assert(!message.includes(new URL(url).password));
  }

  // Each runs in a process of its own, because tests share their environment.
  const program = `${server.folder}/open.ts`;
  const code = 'import { Entities } from "@cinema/cinema/durable"; await (await Entities.open(Deno.args[0])).close()';
  await Deno.writeTextFile(program, code);
  const outcomeWith = async (file: string, query: string, flags = "-NER"): Promise<string> => {
    const args = ["run", "-q", flags, "--config", "tests/postgres/deno.json", program, `${url}?${query}`];
    const env = { PGSSLROOTCERT: `${server.folder}/data/${file}` };
    const { success, stderr } = await new Deno.Command(Deno.execPath(), { args, env }).output();
    return `${success ? "opens" : "fails"} ${new TextDecoder().decode(stderr)}`.trim();
  };
  assertEquals(await outcomeWith("ca.pem", "sslmode=verify-full"), "opens");
  assertMatch(await outcomeWith("other.pem", "sslmode=require"), /^fails .*PGSSLROOTCERT/);
  for (const query of [`sslrootcert=${ca}`, "sslmode=prefer", "sslmode=no-verify"]) {
    assertEquals(await outcomeWith("other.pem", query), "opens", query);
  }
  assertMatch(await outcomeWith("missing.pem", "sslmode=require"), /^fails .*which PGSSLROOTCERT names/s);
  assertMatch(await outcomeWith("other.pem", "sslmode=require", "-NE"), /^fails .*which PGSSLROOTCERT names/s);
});
