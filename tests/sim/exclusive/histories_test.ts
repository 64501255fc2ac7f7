import { assertEquals } from "@std/assert";
import { isLong } from "../../support/long.ts";
import { test } from "../../support/pure.ts";
import { playHistory } from "./history.ts";

/** The first seven seeds cover `handover` at each level, with and without a store, and the other settings once. */
const SEED_COUNT = isLong ? 126 : 7;

for (let seed = 1; seed <= SEED_COUNT; seed++) {
  test(`exclusive and handover keep their guarantees in the random history of seed ${seed}`, async () => {
    const { violations } = await playHistory(seed);
    assertEquals(violations, [], `${violations[0]}\nFor the trace, run: deno task soak exclusive 1 ${seed}`);
  });
}
