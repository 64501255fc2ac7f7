import { assertEquals } from "@std/assert";
import { play } from "./payments.ts";

Deno.test("payments between durable actors balance, whatever the store does", async () => {
  for (let seed = 1; seed <= 12; seed++) assertEquals(await play(seed), [], `seed ${seed}`);
});
