import { assertEquals, assertNotEquals } from "@std/assert";
import { sampleOf } from "../support/long.ts";
import { play } from "./sharded_world.ts";

Deno.test("no two nodes write the same entity's history under node, network and store faults", async () => {
  for (let seed = 1; seed <= sampleOf(6); seed++) assertEquals(await play(seed), [], `seed ${seed}`);
});

Deno.test("the sharding checker detects two nodes writing one history when the store has no fencing", async () => {
  const found: string[] = [];
  for (let seed = 1; seed <= 8 && found.length === 0; seed++) found.push(...await play(seed, false));
  assertNotEquals(found, []);
});
