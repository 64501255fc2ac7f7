// Gateways on a simulated cluster whose network splits.

import { assertEquals } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem } from "../../../mod.ts";
import type { Gateway } from "../../../src/web/mod.ts";
import { Entities } from "../../../src/durable/mod.ts";
import { SeededRandom } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import { hostRooms } from "./kinds.ts";
import { collect, openGateway, openPage, textsOf } from "./site.ts";

const say = (text: string) => ({ type: "say", text } as const);

Deno.test("a page loses and repeats nothing when its own node or that of its actor is cut off", async () => {
  const [sim, store] = [new Simulation(), new AuditedStore({ shards: 1 })];
  const apis: Record<string, Gateway<unknown>> = {};
  const start = async (host: string) =>
    apis[host] = await sim.start(host, async (process) => {
      const system = new ActorSystem({ ...process, onUnobservedFailure: () => {} });
      const node = new ClusterNode(host, process.addr, process);
      await node.join(host === "owner" ? [] : ["owner:7000"]);
      const entities = await Entities.open(system, { store: process.reach(store), node });
      if (host !== "front") hostRooms(entities);
      return openGateway(entities);
    });
  for (const host of ["owner", "front"]) await start(host);
  // The balancer takes turns, and checks nobody's health.
  const turns = ["front", "front", "other"];
  const clock = await sim.start("browser", ({ clock }) => clock);
  const page = openPage(clock, new SeededRandom(1), () => apis[turns.shift()!]!, "ada");
  const room = page.at("room", "r");
  const [items, counts] = [collect(room.follow()), collect(room.live({ type: "count" }))];
  const replies = [await sim.run(room.send(say("1")))];
  await start("other");
  await sim.advance(1_500);
  for (const [cut, texts] of [["front", ["2", "3"]], ["owner", ["4", "5"]]] as const) {
    sim.partition([cut], ["owner", "front", "other", "store"].filter((host) => host !== cut));
    replies.push(...await sim.run(Promise.all(texts.map((text) => room.send(say(text))))));
  }
  await sim.until(() => counts.at(-1) === 5 && items.length >= 5, 6_000);
  assertEquals([replies, textsOf(items)], [[1, 2, 3, 4, 5], ["1", "2", "3", "4", "5"]]);
  assertEquals(page.wires.map(({ code }) => code), [4503, 1006, undefined]);
});
