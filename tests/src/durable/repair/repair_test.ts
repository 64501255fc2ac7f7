// An operator reads durable actors, and retries or drops what fails to reach them.

import { assert, assertEquals, assertMatch, assertObjectMatch, assertRejects } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import {
  ActorHeldError,
  Collection,
  DurableActor,
  Entities,
  entity,
  MemoryStore,
  SqliteStore,
  type Store,
} from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { checkHistories, ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { Cart, Carts, repairStory } from "./repairs.ts";

needs("read", "write");

async function live(store: Store, act: (entities: Entities, clock: ManualClock) => Promise<void>, now = 0) {
  const clock = new ManualClock(now);
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  await act(entities, clock);
}

/** So little time passes that only a retry by hand ends a pause between two attempts. */
const alone = (store: Store) =>
  live(store, (entities, clock) => repairStory(store, [entities], () => clock.advance(0.1)));

Deno.test("an operator finds and repairs failing deliveries in a MemoryStore", () => alone(new AuditedStore()));

Deno.test("an operator finds and repairs failing deliveries in SQLite", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await alone(store);
  }));

Deno.test("an operator finds and repairs failing deliveries from a node that hosts nothing", async () => {
  const sim = new Simulation({ seed: 1 });
  const store = new AuditedStore({ shards: 8 });
  const nodes: Entities[] = [];
  let pause!: () => Promise<void>;
  for (const host of ["a", "b", "c"]) {
    const entities = await sim.start(host, async (process) => {
      const system = new ActorSystem({ ...process, onUnobservedFailure: () => {} });
      pause = () => new Promise((resolve) => void system.clock.schedule(10, resolve));
      const node = new ClusterNode(process.host, process.addr, process);
      await node.join(["a:7000"], { firstAfter: 2_000 });
      return await Entities.open(system, { store: process.reach(store), node });
    });
    nodes.push(entities);
  }
  await sim.run(repairStory(store, nodes, pause));
  await sim.run(
    assertRejects(
      () => nodes[2]!.inspect(entity<{ type: "fill" }>("typo"), "a").state(),
      Error,
      'No node hosts "typo"',
    ),
  );
});

Deno.test("a held actor shows its stored state and events, reading writes nothing, and its timer can be dropped", async () => {
  const memory = new AuditedStore();
  await live(memory, async (entities) => {
    entities.host(Carts, () => new Cart());
    await entities.at(Carts, "ada").send({ type: "add", item: "egg" });
    await entities.at(Carts, "ada").send({ type: "plan", item: "tea", ms: 1_000 });
  });
  let commits = 0;
  const store = interceptedStore(memory, { commit: (commit) => (commits++, commit()) });
  await live(store, async (entities, clock) => {
    entities.host(Carts, () => new Cart(), { migrations: [{ events: { added: () => JSON.parse("") } }] });
    const cart = entities.inspect(Carts, "ada");
    const state = await cart.state();
    assertObjectMatch(state, { kind: "held", value: { items: [] }, seq: 1, isLoaded: false });
    assertMatch(state.error!, /Cannot read event 1 \("added"\)/);
    assertEquals((await Array.fromAsync(cart.events())).map(({ event }) => event), [{ type: "added", item: "egg" }]);
    assertEquals([(await entities.inspect(Carts, "bob").state()).kind, commits], ["none", 0]);

    await clock.advance(1_000);
    await assertRejects(() => entities.at(Carts, "ada").send({ type: "add", item: "jam" }), ActorHeldError);
    const [held, timer] = entities.troubles();
    assertEquals([held!.source, timer!.source, await cart.drop(timer!.id!)], ["state", "timer", true]);
    await clock.advance(60_000);
    assertEquals([[...entities.troubles()].length, await Array.fromAsync(cart.pending())], [1, []]);
  });
});

Deno.test("inspect().state() reads a large state in pages", () =>
  live(new MemoryStore({ forgets: false }), async (entities) => {
    entities.host(Carts, () => new Cart());
    const items = Array.from({ length: 1_100 }, (_, n) => n === 0 ? "😀".repeat(5_000) : `item ${n}`);
    await Promise.all(items.map((item) => entities.at(Carts, "ada").send({ type: "add", item })));
    const cart = entities.inspect(Carts, "ada");
    assertEquals([(await cart.state()).value, (await Array.fromAsync(cart.events())).length], [{ items }, 1_100]);
    const { value, omitted: [text, list] } = await cart.state({ maxLength: 2_001 });
    const first = (value as { items: string[] }).items;
    assert(JSON.stringify(value).length < 2_100 && first.length > 50 && first[0]!.isWellFormed());
    assertEquals([text!.path, list], [["items", "0"], { path: ["items"], from: first.length, total: 1_100 }]);
    assertEquals(first[0]! + (await cart.state(text)).value, items[0]);
    assertEquals((await cart.state(list)).value, items.slice(first.length));
  }));

