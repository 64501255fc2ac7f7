// What an actor does when its store fails a read, or its shard is lost.

import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Simulation } from "../../../../cluster/testing/mod.ts";
import { Gate, ShardLostError } from "../../../../src/durable/actor/gate.ts";
import { ask, DurableMethodActor, entity, NotStoredError } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { replicaStarter } from "../../../support/simulated_replicas.ts";
import { FaultyStore } from "../faulty_store.ts";
import { Process } from "../scripted.ts";
import { Nodes } from "../sharding/nodes.ts";

Deno.test("an actor is not listed as held if the store fails to read it", async () => {
  const store = new FaultyStore(new AuditedStore());
  await using process = await Process.start(store);
  store.failsRead = (method) => method === "load";
  await assertRejects(() => process.notes("a"), NotStoredError);
  assertEquals(await Array.fromAsync(process.entities.troubles()), []);
});

/** Returns the gate that has received the last turn of `write`. */
async function gateUsedBy(write: () => Promise<unknown>): Promise<Gate> {
  const { push } = Gate.prototype;
  const gates: Gate[] = [];
  Gate.prototype.push = function (...args) {
    gates.push(this);
    push.apply(this, args);
  };
  try {
    await write();
    return gates.at(-1)!;
  } finally {
    Gate.prototype.push = push;
  }
}

Deno.test("a queued message is not handled with the state of a lost shard", async () => {
  let calls = 0;
  class Counter extends DurableMethodActor<{ count: number }> {
    add(): number {
      calls++;
      return ++this.state.count;
    }
  }
  const Counters = entity<Counter>("counter");
  await using nodes = new Nodes();
  const entities = await nodes.start("a", (entities) => entities.host(Counters, () => new Counter({ count: 0 })));
  const counter = ask(entities.at(Counters, "ada"));
  const gate = await gateUsedBy(() => nodes.run(counter.add()));
  await nodes.clock.advance(100);
  const queued = counter.add();
  gate.lose(new ShardLostError("Another node has taken it"));
  assertEquals({ count: await nodes.run(queued), calls }, { count: 2, calls: 2 });
});

Deno.test("an ask that times out on a slow store names the store, and neither a handler nor a LateReply", async () => {
  class Account extends DurableMethodActor<{ paid: number }> {
    pay(): number {
      return ++this.state.paid;
    }
    async hang(): Promise<void> {
      await new Promise(() => {});
    }
    promise(): Promise<void> {
      return new Promise(() => {});
    }
  }
  const Accounts = entity<Account>("account");
  const sim = new Simulation();
  const entities = await replicaStarter(sim, 1)("a");
  entities.host(Accounts, () => new Account({ paid: 0 }));
  const at = (key: string) => ask(entities.at(Accounts, key));
  const textOf = (reply: Promise<unknown>) => reply.then(String, ({ message }) => message);
  const soon = { timeout: 500 };
  await sim.run(Promise.all([at("ada").pay(), at("bob").pay()]));
  sim.setDelay([400, 400]);
  const replies = [at("ada").pay({}, soon), at("new").pay({}, soon), at("bob").hang({}, soon), at("bob").pay({}, soon)];
  const [commit, load, own, behind] = await sim.run(Promise.all(replies.map(textOf)));
  assertMatch(commit!, /had started, 0 messages are queued, the actor waits for the store to commit$/);
  assertMatch(load!, /had not started, 0 messages are queued, the actor waits for its state from the store$/);
  assertMatch(own!, /a handler has run for 500 ms$/);
  assertMatch(behind!, /a handler has run for 500 ms\. The running handler is that of "hang"$/);
  // A handler that is not declared async begins before the earlier commit has ended.
  const [, early] = await sim.run(Promise.all([at("ada").pay({}, soon), at("ada").promise({}, soon)].map(textOf)));
  assertMatch(early!, /a handler has run for 500 ms$/);
  sim.crash("a");
});
