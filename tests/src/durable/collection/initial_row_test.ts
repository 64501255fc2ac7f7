// With an initial row, every row has its fields and their types.

import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { ActorFailedError, ActorSystem, type Message, registerClass } from "../../../../mod.ts";
import {
  ActorHeldError,
  Collection,
  DurableActor,
  Entities,
  type Entity,
  type MemoryStore,
  type Migration,
} from "../../../../src/durable/mod.ts";
import { feedsOf } from "../../../../src/durable/feed/feed_subscriptions.ts";
import { checkHistories, given } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Box, Boxes, doing, type Inside, open } from "./boxes.ts";

/** A store with these rows under the keys 0, 1 and so on, written by code without an initial row. */
async function storeWith(...values: unknown[]): Promise<MemoryStore> {
  const store = new AuditedStore();
  await using box = await open(store);
  await box.run(({ rows }) => values.forEach((value, key) => rows.set(key, value)));
  return store;
}

class Size {
  readonly mm: number;
  constructor(mm: number) {
    this.mm = mm;
  }
}
registerClass("Size", Size, { encode: ({ mm }) => mm, decode: (mm) => new Size(mm) });

const all = ({ rows }: Inside) => rows.range({ limit: 10 }).map(([, value]) => value);

async function mismatchesOf(store: MemoryStore, initial: unknown, migrations: Migration[] = []): Promise<string[]> {
  return (await checkHistories(store, Boxes, () => new Box("rows", initial), { migrations })).map(({ error }) => error);
}

Deno.test("A stored row gets its own copy of each field that it lacks, and keeps it when the default changes", async () => {
  const store = await storeWith({ n: 1, box: {} }, { n: 2 }, { n: null, box: null, tags: ["old"], owner: "ada" });
  const initial = { n: 0, box: { open: true }, tags: [], owner: null };
  assertEquals(await mismatchesOf(store, initial), []);
  const expected = [
    { n: 1, box: { open: true }, tags: ["new"], owner: null },
    { n: 2, box: { open: true }, tags: [], owner: null },
    { n: null, box: null, tags: ["old"], owner: "ada" },
  ];
  {
    await using box = await open(store, { initial });
    await box.run(({ rows }) => rows.get(0).tags.push("new"));
    assertEquals(await box.run(all), expected);
    assertEquals([await box.run(({ rows }) => rows.get(9)), box.events], [undefined, []]);
  }
  await using box = await open(store, { initial: { ...initial, box: { open: false } } });
  assertEquals(await box.run(all), expected);
});

Deno.test("Filling in a row's defaults is not a write, so a live query may read the row", async () => {
  await using box = await open(await storeWith({}), { initial: { n: 1 } });
  assertEquals(await feedsOf(box.entities).query(Boxes, "a", doing(all)), [{ n: 1 }]);
});

Deno.test("An initial row may contain any storable type, and subclasses of Error and Uint8Array match it", async () => {
  const initial = { at: new Date(1), by: new Map([["ada", 1n]]), size: new Size(2), max: Infinity };
  await using box = await open(await storeWith({}, { max: 5 }), { initial });
  await box.run(({ rows }) => void rows.get(0).by.clear());
  assertEquals(await box.run(all), [{ ...initial, by: new Map() }, { ...initial, max: 5 }]);
  await using other = await open(new AuditedStore(), { initial: { error: new Error(), bytes: new Uint8Array() } });
  await other.run(({ rows }) => rows.set(0, { error: new RangeError(), bytes: Buffer.from("a") }));
});

Deno.test("A field may have the name of a member of Object.prototype", async () => {
  const initial = JSON.parse('{ "constructor": 1, "__proto__": { "toString": 2 } }');
  await using box = await open(await storeWith({}), { initial });
  assertEquals(await box.run(({ rows }) => JSON.stringify(rows.get(0))), JSON.stringify(initial));
});

