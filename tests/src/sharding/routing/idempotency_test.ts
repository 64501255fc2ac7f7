import { assertEquals } from "@std/assert";
import type { Entities } from "../../../../src/durable/mod.ts";
import { Nodes } from "../nodes.ts";
import { add, host, Sums } from "../sums.ts";

Deno.test("a message retried with its idempotency key is handled once, through whichever node", async () => {
  await using nodes = new Nodes();
  const [a, b] = [await nodes.start("a", host), await nodes.start("b", host)];
  const send = (entities: Entities) => entities.at(Sums, "ada", { idempotencyKey: "k" }).send(add(5));
  assertEquals(await nodes.run(Promise.all([send(a), send(b)])), [5, 5]);
  nodes.network.kill("b");
  nodes.stop("b");
  assertEquals(await nodes.run(send(a)), 5);
});
