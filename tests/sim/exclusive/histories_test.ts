import { assertEquals } from "@std/assert";
import { isLong } from "../../support/long.ts";
import { test } from "../../support/pure.ts";
import { playHistory } from "./history.ts";

/**
 * The first seven seeds cover `handover` at each level, with and without a store, and the other settings once. Seed 3
 * has a single seed node, which excuses many keys, so seed 9 repeats it with several. 80 and 170 have only a store.
 */
const SEEDS = isLong ? Array.from({ length: 126 }, (_, at) => at + 1) : [1, 2, 3, 4, 5, 6, 7, 9, 80, 170];

for (const seed of SEEDS) {
  test(`exclusive and handover keep their guarantees in the random history of seed ${seed}`, async () => {
    const { violations } = await playHistory(seed);
    assertEquals(violations, [], `${violations[0]}\nFor the trace, run: deno task soak exclusive 1 ${seed}`);
  });
}
