import { AsyncLocalStorage } from "node:async_hooks";
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ActorFailedError, ActorSystem, around, ask, type Call, MethodActor, Rejection, tell } from "../../../mod.ts";
import {
  Collection,
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "../../../src/durable/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { as, tenant } from "../../support/tenants.ts";

type Hook = Parameters<typeof around>[1];
type Context = DurableContextOf<Book>;

const scope = new AsyncLocalStorage<string>();

class Book extends DurableMethodActor<{ count: number }> {
  readonly rows = new Collection<number, number>(this, "rows");
  readonly #runs: string[];
  constructor(runs: string[]) {
    super({ count: 0 });
    this.#runs = runs;
  }
  started(): void {
    assertEquals({ tenant: tenant(), scope: scope.getStore() }, { tenant: "nobody", scope: undefined });
  }
  add({ row }: { row?: number }): number {
    this.#runs.push(`${tenant()} in ${scope.getStore()}`);
    if (row !== undefined) this.rows.set(row, (this.rows.get(row) ?? 0) + 1);
    return ++this.state.count;
  }
  async addLater(): Promise<number> {
    await undefined;
    return this.add({});
  }
  plan({ count }: { count: number }, ctx: Context): void {
    for (let row = 0; row < count; row++) ctx.runLater(1_000, { type: "tick", row });
  }
  tick(_: { row: number }): void {
    this.add({});
  }
  pass({ to }: { to: string }, ctx: Context): void {
    ctx.tell(Books, to, { type: "add" });
  }
  slow(_: object, ctx: Context): void {
    // @ts-expect-error: only an actor in memory has it.
    ctx.concurrently(() => this.add({}));
  }
}

class Room extends MethodActor {
  enter(): void {}
}

const Books = entity<Book>("book");
const Rooms = entity<Room>("room");
const Flows = workflow("flow", (_: void, { step }) => step("only", () => 1));

/** Processes that share a store, one after another. */
class Library {
  readonly sim = new Simulation({ seed: 1 });
  readonly store = new MemoryStore({ forgets: false });
  readonly runs: string[] = [];
  readonly reported: string[] = [];
  #count = 0;
  #system!: ActorSystem;

  open(...hooks: Hook[]): Promise<Entities> {
    return this.sim.start(`host${++this.#count}`, async (process) => {
      const system = new ActorSystem({
        ...process,
        onUnobservedFailure: ({ error }) => this.reported.push(`${error}`),
      });
      this.#system = system;
      for (const hook of hooks) around(system, hook);
      const entities = await Entities.open(system, { store: process.reach(this.store) });
      entities.host(Books, () => new Book(this.runs));
      entities.hostInMemory(Rooms, () => new Room());
      entities.host(Flows);
      return entities;
    });
  }

  delay(ms: number): Promise<void> {
    return new Promise((resolve) => this.#system.clock.schedule(ms, resolve));
  }
}

function noteEnds(ends: unknown[]): Hook {
  return async (_, run) => void ends.push(await run().catch(({ message }) => message));
}

const refuseEve: Hook = ({ meta }, run) => {
  if (meta.tenant === "eve") throw new Rejection("Forbidden");
  return run();
};

/** The same hook, once synchronous and once after a wait. */
function variantsOf(hook: Hook): Hook[] {
  return [hook, (call, run) => Promise.resolve().then(() => hook(call, run))];
}

Deno.test("a hook sees the kind and the key of actors by key and durable actors, and no workflow", async () => {
  const library = new Library();
  const calls: Pick<Call, "kind" | "key">[] = [];
  const entities = await library.open(({ kind, key }, run) => (calls.push({ kind, key }), run()));
  await library.sim.run(ask(entities.at(Rooms, "a/b")).enter());
  await library.sim.run(ask(entities.at(Books, "c")).add());
  await library.sim.run(entities.at(Flows, "d").start().then(() => entities.at(Flows, "d").result()));
  assertEquals(calls, [{ kind: "room", key: "a/b" }, { kind: "book", key: "c" }]);
});

Deno.test("a hook runs once for a durable handler that runs again, and each run is in its scope", async () => {
  for (const enter of variantsOf(({ message }, run) => scope.run(message.type, run))) {
    const library = new Library();
    const { sim, runs } = library;
    const first = await library.open();
    await sim.run(ask(first.at(Books, "a")).add({ row: 1 }).then(() => first.close()));
    runs.length = 0;
    const ends: unknown[] = [];
    const book = ask((await library.open(noteEnds(ends), enter)).at(Books, "a"));
    await sim.run(as("ada", () => book.add({ row: 1 })));
    await sim.run(as("bob", () => book.addLater()));
    assertEquals({ ends, runs }, { ends: [2, 3], runs: ["ada in add", "ada in add", "bob in addLater"] });
  }
});

Deno.test("run() settles with the commit, which synchronous handlers still share", async () => {
  const library = new Library();
  const { sim, store, runs } = library;
  const runsAtEnd = new Set<number>();
  const ends: unknown[] = [];
  const entities = await library.open(noteEnds(ends), (_, run) => run().finally(() => runsAtEnd.add(runs.length)));
  const book = ask(entities.at(Books, "a"));
  await sim.run(Promise.all(Array.from({ length: 100 }, () => book.add())));
  assert(ends.splice(0).length === 100 && runsAtEnd.size <= 3, `${runsAtEnd.size} groups`);
  store.failCommits(1);
  const error = await assertRejects(() => sim.run(book.add()), Error);
  assertEquals(ends, [error.message]);
});

Deno.test("a refused caller gets no stored reply, and uses up no idempotency key", async () => {
  for (const hook of variantsOf(refuseEve)) {
    const library = new Library();
    const entities = await library.open(hook);
    const book = (idempotencyKey: string) => entities.at(Books, "a", { idempotencyKey });
    const add = (name: string, key: string) => library.sim.run(as(name, () => ask(book(key)).add()).catch(String));
    // A call without meta matches any duplicate.
    await library.sim.run(ask(book("used")).add());
    assertEquals([await add("eve", "used"), await add("eve", "ask")], Array(2).fill("Rejection: Forbidden"));
    await library.sim.run(as("eve", () => tell(book("tell")).add()));
    await library.sim.advance(1_000);
    assertEquals([await add("ada", "ask"), await add("ada", "tell"), await add("ada", "used")], [2, 3, 1]);
  }
});

Deno.test("a refused stored tell is reported and deleted, and the next ones arrive in order", async () => {
  for (const hook of variantsOf((call, run) => call.key === "b" ? refuseEve(call, run) : run())) {
    const library = new Library();
    const ends: unknown[] = [];
    const noteB: Hook = (call, run) => call.key === "b" ? noteEnds(ends)(call, run) : run();
    const book = ask((await library.open(noteB, hook)).at(Books, "a"));
    await library.sim.run(Promise.all(["ada", "eve", "bob"].map((name) => as(name, () => book.pass({ to: "b" })))));
    await library.sim.advance(120_000);
    assertEquals(ends.toSorted(), [1, 2, "Forbidden"]);
    assertEquals(library.runs, ["ada in undefined", "bob in undefined"]);
    assertEquals(library.reported.length, 1);
  }
});

Deno.test("overdue timers pass the hooks once each, without the meta or scope of the call behind them", async () => {
  const count = 300;
  for (const enter of variantsOf(({ isOwn }, run) => scope.run(isOwn ? "own" : "call", run))) {
    const library = new Library();
    const { sim, runs } = library;
    const first = await library.open();
    await sim.run(as("ada", () => ask(first.at(Books, "a")).plan({ count })).then(() => first.close()));
    await sim.advance(2_000);
    const ends: unknown[] = [];
    const book = ask((await library.open(noteEnds(ends), enter)).at(Books, "a"));
    await sim.run(as("bob", () => book.add()));
    await sim.advance(60_000);
    assertEquals(runs, [...Array(count).fill("nobody in own"), "bob in call"]);
    assertEquals(ends, [...Array(count).fill(undefined), count + 1]);
  }
});

Deno.test("each run() settles although commits fail under overdue timers and the calls behind them", async () => {
  for (const hook of variantsOf((_, run) => run())) {
    const library = new Library();
    const { sim, store } = library;
    const first = await library.open();
    await sim.run(ask(first.at(Books, "a")).plan({ count: 5 }).then(() => first.close()));
    await sim.advance(2_000);
    let open = 0;
    const book = ask((await library.open((_, run) => (open++, run().finally(() => open--)), hook)).at(Books, "a"));
    store.failCommits(2);
    await sim.run(Promise.allSettled([book.add(), book.addLater(), book.add()]));
    await sim.advance(120_000);
    assertEquals(open, 0);
  }
});

Deno.test("run() rejects, and no handler runs, if the ask has expired while a hook waited", async () => {
  const library = new Library();
  const ends: unknown[] = [];
  const entities = await library.open(noteEnds(ends), (_, run) => library.delay(500).then(run));
  const error = await assertRejects(
    () => library.sim.run(ask(entities.at(Books, "a")).add({}, { timeout: 100 })),
    Error,
  );
  await library.sim.advance(1_000);
  assertMatch(error.message, /had not started.*waits for a hook/);
  assertEquals(library.runs, []);
  assertEquals(ends, ['"add" was not handled: its caller has stopped waiting']);
});

Deno.test("a hook that hangs before run() blocks a durable actor only for its handlerTimeout", async () => {
  const library = new Library();
  const entities = await library.open(({ meta }, run) => meta.tenant ? library.delay(40_000).then(run) : run());
  const book = ask(entities.at(Books, "a"));
  const hung = as("ada", () => book.add({}, { timeout: Infinity })).catch(({ cause }) => cause.name);
  const next = book.add({}, { timeout: Infinity });
  await library.sim.advance(50_000);
  assertEquals([await hung, await next, library.runs.length], ["HandlerTimeoutError", 1, 1]);
});

Deno.test("a hook's error after run() is the caller's, and the change stays", async () => {
  const library = new Library();
  const entities = await library.open(async (call, run) => {
    const reply = await run();
    return refuseEve(call, () => Promise.resolve(reply));
  });
  const book = ask(entities.at(Books, "a"));
  await assertRejects(() => library.sim.run(as("eve", () => book.add())), Rejection, "Forbidden");
  assertEquals(await library.sim.run(book.add()), 2);
});

Deno.test("a shutdown waits for a hook after run(), which can still call durable actors", async () => {
  const library = new Library();
  const entities: Entities = await library.open(async ({ key }, run) => {
    await run();
    if (key === "audit") return;
    await library.delay(1_000);
    await ask(entities.at(Books, "audit")).add();
  });
  let reply: unknown;
  ask(entities.at(Books, "a")).add().catch(String).then((answer) => reply = answer);
  await library.sim.advance(100);
  await library.sim.run(entities.system.shutdown());
  assertEquals({ reply, runs: library.runs.length }, { reply: 1, runs: 2 });
});

Deno.test("a shutdown waits for the hook of a call that is handled only during the shutdown", async () => {
  const library = new Library();
  const entities = await library.open(async (_, run) => {
    await library.delay(200);
    await run();
    await library.delay(1_000);
  });
  let reply: unknown;
  ask(entities.at(Books, "a")).add().catch(String).then((answer) => reply = answer);
  await library.sim.advance(100);
  await library.sim.run(entities.system.shutdown());
  assertEquals(reply, 1);
});

Deno.test("ctx.concurrently throws in a durable actor, and names the alternatives", async () => {
  const library = new Library();
  const book = ask((await library.open()).at(Books, "a"));
  const error = await assertRejects(() => library.sim.run(book.slow()), ActorFailedError);
  assertMatch(String(error.cause), /workflow.*hostInMemory/);
  assertEquals(library.runs, []);
});

Deno.test("messages that are handled again after a duplicate keep their own hooks, meta and scope", async () => {
  for (const enter of variantsOf(({ meta }, run) => scope.run(meta.tenant!, run))) {
    const library = new Library();
    const { sim, runs } = library;
    const add = (entities: Entities, name: string) =>
      as(name, () => ask(entities.at(Books, "a", { idempotencyKey: name })).add());
    const first = await library.open();
    await sim.run(add(first, "ada").then(() => first.close()));
    const ends: unknown[] = [];
    const second = await library.open(noteEnds(ends), enter);
    runs.length = 0;
    // The store rejects the first turn as a duplicate, which rolls the others back.
    assertEquals(await sim.run(Promise.all(["ada", "bob", "cy"].map((name) => add(second, name)))), [1, 2, 3]);
    assertEquals(ends.toSorted(), [1, 2, 3]);
    assertEquals(runs.slice(-2), ["bob in bob", "cy in cy"]);
    assert(runs.length > 3, `Only ${runs} have run`);
  }
});
