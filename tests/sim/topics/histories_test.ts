// Topics obey their laws in random histories. `deno task soak topics` tries more seeds.

import { assertEquals } from "@std/assert";
import { sampleOf } from "../../support/long.ts";
import { test } from "../../support/pure.ts";
import { checkSeed } from "./check.ts";

test("no reader of a topic misses an item without a reset, and joins and leaves alone cause none", async () => {
  for (let seed = 1; seed <= sampleOf(30); seed++) assertEquals(await checkSeed(seed), undefined);
});
