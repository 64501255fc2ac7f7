// A field of the state whose type the code has changed holds its actor, unless a migration has passed over it.

// deno-lint-ignore-file no-explicit-any
import { assertEquals, assertStringIncludes } from "@std/assert";
import { ActorSystem } from "../../../../../mod.ts";
import { DurableActor, Entities, entity, type Migration } from "../../../../../src/durable/mod.ts";
import { checkHistories, ManualClock } from "../../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../../support/audited.ts";
import { engineOf } from "../../engines.ts";

const Things = entity<any>("thing" as never);

class Thing extends DurableActor<any, any> {
  put({ fields }: any): unknown {
    return { ...Object.assign(this.state, fields) };
  }
  add({ n }: any): unknown {
    this.persist({ type: "added", n } as never);
    return { ...this.state };
  }
}

/** A store, and the releases that use it one after the other. */
class World {
  readonly store = new AuditedStore();
  migrations: Migration[] = [];

  /** Deploys an initial state and sends the messages, by key. Returns the replies and what was reported. */
  async deploy(initial: object, messages: Record<string, object> = {}): Promise<{ replies: any[]; reports: string[] }> {
    const [replies, reports] = [[] as any[], [] as string[]];
    const onUnobservedFailure = ({ addr, error }: any) => void reports.push(`${addr.id} ${error.message}`);
    const clock = new ManualClock();
    await using system = new ActorSystem({ clock, onUnobservedFailure });
    await using entities = await Entities.open(system, { store: this.store });
    entities.host(Things, () => new Thing(initial) as any, { migrations: this.migrations });
    for (const [key, message] of Object.entries(messages)) {
      replies.push(await (entities.at(Things, key) as any).send(message).catch((error: Error) => error.name));
    }
    await clock.settle();
    return { replies, reports };
  }

  async misfits(initial: object): Promise<string[]> {
    const make = () => new Thing(initial) as any;
    return (await checkHistories(this.store, Things, make, { migrations: this.migrations })).map(({ key }) => key);
  }
}

const put = (fields: object = {}) => ({ type: "put", fields });
const test = (name: string, fn: (world: World) => Promise<void>) => Deno.test(name, () => fn(new World()));

const CHANGES: [before: unknown, after: unknown, text: string][] = [
  ["0", 0, "is a string, but the initial state now has a number there"],
  [false, 100, "is a boolean, but the initial state now has a number there"],
  [[], {}, "is an array, but the initial state now has an object there"],
  [{ street: "" }, "", "is an object, but the initial state now has a string there"],
];

Deno.test("A stored field whose type the code has changed is found before a deployment and holds its actor", async () => {
  for (const [before, after, text] of CHANGES) {
    const world = new World();
    await world.deploy({ n: 0, deep: { field: before } }, { a: put({ n: 1 }), b: put({ deep: { field: after } }) });
    const initial = { n: 0, deep: { field: after } };
    assertEquals(await world.misfits(initial), ["a"]);
    const { replies, reports } = await world.deploy(initial, { a: put(), b: put() });
    assertEquals(replies, ["ActorHeldError", { n: 0, deep: { field: after } }]);
    assertEquals(reports.length, 1);
    assertStringIncludes(reports[0]!, `The stored field deep.field ${text}`);
  }
});

test("Every field with a changed type is reported until a migration converts it", async (world) => {
  await world.deploy({ x: "0", y: "0" }, { a: put({ x: "50" }) });
  assertEquals((await world.deploy({ x: 0, y: 0 }, { a: put() })).replies, ["ActorHeldError"]);
  world.migrations = [{ state: ({ x, y }) => ({ x: Number(x), y }) }];
  assertEquals((await world.deploy({ x: 0, y: 0 })).reports, []);
  assertEquals(await world.misfits({ x: 0, y: 0 }), ["a"]);
  world.migrations.push({ state: ({ x, y }) => ({ x, y: Number(y) }) });
  assertEquals(await world.deploy({ x: 0, y: 0 }, { a: put() }), { replies: [{ x: 50, y: 0 }], reports: [] });
});