const RETYPED: [stored: unknown, initial: unknown, text: string][] = [
  [{ n: "50" }, { n: 0 }, "Its field n is a string, but the initial row has a number there"],
  [
    { a: { list: {} } },
    { added: 0, a: { list: [] } },
    "Its field a.list is an object, but the initial row has an array",
  ],
  ["tea", { name: "" }, "It is a string, but the initial row is an object"],
  [{ at: "1970" }, { at: new Date(0) }, "Its field at is a string, but the initial row has a Date there"],
  [{ by: { ada: 1 } }, { by: new Map() }, "Its field by is an object, but the initial row has a Map there"],
  [{ cents: 5 }, { cents: 0n }, "Its field cents is a number, but the initial row has a bigint there"],
  [{ size: { mm: 5 } }, { size: new Size(0) }, "is an object, but the initial row has an object of the class Size"],
  [false, 0, "It is a boolean, but the initial row is a number"],
];

Deno.test("A row whose type differs from the initial row blocks the messages that read it until it is migrated", async () => {
  for (const [stored, initial, text] of RETYPED) {
    const store = await storeWith(stored, initial);
    assertStringIncludes((await mismatchesOf(store, initial))[0]!, text);
    {
      await using box = await open(store, { initial });
      const error = await assertRejects(() => box.run(({ rows }) => rows.get(0)), ActorHeldError, text);
      assertStringIncludes(error.message, 'the row 0 of "rows"');
      assertEquals(await box.run(({ rows }) => rows.get(1)), initial);
    }
    {
      await using box = await open(store);
      assertEquals(await box.run(all), [stored, initial], "Without an initial row, nothing is held");
    }
    const migrations: Migration[] = [{ collections: { rows: (old) => (structuredClone(old), initial) } }];
    assertEquals(await mismatchesOf(store, initial, migrations), []);
    await using box = await open(store, { initial, migrations });
    assertEquals(await box.run(all), [initial, initial]);
  }
});

Deno.test("Writing a row that does not match the initial row fails the turn, also under given()", async () => {
  const initial = { n: 0, owner: null };
  await using box = await open(await storeWith({ n: 1, owner: "ada" }), { initial });
  const cases: [string, (inside: Inside) => unknown][] = [
    ['the row 5 of "rows": its field n is a string', ({ rows }) => rows.set(5, { n: "1", owner: null })],
    ["it lacks the field owner of the initial row", ({ rows }) => rows.set(5, { n: 1 })],
    ["it is an array, but the initial row is an object", ({ rows }) => rows.set(5, [])],
    ['the row 0 of "rows": its field n is a string', ({ rows }) => rows.get(0).n += "0"],
    ["it lacks the field n", ({ rows }) => delete rows.get(0).n],
  ];
  for (const [text, act] of cases) {
    assertStringIncludes(`${(await assertRejects(() => box.run(act), ActorFailedError)).cause}`, text);
    const actor = new Box("rows", initial);
    const tested = given(actor);
    actor.rows.set(0, { n: 1, owner: "ada" });
    assertThrows(() => tested.when(doing(act)), TypeError, text);
  }
  assertEquals(await box.run(all), [{ n: 1, owner: "ada" }]);
  await box.run(({ rows }) => (rows.delete(0), rows.set(1, { n: null, owner: 7, note: "optional" })));
  assertEquals(await box.run(all), [{ n: null, owner: 7, note: "optional" }]);
});

