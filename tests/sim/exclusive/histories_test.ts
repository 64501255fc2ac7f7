import { assertEquals } from "@std/assert";
import { isLong } from "../../support/long.ts";
import { test } from "../../support/pure.ts";
import { playHistory } from "./history.ts";

/** The gate's seeds cover each level with and without a store. Seeds 1, 2, 7, 9 and 30 have default options. */
const GATE_SEEDS = [1, 2, 3, 4, 5, 6, 7, 9, 12, 30];
/** In seed 53126, a wait for a silent member has a remainder that is too small to move the clock. */
const SEEDS = isLong ? [...Array.from({ length: 126 }, (_, at) => at + 1), 53_126] : GATE_SEEDS;

for (const seed of SEEDS) {
  test(`actors by key keep their guarantees in the random history of seed ${seed}`, async () => {
    const { violations } = await playHistory(seed);
    assertEquals(violations, [], `${violations[0]}\nFor the trace, run: deno task soak exclusive 1 ${seed}`);
  });
}
