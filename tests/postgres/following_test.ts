// Following actors whose events are in PostgreSQL.

import { RULES } from "../src/durable/feed/store_rules.ts";
import { inStore } from "./clients.ts";

for (const [name, rule] of Object.entries(RULES)) {
  Deno.test(name, () => inStore(({ store }) => rule(store), { shards: 2 }));
}
