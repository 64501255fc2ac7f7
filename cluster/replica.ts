/**
 * Opens entities from a `postgres://` URL. `Entities.open` loads this module only when it is given one.
 * @module
 */

import { PostgresStore } from "../src/durable/mod.ts";
import type { Opening } from "../src/durable/opening/parts.ts";
import { connectTo } from "./database_url.ts";

/** Opens a client, a store and the entities, and adds them to the parts. */
export async function openReplica(url: string, { parts, openEntities }: Opening): Promise<void> {
  const { sql, schema } = await connectTo(url, parts);
  const store = parts.use(await PostgresStore.open(sql, { schema }));
  await openEntities({ store });
}
