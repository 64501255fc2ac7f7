import { assert } from "@std/assert";
import type { SharedStore } from "../../src/store/shared_store.ts";
import type { Claim, ExclusiveStore } from "../../src/store/store.ts";

/** One shard as a store of its own. */
export function engineIn(store: SharedStore): ExclusiveStore {
  const shard = store.shard("k", 0);
  return Object.assign(shard, {
    async claim(): Promise<Claim> {
      const { claim } = await shard.take("tests");
      assert(claim !== undefined);
      return claim;
    },
    onImport: () => {},
    projections: store.projections.bind(store),
    forgetCursor: store.forgetCursor.bind(store),
    firstStates: store.firstStates.bind(store),
    compactedActors: store.compactedActors.bind(store),
    releases: store.releases.bind(store),
    addRelease: store.addRelease.bind(store),
    isIndexed: store.isIndexed.bind(store),
    findRuns: store.findRuns.bind(store),
    findUndone: store.findUndone.bind(store),
    tallyRuns: store.tallyRuns.bind(store),
    unfinishedKinds: store.unfinishedKinds.bind(store),
    keys: store.keys.bind(store),
  });
}
