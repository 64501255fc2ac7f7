// A system, its entities, a node and a client close in any order, and each lets the actors finish first.

import { assertEquals, assertLess, assertRejects } from "@std/assert";
import { ActorSystem, type Addr, ask, LateReply, MailboxClosedError, MethodActor, tell } from "../../mod.ts";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { MemoryNetwork, protocol, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore } from "../../src/durable/mod.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";
import { act, type Do, Scripted, Stage } from "../support/scripted.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { KeyedCore } from "../../src/entities/keyed/core.ts";
import { Delay } from "../../src/base/waiting/delay.ts";

class Ledger extends MethodActor {
  record(): void {}
}
const LedgerProtocol = protocol(Ledger, ["record"]);

class StoredLedger extends DurableMethodActor<{ orders: number }> {
  record(): void {
    this.state.orders++;
  }
}
const Ledgers = entity<StoredLedger>("ledger");

/** Takes 20 orders. Each charges a card, and is then recorded. */
class Checkout {
  charged = 0;
  recorded = 0;

  constructor(addr: Addr<Do>, record: () => Promise<unknown>, ms = 10) {
    const order = act(async (ctx) => {
      await ctx.sleep(ms);
      this.charged++;
      await record().then(() => this.recorded++, String);
    });
    for (let n = 0; n < 20; n++) addr.trySend(order);
  }
}

async function run({ clock }: Stage, ending: Promise<unknown>): Promise<void> {
  await Promise.all([ending, clock.advance(30_000)]);
}

function ordersOf(all: readonly string[]): string[][] {
  if (all.length === 0) return [[]];
  return all.flatMap((first) => ordersOf(all.filter((other) => other !== first)).map((rest) => [first, ...rest]));
}

test("no order of closing a system, its entities, a node and a client loses accepted work", async () => {
  const sim = new Simulation({ seed: 1 });
  let recorded = 0;
  class Counter extends MethodActor {
    record(): void {
      recorded++;
    }
  }
  class Total extends MethodActor {
    #sum = 0;
    record(): void {
      this.#sum++;
    }
    override stopped(): void {
      recorded += this.#sum;
    }
  }
  const Counting = protocol(Counter, ["record"]);
  const Totals = entity<Total>("total");
  await sim.start("one", async (process) => {
    const node = new ClusterNode("one", process.addr, process);
    await node.join([]);
    node.register("counter", new ActorSystem(process).spawn(() => new Counter()), Counting);
  });
  await sim.start("server", async (process) => {
    const server = await RemoteServer.bind(process.addr, process);
    server.register("counter", new ActorSystem(process).spawn(() => new Counter()), Counting);
  });
  for (const [n, order] of ordersOf(["system", "node", "client", "entities"]).entries()) {
    recorded = 0;
    await sim.start(`app${n}`, async (process) => {
      const system = new ActorSystem(process);
      const node = new ClusterNode(process.host, process.addr, process);
      await node.join(["one:7000"]);
      const client = await RemoteClient.connect("server:7000", process);
      // Without entities, a leave is announced before the actors have finished.
      const entities = await Entities.open(system, n % 2 === 0 ? { node } : {});
      entities.hostInMemory(Totals, () => new Total());
      const record = async () => {
        await tell(new ClusterClient(node).remoteAddr("counter", Counting)).record();
        await tell(client.remoteAddr("counter", Counting)).record();
        await ask(entities.at(Totals, "all")).record();
      };
      // The second actor has no message yet when the first part closes.
      const recorder = system.spawn(() => new Scripted());
      const later = act((ctx) => ctx.sleep(20).then(record));
      new Checkout(system.spawn(() => new Scripted()), () => recorder.doSend(later));
      const parts: Record<string, AsyncDisposable> = { system, node, client, entities };
      for (const name of order) await parts[name]![Symbol.asyncDispose]();
    });
    await sim.advance(1_000);
    assertEquals(recorded, 60, order.join());
  }
});

test("client.close() waits only for accepted messages, whoever has used the client", async () => {
  for (const user of ["nobody", "an actor", "outside code"]) {
    await using stage = new Stage();
    const options = { transport: new MemoryNetwork(), clock: stage.clock };
    await using server = await RemoteServer.bind("ledger:7000", options);
    server.register("ledger", stage.system.spawn(() => new Ledger()), LedgerProtocol);
    const client = await RemoteClient.connect("ledger:7000", options);
    const record = () => ask(client.remoteAddr("ledger", LedgerProtocol)).record();
    const addr = await stage.spawn("a", {}, { capacity: 2 });
    if (user !== "nobody") await (user === "an actor" ? addr.send(act(record)) : record());
    await addr.send(act((ctx) => ctx.pipeToSelf(ctx.sleep(20_000), () => act(() => {}))));
    const job = act((ctx) => ctx.sleep(100));
    for (let n = 0; n < 3; n++) addr.doSend(job);
    await stage.clock.settle();
    const closedAt = client.close().then(() => stage.clock.now());
    for (let n = 0; n < 50; n++) addr.doSend(job);
    await run(stage, closedAt);
    assertEquals(await closedAt, 300, user);
  }
});

test("system.shutdown() closes the system's entities", async () => {
  await using stage = new Stage();
  const entities = await Entities.open(stage.system, { store: new MemoryStore() });
  entities.host(Ledgers, () => new StoredLedger({ orders: 0 }));
  const checkout = new Checkout(await stage.spawn("checkout"), () => ask(entities.at(Ledgers, "shop")).record());
  await run(stage, stage.system.shutdown());
  assertEquals(checkout.recorded, 20);
  await assertRejects(() => ask(entities.at(Ledgers, "shop")).record(), MailboxClosedError, "the entities are closed");
});

