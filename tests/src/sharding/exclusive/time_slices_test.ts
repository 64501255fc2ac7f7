// Moves yield to the event loop. Time slices exist only on a real clock, so this test counts turns on one.

import { assertEquals, assertLess } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { ActorSystem, ask, MethodActor } from "../../../../mod.ts";
import { Entities, entity } from "../../../../src/durable/mod.ts";
import { needs } from "../../../support/permissions.ts";

needs("net");

class Cart extends MethodActor {
  read(): void {}
  override stopped(): Promise<void> {
    return Promise.resolve();
  }
}
const Carts = entity<Cart>("cart");

Deno.test("a close yields to the event loop between states that are slow to save", async () => {
  await using system = new ActorSystem();
  await using node = new ClusterNode("a", "127.0.0.1:0");
  await node.join([]);
  await using entities = await Entities.open(system, { node });
  const saves = { total: 0, inThisTurn: 0, mostInOneTurn: 0 };
  function handover(): undefined {
    for (const until = performance.now() + 10; performance.now() < until;);
    saves.total++;
    saves.inThisTurn++;
    saves.mostInOneTurn = Math.max(saves.mostInOneTurn, saves.inThisTurn);
  }
  entities.hostInMemory(Carts, () => new Cart(), { handover });
  for (let key = 0; key < 40; key++) await ask(entities.at(Carts, `${key}`)).read();
  const timer = setInterval(() => saves.inThisTurn = 0, 0);
  await entities.close().finally(() => clearInterval(timer));
  assertEquals(saves.total, 40);
  assertLess(saves.mostInOneTurn, 8);
});
