// The examples on PostgreSQL, beside what they lose without it. They start many processes, so only
// `deno task test:slow postgres` runs them.

import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { binariesFolder, succeed } from "../../.tools/postgres/binaries.ts";
import { assertPayoutStaysEncrypted } from "../examples/encryption_story.ts";
import { Program, runProgram } from "../support/program.ts";
import { newDatabase, serverUrl } from "./clients.ts";

Deno.test("distributed_kv/demo.ts plays its session to the end: two of four nodes are killed, and no value is lost", async () => {
  const { code, stdout, stderr } = await runProgram("--allow-run", "examples/distributed_kv/demo.ts", serverUrl());
  assertEquals([code, stderr], [0, ""]);
  const story = [
    "> set greeting Hello",
    "> get greeting",
    "Hello from the second node",
    "kill -9 node-2",
    "kill -9 node-4",
    "> get greeting",
    "Hello from the second node",
    "tea = black",
    "> members",
    "down",
    "is up",
    "> get tea",
    "black",
    "has left",
    "That took",
  ];
  let at = 0;
  for (const part of story) {
    at = stdout.indexOf(part, at);
    assert(at >= 0, `"${part}" is missing, or comes too early, in:\n${stdout}`);
  }
});

Deno.test("distributed_kv/main.ts with --database does not join nodes that keep their values in memory", async () => {
  const main = "examples/distributed_kv/main.ts";
  await using first = new Program("--allow-net", main, "node-1", "--port", "0");
  const [seed] = /[\d.]+:\d+/.exec(await first.until("listening on"))!;
  const args = [main, "node-2", seed, "--port", "0", "--database", serverUrl()];
  const { code, stderr } = await runProgram("--allow-net", "--ignore-env", ...args);
  assertEquals(code, 1);
  assertStringIncludes(stderr, "start all nodes with --database, or none");
});

Deno.test("session_cache/main.ts loses the sessions of a killed process, and no others", async () => {
  const { code, stdout, stderr } = await runProgram("--allow-net", "--allow-run", "examples/session_cache/main.ts");
  assertEquals([code, stderr], [0, ""]);
  assertEquals(stdout.trimEnd().split("\n").slice(-3), [
    "  node-1> get sid: no session",
    "  node-1> put sid rye: kept by node-1",
    "  node-1> get bob: rum from node-1",
  ]);
});

Deno.test("an encrypted payout on PostgreSQL survives kills and a rotation, and leaks no plaintext", async () => {
  await using database = await newDatabase();
  await assertPayoutStaysEncrypted(database.url, () => succeed(`${binariesFolder()}/pg_dump`, [database.url]));
});
