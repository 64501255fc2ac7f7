/**
 * What actors and workflows take on disk, with their indexes, in a SQLite file and in vacuumed PostgreSQL tables.
 *
 * @module
 */

import postgres from "postgres";
import { Entities } from "@cinema/cinema/durable";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { CALLERS, hostLoads, type LoadName, LOADS, repeat } from "./loads.ts";

const STORED: readonly LoadName[] = ["a change", "a workflow that sleeps", "a workflow of three steps", "a queued job"];

async function fill(where: string, count: number, load: LoadName): Promise<void> {
  await using entities = await Entities.open(where);
  hostLoads(entities);
  await repeat(count, CALLERS, () => LOADS[load](entities, crypto.randomUUID()));
}

/** Prints what each of `count` new keys adds to the size of each store. */
export async function measureDisk(count: number): Promise<void> {
  async function measure(store: string, where: string, bytes: () => Promise<number>): Promise<void> {
    for (const load of STORED) {
      await fill(where, 1, load);
      const before = await bytes();
      await fill(where, count, load);
      console.log(`${store}, ${load}: ${Math.round((await bytes() - before) / count)} bytes`);
    }
  }

  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (at) => Deno.remove(at, { recursive: true }));
  await measure("SQLite", `${folder}/store.db`, async () => (await Deno.stat(`${folder}/store.db`)).size);
  const { url } = stack.use(await PostgresServer.start());
  const sql = stack.adopt(postgres(url), (sql) => sql.end());
  await measure("PostgreSQL", url, async () => {
    await sql`vacuum full`;
    return Number((await sql`select pg_database_size(current_database()) as bytes`)[0]!["bytes"]);
  });
}
