/**
 * A replica that takes the URL of its database, and then one `Order` a line. It answers each when it is done.
 *
 * @module
 */

import { Entities, OwnerLostError, type PostgresStore } from "@cinema/cinema/durable";
import { toLines } from "../../../tests/support/to_lines.ts";
import { hostLoads, type LoadName, LOADS, repeat } from "./loads.ts";

/** What a replica is to do. */
export interface Order {
  readonly load: LoadName;
  readonly count: number;
  readonly callers: number;
  /** Whether keys begin with the time, as a UUID of version 7 does. */
  readonly hasGrowingKeys?: boolean;
}

/** With more replicas than cores, one may answer so late that another takes it for lost. */
async function runToEnd(load: LoadName, key: string): Promise<void> {
  try {
    await LOADS[load](entities, key);
  } catch (error) {
    if (!(error instanceof OwnerLostError)) throw error;
    console.error(`Repeating ${load}: ${error.message}`);
    await runToEnd(load, key);
  }
}

await using entities = await Entities.open(Deno.args[0]!);
hostLoads(entities);
console.log("ready");
for await (const line of toLines(Deno.stdin.readable)) {
  const { load, count, callers, hasGrowingKeys }: Order = JSON.parse(line);
  const newKey = () => ((hasGrowingKeys ? Date.now().toString(16) : "") + crypto.randomUUID()).slice(0, 36);
  await repeat(count, callers, () => runToEnd(load, newKey()));
  // A store does this once an hour.
  if (load === "a queued job, and its deletion") await (entities.store as PostgresStore).compact({ onlyDeleted: true });
  console.log("done");
}
