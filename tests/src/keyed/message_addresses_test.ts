// Addresses and streams for in-memory actors by key, and the places that they must not reach. `tests/transparency/` has
// what works as it does for a named actor.

import { type AddrOf, ask, type ContextOf, MessageRefusedError, MethodActor, replyStream, tell } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, Entities, entity, workflow } from "@cinema/cinema/durable";
import { Simulation } from "@cinema/cinema/testing";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { observer } from "../../../src/observer/mod.ts";
import { feedsOf } from "../../../src/entities/spi.ts";
import { client, TOKEN } from "../observer/client.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { replicaStarter } from "../../support/simulated_replicas.ts";
import { drain, errorOf, numerals, outcomeOf, streamOf } from "../../transparency/observe.ts";

const IDLE_MS = 10_000;

function sleep({ system }: Pick<Entities, "system">, ms: number): Promise<void> {
  return new Promise((resolve) => system.clock.schedule(ms, resolve));
}

class Viewer extends MethodActor {
  show(): void {}
}

class Room extends MethodActor {
  readonly #log = streamOf(["opened"]);
  #statusCalls = 0;

  echo({ value }: { value: unknown }): unknown {
    return value;
  }
  open(_: object, ctx: ContextOf<Room>): AddrOf<Room> {
    return ctx.address;
  }
  status(_: object, ctx: ContextOf<Room>): unknown {
    this.#statusCalls++;
    return { self: ctx.address, log: this.#log };
  }
  usage(): { statusCalls: number; isLogLocked: boolean } {
    return { statusCalls: this.#statusCalls, isLogLocked: this.#log.locked };
  }
  unsendable(_: object, ctx: ContextOf<Room>): unknown {
    this.#log.getReader();
    return { child: ctx.spawnChild(() => new Viewer(), { name: "child" }), log: this.#log };
  }
  put({ lines }: { lines: ReadableStream<string> }): Promise<string[]> {
    return Array.fromAsync(lines);
  }
  ticks({ isPlain }: { isPlain: boolean }, ctx: ContextOf<Room>): ReadableStream<string> {
    async function* tick(): AsyncGenerator<string> {
      for (const numeral of numerals(8)) yield await sleep(ctx, IDLE_MS / 2).then(() => numeral);
    }
    return isPlain ? ReadableStream.from(tick()) : replyStream(ctx, tick);
  }
  brokenLog(): ReadableStream<string> {
    return streamOf([], new TypeError("A bug"));
  }
}
const Rooms = entity<Room>("room");

class Ledger extends DurableMethodActor<{ calls: number }> {
  keep(_: { value: unknown }): number {
    return ++this.state.calls;
  }
  poke(_: object, ctx: DurableContextOf<Ledger>): void {
    ctx.tell(Rooms, "lobby", { type: "status" });
  }
}
const Ledgers = entity<Ledger>("ledger");

/** Starts an owner of the rooms, and a caller that has an exposed viewer. */
async function twoReplicas() {
  const log = recordLog();
  const sim = new Simulation({ seed: 1 });
  const start = replicaStarter(sim);
  const owner = await start("a");
  const caller = await start("b");
  owner.node!.expose(Room, ["put", "usage"]);
  owner.hostInMemory(Rooms, () => new Room(), { idleTimeout: IDLE_MS });
  caller.node!.expose(Viewer, ["show"]);
  await sim.advance(5_000);
  const viewer = caller.system.spawn(() => new Viewer());
  return { ...log, sim, owner, caller, viewer, lobby: ask(caller.at(Rooms, "lobby")) };
}

function assertRemedy({ message }: Error, remedy: RegExp): void {
  assertMatch(message, remedy);
  assert(!/registerClass|EntityAddress/.test(message), message);
}

const USE_KEY = /or the actor's key or registered name/;
const USE_CONTENTS = /or the stream's contents/;

test("a message by key is copied in one process, except for its addresses", async () => {
  await using entities = await Entities.open();
  entities.hostInMemory(Rooms, () => new Room());
  const value = [entities.system.spawn(() => new Viewer()), { $Addr: 0 }];
  const copy = await ask(entities.at(Rooms, "lobby")).echo({ value }) as unknown[];
  assert(copy !== value && copy[0] === value[0]);
  assertEquals(copy[1], { $Addr: 0 });
});

test("addresses and streams also travel with an idempotency key, and in a step", async () => {
  using replicas = await twoReplicas();
  const { sim, caller, viewer, lobby } = replicas;
  async function visit(room: typeof lobby) {
    const { log } = await room.status() as { log: ReadableStream<string> };
    return { isSame: await room.echo({ value: viewer }) === viewer, lines: await Array.fromAsync(log) };
  }
  const Visits = workflow("visit", (key: string, { step }) => step("visit", ({ at }) => visit(ask(at(Rooms, key)))));
  caller.host(Visits);
  const expected = { isSame: true, lines: ["opened"] };
  assertEquals(await sim.run(visit(ask(caller.at(Rooms, "hall", { idempotencyKey: "17" })))), expected);
  await sim.run(caller.at(Visits, "1").start("attic"));
  assertEquals(await sim.run(caller.at(Visits, "1").result()), expected);
});

test("a replica that hosts an in-memory kind sends it addresses too", async () => {
  using replicas = await twoReplicas();
  const { sim, caller, viewer } = replicas;
  caller.hostInMemory(Rooms, () => new Room());
  await sim.advance(5_000);
  for (const key of numerals(8)) assert(await sim.run(ask(caller.at(Rooms, key)).echo({ value: viewer })) === viewer);
});

test("a stream in a message by key is refused, and can still be sent to the actor's address", async () => {
  using replicas = await twoReplicas();
  const { sim, owner, caller, lobby } = replicas;
  const value = streamOf(["a"]);
  for (const room of [owner.at(Rooms, "lobby"), caller.at(Rooms, "lobby")]) {
    assertRemedy(await errorOf(ask(room).echo({ value })), /value is a stream.*ctx\.address/);
    assertRemedy(await errorOf(tell(room).echo({ value })), /value is a stream.*ctx\.address/);
  }
  assertEquals(await sim.run(ask(await sim.run(lobby.open())).put({ lines: value })), ["a"]);
});

test("an unexposed address, an entity's address and an unregistered class are each refused with their remedy", async () => {
  using replicas = await twoReplicas();
  const { sim, caller, lobby } = replicas;
  const room = caller.at(Rooms, "lobby");
  const value = caller.system.spawn(() => new Room());
  assertRemedy(await sim.run(errorOf(lobby.echo({ value }))), /call expose\(Room/);
  assertRemedy(await sim.run(errorOf(tell(room).echo({ value }))), /call expose\(Room/);
  assertRemedy(await sim.run(errorOf(lobby.echo({ value: room }))), USE_KEY);
  await assertRejects(() => lobby.echo({ value: new Viewer() }), MessageRefusedError, "passed to registerClass()");
});

test("a durable actor refuses an address in one process", async () => {
  await using entities = await Entities.open();
  entities.host(Ledgers, () => new Ledger({ calls: 0 }));
  const ledger = entities.at(Ledgers, "main");
  const value = entities.system.spawn(() => new Viewer());
  assertRemedy(await errorOf(ask(ledger).keep({ value })), USE_KEY);
  assertRemedy(await errorOf(tell(ledger).keep({ value })), USE_KEY);
  assertThrows(() => ledger.trySend({ type: "keep", value }), MessageRefusedError);
  assertEquals(await ask(ledger).keep({ value: new Date(0) }), 1);
});

test("a durable actor on another replica refuses an address, and trySend() throws on each host", async () => {
  using replicas = await twoReplicas();
  const { sim, owner, caller, viewer: value } = replicas;
  owner.host(Ledgers, () => new Ledger({ calls: 0 }));
  for (const ledger of [caller.at(Ledgers, "main"), caller.at(Ledgers, "main", { idempotencyKey: "17" })]) {
    assertRemedy(await sim.run(errorOf(ask(ledger).keep({ value }))), USE_KEY);
    assertRemedy(await sim.run(errorOf(tell(ledger).keep({ value }))), USE_KEY);
  }
  caller.host(Ledgers, () => new Ledger({ calls: 0 }));
  assertThrows(() => caller.at(Ledgers, "main").trySend({ type: "keep", value }), MessageRefusedError);
  assertEquals(await sim.run(ask(caller.at(Ledgers, "main")).keep({ value: 0 })), 1);
});

test("the query behind a page's watch() refuses an address", async () => {
  using replicas = await twoReplicas();
  const { sim, caller, viewer } = replicas;
  const message = { type: "echo", value: viewer };
  assertRemedy(await sim.run(errorOf(feedsOf(caller).query(Rooms, "lobby", message))), USE_KEY);
});

for (const [field, remedy] of [["self", USE_KEY], ["log", USE_CONTENTS]] as const) {
  const what = field === "self" ? "address" : "stream";

  test(`ctx.tell(), a workflow's input and a step's result refuse a received ${what}`, async () => {
    using replicas = await twoReplicas();
    const { sim, caller, lobby } = replicas;
    const value = (await sim.run(lobby.status()) as Record<string, unknown>)[field];
    class Relay extends DurableMethodActor<object> {
      pass(_: object, ctx: DurableContextOf<Relay>): void {
        ctx.tell(Rooms, "lobby", { type: "echo", value });
      }
    }
    const Relays = entity<Relay>("relay");
    caller.host(Relays, () => new Relay({}));
    const { cause } = await sim.run(errorOf(ask(caller.at(Relays, "1")).pass()));
    assertRemedy(cause as Error, remedy);

    const Copies = workflow("copy", (_: unknown, { step }) => step("copy", () => ({ value })));
    caller.host(Copies);
    const copy = caller.at(Copies, "1");
    assertRemedy(await sim.run(errorOf(copy.start({ value }))), remedy);
    await sim.run(copy.start(null));
    await sim.advance(1_000);
    assertMatch(JSON.stringify(await sim.run(copy.status())), remedy);
  });
}

test("a stored tell leaves the stream in its reply untouched", async () => {
  using replicas = await twoReplicas();
  const { sim, caller, lobby } = replicas;
  caller.host(Ledgers, () => new Ledger({ calls: 0 }));
  await sim.run(ask(caller.at(Ledgers, "main")).poke());
  await sim.advance(2_000);
  assertEquals(await sim.run(lobby.usage()), { statusCalls: 1, isLogLocked: false });
});

test("the observer shows no token, and cannot ask an in-memory actor for one", async () => {
  using replicas = await twoReplicas();
  const { sim, owner: { system, node }, lobby, viewer } = replicas;
  using page = observer(system, { cluster: node, clock: system.clock, token: TOKEN, admin: true });
  const { ask: get, post } = client(page, (promise) => sim.run(promise));
  await get("state");
  await sim.run(lobby.echo({ value: viewer }));
  const address = await sim.run(lobby.open());
  await sim.run(errorOf(ask(address).status()));
  await sim.advance(2_000);
  const { text } = await get("state");
  assertStringIncludes(text, "/room/lobby");
  assertEquals(text.match(/#[0-9a-f]{32}/), null);
  const { status } = await post({ action: "send", kind: "room", key: "lobby", message: { type: "status" } });
  assertEquals(status, 404);
});

test("a reply with an unexposed address is refused", async () => {
  using replicas = await twoReplicas();
  await assertRejects(() => replicas.sim.run(replicas.lobby.unsendable()), Error, "expose(Viewer");
});

test("an address ends with an idle stop, but a plain stream goes on", async () => {
  using replicas = await twoReplicas();
  const { sim, lobby } = replicas;
  const address = await sim.run(lobby.open());
  assertEquals(await sim.run(lobby.ticks({ isPlain: true }).then(drain)), { chunks: numerals(8), ending: "end" });
  assertEquals(await sim.run(outcomeOf(() => ask(address).usage())), "MailboxClosedError, not-delivered");
  assertEquals(await sim.run(outcomeOf(async () => ask(await lobby.open()).usage())), "done");
});

test("the reads of a replyStream() keep an actor by key from idling out", async () => {
  using replicas = await twoReplicas();
  const { sim, lobby } = replicas;
  const address = await sim.run(lobby.open());
  assertEquals(await sim.run(lobby.ticks({ isPlain: false }).then(drain)), { chunks: numerals(8), ending: "end" });
  assert(await sim.run(lobby.open()) === address);
  await sim.run(address.closed);
});

test("an upload finishes on the old owner of a shard, and the address then ends", async () => {
  using replicas = await twoReplicas();
  const { sim, owner, caller, lobby } = replicas;
  const address = await sim.run(lobby.open());
  const { readable, writable } = new TransformStream<string, string>();
  const upload = ask(address).put({ lines: readable });
  await sim.advance(100);
  caller.hostInMemory(Rooms, () => new Room());
  const closing = owner.close();
  await sim.advance(1_000);
  await sim.run(streamOf(["a", "b"]).pipeTo(writable));
  assertEquals(await sim.run(upload), ["a", "b"]);
  await sim.run(closing);
  assertEquals(await sim.run(outcomeOf(() => ask(address).usage())), "MailboxClosedError, not-delivered");
  assert(await sim.run(lobby.open()) !== address);
});

test("a failed stream of a remote ask by key is logged with the name of its method", async () => {
  using replicas = await twoReplicas();
  const { sim, lobby, records } = replicas;
  await sim.run(lobby.brokenLog().then(drain));
  assertEquals(records.map(({ code, subject }) => `${code} ${subject}`), ["stream-failed brokenLog"]);
});
