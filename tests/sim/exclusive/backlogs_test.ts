import { assertEquals, assertGreater } from "@std/assert";
import { isLong } from "../../support/long.ts";
import { test } from "../../support/pure.ts";
import { NO_VIOLATIONS, playBacklogs } from "./backlogs.ts";

const SEEDS = isLong ? 90 : 3;

test(`backlogs move once and in order in ${SEEDS} random deployments`, async () => {
  let moved = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violations, movedCount } = await playBacklogs(seed);
    assertEquals(violations, NO_VIOLATIONS, `In the seed ${seed}`);
    moved += movedCount;
  }
  assertGreater(moved, 0);
});
