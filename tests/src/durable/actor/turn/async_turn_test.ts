// Async handlers of durable actors, in one process. In virtual time.

import {
  assert,
  assertEquals,
  assertInstanceOf,
  assertMatch,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { ActorFailedError, ActorSystem, HandlerTimeoutError, type Message, Rejection } from "../../../../../mod.ts";
import { systemClock } from "../../../../../src/base/clock.ts";
import { ASYNC_ROWS_LENGTH_MAX, RECENT_ROWS_LENGTH_MAX } from "../../../../../src/durable/collection/limits.ts";
import {
  Collection,
  DurableActor,
  type DurableContext,
  type DurableEvent,
  Entities,
  entity,
  MemoryStore,
  NotStoredError,
} from "../../../../../src/durable/mod.ts";
import { given, ManualClock } from "../../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../../support/audited.ts";
import { FaultyStore } from "../../faulty_store.ts";

interface Run extends Message<unknown> {
  readonly type: "run" | "runSync";
  readonly script: number;
}
type Context = DurableContext<Run>;
type Script = (box: Box, ctx: Context) => unknown;

const Boxes = entity<Run>("box");
const scripts: Script[] = [];
const run = (script: Script): Run => ({ type: "run", script: scripts.push(script) - 1 });
const runSync = (script: Script): Run => ({ ...run(script), type: "runSync" });

class Box extends DurableActor<Run, { n: number; items: { isDone: boolean }[] }> {
  readonly rows = new Collection<string | number, { n: number; text?: string }>(this, "rows");
  field = 0;
  first: { isDone: boolean } | undefined;
  constructor() {
    super({ n: 0, items: [{ isDone: false }, { isDone: false }] });
  }
  get s() {
    return this.state;
  }
  async run({ script }: Run, ctx: Context): Promise<unknown> {
    return await scripts[script]!(this, ctx);
  }
  runSync({ script }: Run, ctx: Context): unknown {
    return scripts[script]!(this, ctx);
  }
}

/** A process on `store`. Its actors stay in memory, although the store is one for tests. */
async function open(store = new FaultyStore(new MemoryStore({ forgets: false })), handlerTimeout = 30_000) {
  const clock = new ManualClock(1_000);
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store });
  entities.host(Boxes, () => new Box(), { handlerTimeout });
  const events: DurableEvent[] = [];
  const recorded = (async () => {
    for await (const event of entities.events) {
      if (event.kind !== "committed" && event.kind !== "missed") events.push(event);
    }
  })();
  /** Moves the time until a promise has settled. */
  async function until<T>(promise: Promise<T>): Promise<T> {
    let isOver = false;
    promise.then(() => isOver = true, () => isOver = true);
    for (await clock.settle(); !isOver;) await clock.advance(10);
    return await promise;
  }
  const box = entities.at(Boxes, "a");
  return {
    ...{ clock, system, entities, store, events, box, until },
    sleep: (ms: number) => new Promise<void>((resolve) => void clock.schedule(ms, resolve)),
    send: (script: Script) => until(box.send(run(script))),
    async [Symbol.asyncDispose]() {
      await until(entities.close());
      await until(system.shutdown());
      await recorded;
    },
  };
}

/** A process whose actor has the rows 0 to 9, none of them in memory. */
async function openCold() {
  const first = await open();
  await first.send(({ rows }) => Array.from({ length: 10 }, (_, n) => rows.set(n, { n })).length);
  await first[Symbol.asyncDispose]();
  return await open(first.store);
}

const causeOf = async (sent: Promise<unknown>) => (await assertRejects(() => sent, ActorFailedError)).cause as Error;

Deno.test("an async handler holds the mailbox, and all of its changes are stored in one commit", async () => {
  await using world = await open();
  const commits: number[] = [];
  world.store.fault = ({ turns }) => void commits.push(turns);
  const slow = world.box.send(run(async ({ s, rows }) => {
    s.n++;
    await world.sleep(100);
    assertEquals(commits, []);
    rows.set("k", { n: s.n++ });
  }));
  assertEquals(await world.send(async ({ s, rows }) => [s.n, await rows.read("k")]), [2, { n: 1 }]);
  await slow;
  assertEquals(commits, [1]);
});

