import { assertEquals, assertStringIncludes } from "@std/assert";
import { ask, Rejection } from "../../../../mod.ts";
import { Entities, MemoryStore, type Store } from "../../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { FaultyStore } from "../faulty_store.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { ReplicatedStore } from "../../sharding/replicated_store.ts";
import { check, report, Spy, Tables } from "./tables.ts";

interface Process {
  readonly entities: Entities;
  readonly clock: ManualClock;
  readonly spy: Spy;
  /** Reports these users, and lets the time pass. */
  have(users: string[], ms?: number): Promise<void>;
  keys(): Promise<string[]>;
}

async function run(store: Store | ((clock: ManualClock) => Store), body: (_: Process) => Promise<void>): Promise<void> {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  const [clock, spy] = [system.clock, new Spy()];
  const entities = await Entities.open(system, { store: typeof store === "function" ? store(clock) : store });
  spy.host(entities);
  const have = async (users: string[], ms = 5_000) =>
    void await Promise.all([report(entities, users), clock.advance(ms)]);
  await body({ entities, clock, spy, have, keys: () => Array.fromAsync(entities.keys(Tables)) });
  await Promise.all([entities.close(), clock.advance(5_000)]);
}

Deno.test("a restart renews the presence timeout of tabs, and an empty room leaves no presence record", async () => {
  const store = new AuditedStore();
  await run(store, ({ have }) => have(["ada", "bob"], 14_000));
  await run(store, async ({ clock, spy }) => {
    await clock.advance(14_000);
    assertEquals(spy.lists, []);
    await clock.advance(1_100);
    assertEquals(spy.lists, [""]);
  });
  await run(store, async ({ have, spy }) => {
    await have([], 60_000);
    assertEquals(spy.lists, []);
  });
});

Deno.test("presence is restored for more than a page of rooms, even if the first read fails", async () => {
  const store = new FaultyStore(new MemoryStore({ forgets: false }));
  await run(store, async ({ entities, clock }) => {
    for (let key = 0; key < 1_001; key++) await report(entities, ["ada"], { key: `${key}` });
    await clock.advance(200);
  });
  store.failsRead = (method) => method === "rowsIn";
  await run(store, async ({ clock, spy }) => {
    await clock.advance(3_000);
    store.failsRead = () => false;
    await clock.advance(17_000);
    assertEquals(spy.lists, Array(1_001).fill(""));
  });
});

Deno.test("presence costs one read for a kind without tabs, and no write for an unchanged room", async () => {
  const store = new FaultyStore(new AuditedStore());
  let [reads, writes] = [0, 0];
  store.failsRead = (method) => (reads += Number(method === "rowsIn"), false);
  await run(store, async ({ have, spy }) => {
    await have(["ada"]);
    store.fault = () => void writes++;
    for (let repeat = 0; repeat < 10; repeat++) await have(["ada"]);
    assertEquals([reads, writes, spy.lists], [1, 0, ["ada"]]);
  });
});

Deno.test("a deleted room stays deleted through arrivals, departures and a restart", async () => {
  const store = new AuditedStore();
  await run(store, async ({ entities, have, spy }) => {
    await have(["ada"]);
    await ask(entities.at(Tables, "t")).close();
    await have(["ada", "bob"]);
    assertEquals(spy.lists, ["ada"]);
  });
  await run(store, async ({ have, spy, keys }) => {
    for (const users of [["bob"], []]) await have(users);
    assertEquals([spy.lists, await keys()], [[], []]);
  });
});

Deno.test("no presence notification is sent to an actor whose deletion is still being committed", async () => {
  const slow = (clock: ManualClock) =>
    Object.assign(new FaultyStore(new AuditedStore(), clock, new SeededRandom(1)), { pauseMs: 300 });
  await run(slow, async ({ entities, clock, have, spy, keys }) => {
    const table = ask(entities.at(Tables, "t"));
    await Promise.all([table.open(), clock.advance(2_000)]);
    // The first notice stores nothing, so the room is only seen to exist.
    spy.act = (values) => {
      if (values.length === 1) throw new Rejection("Not now");
    };
    await have(["ada"]);
    await have(["ada", "bob"], 100); // its notice waits for its record
    await Promise.all([table.close(), clock.advance(5_000)]);
    assertEquals([spy.lists, await keys()], [["ada"], []]);
  });
});

