// No drain does half a job, because a client, a node or the entities have closed before it.

import { assertEquals, assertLess, assertMatch } from "@std/assert";
import { type Addr, ask, MethodActor } from "../../mod.ts";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { MemoryNetwork, protocol, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore } from "../../src/durable/mod.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";
import { act, type Do, parentOf, Scripted, Stage } from "../support/scripted.ts";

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

  constructor(addr: Addr<Do>, record: () => Promise<unknown>, ms: number = 10) {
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

/** Each opens something, closes it, and returns a call that needs it. */
const CLOSED: Record<string, (stage: Stage) => Promise<() => Promise<unknown>>> = {
  async "a client"(stage) {
    const options = { transport: new MemoryNetwork(), clock: stage.clock };
    const server = await RemoteServer.bind("ledger:7000", options);
    const client = await RemoteClient.connect("ledger:7000", options);
    const ledger = client.remoteAddr("ledger", LedgerProtocol);
    await run(stage, client.close().then(() => server.shutdown()));
    return () => ask(ledger).record();
  },
  async "a node"(stage) {
    const node = new ClusterNode("a", "a:7000", { transport: new MemoryNetwork(), clock: stage.clock });
    await node.join([]);
    const ledger = new ClusterClient(node).remoteAddr("ledger", LedgerProtocol);
    await run(stage, node.leave());
    return () => ask(ledger).record();
  },
  async "the entities"(stage) {
    const entities = await Entities.open(stage.system, { store: new MemoryStore() });
    entities.host(Ledgers, () => new StoredLedger({ orders: 0 }));
    const ledger = entities.at(Ledgers, "shop");
    await run(stage, entities.close());
    return () => ask(ledger).record();
  },
  async "the entities of a node"(stage) {
    const node = new ClusterNode("a", "a:7000", { transport: new MemoryNetwork(), clock: stage.clock });
    await node.join([]);
    const entities = await Entities.open(stage.system, { node });
    const InMemory = entity<Ledger>("in-memory ledger");
    entities.hostInMemory(InMemory, () => new Ledger());
    const ledger = entities.at(InMemory, "shop");
    await run(stage, entities.close().then(() => node.leave()));
    return () => ask(ledger).record();
  },
};

for (const [what, close] of Object.entries(CLOSED)) {
  test(`shutdown() ends an actor's drain at its first send through ${what} after the close`, async () => {
    using _log = recordLog();
    await using stage = new Stage();
    const record = await close(stage);
    const checkout = new Checkout(await stage.spawn("checkout"), record);
    const other = new Checkout(await stage.spawn("other"), () => Promise.resolve());
    await run(stage, stage.system.shutdown());
    assertEquals({ charged: checkout.charged, other: other.recorded }, { charged: 1, other: 20 });
    assertMatch(`${stage.unobserved[0]!.error}`, /19 tells .* had closed before its drain/);
  });
}

test("shutdown() also ends the drain of an actor that sends through an actor whose client has closed", async () => {
  using _log = recordLog();
  await using stage = new Stage();
  const record = await CLOSED["a client"]!(stage);
  const reporter = await stage.spawn("reporter");
  const checkout = new Checkout(
    await stage.spawn("checkout"),
    () => reporter.doSend(act(() => record().catch(String))),
  );
  await run(stage, stage.system.shutdown());
  assertEquals(checkout.charged, 2);
});

test("the children of an actor whose client has closed still handle their queues", async () => {
  using _log = recordLog();
  await using stage = new Stage();
  const record = await CLOSED["a client"]!(stage);
  const addrs = new Map<string, Addr<Do>>();
  const parent = new Checkout(await stage.spawn("parent", parentOf([], addrs, { child: {} })), record);
  const child = new Checkout(addrs.get("child")!, () => Promise.resolve());
  await run(stage, stage.system.shutdown());
  assertEquals({ parent: parent.charged, child: child.recorded }, { parent: 1, child: 20 });
});

test("a send through a closed client does not stop an actor that is not draining", async () => {
  using _log = recordLog();
  await using stage = new Stage();
  const record = await CLOSED["a client"]!(stage);
  const checkout = new Checkout(await stage.spawn("checkout"), record);
  await stage.clock.advance(1_000);
  assertEquals(checkout.charged, 20);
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
