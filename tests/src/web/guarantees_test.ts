// The guarantees of `examples/guide/concepts/guarantees.md` about pages that `client_test.ts` does not cover.

import { assertEquals } from "@std/assert";
import type { Message } from "../../../mod.ts";
import { workflow } from "../../../src/durable/mod.ts";
import { schema } from "./kinds.ts";
import { Site } from "./site.ts";

const Lists = workflow<void, number[], Message & { type: "put"; n: number }>("list");

Deno.test("What a page sends to a workflow is handled once and in order, through lost answers and a kill.", async () => {
  await using site = new Site();
  const numbers = Array.from({ length: 20 }, (_, n) => n);
  const start = (id: string) =>
    site.start(id, {
      kinds: ({ expose, accept }) => ({
        list: expose(Lists, { allow: () => true, send: { put: accept(schema<{ n: number }>(() => true)) } }),
      }),
    }, (entities) =>
      entities.host(Lists, async (_, { receive }) => {
        const received: number[] = [];
        while (received.length < numbers.length) received.push((await receive("put")).n);
        return received;
      }));
  await start("a");
  await site.run(site.entities.at(Lists, "l").start());
  const page = site.page("ada", { clock: site.clock, down: 400, up: 400, latencyMs: 75 });
  const sent = numbers.map((n) => page.at("list", "l").send({ type: "put", n }));
  await site.run(sent[5]!);
  page.wires[0]!.stall();
  await site.clock.advance(500);
  await start("b");
  site.nodes.network.kill("a");
  site.nodes.stop("a");
  page.wires[0]!.cut();
  await site.run(Promise.all(sent));
  assertEquals([await site.run(site.entities.at(Lists, "l").result()), page.wires.length], [numbers, 2]);
});
