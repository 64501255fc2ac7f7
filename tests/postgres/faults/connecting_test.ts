// Passwords that rotate, hosts that are silent, and a server that takes long to wake.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import postgres from "postgres";
import { Caller, Entities, PostgresStore, workflow } from "@cinema/cinema/durable";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { TcpProxy } from "../../../.tools/proxy.ts";
import { connectTo } from "../../../src/entities/replica/database_url.ts";
import { ignore } from "../../../src/base/waiting/ignore.ts";
import { postgresJs } from "../clients.ts";
import { until } from "../../support/patience.ts";

const Echoes = workflow("echo", (text: string) => Promise.resolve(text));

function silentProxy(url: URL): TcpProxy {
  const proxy = new TcpProxy({ hostname: url.hostname, port: Number(url.port) }, { isNode: false });
  proxy.set("stall");
  return proxy;
}

async function assertWorks(url: string): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const [entities, caller] = await Promise.all([Entities.open(url), Caller.open(url)]);
  stack.use(entities).host(Echoes);
  await stack.use(caller).start(Echoes, "a", "hello");
  assertEquals(await caller.result(Echoes, "a"), "hello");
}

Deno.test("a replica, a Caller and a LISTEN connection keep working after a password rotation", async () => {
  await using server = await PostgresServer.start();
  await using admin = postgresJs(server.url);
  await admin.run("create role app login superuser password 'first'");
  const url = Object.assign(new URL(server.url), { username: "app", password: "outdated" }).href;
  let [secret, failures, listens] = ["first", 2, 0];
  const password = () => failures-- > 0 ? Promise.reject(new TypeError("fetch failed")) : Promise.resolve(secret);
  await using entities = await Entities.open(url, { password, listen: false });
  await using caller = await Caller.open(url, { password });
  await using parts = new AsyncDisposableStack();
  const { sql: listener } = connectTo(url, parts, { password });
  await listener.listen("news", () => {}, () => listens++);
  entities.host(Echoes);

  await admin.run(`alter role app password '${secret = "second"}'`);
  await admin.run("select pg_terminate_backend(pid, 5000) from pg_stat_activity where usename = 'app'");
  await until(() => listens === 2, "It listens again");
  await caller.start(Echoes, "a", "hello");
  assertEquals(await caller.result(Echoes, "a"), "hello");

  for (
    const [wrong, text] of [
      [() => "hunter2", "authentication failed"],
      [() => ({ token: "hunter2" }), "must return a string"],
      ["hunter2", "must be a function"],
    ] as const
  ) {
    const error = await assertRejects(() => Entities.open(url, { password: wrong as never }), Error, text);
    assert(!Deno.inspect(error, { depth: 9, showHidden: true }).includes("hunter2"));
  }
  await assertRejects(() => Caller.open(admin.client, { password }), TypeError, "without a URL");
});

Deno.test("a multi-host URL connects while its first host is unresponsive", async () => {
  await using server = await PostgresServer.start();
  await using dead = silentProxy(new URL(server.url));
  await assertWorks(`${server.url.replace("@", `@${dead.addr},`)}?target_session_attrs=read-write`);
});

Deno.test("connect_timeout waits for a server that wakes after 15 s, unless a caller has a timeout", async () => {
  await using server = await PostgresServer.start();
  await using sleeper = silentProxy(new URL(server.url));
  const url = `${Object.assign(new URL(server.url), { host: sleeper.addr })}?connect_timeout=60`;
  await Promise.all([
    assertWorks(url),
    assertRejects(() => Caller.open(url, { timeout: 500 }), Error, "unavailable"),
    delay(15_000).then(() => sleeper.set("pass")),
  ]);
});

Deno.test("Entities.open() quotes the refusal of a server that has no free connection", async () => {
  await using server = await PostgresServer.start({
    settings: ["max_connections=4", "superuser_reserved_connections=0"],
  });
  await using others = postgresJs(server.url, { max: 4 });
  const sql = others.client as postgres.Sql;
  const held = await Promise.all(Array.from({ length: 4 }, () => sql.reserve()));
  await assertRejects(() => Entities.open(server.url), Error, "too many clients");
  for (const connection of held) connection.release();
});

Deno.test("a store waits for a full server, and blames neither a past refusal nor that of another role", async () => {
  await using server = await PostgresServer.start();
  await using admin = postgresJs(server.url);
  for (const role of ["app", "other"]) {
    await admin.run(`create role ${role} login password 'secret' connection limit 0`);
  }
  await admin.run("grant create on database postgres to app");
  await using stack = new AsyncDisposableStack();
  function connect(username: string): postgres.Sql {
    const url = Object.assign(new URL(server.url), { username, password: "secret" }).href;
    return stack.adopt(postgres(url, { max: 2, backoff: () => 0.2, onnotice() {} }), (sql) => sql.end({ timeout: 0 }));
  }
  const sql = connect("app");
  const opening = PostgresStore.open(sql);
  await delay(3_000);
  await admin.run("alter role app connection limit -1");
  const store = stack.use(await opening);

  await Promise.all([sql.reserve(), sql.reserve()]);
  connect("other")`select 1`.catch(ignore("The refusal is the subject"));
  const { message } = await assertRejects(() => new Response(store.export()).text(), Error, "no free connection");
  assert(!message.includes("too many"), message);
});
