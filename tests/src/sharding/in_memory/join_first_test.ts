// A node that is alone runs every singleton, so without a store it must join before it hosts them.

import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ActorSystem, ask, CinemaError, MethodActor } from "../../../../mod.ts";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";

type Order = (node: ClusterNode, host: (always?: string[]) => void, entities: Entities) => Promise<unknown>;

const SEEDS = ["seed:7000"];
const Mailers = entity<{ type: "poll" }>("mailer");

/** Starts a node beside a seed that hosts nothing, and returns how many singletons have started. */
async function startsOf(order: Order, store?: MemoryStore): Promise<number> {
  using _log = recordLog();
  let starts = 0;
  class Mailer extends MethodActor {
    override started(): void {
      starts++;
    }
    poll(): void {}
  }
  const sim = new Simulation({ seed: 1 });
  await sim.start("seed", (process) => new ClusterNode("seed", process.addr, process).join([]));
  await sim.start("host", async (process) => {
    const node = new ClusterNode("host", process.addr, process);
    const entities = await Entities.open(new ActorSystem(process), {
      node,
      ...store && { store: process.reach(store) },
    });
    const host = (always = ["mail"]) => entities.hostInMemory(Mailers, () => new Mailer(), { always });
    await order(node, host, entities);
  });
  await sim.advance(20_000);
  return starts;
}

const hostFirst: Order = (node, host) => {
  host();
  return node.join(SEEDS);
};

test("hosting singletons before or during the first join throws, and names the right order", async () => {
  const during: Order = async (node, host) => {
    const joined = node.join(SEEDS);
    host();
    await joined;
  };
  for (const order of [hostFirst, during]) {
    await assertRejects(() => startsOf(order), CinemaError, "Call hostInMemory after `await node.join(seeds)`");
  }
});

const ALLOWED: Record<string, Order> = {
  "never joins": (_, host) => Promise.resolve(host()),
  "then joins without seeds": (node, host) => {
    host();
    return node.join([]);
  },
  "then joins with itself as the only seed": (node, host) => {
    host();
    return node.join([node.addr]);
  },
  "has joined, and joins again": async (node, host, entities) => {
    await node.join(SEEDS);
    await hostFirst(node, host, entities);
  },
  "was refused during its join, and hosts again": async (node, host) => {
    const joined = node.join(SEEDS);
    assertThrows(() => host());
    await joined;
    host();
  },
  "closes its entities, and then joins": async (node, host, entities) => {
    host();
    await ask(entities.at(Mailers, "mail")).poll();
    await entities.close();
    await node.join(SEEDS);
  },
};

for (const [name, order] of Object.entries(ALLOWED)) {
  test(`a node runs its singleton if it ${name}`, async () => assertEquals(await startsOf(order), 1));
}

test("a node may host before its join if it has a store, or no singletons", async () => {
  const withoutSingletons: Order = (node, host, entities) => hostFirst(node, () => host([]), entities);
  assertEquals(
    { withStore: await startsOf(hostFirst, new MemoryStore()), withoutSingletons: await startsOf(withoutSingletons) },
    { withStore: 1, withoutSingletons: 0 },
  );
});