Deno.test("an async handler does not start if the commit of the preceding turn fails", async () => {
  await using world = await open();
  const seen: number[] = [];
  world.store.fault = () => "full";
  const sent = [runSync(({ s }) => s.n++), run(({ s }) => seen.push(s.n))].map((message) => world.box.send(message));
  await world.until(Promise.all(sent.map((one) => assertRejects(() => one, NotStoredError))));
  assertEquals(seen, []);
});

Deno.test("an async handler that throws or times out changes nothing, even if it keeps running", async () => {
  await using world = await open(undefined, 20);
  let signal!: AbortSignal;
  const failed = await causeOf(world.send(async ({ s, rows }, ctx) => {
    s.n++;
    rows.set("k", { n: 1 });
    ctx.tell(Boxes, "a", runSync(({ s }) => s.n++));
    await world.sleep(5);
    throw new Error("A bug");
  }));
  assertEquals(failed.message, "A bug");
  const late = await causeOf(world.send(async ({ s }, ctx) => {
    signal = ctx.signal;
    s.n++;
    await world.sleep(35);
    s.n++;
  }));
  assertInstanceOf(late, HandlerTimeoutError);
  assertEquals([late.timeoutMs, signal.reason], [20, late]);
  const read: Script = async ({ s, rows }) => (await world.sleep(19), [s.n, await rows.count()]);
  assertEquals(await world.send(read), [0, 0]);
  assertThrows(() => world.entities.host(entity<Run>("b"), () => new Box(), { handlerTimeout: 0 }), RangeError);
});

Deno.test("a handler that waits for real I/O does not time out because a test's clock jumps", async () => {
  await using world = await open();
  const wait = () => new Promise<void>((resolve) => void systemClock.schedule(20, resolve));
  await world.send((_, ctx) => ctx.runLater(10, run(async ({ s }) => (await wait(), s.n++))));
  await world.clock.advance(60_000);
  assertEquals([await world.send(({ s }) => s.n), world.events], [1, []]);
});

Deno.test("a Rejection keeps the instance fields if the handler has no work still running", async () => {
  await using world = await openCold();
  const refuse = async () => {
    await world.sleep(5);
    throw new Rejection("No");
  };
  const ways: Script[] = [
    refuse,
    async ({ rows }) => (await rows.read(1), refuse()),
    ({ s }) => Promise.all([s.items.length, world.sleep(1), refuse()]),
    async () => (await Promise.allSettled([refuse(), world.sleep(20)]), refuse()),
    () => world.entities.at(Boxes, "b").send(run(refuse)),
  ];
  for (const way of ways) await assertRejects(() => world.send((box, ctx) => (box.field++, way(box, ctx))), Rejection);
  assertEquals(await world.send(async ({ field, rows }) => [field, await rows.read(1)]), [ways.length, { n: 1 }]);
});

Deno.test("what a rejected handler has left running changes no later turn", async () => {
  await using world = await open();
  const branches = (box: Box) =>
    box.s.items.map(async (item, at) => {
      await world.sleep(at * 50);
      if (at === 0) throw new Rejection("No");
      item.isDone = true;
      box.s.n++;
      box.rows.set("k", { n: 1 });
    });
  const ways: Script[] = [
    (box) => Promise.all(branches(box)),
    (box) => Promise.race(branches(box)),
    (box) => Promise.any([1, ...branches(box)]).then(() => Promise.reject(new Rejection("No"))),
  ];
  for (const way of ways) {
    await assertRejects(() => world.send(way), Rejection);
    const after = await world.send(async ({ s, rows }) => (await world.sleep(100), [s.n, s.items, await rows.count()]));
    assertEquals(after, [0, [{ isDone: false }, { isDone: false }], 0]);
  }
});

Deno.test("no global is replaced while a handler runs", async () => {
  const combinators = () => [Promise.all, Promise.race, Promise.any];
  const real = combinators();
  await using world = await open();
  assert(await world.send(() => combinators().every((found, at) => found === real[at])));
});

const causesIn = (events: DurableEvent[]) => events.map((event) => event.kind === "slow" ? event.cause : event.kind);
const refuse = () => Promise.reject(new Rejection("No"));

