// Runs in a checkout of an earlier release, on the SQLite file that is named. Prints what it makes of each value.

import { ActorSystem } from "../../../../mod.ts";
import { Entities, SqliteStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { Box, Boxes, host, Jobs, Late, Logs, PLACES, READ } from "./program.ts";

const clock = new ManualClock();
await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
await using store = await SqliteStore.open(Deno.args[0]!);
await using entities = await Entities.open(system, { store });
const steps: string[] = [];
host(entities, steps);
entities.host(Late, () => new Box());
await clock.advance(3_000);
const seen: Record<string, unknown> = { steps };
const nameOf = (error: Error) => error.name;
for (const key of ["state", "row", "timer"]) seen[key] = await entities.at(Boxes, key).send(READ).catch(nameOf);
for (const key of ["event", "snapshot"]) seen[key] = await entities.at(Logs, key).send(READ).catch(nameOf);
seen["tell"] = await entities.at(Late, "tell").send(READ).catch(nameOf);
for (const place of [...PLACES, "error", "field"]) {
  seen[place] = await entities.at(Jobs, place).status().then((status) => status!.kind, nameOf);
}
console.log(JSON.stringify(seen));
