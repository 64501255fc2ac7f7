import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ActorSystem, ask, Rejection } from "../../../../mod.ts";
import {
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  type Migration,
  StoreError,
} from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { engineOf, state, turn, Writer } from "../engines.ts";
import { FaultyStore } from "../faulty_store.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { Carts, hostCarts, INDEXES, keysIn, set } from "./carts.ts";
import { deploy } from "./rules.ts";
import { heavyTest } from "../../../support/long.ts";

/** A store with carts, and no index. */
async function storeOf(count: number): Promise<MemoryStore> {
  const store = new MemoryStore({ forgets: false });
  const fill = async (entities: Entities) => {
    for (let n = 0; n < count; n++) await set(entities, `${n}`, { customer: "ada", at: new Date(n) });
  };
  await deploy(store, fill, {});
  return store;
}

async function assertFails(change: Promise<void>, text: string): Promise<void> {
  assertStringIncludes(`${(await assertRejects(() => change, Error)).cause}`, text);
}

Deno.test("host() throws for an invalid index declaration", async () => {
  await using entities = await Entities.open();
  const wrong: [unknown, string][] = [
    [["cents"], "indexes must be an object"],
    [{ "a b": ["cents"] }, "its name must have"],
    [{ a: "cents" }, "a list of one or more fields"],
    [{ a: [] }, "a list of one or more fields"],
    [{ a: ["paid.done"] }, 'no field "paid.done"'],
    [{ a: ["changed"] }, 'no field "changed"'],
    [{ a: ["paid"] }, "but is an object"],
  ];
  for (const [indexes, text] of wrong) assertThrows(() => hostCarts(entities, { indexes } as never), TypeError, text);
});

Deno.test("a value that cannot be indexed fails the turn with an error that names the field", async () => {
  await deploy(await storeOf(1), async (entities) => {
    const wrong: [object, string][] = [
      [{ customer: ["ada"] }, '"customer" must be a string, a number, a boolean, a Date or null, but is an array'],
      [{ customer: "eve", cents: "5" }, '"cents" must be a number or null, but is a string'],
      [{ customer: "é".repeat(1_000) }, 'the field "customer" is too long'],
    ];
    for (const [to, text] of wrong) {
      for (const key of ["0", "new", "events"]) {
        await assertFails(set(entities, key, to), text);
        await assertFails(ask(entities.at(Carts, key)).setSlowly({ to }), text);
      }
    }
    await assertFails(set(entities, "€".repeat(700), { cents: 1 }), "the key is too long");
    assertEquals([await keysIn(entities), (await ask(entities.at(Carts, "0")).read()).customer], [["0"], "ada"]);
  });
});

Deno.test("an index query rejects invalid bounds and corrupt cursors, also after a restart", async () => {
  const store = await storeOf(2);
  const [first] = await deploy(store, (entities) => Array.fromAsync(entities.list(Carts, { index: "byCustomer" })));
  const { cursor } = first!;
  await deploy(store, async (entities) => {
    assertEquals(await keysIn(entities, { after: cursor }), ["1"]);
    const wrong: [object, string][] = [
      [{ index: "toString" }, "no such index; use byCustomer, byCents"],
      [{ before: ["ada", 5] }, 'the field "at" is a Date, but before has a number'],
      [{ index: "byCents", prefix: [false, "5"] }, 'the field "cents" is a number, but prefix has a string'],
      [{ prefix: [undefined] }, "prefix has undefined"],
      [{ prefix: [NaN] }, "prefix has NaN"],
      [{ prefix: "ada" }, "prefix must be an array"],
      [{ prefix: ["ada", null, "0"] }, "prefix has 3 values"],
      [{ prefix: ["ada"], before: [new Date(0)] }, "before must begin with the values of prefix"],
      [{ index: "byCents", after: cursor }, "a cursor of another index"],
      [{ after: "ada" }, "the cursor of a listed actor"],
      [{ after: cursor.slice(0, -1) }, "the cursor of a listed actor"],
      [{ after: `d${cursor.slice(1)}` }, "the cursor of a listed actor"],
      [{ limit: -1 }, "limit"],
      [{ where: {} }, "where"],
      [{ signal: AbortSignal.abort(new Error("Enough")) }, "Enough"],
    ];
    for (const [range, text] of wrong) await assertRejects(() => keysIn(entities, range), Error, text);
  });
});

