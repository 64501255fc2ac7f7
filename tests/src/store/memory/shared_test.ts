import { LEASE_MS } from "../../../../src/keyed/limits.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { SHARED_RULES } from "../shared_store_rules.ts";
import { sharedStoreOf } from "../../durable/engines.ts";

for (const [sentence, check] of SHARED_RULES) {
  Deno.test(`${sentence} (in memory)`, async () => {
    const clock = new ManualClock(1_000);
    await check({ store: sharedStoreOf(new AuditedStore(), clock), silence: () => clock.advance(LEASE_MS) });
  });
}
