// Random faults in a cluster without a store. `tests/rolling/old_keys.ts` plays them beside an earlier release.

import * as cluster from "../../cluster/mod.ts";
import * as core from "../../mod.ts";
import * as durable from "../../src/durable/mod.ts";
import { isLong } from "../support/long.ts";
import { test } from "../support/pure.ts";
import { checkOneActorPerKey } from "./one_actor_per_key.ts";

const library = { ...core, ...cluster, ...durable };

for (let seed = 1; seed <= (isLong ? 60 : 3); seed++) {
  test(`each key returns to one actor, which every node reaches, after the random faults of seed ${seed}`, () =>
    checkOneActorPerKey(seed, { hosts: [library], web: library }));
}