Deno.test("an index query names existing actors with unindexable values, which still work and can be fixed or deleted", async () => {
  using log = recordLog();
  const store = await storeOf(3);
  await deploy(store, (entities) => Promise.all(["0", "1"].map((key) => set(entities, key, { at: [] }))), {});
  await deploy(store, async (entities) => {
    const { reason, message } = await assertRejects(() => keysIn(entities), StoreError, "/cart/0 must be repaired");
    assertEquals([reason, log.records.map(({ subject }) => subject)], ["unindexed", ["/cart/0", "/cart/1"]]);
    assertStringIncludes(message, 'the field "at"');
    await set(entities, "0", { cents: 5 });
    assertEquals(await keysIn(entities, { index: "byCents" }), ["1", "2", "0"]);
    await set(entities, "0", { at: null });
    await assertRejects(() => set(entities, "0", { at: [] }));
    await assertRejects(() => keysIn(entities), StoreError, "/cart/1");
    await ask(entities.at(Carts, "1")).drop();
    assertEquals(await keysIn(entities), ["0", "2"]);
  });
});

Deno.test("an index query names a held actor, and a corrected migration updates the index when the actor loads", async () => {
  using _log = recordLog();
  const store = await storeOf(1);
  const migrating = (state: NonNullable<Migration["state"]>) => ({ indexes: INDEXES, migrations: [{ state }] });
  await assertRejects(() => deploy(store, keysIn, migrating(() => JSON.parse(""))), StoreError, "/cart/0 is held");
  assertEquals(await deploy(store, keysIn, migrating((old) => ({ ...old, customer: "bob" }))), ["0"]);
  await deploy(store, async (entities) => {
    await ask(entities.at(Carts, "0")).read();
    assertEquals([await keysIn(entities), await keysIn(entities, { prefix: ["eve"] })], [["0"], ["0"]]);
  }, migrating((old) => ({ ...old, customer: "eve" })));
});

Deno.test("an index is rebuilt after writes by a release without index support", async () => {
  const store = await storeOf(2);
  await deploy(store, keysIn);
  const older = await Writer.of(engineOf(store));
  await older.write(turn("cart/0", { isDeleted: true }), turn("cart/new", { state: state('{"customer":"bob"}') }));
  assertEquals(await deploy(store, keysIn), ["1", "new"]);
});

Deno.test("an index is not rebuilt after a lost commit acknowledgement, a process without the kind, or adding another index", async () => {
  using _log = recordLog();
  const store = new FaultyStore(await storeOf(2));
  await deploy(store, async (entities) => {
    await keysIn(entities);
    store.fault = () => (store.fault = () => undefined, "lost after");
    await set(entities, "1", { at: null });
  }, { indexes: { byCustomer: INDEXES.byCustomer } });
  await using system = new ActorSystem();
  await (await Entities.open(system, { store })).close();
  store.failsRead = (method) => method === "load";
  await deploy(store, async (entities) => {
    assertEquals(await keysIn(entities, { timeout: 0 }), ["1", "0"]);
    await assertRejects(() => keysIn(entities, { index: "byCents", timeout: 0 }), StoreError);
    store.failsRead = () => false;
    assertEquals(await keysIn(entities, { index: "byCents" }), ["0", "1"]);
  });
});

Deno.test("an index build logs its progress, loads no actor, and does not block writes", async () => {
  using log = recordLog();
  await using system = new VirtualSystem();
  const { clock } = system;
  const slowly = () => new Promise<void>((resolve) => clock.schedule(10_000, resolve));
  const store = interceptedStore(await storeOf(1_100), {
    call: (call, method) => method === "keys" ? call().finally(slowly) : call(),
  });
  await using entities = await Entities.open(system, { store });
  hostCarts(entities);
  await set(entities, "999", { at: null });
  const waiting = entities.count(Carts, { index: "byCustomer", prefix: ["ada"] });
  const early = assertRejects(() => keysIn(entities, { timeout: 15_000 }), StoreError, "with 1000 actors so far");
  await Promise.all([early, clock.advance(25_000)]);
  assertEquals([await waiting, await keysIn(entities, { limit: 2 })], [1_100, ["999", "0"]]);
  assertEquals(log.records.map(({ code }) => code), ["index-building", "index-building"]);
  assert(!(await entities.inspect(Carts, "5").state()).isLoaded);
});

