/**
 * DBOS with its defaults, without telemetry. It has no keyed objects, so a change is a workflow whose one step writes
 * to a table of the application. The argument is the URL of a PostgreSQL.
 *
 * @module
 */

import process from "node:process";
import { DBOS } from "@dbos-inc/dbos-sdk";
import pg from "pg";
import { plainSql } from "../plain_sql.ts";
import { serve } from "../serve.ts";

const url = process.argv[2]!;
const pool = new pg.Pool({ connectionString: url });
const plain = await plainSql(async (text, values) => (await pool.query(text, values)).rows);

function asWorkflow<T>(name: string, change: (key: string, body: T) => Promise<number>): typeof change {
  return DBOS.registerWorkflow((key: string, body: T) => DBOS.runStep(() => change(key, body), { name }), { name });
}

const add = asWorkflow("add", plain["counter/add"]);
const append = asWorkflow("append", plain["room/append"]);
const three = DBOS.registerWorkflow(async (n: number) => {
  const a = await DBOS.runStep(() => Promise.resolve(n + 1), { name: "a" });
  const b = await DBOS.runStep(() => Promise.resolve(a * 2), { name: "b" });
  return await DBOS.runStep(() => Promise.resolve(b + 3), { name: "c" });
}, { name: "three" });

DBOS.setConfig({ name: "peers", systemDatabaseUrl: url, enableOTLP: false, tracingEnabled: false, logLevel: "warn" });
await DBOS.launch();
await serve({
  "counter/add": (key, n) => add(key, n),
  "room/append": (key, lines) => append(key, lines),
  "room/last": plain["room/last"],
  "three/run": (key, n) => DBOS.withNextWorkflowID(key, () => three(n)),
});
await DBOS.shutdown();
await pool.end();