Deno.test("work of a failed turn cannot use the rows or the context of a later one, and is reported", async () => {
  for (const end of [refuse, () => Promise.reject(new Error("A bug"))]) {
    await using world = await open();
    let left!: Promise<string[]>;
    const sent = world.send((box, ctx) => {
      const uses = [() => box.rows.set(1, { n: 1 }), () => box.rows.read(1), () => ctx.delete()];
      left = world.sleep(50).then(() => (box.s, uses.map((use) => assertThrows(use, TypeError).message)));
      return end();
    });
    await Promise.allSettled([sent]);
    const [errors, count] = await world.send(async ({ rows }) => [await left, await rows.count()]) as [string[], 0];
    assertStringIncludes(errors[0]!, 'the turn of "run", which started this code, has failed');
    assertMatch(errors[0]!, /did not await.*client, queue or socket.*started\(\)/);
    assertEquals([count, causesIn(world.events)], [0, ["unawaited"]]);
  }
});

/** A client that calls back in the async context of its first use. */
function lazyClient() {
  let connection: ((job: () => void) => void) | undefined;
  const serve = async () => {
    while (true) (await new Promise<() => void>((resolve) => connection = resolve))();
  };
  return (callback: () => unknown) =>
    new Promise((resolve) => {
      if (connection === undefined) serve();
      connection!(() => resolve(Promise.try(callback)));
    });
}

Deno.test("a callback in the async context of a finished turn acts on the running turn, and throws if there is none", async () => {
  await using world = await open();
  const query = lazyClient();
  let box!: Box;
  const add = (n: number): Script => (own) => query(() => ((box = own).rows.set(n, { n }), box.rows.count()));
  assertEquals([await world.send(add(1)), await world.send(add(2)), await world.send(add(3))], [1, 2, 3]);
  await assertRejects(() => world.send(async (...args) => (await add(4)(...args), refuse())), Rejection);
  await assertRejects(() => query(() => box.rows.delete(1)), TypeError, "which started this code, has ended");
  assertEquals([await world.send(({ rows }) => rows.count()), causesIn(world.events)], [3, ["unawaited"]]);
});

Deno.test("a callback in the async context of a finished turn can persist events in the running turn", async () => {
  class Tally {
    n = 0;
    added(): void {
      this.n++;
    }
  }
  type Add = Message<unknown> & { type: "add" };
  const query = lazyClient();
  class Counter extends DurableActor<Add, Tally> {
    async add() {
      return await query(() => (this.persist({ type: "added" }), this.state.n));
    }
  }
  await using world = await open();
  const Counters = entity<Add>("counter");
  world.entities.host(Counters, () => new Counter(new Tally()));
  for (const n of [1, 2]) assertEquals(await world.until(world.entities.at(Counters, "a").send({ type: "add" })), n);
});

Deno.test("a row that is changed after its handler has returned is reported once", async () => {
  for (const [forgets, n] of [[false, 300], [true, NaN]] as const) {
    await using world = await open(new FaultyStore(new AuditedStore({ forgets })));
    await world.send(({ rows }) => rows.set(1, { n: 1 }));
    // Neither a change in time nor one of the reply is late.
    const reply = await world.send(({ rows }) => rows.read(1).then((row) => (row!.n++, row))) as { n: number };
    reply.n++;
    for (const reports of [[], ["unawaited"], ["unawaited"]]) {
      const read = await world.send(async ({ rows }) => {
        const row = (await rows.read(1))!;
        world.sleep(50).then(() => row.n = n);
        return row.n;
      });
      assertEquals([read, causesIn(world.events)], [2, reports]);
      await world.clock.advance(100);
    }
    assertStringIncludes(JSON.stringify(world.events), "the row 1 of");
  }
});

Deno.test("a row change after the turn is reported for the last of many rows, a large row and a newly set row", async () => {
  const text = "x".repeat(100_000);
  const picks: ((rows: Box["rows"]) => Promise<{ n: number } | undefined>)[] = [
    async (rows) => (await Promise.all(Array.from({ length: 1_000 }, (_, n) => rows.read(n)))).at(-1),
    (rows) => rows.read("large"),
    (rows) => rows.read(1).then((row) => (rows.set(1, row!), row)),
    (rows) => Promise.resolve({ n: 0 }).then((row) => (rows.set("new", row), row)),
  ];
  for (const pick of picks) {
    await using world = await open();
    await world.send(({ rows }) => Array.from({ length: 1_000 }, (_, n) => rows.set(n, { n })).length);
    await world.send(({ rows }) => rows.set("large", { n: 0, text }));
    await world.send(async ({ rows }) => {
      const row = (await pick(rows))!;
      world.sleep(50).then(() => row.n++);
    });
    await world.clock.advance(100);
    assertEquals(world.events, []);
    await world.send(() => 0);
    assertEquals(causesIn(world.events), ["unawaited"]);
  }
});