Deno.test("an index build keeps the entries of an actor that is recreated while the build reads it", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const pause = () => new Promise<void>((resolve) => clock.schedule(10, resolve));
  let slow = "keys";
  const store = interceptedStore(await storeOf(1), {
    call: (call, method) => method === slow ? pause().then(call).finally(pause) : call(),
  });
  await using entities = await Entities.open(system, { store });
  hostCarts(entities);
  await clock.advance(15);
  await ask(entities.at(Carts, "0")).drop();
  slow = "load";
  for (const customer of ["bob", "eve"]) {
    await clock.advance(10);
    await set(entities, "0", { customer });
  }
  await clock.advance(100);
  assertEquals(await keysIn(entities), ["0"]);
});

heavyTest("iterating list() terminates even if the loop moves each actor to the end of the index", async () => {
  await deploy(await storeOf(1_010), async (entities) => {
    let seen = 0;
    for await (const { key } of entities.list(Carts, { index: "byCustomer", limit: 1_500 })) {
      await set(entities, key, { at: new Date(5_000 + seen++) });
    }
    assertEquals(seen, 1_010);
  });
});

Deno.test("an index sees a date that changes in place, and a state that a rejection has stored", async () => {
  class Ticket extends DurableMethodActor<{ id: string; due: Date }> {
    delay(): void {
      this.state.due.setTime(this.state.due.getTime() + 1);
    }
    refuse(): void {
      this.delay();
      throw new Rejection(this.state.id);
    }
    async count(): Promise<number> {
      return await entities.count(Tickets, { index: "byDue" });
    }
  }
  const Tickets = entity<Ticket>("ticket");
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
  const make = () => new Ticket({ id: crypto.randomUUID(), due: new Date(0) });
  entities.host(Tickets, make, { indexes: { byDue: ["due"] } });
  const ticket = ask(entities.at(Tickets, "a"));
  assertEquals(await ticket.count(), 0);
  await assertRejects(() => ticket.refuse(), Rejection);
  for (const ms of [0, 1, 2]) {
    assertEquals(await entities.count(Tickets, { index: "byDue", prefix: [new Date(ms)] }), 1);
    await ticket.delay();
  }
});

Deno.test("a node that does not host a kind can query its index, unless a shard owner lacks the index", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 8 }));
  await nodes.start("a", (entities) => hostCarts(entities));
  const web = await nodes.start("web", () => {});
  await nodes.run(Promise.all(["x", "y", "z"].map((key) => set(web, key, { customer: key }))));
  assertEquals(await nodes.run(keysIn(web, { after: ["y"] })), ["y", "z"]);
  await assertRejects(() => nodes.run(keysIn(web, { index: "other" })), TypeError, "use byCustomer, byCents");
  await assertRejects(() => nodes.run(keysIn(web, { prefix: [1] })), TypeError, "is a string");
  const older = await nodes.start("b", (entities) => hostCarts(entities, {}));
  await nodes.clock.advance(10_000);
  await assertRejects(() => nodes.run(keysIn(web, { timeout: 100 })), StoreError, "hosts the kind without it");
  await nodes.run(older.close());
  assertEquals(await nodes.run(keysIn(web)), ["x", "y", "z"]);
});

Deno.test("a query does not merge the entries of nodes with different migrations", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 8 }));
  const older = await nodes.start("a", (entities) => hostCarts(entities));
  await nodes.run(Promise.all(["x", "y", "z"].map((key) => set(older, key, { customer: "ada" }))));
  const migrations: Migration[] = [{ state: (old) => ({ ...old, customer: "ADA" }) }];
  const newer = await nodes.start("b", (entities) => hostCarts(entities, { indexes: INDEXES, migrations }));
  await nodes.clock.advance(10_000);
  for (const entities of [older, newer]) {
    await assertRejects(() => nodes.run(keysIn(entities, { timeout: 100 })), StoreError, "or migrations");
  }
  await nodes.run(older.close());
  assertEquals(await nodes.run(keysIn(newer, { prefix: ["ADA"] })), ["x", "y", "z"]);
});