Deno.test("A field of rows that seems renamed is reported once, and keeps its value for a later migration", async () => {
  const store = await storeWith({ euros: 5, seen: { ada: 1 } }, { euros: 7, seen: {} });
  const initial = { cents: 0, seen: {} };
  const text = "The initial row lacks its field euros, and cents begins with its default";
  assertStringIncludes((await mismatchesOf(store, initial))[0]!, text);
  assertEquals(await mismatchesOf(store, { ...initial, euros: 0 }), [], "The keys of a dictionary are not fields");
  {
    await using box = await open(store, { initial });
    assertEquals(await box.run((inside) => all(inside).map(({ cents }) => cents)), [0, 0]);
    await box.clock.settle();
    const reports = box.events.map((event) => event.kind === "unreadable" && `${event.what}: ${event.error}`);
    assertEquals(reports.length, 1);
    assertStringIncludes(`${reports}`, `the row 0 of "rows": Error: ${text}`);
  }
  const migrations: Migration[] = [{
    collections: { rows: ({ euros, ...rest }) => ({ ...rest, cents: euros * 100 }) },
  }];
  await using box = await open(store, { initial, migrations });
  assertEquals([await box.run((inside) => all(inside).map(({ cents }) => cents)), box.events], [[500, 700], []]);
});

Deno.test("An async handler gets rows with defaults filled in, and cannot catch a row's type mismatch", async () => {
  type Read = Message<unknown> & { type: "read"; key: number };
  class Reader extends DurableActor<Read, object> {
    readonly rows: Collection<number, { n: number; added: string }> = new Collection(this, "rows", { n: 0, added: "" });
    async read({ key }: Read): Promise<unknown> {
      return await this.rows.read(key).catch(() => "caught");
    }
  }
  const Readers = Boxes as unknown as Entity<Read>;
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store: await storeWith({ n: 1 }, { n: "1" }) });
  entities.host(Readers, () => new Reader({}));
  const reader = entities.at(Readers, "a");
  assertEquals(await reader.send({ type: "read", key: 0 }), { n: 1, added: "" });
  await assertRejects(() => reader.send({ type: "read", key: 1 }), ActorHeldError, "Its field n is a string");
});

Deno.test("host() refuses an initial row that cannot be stored", async () => {
  await using box = await open(new AuditedStore());
  const host = () => box.entities.host({ ...Boxes, name: "other" }, () => new Box("rows", { n: NaN }));
  assertThrows(host, TypeError, 'the initial row of "rows": n is NaN');
});

Deno.test("A row that was never read gets the defaults of each release in order", async () => {
  const store = await storeWith({ n: 1 }, { n: 1 });
  const migrations: Migration[] = [
    { collections: { rows: ({ seenBy, ...rest }) => ({ ...rest, isPublic: seenBy === "all" }) } },
  ];
  const third = { n: 0, isPublic: false, since: new Date(1) };
  const releases = [
    { initial: { n: 0, seenBy: "all" } },
    { initial: { n: 0, seenBy: "nobody", since: new Date(1) } },
    { initial: { ...third, size: 1 }, migrations },
  ];
  for (const release of releases) {
    await using box = await open(store, release);
    await box.run(({ rows }) => rows.get(0));
  }
  await using box = await open(store, { initial: { ...third, size: 2 }, migrations });
  const row = { n: 1, isPublic: true, since: new Date(1), size: 1 };
  assertEquals([await box.run(all), box.events], [[row, row], []]);
});

Deno.test("A field that has left the initial row is not added to the rows that were written without it", async () => {
  const store = await storeWith();
  await (await open(store, { initial: { n: 0, note: "" } }))[Symbol.asyncDispose]();
  {
    await using box = await open(store, { initial: { n: 0 } });
    await box.run(({ rows }) => rows.set(0, { n: 1 }));
  }
  await using box = await open(store, { initial: { n: 0 }, migrations: [{}] });
  assertEquals(await box.run(all), [{ n: 1 }]);
});

Deno.test("A rename without a migration is still found after an unrelated migration", async () => {
  const store = await storeWith({ euros: 5 });
  for (const initial of [{ euros: 0 }, { cents: 0 }]) await (await open(store, { initial }))[Symbol.asyncDispose]();
  const [mismatch] = await mismatchesOf(store, { cents: 0 }, [{ state: (old) => old }]);
  assertStringIncludes(mismatch!, "has dropped euros, and has added cents");
});
