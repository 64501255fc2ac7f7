// Runs in a checkout of an earlier version, on the SQLite file that is named, and prints a row.

import { SqliteStore } from "../../../../src/durable/mod.ts";
import { open } from "../collection/boxes.ts";

await using store = await SqliteStore.open(Deno.args[0]!);
await using box = await open(store);
console.log(JSON.stringify(await box.run(({ rows }) => rows.get(0))));
