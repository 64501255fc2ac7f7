// What an actor does when its store fails a read, or its shard is lost.

import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Simulation } from "../../../../src/testing/mod.ts";
import { CommitGate } from "../../../../src/durable/actor/gate.ts";
import { ShardLostError } from "../../../../src/keyed/errors.ts";
import { ask, DurableMethodActor, entity, MemoryStore, NotStoredError } from "../../../../src/durable/mod.ts";
import { AskTimeoutError, Rejection } from "../../../../mod.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { replicaStarter } from "../../../support/simulated_replicas.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../faulty_store.ts";
import { Process } from "../scripted.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { add, live, Plain } from "../accounts.ts";
import { hostLog, Logs } from "./scripted_log.ts";

Deno.test("an actor is not listed as held if the store fails to read it", async () => {
  const store = new FaultyStore(new AuditedStore());
  await using process = await Process.start(store);
  store.failsRead = (method) => method === "load";
  await assertRejects(() => process.notes("a"), NotStoredError);
  assertEquals(await Array.fromAsync(process.entities.troubles()), []);
});

/** Returns the gate that has received the last turn of `write`. */
async function gateUsedBy(write: () => Promise<unknown>): Promise<CommitGate> {
  const { push } = CommitGate.prototype;
  const gates: CommitGate[] = [];
  CommitGate.prototype.push = function (...args) {
    gates.push(this);
    push.apply(this, args);
  };
  try {
    await write();
    return gates.at(-1)!;
  } finally {
    CommitGate.prototype.push = push;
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

const NO_JITTER = { next: () => 0, bytes: (length: number) => new Uint8Array(length) };

Deno.test("while the store hangs for a minute, senders get an unknown outcome and no change is lost or duplicated", async () => {
  const clock = new ManualClock();
  const store = new FaultyStore(new MemoryStore({ forgets: false }), clock, new SeededRandom(1));
  await live(store, async (entities) => {
    const visits = (id: number) => entities.at(Plain, "visits", { idempotencyKey: `${id}` });
    const first = visits(0).send(add(1));
    await clock.advance(100);
    assertEquals(await first, 1);
    store.pauseMs = 60_000;
    const asked = Array.from({ length: 500 }, (_, at) => visits(at + 1).send(add(1)));
    const told = Promise.allSettled(asked);
    await clock.advance(40_000);
    for (const answer of await told) {
      assert(answer.status === "rejected" && answer.reason instanceof AskTimeoutError);
      assertEquals(answer.reason.outcome, "unknown");
    }
    store.pauseMs = 0;
    await clock.advance(100_000);
    // With its key each can ask again, and the actor, which has rested since, looks once for each answer.
    const again = Promise.all(asked.map((_, at) => visits(at + 1).send(add(1))));
    await clock.advance(4_000);
    assertEquals((await again).toSorted((a, b) => a - b), asked.map((_, at) => at + 2));
    const list = entities.at(Plain, "visits").send({ type: "list" });
    await clock.advance(100);
    assertEquals((await list).length, 501);
  }, clock);
});

test("an actor keeps its acknowledged changes if it reloads while another actor's commit fails", async () => {
  const clock = new ManualClock();
  const store = new FaultyStore(new AuditedStore(), clock, NO_JITTER);
  await live(store, async (entities) => {
    const ada = hostLog(entities, {
      a: (_, write) => write("a"),
      b: (_, write) => {
        write("b");
        throw new Rejection("No");
      },
    });
    const [bob, eve] = [entities.at(Logs, "bob"), entities.at(Plain, "eve")];
    for (const log of [ada, bob]) log.trySend({ type: "read" });
    eve.trySend(add(0));
    await clock.advance(10);
    store.pauseMs = 10;
    store.fault = ({ actors }) => actors.has("log/bob") ? "full" : undefined;
    eve.trySend(add(1));
    await clock.advance(5);
    // The rejection makes each actor reload, for which it waits behind its own change.
    for (const type of ["a", "b", "read"] as const) bob.trySend({ type });
    await clock.advance(10);
    const replies = Promise.allSettled((["a", "b", "read"] as const).map((type) => ada.send({ type })));
    await clock.advance(100);
    assertEquals((await replies).map((reply) => reply.status === "fulfilled" && reply.value), [["a"], false, ["a"]]);
  }, clock);
});
