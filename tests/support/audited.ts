/**
 * A store and a crash test that also audit the library's built-in actors, such as queues and the journals of workflows.
 * The public ones exempt those actors.
 *
 * @module
 */

import type { MemoryShard } from "../../src/store/memory/shard.ts";
import { MemoryStore, type MemoryStoreOptions } from "../../src/store/memory/store.ts";
import { backendOf } from "../../src/store/store.ts";
import { killEverywhereOn, type KillOptions } from "../../src/testing/kill_everywhere.ts";
import type { Story } from "../../src/testing/scenario_runner.ts";

/** A `MemoryStore` whose option `forgets` also applies to built-in actors. */
export class AuditedStore extends MemoryStore {
  constructor(options?: MemoryStoreOptions) {
    super(options);
    (backendOf(this).exclusive as MemoryShard).checksBuiltIns = true;
  }
}

/** The public `killEverywhere`, with an `AuditedStore` for each run. */
export function killEverywhere(story: Story, options?: KillOptions): Promise<number> {
  return killEverywhereOn(AuditedStore, story, options);
}
