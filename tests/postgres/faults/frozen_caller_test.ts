// A Caller whose connections die while its process is frozen, as in a serverless function.

import { assertEquals, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import postgres from "postgres";
import { Caller, StoreError, workflow } from "@cinema/cinema/durable";
import { posixTest } from "../../support/posix.ts";
import { Program } from "../../support/program.ts";
import { CLIENTS, newSchema, serverUrl } from "../clients.ts";
import { behindPgBouncer, hasPgBouncer } from "../pgbouncer.ts";
import { PostgresProxy } from "../proxy.ts";
import { NatGateway } from "./nat_gateway.ts";
import { Notes } from "./notes.ts";

/** Longer than the second after which a Caller tests its connection. */
const PAUSE_MS = 1_200;

const DROPS = ["closed", "reset", "silent"] as const;
const PROGRAM = ["--allow-all", "--config=tests/postgres/deno.json", "tests/postgres/faults/frozen_process.ts"];

const tell = (caller: Caller, key: string): Promise<void> => caller.tell(Notes, key, { type: "note" });
const read = (caller: Caller): Promise<unknown> => caller.status(workflow("order"), "unknown");
const testsSentTo = (gateway: NatGateway): number => gateway.sent.split("select 1\0").length - 1;

async function storedKeys(schema: string): Promise<string[]> {
  await using sql = postgres(serverUrl(), { max: 1 });
  const rows = await sql`select key from ${sql(schema)}.inbox where key <> 'warm' order by id`;
  return rows.map(({ key }) => key);
}

async function assertSurvivesFreezes(client: string, url: string): Promise<void> {
  const schema = newSchema();
  await using gateway = await NatGateway.start(url);
  await using program = new Program(...PROGRAM, client, gateway.url, schema);
  for (const drop of DROPS) {
    await program.type("warm");
    assertEquals(await program.until("warm"), "warm: stored");
    program.signal("SIGSTOP");
    await delay(PAUSE_MS);
    await program.type(drop);
    gateway.drop(drop);
    program.signal("SIGCONT");
    assertEquals(await program.until(drop), `${drop}: stored`);
  }
  assertEquals(await storedKeys(schema), [...DROPS]);
}

for (const client of ["a URL", ...Object.keys(CLIENTS)]) {
  posixTest(`a Caller's first tell after a freeze is stored once (${client})`, "SIGSTOP", async (t) => {
    await t.step("directly", () => assertSurvivesFreezes(client, serverUrl()));
    await t.step({
      name: "behind PgBouncer",
      ignore: !hasPgBouncer,
      fn: () => behindPgBouncer(serverUrl(), (url) => assertSurvivesFreezes(client, url)),
    });
  });
}

for (const [name, connect] of Object.entries(CLIENTS)) {
  Deno.test(`a Caller's first tell after a pause is stored if only some connections have died (${name})`, async () => {
    // The order in which a pool offers its connections is not known, so each of three is the survivor once.
    for (const survivor of [0, 1, 2]) {
      const schema = newSchema();
      await using gateway = await NatGateway.start(serverUrl());
      await using own = connect(gateway.url);
      await using caller = await Caller.open(own.client, { schema });
      await Promise.all([0, 1, 2].map(() => own.run("select pg_sleep(0.2)")));
      await delay(PAUSE_MS);
      gateway.drop("reset", (index) => index !== survivor);
      await tell(caller, "first");
      assertEquals(await storedKeys(schema), ["first"]);
    }
  });
}

Deno.test("a Caller tests its connection once after a pause, and never while it is busy", async () => {
  await using gateway = await NatGateway.start(serverUrl());
  await using caller = await Caller.open(gateway.url, { schema: newSchema() });
  await delay(PAUSE_MS);
  gateway.sent = "";
  for (const end = performance.now() + 2 * PAUSE_MS; performance.now() < end;) await tell(caller, "busy");
  assertEquals(testsSentTo(gateway), 1);
});

Deno.test("a Caller that is busy with reads does not test its connection before a write", async () => {
  await using gateway = await NatGateway.start(serverUrl());
  await using caller = await Caller.open(gateway.url, { schema: newSchema() });
  gateway.sent = "";
  for (const end = performance.now() + PAUSE_MS; performance.now() < end;) await read(caller);
  await tell(caller, "busy");
  assertEquals(testsSentTo(gateway), 0);
});

Deno.test("a read does not let a write skip the test that an earlier write is still waiting for", async () => {
  await using gateway = await NatGateway.start(serverUrl());
  await using caller = await Caller.open(gateway.url, { schema: newSchema() });
  await delay(PAUSE_MS);
  gateway.sent = "";
  const held = gateway.holdReplyTo("select 1\0");
  const first = tell(caller, "first");
  const deliver = await held;
  await read(caller);
  const second = tell(caller, "second");
  deliver();
  await Promise.all([first, second]);
  assertEquals(testsSentTo(gateway), 2);
});

posixTest("a Caller's first tell is stored although a reply has arrived during the freeze", "SIGSTOP", async () => {
  const schema = newSchema();
  await using gateway = await NatGateway.start(serverUrl());
  await using program = new Program(...PROGRAM, "a URL", gateway.url, schema);
  const held = gateway.holdReplyTo("in-flight");
  await program.type("in-flight");
  const deliver = await held;
  program.signal("SIGSTOP");
  deliver();
  await delay(PAUSE_MS);
  await program.type("next");
  gateway.drop("reset");
  program.signal("SIGCONT");
  assertEquals(await program.until("next"), "next: stored");
  assertEquals(await storedKeys(schema), ["in-flight", "next"]);
});

Deno.test("a Caller does not repeat a tell whose reply is lost after its connection has passed the test", async () => {
  const schema = newSchema();
  await using proxy = new PostgresProxy(serverUrl());
  await using caller = await Caller.open(proxy.url, { schema });
  await delay(PAUSE_MS);
  proxy.lose("unconfirmed", "unanswered");
  await assertRejects(() => tell(caller, "unconfirmed"), StoreError, "Cannot confirm");
  assertEquals(await storedKeys(schema), ["unconfirmed"]);
});
