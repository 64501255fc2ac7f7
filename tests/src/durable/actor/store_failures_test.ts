// What an actor does when its store fails a read, or its shard is lost.

import { assertEquals, assertRejects } from "@std/assert";
import { Gate, ShardLostError } from "../../../../src/durable/actor/gate.ts";
import { ask, DurableMethodActor, entity, NotStoredError } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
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
