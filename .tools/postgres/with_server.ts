/**
 * Runs a program that needs a PostgreSQL, with the URL of one as its last argument: that of the variable
 * `DATABASE_URL`, or one that is started for it and thrown away.
 *
 *     deno run --allow-all .tools/postgres/with_server.ts --allow-run program.ts
 *
 * @module
 */

import { whyNoServer } from "./binaries.ts";
import { PostgresServer } from "./server.ts";

/** Runs `deno run` with these arguments and the URL. */
async function run(url: string): Promise<number> {
  return (await new Deno.Command(Deno.execPath(), { args: ["run", ...Deno.args, url] }).spawn().status).code;
}

async function main(): Promise<number> {
  const url = Deno.env.get("DATABASE_URL");
  if (url !== undefined) return await run(url);
  const why = whyNoServer();
  if (why !== undefined) {
    console.error(`Cannot start a PostgreSQL: ${why}. Name another one in the variable DATABASE_URL`);
    return 1;
  }
  await using server = await PostgresServer.start();
  return await run(server.url);
}

Deno.exit(await main());