Deno.test("a row whose getter returns a new value is not reported as changed after its turn", async () => {
  await using world = await open();
  let n = 0;
  await world.send(({ rows }) => rows.set(1, Object.defineProperty({ n }, "n", { get: () => n })));
  n++;
  await world.send(() => 0);
  assertEquals(world.events, []);
});

Deno.test("an idle actor's rows are checked for late changes and released once other actors have used many rows", async () => {
  await using world = await open();
  const [row, text] = [{ n: 0 }, "x".repeat(RECENT_ROWS_LENGTH_MAX / 8)];
  await world.send(({ rows }) => rows.set(1, row));
  row.n++;
  for (let key = 0; key < 8; key++) {
    assertEquals(world.events, []);
    await world.until(world.entities.at(Boxes, `${key}`).send(run(({ rows }) => rows.set(1, { n: 0, text }))));
  }
  assertEquals(causesIn(world.events), ["unawaited"]);
});

Deno.test("a turn can await a promise from a rejected turn, and instance fields are reset if that uses the state", async () => {
  await using world = await open();
  let shared!: Promise<unknown>;
  const share = (work: (box: Box) => unknown) =>
    assertRejects(() => world.send((box) => (shared = world.sleep(50).then(() => work(box)), refuse())), Rejection);
  await share((box) => box.field = 7);
  assertEquals(await world.send(async (box) => (await shared, box.s.n = box.field)), 7);
  assertEquals([await world.send(({ field }) => field), world.events], [7, []]);
  await share((box) => box.field = ++box.s.n);
  assertEquals(await world.send(async (box) => (await shared, box.s.n)), 7);
  assertEquals([await world.send(({ field }) => field), causesIn(world.events)], [0, ["unawaited"]]);
});

Deno.test("an abort listener of a rejected handler cannot change the state", async () => {
  await using world = await open();
  await assertRejects(() => world.send((box, { signal }) => (signal.onabort = () => box.s.n++, refuse())), Rejection);
  assertEquals(await world.send(({ s }) => s.n), 0);
});

/** An actor whose `started()` points a field into its state. */
async function openIndexed() {
  class Indexed extends Box {
    started() {
      this.first = this.s.items[0];
    }
  }
  const world = await open();
  const Kind = entity<Run>("indexed");
  world.entities.host(Kind, () => new Indexed());
  return { world, send: (script: Script) => world.until(world.entities.at(Kind, "a").send(run(script))) };
}

Deno.test("an instance field that started() points into the state is still current after a Rejection", async () => {
  const indexed = await openIndexed();
  await using world = indexed.world;
  await assertRejects(() => indexed.send(refuse), Rejection);
  const first = await indexed.send((box) => (box.first!.isDone = true, box.s.items[0]));
  assertEquals([first, causesIn(world.events)], [{ isDone: true }, ["stale-field"]]);
});

Deno.test("a Rejection that resets instance fields which point into the state is reported once", async () => {
  const indexed = await openIndexed();
  await using world = indexed.world;
  await assertRejects(() => world.send(refuse), Rejection);
  assertEquals(world.events, []);
  for (let round = 0; round < 2; round++) {
    await assertRejects(() => indexed.send((box) => (box.field++, refuse())), Rejection);
    assertEquals([await indexed.send(({ field }) => field), causesIn(world.events)], [0, ["stale-field"]]);
  }
  assertStringIncludes(JSON.stringify(world.events), "got a new instance");
});

