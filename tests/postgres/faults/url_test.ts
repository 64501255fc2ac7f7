// URLs as providers print them, on a server that requires TLS and has a certificate of its own authority.

import { assert, assertEquals, assertRejects } from "@std/assert";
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
});
