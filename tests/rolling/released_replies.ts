/**
 * A node of `old_replies.ts`. Each line of input names a kind to host.
 * @module
 */

import { Entities } from "@cinema/cinema/durable";
import { hostCarts, hostCharges } from "../src/durable/workflow/fixtures/carts.ts";
import { toLines } from "../support/to_lines.ts";

await using entities = await Entities.open(Deno.args[0]!);
for await (const line of toLines(Deno.stdin.readable)) {
  if (line === "carts") hostCarts(entities);
  else hostCharges(entities);
  console.log("hosted");
}
