import { assert, assertEquals, assertLess } from "@std/assert";
import { ActorSystem, ask, type ContextOf, LateReply, MethodActor, pool, tell } from "../../../mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { WithheldAsks } from "../../../remote/server/withheld_asks.ts";
import { test } from "../../support/pure.ts";
import "../../support/dirty_buffers.ts";

const FILE = new Uint8Array(200_000);
const COUNT = 60;
const ALL = Array.from({ length: COUNT }, (_, n) => n);

class Files extends MethodActor {
  readonly #handled: number[];

  constructor(handled: number[]) {
    super();
    this.#handled = handled;
  }
  async get({ n }: { n: number }, ctx: ContextOf<Files>): Promise<Uint8Array> {
    await ctx.sleep(20);
    this.#handled.push(n);
    return FILE;
  }
  note({ n }: { n: number }): void {
    this.#handled.push(n);
  }
  poll(): LateReply {
    return new LateReply();
  }
}
const Api = protocol(Files, ["get", "note", "poll"]);

/** A client, and a server whose `sendBytesMax` is two files. */
async function stage({ isPool = false, spawn = {} } = {}) {
  const sim = new Simulation({ seed: 1, delayMs: [1, 2] });
  const handled: number[] = [];
  const { system, actor } = await sim.start("server", async (process) => {
    const server = await RemoteServer.bind(process.addr, { ...process, sendBytesMax: 2 * FILE.length });
    const system = new ActorSystem(process);
    const actor = system.spawn(() => new Files(handled), spawn);
    server.register("files", isPool ? pool([pool([actor])]) : actor, Api);
    return { system, actor };
  });
  async function connect(host: string) {
    const client = await sim.start(host, (p) => RemoteClient.connect("server:7000", { ...p, askTimeout: 60_000 }));
    return client.remoteAddr("files", Api);
  }
  const files = await connect("client");
  const getAll = (count = COUNT) => Promise.all(ALL.slice(0, count).map((n) => ask(files).get({ n })));
  /** Lets the messages arrive, and then lets the client read nothing for 4 s, of which 3 s pass. */
  async function stall(): Promise<void> {
    await sim.advance(15);
    sim.pause("client", 4_000);
    await sim.advance(3_000);
  }
  return { sim, system, actor, files, handled, connect, getAll, stall };
}

for (
  const [name, options] of Object.entries({
    actor: {},
    pool: { isPool: true },
    "small mailbox": { spawn: { capacity: 2 } },
  })
) {
  test(`the asks of a client that reads nothing wait, and are then answered in order: ${name}`, async () => {
    const { sim, handled, getAll, stall } = await stage(options);
    const replies = getAll();
    await stall();
    assertLess(handled.length, 16);
    await sim.run(replies);
    assertEquals(handled, ALL);
  });
}

test("an actor serves other clients while it withholds the asks of one, and their tells change nothing", async () => {
  const { sim, handled, connect, getAll, stall } = await stage();
  const other = await connect("other");
  const replies = getAll();
  await stall();
  const before = handled.length;
  await sim.run(tell(other).note({ n: -1 }));
  await sim.run(ask(other).get({ n: -2 }));
  await sim.advance(500);
  assertEquals(handled.slice(before), [-1, -2]);
  await sim.run(replies);
});

test("a tell does not overtake the asks that its client has sent before it", async () => {
  const { sim, files, handled, getAll, stall } = await stage();
  const replies = getAll(20);
  tell(files).note({ n: 20 });
  await stall();
  await sim.run(replies);
  assertEquals(handled, ALL.slice(0, 21));
});

test("a drain answers the withheld asks", async () => {
  const { sim, system, actor, handled, getAll, stall } = await stage();
  const replies = getAll(30);
  await stall();
  await sim.run(Promise.all([system.stop(actor, { drain: true }), replies]));
  assertEquals(handled, ALL.slice(0, 30));
});

test("an actor that is already draining withholds no asks", async () => {
  const { sim, system, actor, handled, getAll, stall } = await stage();
  const replies = getAll(30);
  await sim.advance(10);
  const stopped = system.stop(actor, { drain: true });
  await stall();
  await sim.run(Promise.all([stopped, replies]));
  assertEquals(handled, ALL.slice(0, 30));
});

test("a shutdown answers the withheld asks", async () => {
  const { sim, system, handled, getAll, stall } = await stage();
  const replies = getAll(30);
  await stall();
  await sim.run(Promise.all([system.shutdown({ drain: true }), replies]));
  assertEquals(handled, ALL.slice(0, 30));
});

test("withheld asks keep their actor from its idleTimeout, but only until they are answered", async () => {
  const { sim, actor, getAll, stall } = await stage({ spawn: { idleTimeout: 1_000 } });
  const replies = getAll(30);
  await stall();
  assert(actor.isAlive);
  await sim.run(Promise.all([replies, actor.closed]));
});

test("the withheld asks of a client that has gone are not handled, and do not keep their actor", async () => {
  const { sim, actor, handled, getAll, stall } = await stage({ spawn: { idleTimeout: 1_000 } });
  Promise.allSettled([getAll()]);
  await stall();
  const before = handled.length;
  sim.crash("client");
  await sim.run(actor.closed);
  assertEquals(handled.length, before);
});

test("a long poll that was withheld while it waited for room does not use up its client's credit", async () => {
  const { sim, files, getAll, stall } = await stage({ spawn: { capacity: 2 } });
  const replies = getAll(25);
  Promise.allSettled([ask(files).poll({}, { timeout: Infinity })]);
  await stall();
  await sim.run(replies);
  for (let n = 0; n < 100; n++) await sim.run(ask(files).note({ n }));
});

test("WithheldAsks.makeWay() restores the asks of the same node's other connection, and of no other node", () => {
  const calls: string[] = [];
  const ref = {};
  const first = new WithheldAsks("a");
  const openAsk = (name: string) => ({
    isDone: false,
    hasBegun: false,
    whenHeldOpen() {},
    cancel() {},
    withhold: () => void calls.push(`withhold ${name}`),
    restore: () => void calls.push(`restore ${name}`),
  });
  first.add(ref, openAsk("early"));
  first.withhold(ref);
  first.makeWay(ref, true);
  first.add(ref, openAsk("late"));
  new WithheldAsks("b").makeWay(ref, false);
  assertEquals(calls.splice(0), ["withhold early", "withhold late"]);
  new WithheldAsks("a").makeWay(ref, true);
  first.withhold(ref);
  assertEquals(calls, ["restore early", "restore late"]);
});
