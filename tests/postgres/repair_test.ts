// An operator's repairs on PostgreSQL, where the tells to an actor lie in the shards of their senders.

import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem, ask } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
import { durableStoresOf } from "../../src/entities/spi.ts";
import { checkHistories } from "../../src/testing/spi.ts";
import { sharedStoreOf } from "../src/durable/engines.ts";
import { Cart, Carts, repairStory } from "../src/durable/repair/repairs.ts";
import { until } from "../support/patience.ts";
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

class User extends DurableMethodActor<{ name: string }> {
  signUp(_: object, ctx: DurableContextOf<User>): void {
    ctx.runLater(1, { type: "remind" });
  }
  remind(): void {
    throw new Error("The mail server refuses the address");
  }
  erase(_: object, ctx: DurableContextOf<User>): void {
    ctx.delete();
  }
}

Deno.test("The receipts of a repair and of a dashboard's message expire, and keep no key of an erased actor", () =>
  inStore(async ({ store }) => {
    await using system = new ActorSystem({ onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system, { store });
    const Users = entity<User>("user");
    entities.host(Users, () => new User({ name: "" }));
    const key = "ada@example.com";
    await ask(entities.at(Users, key)).signUp({});
    await until(() => [...entities.troubles()].length > 0);
    const [trouble] = entities.troubles();
    assertEquals(await entities.inspect(Users, key).drop(trouble!.id!), true);
    const request = durableStoresOf<Entities>(system).views[0]!.forRequest("1");
    await ask(request.entities.at(Users, key)).erase({});

    await store.compact({ onlyDeleted: true });
    const lines = (await new Response(store.export()).text()).trim().split("\n");
    assertEquals(lines.filter((line) => line.includes(key)), []);
    const receipts = lines.map((line) => JSON.parse(line)).filter(({ answered }) => answered?.startsWith("~re"));
    assertEquals(receipts.map(({ at, until }) => until - at), [86_400_000, 120_000]);
  }));
