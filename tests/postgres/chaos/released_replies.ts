/**
 * The old node of `old_replies.ts`. It hosts the workflows, and after a line of input the carts too.
 * @module
 */

import { Entities } from "@cinema/cinema/durable";
import { hostCarts, hostCharges } from "../../src/durable/workflow/fixtures/carts.ts";
import { toLines } from "../../support/to_lines.ts";

await using entities = await Entities.open(Deno.args[0]!);
hostCharges(entities);
console.log("ready");
for await (const _ of toLines(Deno.stdin.readable)) {
  hostCarts(entities);
  console.log("hosted");
}