Deno.test("the rows of a collection are read in pages, and checked against new code", async () => {
  const Shelves = entity<{ type: "fill" }>("shelf");
  class Shelf extends DurableActor<{ type: "fill" }, object> {
    readonly books: Collection<[string, number], number>;
    constructor(name = "books") {
      super({});
      this.books = new Collection(this, name);
    }
    fill(): void {
      for (let n = 0; n < 1_200; n++) this.books.set(["a", n], n);
    }
  }
  const store = new MemoryStore({ forgets: false });
  await live(store, async (entities) => {
    entities.host(Shelves, () => new Shelf());
    await entities.at(Shelves, "top").send({ type: "fill" });
    const shelf = entities.inspect(Shelves, "top");
    assertEquals((await shelf.state()).collections, [{ name: "books", size: 1_200 }]);
    assertEquals((await Array.fromAsync(shelf.rows("books"))).length, 1_200);
    await assertRejects(() => Array.fromAsync(shelf.rows("boks")), TypeError, "use books");
    assertEquals(await Array.fromAsync(shelf.rows("books", { after: ["a", 9], limit: 1 })), [{
      key: ["a", 10],
      value: 10,
    }]);
  });
  class Unstartable extends Shelf {
    started() {
      throw new Error("No index");
    }
  }
  assertMatch((await checkHistories(store, Shelves, () => new Unstartable()))[0]!.error, /started\(\) .* No index/);
  const migrations = [{ collections: { books: (n: number) => n === 1_100 ? JSON.parse("") : n } }];
  const [unreadable] = await checkHistories(store, Shelves, () => new Shelf(), { migrations });
  assertMatch(unreadable!.error, /^Cannot read the row \["a",1100\] of "books"/);
  assertMatch(
    (await checkHistories(store, Shelves, () => new Shelf("tomes")))[0]!.error,
    /collection "books": The code has dropped it/,
  );
});

Deno.test("a tell that an operator drops stays dropped after a kill, and later tells arrive", async () => {
  await killEverywhere({
    run: async (entities) => {
      entities.host(Carts, () => new Cart(new Set(["gin"])));
      const cart = entities.inspect(Carts, "ada");
      for (const item of ["gin", "tea"]) {
        await entities.at(Carts, "bob", { idempotencyKey: item }).send({ type: "give", item, to: "ada" });
      }
      for await (const { id, message } of cart.pending()) {
        if ("item" in message && message.item === "gin") await cart.drop(id);
      }
      while ((await Array.fromAsync(cart.pending())).length > 0);
      assertEquals([(await cart.state()).value, [...entities.troubles()]], [{ items: ["tea"] }, []]);
    },
    after: () => {},
  });
});

Deno.test("checkHistories() reports a field whose type has changed, but not a union or null", async () => {
  class Tab extends DurableActor<{ type: "fill" }, object> {
    fill() {
      Object.assign(this.state, { total: 5, items: ["a"], to: { zip: 1 }, limit: "none", note: "Hi", gone: null });
    }
  }
  const [Tabs, store] = [entity<{ type: "fill" }>("tab"), new AuditedStore()];
  const initial = { total: 0, items: [], to: { zip: 0 }, limit: 0, note: null, gone: "" };
  await live(store, async (entities) => {
    entities.host(Tabs, () => new Tab(initial));
    await entities.at(Tabs, "a").send({ type: "fill" });
  });
  const check = async (changes: object, options = {}) =>
    (await checkHistories(store, Tabs, () => new Tab({ ...initial, ...changes }), options)).map(({ error }) => error)
      .join();
  for (const fits of [{}, { note: "", gone: 0, total: null }, { limit: false }]) assertEquals(await check(fits), "");
  assertMatch(await check({ total: { cents: 0 } }), /field total is a number, but .* has an object/);
  assertMatch(await check({ items: {} }), /field items is an array, but .* has an object/);
  assertMatch(await check({ to: { zip: "" } }), /field to.zip is a number, but .* has a string/);
  const migrations = [{ state: (state: { total: number }) => ({ ...state, total: { cents: state.total } }) }];
  assertEquals(await check({ total: { cents: 0 } }, { migrations }), "");
});
