// Runs one of the loads on SQLite, and prints what has come of it. Takes a folder, its name and its size.

import process from "node:process";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, SqliteStore } from "../../../../src/durable/mod.ts";
import { LOADS } from "./loads.ts";

const [folder, name = "", size] = process.argv.slice(2);
const system = new ActorSystem({ askTimeout: 600_000, onUnobservedFailure: () => {} });
const store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
let entities = await Entities.open(system, { store });
async function reopen() {
  await entities.close();
  return entities = await Entities.open(system, { store });
}
const place = { system, entities, reopen };
console.log(await LOADS[name]!(place, Number(size)).catch((error) => `${error} ${error.cause ?? ""}`));
process.exit();