Deno.test("leftover work of a rejected handler cannot change the state through an instance field", async () => {
  const changes: ((box: Box, state: Box["s"]) => unknown)[] = [
    (box) => box.s.n++,
    (box) => box.first!.isDone = true,
    (_, state) => state.n = 5,
    (_, { items }) => items.push({ isDone: true }),
    (_, { items }) => items[1] = { isDone: true },
    (_, { items }) => items.pop(),
    (_, state) => Object.assign(state, { added: 1 }),
    (_, { items }) => Reflect.deleteProperty(items[0]!, "isDone"),
  ];
  for (const change of changes) {
    for (const isDuringTurn of [false, true]) {
      for (const isStored of [false, true]) {
        const indexed = await openIndexed();
        await using world = indexed.world;
        const { send } = indexed;
        if (isStored) await send(({ s }) => s.n = 1);
        const leave: Script = (box) => {
          const state = box.s;
          return Promise.all([world.sleep(50).then(() => change(box, state)), refuse()]);
        };
        for (let round = 0; round < 2; round++) {
          await assertRejects(() => send(leave), Rejection);
          if (isDuringTurn) await send(() => world.sleep(100));
          else await world.clock.advance(100);
          const after = await send(({ s, first }) => [s, first === s.items[0]]);
          assertEquals(after, [{ n: Number(isStored), items: [{ isDone: false }, { isDone: false }] }, true]);
        }
      }
    }
  }
});

Deno.test("an instance field that a handler points into the state never goes stale unreported", async () => {
  const finish = (box: Box) => ((box.first ??= box.s.items[0]!).isDone = true, box.s.items[0]);
  let items: unknown[] = [];
  const uses: [Script, boolean][] = [[finish, true], [() => items.push(1), true], [(box) => box.first!.isDone, false]];
  for (const [use, isChange] of uses) {
    await using world = await open();
    const keep: Script = (box) => (items = box.s.items, box.first = box.s.items[0], refuse());
    await assertRejects(() => world.send(keep), Rejection);
    const sent = world.until(world.box.send(runSync(use)));
    if (isChange) assertStringIncludes((await causeOf(sent)).message, "Set the field that refers to it in started()");
    else await sent;
    await assertRejects(() => world.send(keep), Rejection);
    assertEquals([await world.send(finish), causesIn(world.events)], [{ isDone: true }, ["stale-field"]]);
  }
});

