/**
 * Waits for the output of a deleted workflow to be deleted too, so that a compaction right afterwards erases both.
 * @module
 */

import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { DELIVERY_TIMEOUT_MS } from "../../durable/limits.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import { OUTPUTS } from "./actor.ts";

/**
 * Resolves when the output of a workflow has handled the tells that its journal has stored so far. It also resolves if
 * they cannot be delivered now, since the workflow is deleted either way.
 */
export async function awaitOutputDeleted(shard: Shard, workflow: string): Promise<void> {
  const { builtIns, deliveries: { tells }, clock } = shard;
  builtIns.need(OUTPUTS.name);
  const output = entityIdOf(OUTPUTS.name, workflow);
  const time = shard.now() + 1;
  const handled = async (): Promise<void> => {
    while (tells.hasEarlier(output, time)) await tells.progress(output, time);
  };
  await waitAtMost(clock, DELIVERY_TIMEOUT_MS, handled().catch(ignore("The tells are stored, and are tried again")));
}
