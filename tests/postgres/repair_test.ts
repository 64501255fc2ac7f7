// An operator's repairs on PostgreSQL, where the tells to an actor lie in the shards of their senders.

import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { checkHistories } from "../../src/testing/mod.ts";
import { sharedStoreOf } from "../src/durable/engines.ts";
import { Cart, Carts, repairStory } from "../src/durable/repair/repairs.ts";
import { inStore } from "./clients.ts";

Deno.test("An operator repairs failing deliveries, and checkHistories() takes no shard and records no release", () =>
  inStore(async ({ store }) => {
    await using system = new ActorSystem({ onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system, { store });
    await repairStory(store, [entities], () => delay(5));
    const shared = sharedStoreOf(store);
    const before = [await shared.owned(["cart"]), await shared.releases("cart")];
    assertEquals(await checkHistories(store, Carts, () => new Cart(), { migrations: [{ rebuild: true }] }), []);
    assertEquals([await shared.owned(["cart"]), await shared.releases("cart")], before);
  }));