test("A union-typed field holds its actor only if its default has changed type without a migration", async (world) => {
  await world.deploy({ limit: false, owner: null, n: 0 }, { a: put({ limit: 5, owner: "ada" }), b: put({ n: 1 }) });
  assertEquals((await world.deploy({ limit: false, owner: null, n: 0, added: 0 }, { a: put() })).reports, []);
  const initial = { limit: 100, owner: "", n: null };
  await world.deploy(initial, { a: put(), c: put({ limit: false }) });
  assertEquals(await world.misfits(initial), ["b"]);
  world.migrations = [{}];
  const { replies } = await world.deploy(initial, { b: put({ n: 2 }) });
  assertEquals(replies, [{ limit: false, owner: null, n: 2, added: 0 }]);
  await world.deploy(initial, { c: put({ n: 1 }) });
  assertEquals(await world.misfits(initial), []);
  assertEquals((await world.deploy(initial, { a: put(), b: put(), c: put() })).reports, []);
});

test("checkHistories() finds a field whose type changes a second time or is rolled back", async (world) => {
  await world.deploy({ x: null }, { a: put({ x: null }) });
  await world.deploy({ x: "" }, { b: put({ x: "text" }) });
  assertEquals(await world.misfits({ x: 0 }), ["b"]);
  await world.deploy({ x: 0 }, { c: put({ x: 1 }) });
  assertEquals(await world.misfits({ x: true }), ["b", "c"]);
  assertEquals(await world.misfits({ x: "" }), ["c"]);
});

test("checkHistories() checks the types of defaults from releases during which the actor was never loaded", async (world) => {
  await world.deploy({ n: 0 }, { a: put({ n: 1 }) });
  await world.deploy({ n: 0, x: "0" });
  assertEquals(await world.misfits({ n: 0, x: 0 }), [], "Without a migration it gets today's default");
  world.migrations = [{ state: (state) => state }];
  assertEquals(await world.misfits({ n: 0, x: 0 }), ["a"]);
});

test("The field types of an event-sourced state are checked after its events are replayed", async (world) => {
  class Sum {
    total: any;
    constructor(total: unknown) {
      this.total = total;
    }
    added({ n }: any): void {
      this.total = n === 0 ? 0 : this.total + n;
    }
  }
  await world.deploy(new Sum(""), { a: { type: "add", n: 5 }, b: { type: "add", n: 0 } });
  assertEquals(await world.misfits(new Sum(0)), ["a"]);
  assertEquals((await world.deploy(new Sum(0), { a: { type: "add", n: 1 } })).reports.length, 1);
});

test("A stored release record whose id omits field types is reused until a type changes", async (world) => {
  const engine = engineOf(world.store);
  await engine.addRelease("thing", { id: "earlier", version: 0, text: '{"defaults":{"x":"0"},"drawn":[]}' });
  await world.deploy({ x: "1" }, { a: put({ x: "50" }) });
  assertEquals((await engine.releases("thing")).map(({ id }) => id), ["earlier"]);
  assertEquals((await world.deploy({ x: 0 }, { a: put() })).reports.length, 1);
  assertEquals((await engine.releases("thing")).length, 2);
});

test("A migration that makes a plain object of a Map is found and reported", async (world) => {
  await world.deploy({ stock: new Map() }, { a: put({ stock: new Map([["tea", 1]]) }) });
  world.migrations = [{ state: (state: any) => ({ stock: { ...state.stock, cup: 0 } }) }];
  assertEquals(await world.misfits({ stock: new Map() }), ["a"]);
  const { reports } = await world.deploy({ stock: new Map() }, { a: put() });
  assertStringIncludes(reports.join(), "stock is an object, but the initial state now has a Map there");
});