Deno.test("a recreated room actor gets the presence list again", () =>
  run(new AuditedStore(), async ({ entities, clock, have, spy }) => {
    const table = ask(entities.at(Tables, "t"));
    await have(["ada"]);
    for (const step of [table.close, table.open]) await Promise.all([step(), clock.advance(500)]);
    assertEquals(spy.lists, ["ada", "ada"]);
  }));

Deno.test("a room that deletes itself when it is empty begins anew with its next visitor, however soon", () =>
  run(new AuditedStore(), async ({ entities, have, spy, keys }) => {
    spy.act = (values, ctx) => {
      if (values.length === 0) ctx.delete();
      if (spy.lists.length === 2) report(entities, ["bob"]);
    };
    for (const users of [["ada"], [], []]) await have(users);
    assertEquals([spy.lists, await keys()], [["ada", "", "bob", ""], []]);
  }));

Deno.test("a failed presence notification is logged and retried, including the final one", async () => {
  using log = recordLog();
  await run(new AuditedStore(), async ({ have, spy }) => {
    spy.act = () => spy.lists.length % 2 === 1 && JSON.parse("");
    await have(["ada"]);
    await have([], 60_000);
    assertEquals(spy.lists, ["ada", "ada", "", ""]);
  });
  assertEquals(log.records[0]!.code, "presence-failed");
});

Deno.test("a new shard owner does not confirm a presence report that the previous owner received", async () => {
  const store = new AuditedStore();
  let earlier: unknown;
  await run(store, async ({ entities }) => void (earlier = await report(entities, ["ada"])));
  await run(store, async ({ entities, clock }) => {
    const later = await report(entities, ["bob"]);
    await clock.advance(500);
    assertEquals([await check(entities, earlier), await check(entities, later)], [false, true]);
  });
});

Deno.test("a call that waits for a failing presence notification skips the retry delay", async () => {
  using _log = recordLog();
  await run(new AuditedStore(), async ({ entities, have, spy }) => {
    spy.act = () => {
      spy.act = () => {};
      report(entities, ["ada", "bob"]).then((room) => check(entities, room));
      JSON.parse("");
    };
    await have(["ada"], 200);
    assertEquals(spy.lists, ["ada", "ada,bob"]);
  });
});

Deno.test("a missing presence handler is logged until the room is empty", async () => {
  using log = recordLog();
  const store = new AuditedStore();
  await run(store, async ({ entities, clock }) => {
    await Promise.all([report(entities, ["ada"], { handler: "gone" }), clock.advance(30_000)]);
  });
  assertStringIncludes(log.records.splice(0)[0]!.message, 'type "gone": /table/t has no handler');
  await run(store, ({ clock }) => clock.advance(30_000));
  assertEquals(log.records, []);
});

Deno.test("a node that has unknowingly lost its shard does not forward its stale presence list", async () => {
  const clock = new ManualClock(1_000);
  const database = new ReplicatedStore(clock, 1);
  await using nodes = new Nodes(database.store, clock);
  const spy = new Spy();
  const first = await nodes.start("a", spy.host);
  await nodes.run(report(first, ["ada"]));
  await nodes.clock.advance(1_000);
  await nodes.run(report(first, []));
  spy.act = () => (spy.act = () => {}, database.failOver());
  await nodes.clock.advance(10_000);
  assertEquals(spy.lists, ["ada", ""]); // by the turn that was not stored
});

Deno.test("presence tracking stops on system shutdown, even if the entities are not closed", async () => {
  using log = recordLog();
  const system = new VirtualSystem();
  const entities = await Entities.open(system, { store: new AuditedStore() });
  new Spy().host(entities);
  await Promise.all([report(entities, ["ada"]), system.clock.advance(1_000)]);
  await system.shutdown();
  await system.clock.advance(60_000);
  assertEquals(log.records, []);
});
