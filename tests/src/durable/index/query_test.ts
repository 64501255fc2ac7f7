import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, type Migration, StoreError } from "../../../../src/durable/mod.ts";
import { shardOf } from "../../../../src/keyed/shard_of.ts";
import { SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { sharedStoreOf } from "../engines.ts";
import { FaultyStore } from "../faulty_store.ts";
import { FaultyLink } from "../../sharding/faulty_shared_store.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { type CartOptions, Carts, hostCarts, INDEXES, keysIn, set } from "./carts.ts";
import { deploy } from "./rules.ts";

const RENAME: Migration = { messages: { nudge: () => ({ type: "read" }) } };
const DOUBLE: Migration = { state: (old) => ({ ...old, cents: 2 * old["cents"] }) };

Deno.test("only the indexes that a migration may change are rebuilt", async () => {
  const all = Object.keys(INDEXES);
  const table: [Migration[], kept: string[]][] = [
    [[RENAME, { collections: {} }], all],
    [[{ ...DOUBLE, keepsIndexes: ["byCustomer"] }, RENAME], ["byCustomer"]],
    [[{ state: (old) => old, keepsIndexes: true }], all],
    [[DOUBLE, RENAME], []],
    [[{ ...RENAME, ...DOUBLE }], []],
    [[{ ...RENAME, events: {} }], []],
    [[{ ...RENAME, rebuild: true }], []],
    [[{ ...RENAME, keepsIndexes: false }], []],
    [[{}], []],
  ];
  for (const [added, kept] of table) {
    const store = new FaultyStore(new AuditedStore());
    const fill = (entities: Entities) => set(entities, "a", { cents: 1 }).then(() => keysIn(entities));
    await deploy(store, fill, { indexes: INDEXES, migrations: [DOUBLE] });
    store.failsRead = (method) => method === "load";
    const answering = (entities: Entities) =>
      Promise.all(all.map((index) => keysIn(entities, { index, timeout: 0 }).then(() => [index], () => [])));
    assertEquals((await deploy(store, answering, { indexes: INDEXES, migrations: [DOUBLE, ...added] })).flat(), kept);
    // The stamp has the new version, as a release that keeps no index expects.
    const migrations = [DOUBLE, ...added.map(() => ({}))];
    assertEquals((await deploy(store, answering, { indexes: INDEXES, migrations })).flat(), kept);
  }
});

Deno.test("an index that a migration keeps answers on every node during its deployment", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 8 }));
  const older = await nodes.start("a", (entities) => hostCarts(entities));
  await nodes.run(Promise.all(["x", "y", "z"].map((key) => set(older, key, { customer: "ada" }))));
  await nodes.run(keysIn(older));
  const migrations = [RENAME, { ...DOUBLE, keepsIndexes: ["byCustomer"] }];
  const newer = await nodes.start("b", (entities) => hostCarts(entities, { indexes: INDEXES, migrations }));
  const web = await nodes.start("web", () => {});
  await nodes.clock.advance(10_000);
  for (const entities of [older, newer, web]) {
    assertEquals(await nodes.run(keysIn(entities, { timeout: 0 })), ["x", "y", "z"]);
    await assertRejects(() => nodes.run(keysIn(entities, { index: "byCents", timeout: 0 })), StoreError, "migrations");
  }
});

Deno.test("a page of an index query is complete when all its entries are in one shard", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 8 }));
  const entities = await nodes.start("a", (entities) => hostCarts(entities));
  const crowded = Array.from({ length: 400 }, (_, n) => `${n}`).filter((key) => shardOf(key, 8) === 0).slice(0, 20);
  await nodes.run(Promise.all([...crowded, "x", "y", "z"].map((key, cents) => set(entities, key, { cents }))));
  assertEquals(await nodes.run(keysIn(entities, { index: "byCents", limit: 20 })), crowded);
});

Deno.test("a node that has unknowingly lost its shard does not answer index queries from stale entries", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const { clock } = nodes;
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const takeOver = async (options?: CartOptions) => {
    const store = new FaultyLink(sharedStoreOf(nodes.store!, clock), clock, new SeededRandom(1));
    const entities = await nodes.run(Entities.open(system, { store }));
    hostCarts(entities, options);
    await nodes.run(set(entities, "a", { cents: 1 }));
    return entities;
  };
  const replaced = await takeOver();
  assertEquals(await nodes.run(keysIn(replaced)), ["a"]);
  await takeOver({});
  await assertRejects(() => nodes.run(keysIn(replaced, { timeout: 0 })), StoreError, "a shard is moving");
});

Deno.test("a cursor of null means the first page, but a prefix of null is refused", () =>
  deploy(new AuditedStore(), async (entities) => {
    for (const key of ["a", "b"]) await set(entities, key, { customer: "ada" });
    assertEquals(await keysIn(entities, { prefix: ["ada"], after: null }), ["a", "b"]);
    assertEquals(await keysIn(entities, { before: null, reverse: true }), ["b", "a"]);
    await assertRejects(() => keysIn(entities, { prefix: null as never }), TypeError, "prefix must be an array");
  }));

Deno.test("a range of values leaves out null on every page, unless a bound names it", () =>
  deploy(new AuditedStore(), async (entities) => {
    await set(entities, "nobody", { cents: 1 });
    await set(entities, "undated", { customer: "ada" });
    await set(entities, "old", { customer: "ada", at: new Date(1) });
    const before = ["ada", new Date(2)];
    assertEquals(await keysIn(entities, { before }), ["old"]);
    assertEquals(await keysIn(entities, { prefix: ["ada"], before }), ["old"]);
    assertEquals(await keysIn(entities, { before: ["bob"] }), ["undated", "old"]);
    assertEquals(await keysIn(entities, { after: ["ada", null], before }), ["undated", "old"]);
    const pageBelow = async (range: object) => {
      const [first] = await Array.fromAsync(entities.list(Carts, { index: "byCustomer", reverse: true, ...range }));
      return await keysIn(entities, { reverse: true, before: first!.cursor });
    };
    assertEquals(await pageBelow({ before }), []);
    assertEquals(await pageBelow({}), ["undated", "nobody"]);
  }));
