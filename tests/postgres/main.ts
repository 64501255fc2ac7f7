/**
 * Runs the tests that need a PostgreSQL: the one that the variable `DATABASE_URL` names, in a database of their own, or
 * one that is started for them. Where there is none for this machine, the last line says `skipped: ...` and why, and
 * nothing has failed.
 *
 * It runs the quick part of the gate, or with `--heavy` the heavy files of `.tools/gate/test_lists.ts`.
 *
 * `--long` runs both, and what the gate has no time for: the examples, replicas, the command line, exports and imports,
 * and servers that are killed, full, read-only or away. Other arguments are for `deno test`.
 *
 * @module
 */

import postgres from "postgres";
import { whyNoServer } from "../../.tools/postgres/binaries.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { modulesOf } from "../../.tools/gate/shared_isolates.ts";
import { LONG_POSTGRES } from "../../.tools/gate/test_lists.ts";

const isLong = Deno.args.includes("--long");
const part = Deno.args.includes("--heavy") ? "heavy" : "quick";

const FOLDER = "tests/postgres/";

/** Runs the tests. Those of the gate share a few isolates, each of which has to load the library and the clients. */
async function test(url: string): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const directory = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  const modules = isLong ? [FOLDER] : await modulesOf(FOLDER, 2, { directory, part, excluded: LONG_POSTGRES });
  const args = ["--parallel", "--quiet", "--no-check", "--allow-all", "--config", `${FOLDER}deno.json`];
  const { code } = await new Deno.Command(Deno.execPath(), {
    args: ["test", ...args, ...Deno.args.filter((arg) => arg !== "--long" && arg !== "--heavy"), ...modules],
    env: { DATABASE_URL: url, ...isLong ? { CINEMA_LONG_TESTS: "1" } : {} },
  }).spawn().status;
  return code;
}

/** Makes a database for the tests, and removes it with all that they have left. */
async function inDatabase(server: string, act: (url: string) => Promise<number>): Promise<number> {
  const name = `cinema_test_${crypto.randomUUID().replaceAll("-", "_")}`;
  const url = new URL(server);
  url.pathname = name;
  const client = postgres(server, { max: 1, onnotice: () => {} });
  try {
    await client.unsafe(`create database ${name} encoding 'UTF8' template template0`);
    return await act(url.href);
  } finally {
    await client.unsafe(`drop database if exists ${name} with (force)`);
    await client.end();
  }
}

async function main(): Promise<number> {
  const url = Deno.env.get("DATABASE_URL");
  if (url !== undefined) return await inDatabase(url, test);
  const why = whyNoServer();
  if (why !== undefined) {
    console.log(`skipped: ${why}; name another one in the variable DATABASE_URL`);
    return 0;
  }
  await using server = await PostgresServer.start();
  return await test(server.url);
}

Deno.exit(await main());