test("entities.close() lets the actors of a passed system finish, and then resumes their timers", async () => {
  await using stage = new Stage();
  const entities = await Entities.open(stage.system, { store: new MemoryStore() });
  entities.host(Ledgers, () => new StoredLedger({ orders: 0 }));
  const record = () => ask(entities.at(Ledgers, "shop")).record().then(() => entities.inspect(Ledgers, "shop"));
  const started = (ctx: Parameters<Do["run"]>[0]) => void ctx.runLater(5, act(() => stage.log.push("tick")));
  const checkout = new Checkout(await stage.spawn("checkout", { started }), record);
  await run(stage, entities.close());
  assertEquals({ recorded: checkout.recorded, log: stage.log }, { recorded: 20, log: ["+checkout", "tick"] });
});

test("entities.close() that a handler awaits does not wait for that handler", async () => {
  await using stage = new Stage();
  const entities = await Entities.open(stage.system, { store: new MemoryStore() });
  const addr = await stage.spawn("a");
  const closedAt = addr.send(act(() => entities.close().then(() => stage.clock.now())));
  await run(stage, closedAt);
  assertEquals(await closedAt, 0);
});

Deno.test("entities.close() drops the backlog of its own system that outlasts the timeout", async () => {
  using _log = recordLog();
  const entities = await Entities.open();
  const checkout = new Checkout(entities.system.spawn(() => new Scripted()), () => Promise.resolve(), 100);
  await entities.close({ timeout: 20 });
  assertLess(checkout.charged, 20);
});

test("entities.close() waits for the late reply of an ordinary actor, and does not abort its ctx.stopping", async () => {
  await using stage = new Stage();
  const entities = await Entities.open(stage.system);
  const reply = (await stage.spawn("desk")).send(act((ctx) => {
    const [late, { stopping }] = [new LateReply<boolean>(), ctx];
    stage.clock.schedule(300, () => late.resolve(stopping.aborted));
    return late;
  }));
  await stage.clock.settle();
  const closedAt = entities.close().then(() => stage.clock.now());
  await run(stage, closedAt);
  assertEquals({ ms: await closedAt, isAborted: await reply }, { ms: 300, isAborted: false });
});

test("a shutdown with open entities refuses the tells of a loop that feeds a backlog", async () => {
  using _log = recordLog();
  await using stage = new Stage();
  await Entities.open(stage.system);
  const addr = await stage.spawn("a");
  const counts = { sent: 0, done: 0 };
  const job = act((ctx) => ctx.sleep(100).then(() => counts.done++));
  const feeding = (async () => {
    for (; addr.trySend(job) === "sent"; counts.sent++) await new Delay(stage.clock, 50).over;
  })();
  await stage.clock.advance(1_000);
  await run(stage, Promise.all([stage.system.shutdown(), feeding]));
  assertEquals(counts.done, counts.sent);
});

test("a loop of tells to itself delays a close by half of the timeout at most", async () => {
  using _log = recordLog();
  await using stage = new Stage();
  const entities = await Entities.open(stage.system);
  const loop: Do = act((ctx) => ctx.sleep(100).then(() => ctx.address.trySend(loop)));
  (await stage.spawn("a")).trySend(loop);
  const closedAt = entities.close().then(() => stage.clock.now());
  await run(stage, closedAt);
  assertLess(await closedAt, 5_200);
});

test("a shutdown does not take an actor for a loop that tells itself once for each item of a backlog", async () => {
  await using stage = new Stage();
  const [second, first] = [await stage.spawn("second"), await stage.spawn("first")];
  let stored = 0;
  const store = act((ctx) => ctx.sleep(20).then(() => stored++));
  const item = act((ctx) => ctx.sleep(20).then(() => ctx.address.trySend(store)));
  const sink = await stage.spawn("sink");
  const forward = act((ctx) => ctx.sleep(20).then(() => sink.trySend(item)));
  const take = act((ctx) => ctx.sleep(20).then(() => ctx.address.trySend(forward)));
  for (let n = 0; n < 60; n++) first.trySend(act((ctx) => ctx.sleep(100).then(() => second.trySend(take))));
  await run(stage, stage.system.shutdown());
  assertEquals(stored, 60);
});

test("entities that own their system run the hooks of its actors, although their store does not close", async () => {
  await using stage = new Stage();
  let savedAt = Infinity;
  await stage.spawn("a", {
    stopped: () => new Delay(stage.clock, 1_000).over.then(() => void (savedAt = stage.clock.now())),
  });
  const core = await KeyedCore.open(stage.system, {});
  const parts = { disposeAsync: () => new Delay(stage.clock, 11_000).over.then(() => {}) };
  await run(stage, core.close({ timeoutMs: 10_000, parts }));
  assertLess(savedAt, 10_000);
});

test("an actor that closes a client does not wait for itself", async () => {
  await using stage = new Stage();
  const options = { clock: stage.clock, transport: new MemoryNetwork() };
  const server = await RemoteServer.bind("server:7000", options);
  const client = await RemoteClient.connect("server:7000", options);
  const closedAt = (await stage.spawn("a")).send(act((ctx) => client.close().then(() => ctx.now)), { timeout: 60_000 });
  await run(stage, closedAt);
  assertLess(await closedAt as number, 100);
  await run(stage, server.shutdown());
});
