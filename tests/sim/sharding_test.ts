import { assertEquals, assertNotEquals } from "@std/assert";
import { sampleOf } from "../support/long.ts";
import { play } from "./sharded_world.ts";

Deno.test("no two nodes write one history, whatever happens to them, their network and their store", async () => {
  for (let seed = 1; seed <= sampleOf(6); seed++) assertEquals(await play(seed), [], `seed ${seed}`);
});

Deno.test("the checker finds histories that two nodes have written, where the store lets them", async () => {
  const found: string[] = [];
  for (let seed = 1; seed <= 8 && found.length === 0; seed++) found.push(...await play(seed, false));
  assertNotEquals(found, []);
});
