// Runs in a checkout of an earlier version, on the SQLite file that is named: a rollback, and then a new plain field.

import { SqliteStore } from "../../../../src/durable/mod.ts";
import { deploy } from "./program.ts";

await using store = await SqliteStore.open(Deno.args[0]!);
const rolledBack = await deploy(store, {}, ["asleep", "awake", "new"]);
const next = await deploy(store, { note: "" }, ["new"]);
console.log(JSON.stringify([...rolledBack.states, ...next.states]));
