import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ActorFailedError, ActorSystem, AskTimeoutError, Rejection } from "../../../../mod.ts";
import {
  ActorHeldError,
  Collection,
  Entities,
  MemoryStore,
  type Migration,
  NotStoredError,
} from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { given, ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { engineOf } from "../engines.ts";
import { type Fault, FaultyStore } from "../faulty_store.ts";
import { Box, Boxes, doing, fill, type Inside, open } from "./boxes.ts";
import { compareKeys } from "./model.ts";
import { heavyTest } from "../../../support/long.ts";

/** A store that keeps caches, as a database does. */
const lasting = () => new MemoryStore({ forgets: false });
const all = ({ rows }: Inside) => rows.range({ limit: 10_000 });

async function failureOf(reply: Promise<unknown>): Promise<string> {
  return `${(await assertRejects(() => reply, ActorFailedError)).cause}`;
}

/** A store whose reads of rows and whose commits wait, or fail, as a test says. */
function controlled() {
  const control = { reads: 0, beforeRead: (): unknown => undefined, beforeCommit: (): unknown => undefined };
  const inner = new FaultyStore(lasting());
  const store = interceptedStore(inner, {
    commit: async (commit) => (await control.beforeCommit(), commit()),
    call: async (call, method) => {
      if (method.startsWith("rows")) control.reads++, await control.beforeRead();
      return call();
    },
  });
  return { store, inner, control };
}

// ------------------------------------------------------------------------------------------------------ keys, values

Deno.test("Any string, finite number or array of those is a key, and comes back in the documented order", async () => {
  const keys = ["", "\0", "\ud83d", "😀", "\uffff", "__proto__", "1", 1, -1, 0, 1e300, [], ["a", 1], ["a"], [2, ""]];
  await using box = await open(new AuditedStore());
  await box.run(({ rows }) => [...keys, -0].forEach((key) => rows.set(key, key)));
  assertEquals(await box.run(all), keys.toSorted(compareKeys).map((key) => [key, key]));
  assertEquals(await box.run(({ rows }) => [rows.size, rows.get(-0), rows.get("__proto__")]), [15, 0, "__proto__"]);
});

Deno.test("A bad key, value or limit fails its turn with an error that names it, and nothing is stored", async () => {
  await using box = await open(new AuditedStore());
  await box.run(fill(2));
  const large = "x".repeat(1_048_574);
  const cases: [string, (inside: Inside) => unknown][] = [
    ["Cannot use NaN in a key", ({ rows }) => rows.set(NaN, 1)],
    ["Cannot use undefined in a key", ({ rows }) => rows.get(undefined!)],
    ["Cannot use a Date in a key", ({ rows }) => rows.set([new Date() as never], 1)],
    ["Cannot use an object in a key", ({ rows }) => rows.delete([[1] as never])],
    ["takes 513 characters in the store, and the limit is 512", ({ rows }) => rows.set("k".repeat(511), 1)],
    ['Cannot store undefined in "rows"', ({ rows }) => rows.set(1, undefined)],
    ['Cannot store the row ["a",1] of "rows": at is', ({ rows }) => rows.set(["a", 1], { at: new Date(NaN) })],
    ['Cannot store the row 1 of "rows": n is NaN', ({ rows }) => void (rows.get(1).n += undefined!)],
    ['the row 1 of "rows", which has 1048577 characters', ({ rows }) => rows.set(1, `${large}x`)],
    ["the limit must be a whole number from 0 to 10000, but is undefined", ({ rows }) => rows.range({} as never)],
    ['has no option "start"', ({ rows }) => rows.range({ limit: 1, start: 1 } as never)],
    ["but is 10001", ({ rows }) => rows.range({ limit: 10_001 })],
    ["the number of keys must be", ({ rows }) => rows.getMany(Array(10_001).fill(1))],
    ["one turn may write 100000 rows", fill(100_001, () => 0)],
    ["and 33554432 characters", fill(32, () => large)],
    ["Cannot store the reply", ({ rows }) => rows],
    ["Cannot store the state", ({ rows, state }) => void state.list.push(rows)],
  ];
  for (const [text, act] of cases) {
    assertStringIncludes(await failureOf(box.run((inside) => (inside.rows.delete(0), act(inside)))), text);
  }
  assertEquals(await box.run(all), [[0, { n: 0 }], [1, { n: 1 }]]);
  await box.run(({ rows }) => rows.set("k".repeat(510), large));
});

Deno.test("A turn that reads too much fails, whether the rows are in memory or not", async () => {
  await using box = await open(lasting());
  const large = "x".repeat(1_000_000);
  await box.run(fill(30, () => large));
  await box.run(({ rows }) => [30, 31, 32, 33].forEach((key) => rows.set(key, large)));
  assertEquals(await box.run(({ rows }) => rows.range({ limit: 33 }).length), 33);
  assertStringIncludes(await failureOf(box.run((inside) => all(inside).length)), 'Cannot read more of "rows"');
});

Deno.test("A collection is declared once, under a plain name, and used only in handlers", async () => {
  const box = new Box();
  assertThrows(() => box.rows.get(1), TypeError, "only while a handler runs");
  assertThrows(() => new Collection(box, "rows" as never), TypeError, '"rows" twice');
  assertThrows(() => new Box("a/b"), TypeError, 'Cannot name a collection "a/b"');
  assertThrows(() => new Collection("rows" as never, undefined!), TypeError, "needs its actor and a name");
  await using opened = await open(lasting());
  let kept: Inside["rows"];
  await opened.run(({ rows }) => void (kept = rows));
  assertThrows(() => kept.set(1, 1), TypeError, "only while a handler runs");
});

// ------------------------------------------------------------------------------------------------------------ reruns

Deno.test("A handler that reruns to load rows gets the same message and time, and only its last run takes effect", async () => {
  const { store, control } = controlled();
  await using first = await open(store);
  await first.run(fill(100));
  await using box = await open(store);
  control.beforeRead = () => box.clock.advance(100);
  const seen: unknown[] = [];
  const message = doing(({ rows, ctx, data, persist, state }) => {
    seen.push([ctx.now, data.pop()]);
    persist({ type: "counted" });
    ctx.tell(Boxes, "b", doing(({ state }) => void state.n++));
    return [rows.get(50).n + rows.get(10).n, state.n];
  }, [1, 2]);
  assertEquals(await box.entities.at(Boxes, "a").send(message), [60, 1]);
  assertEquals(seen, [[1_000, 2], [1_000, 2], [1_000, 2]]);
  await box.clock.advance(100);
  assertEquals(await box.run(({ state }) => state.n, "b"), 1);
});

Deno.test("A handler that catches a row cache miss, even in a retry loop, still gets the row", async () => {
  await using box = await open(new AuditedStore());
  await box.run(fill(3));
  const reply = await box.run(({ rows, state }) => {
    for (;;) {
      try {
        return [rows.get(1), state.n];
      } catch {
        state.n++;
        rows.clear();
        break;
      }
    }
    throw new Rejection("No such row");
  });
  assertEquals(reply, [{ n: 1 }, 0]);
  const retried = await box.run(({ rows }) => {
    for (;;) {
      try {
        return rows.get(2);
      } catch { /* again */ }
    }
  });
  assertEquals(retried, { n: 2 });
});

Deno.test("A row cache miss in an async callback of a handler does not crash the process", async () => {
  await using box = await open(new AuditedStore());
  await box.run(fill(2));
  // deno-lint-ignore require-await -- This is the careless code under test.
  await box.run(({ rows }) => [0, 1].forEach(async (key) => void rows.get(key).n++));
  await new Promise((resolve) => setTimeout(resolve));
  assertEquals(await box.run(all), [[0, { n: 1 }], [1, { n: 2 }]]);
});

Deno.test("A row may share objects with the state, but not with a constant that was mutated", async () => {
  await using box = await open(new AuditedStore());
  await box.run(fill(2));
  const EMPTY = { items: [] as string[] };
  const failure = await failureOf(box.run(({ rows }) => {
    const cart = { ...EMPTY };
    cart.items.push("tea");
    rows.set("ada", cart);
    rows.get(1);
  }));
  assertStringIncludes(failure, 'the row "ada" of "rows": it has an object that lives outside the actor');
  const TAGS = ["new"];
  for (const n of [1, 2]) {
    await box.run(({ rows, state }) => (state.list.push(n), rows.set(n, { list: state.list, tags: TAGS })));
  }
});

Deno.test("A handler that reads different row keys on each rerun fails quickly with an explanation", async () => {
  const { store, control } = controlled();
  await using first = await open(store);
  await first.run(fill(1_000));
  await using box = await open(store);
  control.reads = 0;
  let drawn = 0;
  const failure = await failureOf(box.run(({ rows }) => rows.get(drawn += 2)));
  assertStringIncludes(failure, 'each run of its handler needs other keys of "rows"');
  assertEquals(control.reads, 20);
});

Deno.test("A handler that loads rows one by one is reported once, and sequential reads are prefetched", async () => {
  const { store, control } = controlled();
  await using first = await open(store);
  await first.run(fill(5_000));
  for (const keyAt of [(n: number) => n, (n: number) => 4_999 - n]) {
    await using box = await open(store, { cacheSize: 0 });
    const sum = ({ rows }: Inside) =>
      Array.from({ length: 5_000 }, (_, n) => rows.get(keyAt(n)).n).reduce((a, b) => a + b);
    control.reads = 0;
    assertEquals([await box.run(sum), await box.run(sum)], [12_497_500, 12_497_500]);
    assert(control.reads < 60, `${control.reads} reads`);
    assertEquals(box.events.map((event) => event.kind === "slow" && event.cause), ["many-loads"]);
    assertStringIncludes(JSON.stringify(box.events), "getMany()");
  }
});

heavyTest("A turn that needs more than 1,000 row loads fails", async () => {
  await using box = await open(new AuditedStore());
  await box.run(fill(1_001, () => 0));
  const failure = await failureOf(box.run(({ rows }) => {
    for (let n = 0; n <= 1_000; n++) rows.get(n);
  }));
  assertStringIncludes(failure, 'has run 1001 times, and still needs rows of "rows"');
});

for (const fault of ["full", "lost before", "lost after"] as const) {
  Deno.test(`A turn that is loading rows sees an earlier turn's changes only if they were committed (${fault})`, async () => {
    const { store, inner, control } = controlled();
    await using first = await open(store);
    await first.run(fill(10));
    await using box = await open(store);
    const isLoading = Promise.withResolvers<void>();
    control.beforeCommit = () => isLoading.promise;
    control.beforeRead = () => (isLoading.resolve(), box.clock.settle());
    const faults: Fault[] = [fault];
    inner.fault = () => faults.pop();
    const earlier = box.run(({ rows, state }) => void rows.set("x", ++state.n)).catch((error) => error.constructor);
    const later = box.run(({ rows, state }) => [rows.get(5), rows.get("x") ?? null, ++state.n]);
    await box.clock.advance(1_000);
    const expected = fault === "full" ? [NotStoredError, [{ n: 5 }, null, 1]] : [undefined, [{ n: 5 }, 1, 2]];
    assertEquals([await earlier, await later], expected);
  });
}

Deno.test("While the store does not answer a read of rows, its sender times out and other actors go on", async () => {
  const { store, control } = controlled();
  await using first = await open(store);
  await first.run(fill(2));
  await using box = await open(store);
  const answer = Promise.withResolvers<void>();
  control.reads = 0;
  control.beforeRead = () => control.reads === 1 && answer.promise;
  const move = doing(({ rows }) => (rows.delete(0), rows.set(2, rows.get(1))));
  const timedOut = assertRejects(() => box.entities.at(Boxes, "a").send(move, { timeout: 1_000 }), AskTimeoutError);
  await box.clock.advance(1_000);
  await timedOut;
  assertEquals(await box.run(({ rows }) => (rows.set(0, 0), rows.size), "b"), 1);
  answer.reject(new Error("The connection has ended"));
  assertEquals(await box.run(all), [[0, { n: 0 }], [1, { n: 1 }]]);
});

Deno.test("Tells keep their order when the rows for the first cannot be read at first", async () => {
  const { store, control } = controlled();
  await using first = await open(store);
  await first.run(fill(10));
  await using box = await open(store);
  control.reads = 0;
  control.beforeRead = () => control.reads === 1 && Promise.reject(new Error("The read has failed"));
  await box.run(({ ctx }) => {
    ctx.tell(Boxes, "a", doing(({ rows, state }) => void state.list.push(rows.get(1).n)));
    ctx.tell(Boxes, "a", doing(({ state }) => void state.list.push(2)));
  }, "sender");
  await box.clock.advance(10_000);
  assertEquals(await box.run(({ state }) => state.list), [1, 2]);
});

Deno.test("An overdue timer that loads rows runs before a message, but the timers that it sets do not starve the message", async () => {
  const store = new AuditedStore();
  const tick = doing(({ rows, state, ctx }) => {
    if (rows.get(state.n++) !== undefined) ctx.runLater(0, tick);
  });
  {
    await using box = await open(store);
    await box.run((inside) => (fill(50)(inside), inside.ctx.runLater(100, tick)));
  }
  const isAnswered = Promise.withResolvers<void>();
  const slowTimers = interceptedStore(store, {
    call: async (call, method) => (method === "dueTimers" && await isAnswered.promise, call()),
  });
  await using box = await open(slowTimers, { clock: new ManualClock(2_000) });
  assertEquals(await box.run(({ state }) => state.n), 1);
  isAnswered.resolve();
  await box.clock.advance(1_000);
  assertEquals(await box.run(({ state }) => state.n), 51);
});

// ------------------------------------------------------------------------------------------------------------ memory

Deno.test("Row caches keep the most recently used rows within their budget, and all uncommitted rows", async () => {
  const { store, control } = controlled();
  await using box = await open(store, { cacheSize: 25_000 });
  const readsFor = async (key: string) => {
    const before = control.reads;
    await box.run(({ rows }) => rows.get(0).length, key);
    return control.reads - before;
  };
  for (const key of ["a", "b", "c"]) await box.run(fill(1, () => "x".repeat(10_000)), key);
  assertEquals([await readsFor("c"), await readsFor("b"), await readsFor("a"), await readsFor("b")], [0, 0, 1, 0]);
  const isStored = Promise.withResolvers<void>();
  control.beforeCommit = () => isStored.promise;
  const written = [box.run(({ rows }) => rows.set(0, "new"), "a"), box.run(fill(9, () => "y".repeat(10_000)), "d")];
  await box.clock.settle();
  const read = box.run(({ rows }) => rows.get(0), "a");
  await box.clock.settle();
  isStored.resolve();
  assertEquals((await Promise.all([read, ...written]))[0], "new");
});

Deno.test("Appending and counting rows takes one store read, not one per message", async () => {
  const { store, control } = controlled();
  await using first = await open(store);
  await first.run(fill(100));
  await using box = await open(store);
  control.reads = 0;
  for (let n = 100; n < 110; n++) assertEquals(await box.run(({ rows }) => (rows.set(n, n), rows.size)), n + 1);
  assertEquals(control.reads, 1);
});

// --------------------------------------------------------------------------------------------------- everything else

Deno.test("keys() lists an actor with rows but not one that only read, and deleting an actor deletes its rows", async () => {
  await using box = await open(new AuditedStore());
  await box.run(fill(2));
  await box.run(({ rows }) => (rows.delete(1), rows.clear(), rows.get(1)), "reader");
  assertEquals(await Array.fromAsync(box.entities.keys(Boxes)), ["a"]);
  await box.run(({ rows, ctx }) => (ctx.delete(), rows.set(5, 5)));
  assertEquals([await box.run(all), await Array.fromAsync(box.entities.keys(Boxes))], [[], []]);
});

Deno.test("A duplicate with an idempotency key changes no row, also after a restart", async () => {
  const store = lasting();
  const message = doing(({ rows }) => ++rows.get(0).n);
  for (let life = 0; life < 2; life++) {
    await using box = await open(store);
    if (life === 0) await box.run(fill(1));
    assertEquals(await box.entities.at(Boxes, "a", { idempotencyKey: "k" }).send(message), 1);
    assertEquals(await box.run(all), [[0, { n: 1 }]]);
  }
});

Deno.test("A row is migrated once, on read, and an unreadable row fails its messages with ActorHeldError", async () => {
  const store = new AuditedStore();
  let drawn = 0;
  const migrations: Migration[] = [
    { collections: { rows: ({ n }) => n === 2 ? undefined : { cents: n * 100 } } },
    { collections: { rows: (row) => ({ ...row, id: ++drawn }) } },
  ];
  await using old = await open(store);
  await old.run(fill(3));
  await using box = await open(store, { migrations });
  const one = ({ rows }: Inside) => rows.get(1);
  assertEquals([await box.run(one), await box.run(one)], [{ cents: 100, id: 1 }, { cents: 100, id: 1 }]);
  const caught = box.run(({ rows }) => {
    try {
      rows.get(2);
    } catch {
      rows.clear();
    }
  });
  const { message } = await assertRejects(() => caught, ActorHeldError, 'the row 2 of "rows" cannot be read');
  assertStringIncludes(message, "migrations[0].collections.rows: it is undefined");
  assertEquals(box.events.map((event) => event.kind === "unreadable" && event.what), ['the row 2 of "rows"']);
  assertEquals(await box.run(({ rows }) => (rows.delete(2), rows.size)), 2);
  await using back = await open(store);
  await assertRejects(() => back.run(one), ActorHeldError, "newer code");
});

Deno.test("A row migration gets the key, and one that drops a field by accident leaves the stored row unchanged", async () => {
  const store = new AuditedStore();
  await using old = await open(store);
  await old.run(fill(1));
  await using wrong = await open(store, { migrations: [{ collections: { rows: (row) => ({ n: row.m }) } }] });
  await assertRejects(() => wrong.run(all), ActorHeldError, "it lacks n");
  await using slip = await open(store, { migrations: [{ collections: { rows: (row) => row.n *= row.m = 2 } }] });
  await assertRejects(() => slip.run(all), ActorHeldError, "it is 0; return the whole new value");
  await using right = await open(store, { migrations: [{ collections: { rows: (row, id) => ({ id, row }) } }] });
  assertEquals(await right.run(all), [[0, { id: 0, row: { n: 0 } }]]);
});

Deno.test("A migration for a collection that is not declared is refused, and a renamed one holds its actor", async () => {
  const store = new AuditedStore();
  await using old = await open(store);
  await old.run(fill(1));
  await using box = await open(store, { name: "renamed" });
  await assertRejects(() => box.run(all), ActorHeldError, 'pass "rows" to new Collection() again');
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  const hostWith = (migration: object) => () => entities.host(Boxes, () => new Box(), { migrations: [migration] });
  assertThrows(hostWith({ collections: () => 1 }), TypeError, "must convert rows by name");
  assertThrows(hostWith({ collection: { rows: () => 1 } }), TypeError, "use collections");
  const migrations = [{ collections: { row: () => 1 } }];
  assertThrows(() => entities.host(Boxes, () => new Box(), { migrations }), TypeError, 'the collection "row", which');
});

Deno.test("given() has collections that a test fills and reads, and rolls them back with a throw", () => {
  const box = new Box();
  const tested = given(box);
  box.rows.set(1, { n: 1 });
  assertEquals(tested.when(doing(({ rows }) => (rows.set(2, 2), ++rows.get(1).n))).reply, 2);
  const rejected = doing(({ rows }) => {
    rows.get(1).n++;
    rows.delete(2);
    throw new Rejection("No");
  });
  assertThrows(() => tested.when(rejected), Rejection);
  assertEquals([box.rows.size, box.rows.range({ limit: 9 })], [2, [[1, { n: 2 }], [2, 2]]]);
  tested.when(doing(({ ctx }) => ctx.delete()));
  assertEquals(box.rows.size, 0);
});

// ------------------------------------------------------------------------------------------------------ large states

Deno.test("A large state is reported once per kind, with advice to use a Collection", async () => {
  await using box = await open(lasting());
  const grow = ({ state }: Inside) => void state.list.push("x".repeat(200_000));
  await box.run(grow);
  assertEquals(box.events, []);
  for (const key of ["a", "a", "b", "b"]) await box.run(grow, key);
  assertEquals(box.events.map((event) => event.kind === "slow" && [event.key, event.cause]), [["a", "large-state"]]);
  assertStringIncludes(JSON.stringify(box.events), "into a Collection");
});

Deno.test("A large state with events gets a snapshot every 10,000 events, and when its list moves into rows", async () => {
  const store = lasting();
  const snapshot = async () => (await engineOf(store).load("box/a")).snapshot!;
  await using box = await open(store);
  await box.run(({ persist }) => {
    for (let n = 0; n < 100; n++) persist({ type: "listed", item: "x".repeat(1_000) });
  });
  for (let turns = 0; turns < 10; turns++) {
    await box.run(({ persist }) => Array.from({ length: 1_000 }, () => persist({ type: "counted" })).length);
  }
  assertEquals((await snapshot()).seq, 10_100);
  await box.run(({ rows, state, persist }) => {
    state.list.forEach((item, n) => rows.set(n, item));
    persist({ type: "emptied" });
  });
  assertEquals((await snapshot()).text, '{"n":10000,"list":[]}');
});
