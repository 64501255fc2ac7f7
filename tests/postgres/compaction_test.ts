// The options of compact() on PostgreSQL.

import { COMPACTION_RULES } from "../src/durable/store/compaction_rules.ts";
import { inStore } from "./clients.ts";

for (const [name, rule] of Object.entries(COMPACTION_RULES)) {
  Deno.test(name, () => inStore(({ store }) => rule(store, () => new Response(store.export()).text()), { shards: 2 }));
}
