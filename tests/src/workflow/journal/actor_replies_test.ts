// An actor starts workflows under fresh keys, and is told their ends.

import { assertEquals, assertMatch, assertNotEquals, assertRejects, assertThrows } from "@std/assert";
import { ActorSystem, ask, Rejection } from "@cinema/cinema";
import {
  type DurableContextOf,
  DurableMethodActor,
  type Ended,
  Entities,
  entity,
  SqliteStore,
  workflow,
} from "@cinema/cinema/durable";
import { given } from "@cinema/cinema/testing";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { Cart, Carts, charge, Charges, hostCarts, hostCharges } from "../fixtures/carts.ts";

needs("read", "write");

const cartIn = (entities: Entities) => ask(entities.at(Carts, "c"));

/** The outcomes that the cart was told, once there are that many. */
async function outcomes(entities: Entities, count: number): Promise<unknown[]> {
  for await (const _ of entities.subscribe(Carts, "c")) {
    const told = await cartIn(entities).told();
    if (told.length >= count) return told.map(([, outcome]) => outcome).sort();
  }
  throw new Error("The entities were closed");
}

Deno.test("an actor gets the outcome of each workflow that it started once, even after its deletion, but not of a rerun", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 2 }));
  const cart = cartIn(await nodes.start("carts", hostCarts));
  const other = await nodes.start(
    "charges",
    (entities) => entities.host(Charges, charge, { strict: true, timeout: 9_000 }),
  );
  const keys = await nodes.run(cart.pay({ delays: [-1, 500, 1e7, 1e7, 1e7] }));
  const at = (index: number) => other.at(Charges, keys[index]!);
  await nodes.clock.advance(3_000);
  await nodes.run(at(2).cancel("Cancelled"));
  await nodes.clock.advance(100);
  await nodes.run(at(3).terminate("Terminated"));
  assertEquals(await nodes.run(at(0).rerun()), true);
  await nodes.clock.advance(10_000);
  const timeout = await assertRejects(() => nodes.run(at(4).result()), Rejection);
  const ends = [{ code: 51 }, 500, "Cancelled", "Terminated", timeout.message];
  assertEquals<unknown>(await nodes.run(cart.told()), keys.map((key, index) => [key, ends[index]]));

  const [again] = await nodes.run(cart.pay({ delays: [500] }));
  await nodes.run(cart.drop());
  await nodes.clock.advance(1_000);
  assertEquals<unknown>(await nodes.run(cart.told()), [[again, 500]]);
});

Deno.test("an actor gets the outcome of a workflow that it started once, after a kill at any commit", async () => {
  await killEverywhere({
    async run(entities) {
      hostCarts(entities);
      hostCharges(entities);
      await ask(entities.at(Carts, "c", { idempotencyKey: "k" })).pay({ delays: [0, 500] });
      assertEquals(await outcomes(entities, 2), [0, 500]);
    },
  });
});

Deno.test("workflows that an actor starts with a reply handler enter their queue in order", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 8 }));
  const host = (entities: Entities) => {
    hostCarts(entities);
    entities.host(Charges, charge, { strict: true, queue: { limit: 1 } });
  };
  const cart = cartIn(await nodes.start("a", host));
  await nodes.start("b", host);
  await nodes.clock.advance(10_000);
  const keys = await nodes.run(cart.pay({ delays: Array(12).fill(100) }));
  await nodes.clock.advance(10_000);
  assertEquals((await nodes.run(cart.told())).map(([key]) => key), keys);
});

Deno.test("a migration renames the reply handler of a workflow that was started before it", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const old = await nodes.start("old", hostCarts);
  await nodes.run(cartIn(old).pay({ delays: [-1] }));
  await nodes.run(old.close());
  const details: unknown[] = [];
  class Renamed extends DurableMethodActor<object> {
    charged({ outcome }: Ended<Date>): void {
      details.push(!outcome.ok && outcome.error instanceof Rejection && outcome.error.detail);
    }
  }
  await nodes.start("new", (entities) => {
    entities.host(entity<Renamed>("cart"), () => new Renamed({}), {
      migrations: [{ messages: { paid: (fields) => ({ ...fields, type: "charged" }) } }],
    });
    hostCharges(entities);
  });
  await nodes.clock.advance(5_000);
  assertEquals(details, [{ code: 51 }]);
});

Deno.test("the starts and replies that an earlier release has stored arrive", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/a.db`, { durability: "crash" });
    await store.import((await Deno.open(new URL("../fixtures/replies.jsonl", import.meta.url))).readable);
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store });
    hostCarts(entities);
    hostCharges(entities);
    assertEquals(await outcomes(entities, 4), [0, 1, 5_000, { code: 51 }]);
  }));

Deno.test("ctx.start() generates a fresh key, takes an optional reply handler, and rejects invalid arguments", () => {
  const Pings = workflow<void, void>("ping");
  class Starter extends DurableMethodActor<object> {
    go(_: object, ctx: DurableContextOf<Starter>) {
      return ctx.start(Pings, {});
    }
    pinged(_: Ended<void>): void {}
    ping(_: object, ctx: DurableContextOf<Starter>): string {
      return ctx.start(Pings, { reply: "pinged" });
    }
    wrong(_: { n: number }, ctx: DurableContextOf<Starter>): void {
      // @ts-expect-error There is no such handler.
      ctx.start(Pings, { reply: "ponged" });
      // @ts-expect-error The handler takes another result.
      ctx.start(Charges, { input: 1, reply: "pinged" });
      // @ts-expect-error The handler needs other fields.
      ctx.start(Pings, { reply: "wrong" });
      // @ts-expect-error The input has another type.
      ctx.start(Charges, { input: "1" });
      // @ts-expect-error The input is missing.
      ctx.start(Charges, {});
      // @ts-expect-error The input is in place of the options.
      assertThrows(() => ctx.start(Charges, { cents: 1 }), TypeError, "cents");
      // @ts-expect-error A function cannot be stored.
      assertThrows(() => ctx.start(Pings, { reply: () => {} }), TypeError, "the name of a handler");
      // @ts-expect-error A reply needs a fresh key.
      assertThrows(() => ctx.start(Pings, "k", undefined, { reply: "pinged" }), TypeError, "a fresh key");
    }
  }
  entity<Starter>("starter");
  const go = () => given(new Starter({})).when({ type: "go" }, { key: "ada" });
  const { reply, tells } = go();
  assertMatch(reply, /^ada\/[\da-f-]{36}$/);
  assertNotEquals(go().reply, reply);
  assertEquals(tells.map(({ key, message }) => [key, message.type]), [[reply, "start"]]);
  given(new Starter({})).when({ type: "wrong", n: 1 });
  const [told] = given(new Cart({ told: [] })).when({ type: "pay", delays: [7] }).tells;
  assertEquals(told!.message, { type: "start", sentAt: 0, input: "7", reply: "paid" });
});