Deno.test("an event-sourced state keeps its objects after a Rejection, and leftover work cannot persist events", async () => {
  class Tally {
    counts = { n: 0 };
    added(): void {
      this.counts.n++;
    }
  }
  type Msg = Message<unknown> & { type: "add" | "refuse" | "wait" };
  await using world = await open();
  let left!: Promise<void>;
  class Counter extends DurableActor<Msg, Tally> {
    readonly #counts = this.state.counts;
    #refusals = 0;
    add() {
      this.persist({ type: "added" });
    }
    async refuse() {
      this.#refusals++;
      await Promise.all([left = world.sleep(50).then(() => this.add()), refuse()]);
    }
    async wait() {
      await assertRejects(() => left, TypeError, 'Cannot persist "added": the turn of "refuse"');
      this.add();
      return [this.#counts.n, this.#refusals];
    }
  }
  const Counters = entity<Msg>("counter");
  world.entities.host(Counters, () => new Counter(new Tally()));
  const send = (type: Msg["type"]) => world.until(world.entities.at(Counters, "a").send({ type }));
  await send("add");
  await assertRejects(() => send("refuse"), Rejection);
  assertEquals(await send("wait"), [2, 1]);
});

Deno.test("reads settle in the order of their calls, and see the turn's own writes", async () => {
  await using world = await openCold();
  const result = await world.send(async ({ rows }) => {
    await rows.read(2);
    const order: number[] = [];
    await Promise.all([7, 2, 5].map((key) => rows.read(key).then(() => order.push(key))));
    rows.set(0, { n: 100 });
    rows.set("new", { n: 0 });
    rows.delete(9);
    const last = await rows.read({ limit: 2, reverse: true, before: 100 });
    return [order, await rows.count(), last.map(([key]) => key), await rows.read(0)];
  });
  assertEquals(result, [[7, 2, 5], 10, [8, 7], { n: 100 }]);
});

Deno.test("a row that a rejected handler overwrote without reading it keeps its value", async () => {
  await using world = await openCold();
  const refused = world.send(async ({ rows }) => {
    rows.set(3, { n: -1 });
    await rows.read({ limit: 100 });
    throw new Rejection("No");
  });
  await assertRejects(() => refused, Rejection);
  assertEquals(await world.send(({ rows }) => rows.read(3)), { n: 3 });
});

Deno.test("a row read with the wrong sync or async method, or without await, fails the turn even if cached", async () => {
  await using world = await open();
  const failureOf = async (message: Run) => {
    await world.send(({ rows }) => rows.set(1, { n: 1 }));
    return (await causeOf(world.until(world.box.send(message)))).message;
  };
  const reads: Script[] = [
    ({ rows }) => rows.get(1),
    ({ rows }) => rows.getMany([]),
    ({ rows }) => rows.range({ limit: 0 }),
    ({ rows }) => rows.size,
  ];
  for (const read of reads) assertStringIncludes(await failureOf(run(read)), "use await read(key)");
  assertStringIncludes(await failureOf(runSync(({ rows }) => [rows.read(1)])), "declare the handler async");
  assertStringIncludes(await failureOf(run(({ rows }) => void rows.read(1))), "await every read");
  assertStringIncludes(await failureOf(run(({ rows }) => rows.read({} as never))), "the limit must be");
});

Deno.test("a store error in a row read fails the turn even if the handler catches it", async () => {
  await using world = await openCold();
  world.store.failsRead = (method) => method === "rowsIn";
  const sent = world.send(async ({ s, rows }) => s.n = (await rows.read(4).catch(() => ({ n: -1 })))!.n);
  await assertRejects(() => sent, NotStoredError);
  assertEquals(await world.send(({ s }) => s.n), 0);
});

Deno.test("the total size of rows held by waiting async handlers is bounded", async () => {
  const text = "x".repeat(1_000_000);
  const keys = Array.from({ length: 6 }, (_, at) => `${at}`);
  await using world = await open();
  const all = (script: Script) =>
    world.until(Promise.all(keys.map((k) => world.entities.at(Boxes, k).send(run(script)))));
  await all(({ rows }) => Array.from({ length: 8 }, (_, n) => rows.set(n, { n, text })).length);
  let [held, most] = [0, 0];
  await all(async ({ rows }) => {
    for (let n = 0; n < 8; n++) {
      await rows.read(n);
      most = Math.max(most, held += 1e6);
    }
    await world.sleep(100);
    held -= 8e6;
  });
  assert(most > ASYNC_ROWS_LENGTH_MAX / 2 && most < 48e6, `${most} characters were held`);
});

Deno.test("the error of a handler's own ask is a failure of that handler", async () => {
  await using world = await open();
  const sent = world.send(() => world.box.send(runSync(() => 0), { timeout: 50 }));
  assertEquals(((await causeOf(sent)).cause as Error).name, "AskTimeoutError");
});

Deno.test("ctx.now is the turn's start, a timer counts from its call, and the signal aborts at the end", async () => {
  await using world = await open();
  const times: number[] = [];
  let signal!: AbortSignal;
  await world.send(async (_, ctx) => {
    await world.sleep(100);
    ctx.runLater(50, run((_, { now }) => times.push(now)));
    times.push(ctx.now);
    signal = ctx.signal;
    assert(!signal.aborted);
  });
  await world.clock.advance(100);
  assertEquals([times, signal.aborted], [[1_000, 1_150], true]);
});

Deno.test("an overdue async timer runs before a new message, and its failure counts as an attempt", async () => {
  await using world = await open();
  const log: string[] = [];
  const failing = run(() => (log.push("timer"), Promise.reject(new Error("A bug"))));
  await world.send((_, ctx) => ctx.runLater(50, failing, { tries: 1 }));
  world.box.trySend(run(() => world.sleep(100)));
  await world.send(() => log.push("message"));
  await world.clock.advance(60_000);
  assertEquals(log, ["timer", "message"]);
  assertEquals(world.events.map((event) => event.kind === "delivery-failed" && event.isRetried), [false]);
});

Deno.test("close() aborts a handler that outlasts its timeout, and discards the handler's changes", async () => {
  const first = await open();
  let signal!: AbortSignal;
  first.box.trySend(run(async ({ s }, ctx) => {
    signal = ctx.signal;
    await first.sleep(6_000);
    s.n++;
  }));
  await first.clock.advance(1);
  const closed = first.entities.close({ timeout: 5_000 });
  await first.clock.advance(5_500);
  assert(signal.aborted);
  await first.clock.advance(1_000);
  await closed;
  await first[Symbol.asyncDispose]();
  await using second = await open(first.store);
  assertEquals(await second.send(({ s }) => s.n), 0);
});

Deno.test("given() returns a promise for an async handler, and rolls a failed one back", async () => {
  const box = new Box();
  const test = given(box);
  box.rows.set(1, { n: 5 });
  const add: Script = async ({ s, rows }) => s.n += (await rows.read(1))!.n++;
  const when = (script: Script) => test.when(run(script)) as unknown as Promise<{ reply: unknown }>;
  const pending = when(add);
  assertThrows(() => when(add), TypeError, "await the result");
  assertEquals((await pending).reply, 5);
  await assertRejects(() => when(async (...args) => (await add(...args), box.rows.get(1))), TypeError, "await read");
  assertEquals([(await when(add)).reply, box.rows.get(1), await box.rows.count()], [11, { n: 7 }, 1]);
});

Deno.test("a handler that returns a promise without async is awaited once, with its rows and its context", async () => {
  await using world = await openCold();
  let calls = 0;
  const earlier = world.box.send(runSync(({ rows }) => rows.set("unseen", { n: 0 })));
  const sent = world.box.send(runSync(async ({ s, rows }, ctx) => {
    s.n = ++calls;
    const count = await rows.count();
    await world.sleep(100);
    rows.set(0, { n: count });
    ctx.runLater(0, run(({ s }) => s.n *= 10));
    return count;
  }));
  assertEquals(await world.until(Promise.all([earlier, sent])), [undefined, 11]);
  await world[Symbol.asyncDispose]();
  await using next = await open(world.store);
  await next.clock.advance(1_000);
  assertEquals(await next.send(async ({ s, rows }) => [s.n, await rows.read(0)]), [10, { n: 11 }]);
});

Deno.test("a non-async handler that returns a promise runs ahead of a failing commit only once, and fails with it", async () => {
  await using world = await open();
  await world.send(() => {});
  let calls = 0;
  for (let round = 0; round < 2; round++) {
    world.store.fault = () => (world.store.fault = () => undefined, "full");
    const messages = [run(({ s }) => s.n++), runSync(({ s }) => (calls++, world.sleep(100).then(() => s.n++)))];
    await world.until(Promise.all(messages.map((one) => assertRejects(() => world.box.send(one), NotStoredError))));
    assertEquals([calls, await world.send(({ s }) => s.n)], [1, 0]);
  }
});

Deno.test("a non-async handler whose first promise rejects or times out changes nothing, though its work continues", async () => {
  for (const isRejected of [true, false]) {
    await using world = await open(undefined, 20);
    const sent = world.box.send(runSync((box) => {
      const work = world.sleep(100).then(() => box.s.n++);
      return isRejected ? Promise.reject(new Rejection("No")) : work;
    }));
    await assertRejects(() => world.until(sent), Error, isRejected ? "No" : "failed while");
    await world.clock.advance(200);
    assertEquals(await world.send(({ s }) => s.n), 0);
  }
});

Deno.test("a handler that reads rows synchronously may return a promise each time", async () => {
  await using world = await openCold();
  for (const key of [1, 2, 2]) {
    const sent = world.box.send(runSync(({ rows }) => Promise.resolve(rows.get(key))));
    assertEquals(await world.until(sent), { n: key });
  }
});

Deno.test("given() awaits a handler that returns a promise without async", async () => {
  const { state } = await given(new Box()).when(runSync(async ({ s, rows }) => s.n = await rows.count() + 1));
  assertEquals(state.n, 1);
});

Deno.test("a Rejection recreates the actor instance if it rolls back rows, but not if they were only read", async () => {
  const cases: [use: (box: Box, row: { n: number }) => unknown, field: number][] = [
    [() => {}, 1],
    [({ rows }) => rows.set(2, { n: 0 }), 0],
    [({ rows }) => rows.delete(1), 0],
    [({ rows }) => rows.clear(), 0],
    [(_, row) => row.n++, 0],
  ];
  await using world = await openCold();
  for (const [use, field] of cases) {
    const reject = (box: Box, row?: { n: number }) => {
      box.field = 1;
      use(box, row!);
      throw new Rejection("No");
    };
    const messages = [
      runSync((box) => reject(box, box.rows.get(1))),
      run(async (box) => reject(box, await box.rows.read(1))),
    ];
    for (const message of messages) {
      await assertRejects(() => world.until(world.box.send(message)), Rejection);
      assertEquals(await world.send((box) => box.field), field, `${use}`);
    }
  }
});
