// The order of one sender's messages while their shard is handed over or lost. In virtual time.

import { assert, assertEquals, assertRejects } from "@std/assert";
import type { Message } from "../../../../mod.ts";
import { DurableActor, type Entities, entity, NotStoredError } from "../../../../src/durable/mod.ts";
import { Delay } from "../../../../src/base/waiting/delay.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "../nodes.ts";
import { ReplicatedStore } from "../replicated_store.ts";
import { sampleOf } from "../../../support/long.ts";

type Msg = Message & { type: "append"; n: number } | Message<number[]> & { type: "read" };
const Logs = entity<Msg>("log");
class Log extends DurableActor<Msg, { values: number[] }> {
  append({ n }: { n: number }): void {
    if (n < 0) throw new Error("It must not be negative");
    this.state.values.push(n);
  }
  read(): number[] {
    return this.state.values;
  }
}
const host = (entities: Entities) => entities.host(Logs, () => new Log({ values: [] }), { idleTimeout: 30 });

/** Starts "old", which has the only shard, and "next". */
async function start(nodes: Nodes): Promise<[old: Entities, next: Entities]> {
  const old = await nodes.start("old", host);
  await nodes.run(old.at(Logs, "a").send({ type: "read" }));
  const next = await nodes.start("next", host);
  await nodes.clock.advance(10);
  await nodes.run(next.at(Logs, "a").send({ type: "read" }));
  return [old, next];
}

Deno.test("a message whose commit fails during a handover is not sent again after later ones", async () => {
  const store = new AuditedStore({ shards: 1 });
  await using nodes = new Nodes(store);
  const [old, next] = await start(nodes);
  const log = next.at(Logs, "a");
  nodes.link("old").slowMs = 10;
  store.failCommits(1);
  const sent = Promise.allSettled([1, -1, 3].map((n) => log.send({ type: "append", n })));
  await nodes.clock.advance(5);
  await nodes.run(old.close());
  const [first] = await nodes.run(sent);
  assert(first!.status === "rejected" && first!.reason instanceof NotStoredError);
  assertEquals(await nodes.run(log.send({ type: "read" })), [3]);
});

Deno.test("a shard that turns out to be lost while it closes passes its messages on at once", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const [old, next] = await start(nodes);
  nodes.network.kill("old");
  await nodes.clock.advance(10);
  await nodes.run(next.at(Logs, "a").send({ type: "append", n: 1 }));
  nodes.network.revive("old");
  await nodes.clock.advance(10);
  old.at(Logs, "a").trySend({ type: "append", n: 2 });
  const read = old.at(Logs, "a").send({ type: "read" });
  assertEquals(await nodes.run(Promise.all([read, old.close()]), 200), [[1, 2], undefined]);
});

Deno.test("the messages of a lost shard that no node takes fail as not stored", async () => {
  const clock = new ManualClock(1_000);
  const database = new ReplicatedStore(clock, 1);
  await using nodes = new Nodes(database.store, clock);
  const only = await nodes.start("only", host);
  await nodes.run(only.at(Logs, "a").send({ type: "read" }));
  database.failOver();
  const sent = only.at(Logs, "a").send({ type: "append", n: 1 }, { timeout: 30_000 });
  await nodes.run(Promise.all([assertRejects(() => sent, NotStoredError, "no node has taken it"), only.close()]));
});

for (const event of ["failover", "failover and close", "failed commit and close"]) {
  Deno.test(`asks and tells of one sender keep their order through a ${event}, at any moment`, async () => {
    for (let seed = 1; seed <= sampleOf(12); seed++) {
      const random = new SeededRandom(seed);
      const clock = new ManualClock(1_000);
      const [database, store] = [new ReplicatedStore(clock, 1), new AuditedStore({ shards: 1 })];
      await using nodes = new Nodes(event.startsWith("failover") ? database.store : store, clock);
      const [old, next] = await start(nodes);
      const log = (event === "failover" && seed % 2 === 0 ? old : next).at(Logs, "a");
      nodes.link("old").slowMs = random.next() * 20;
      await clock.advance(random.next() * 60);
      const at = Math.floor(random.next() * 20);
      const done: Promise<unknown>[] = [];
      for (let n = 0; n < 40; n++, await clock.advance(random.next() * 6)) {
        if (n === at) database.failOver(), store.failCommits(1);
        if (n === at + seed % 4 && event.endsWith("close")) done.push(old.close());
        if (random.next() < 0.5) log.trySend({ type: "append", n });
        else {
          done.push(
            log.send({ type: "append", n }).catch((error) =>
              assert(error instanceof NotStoredError, `seed ${seed}: ${error}`)
            ),
          );
        }
      }
      await nodes.run(Promise.all(done));
      store.failCommits(0);
      const values = await nodes.run(log.send({ type: "read" }));
      assertEquals(values, [...new Set(values)].sort((a, b) => a - b), `seed ${seed}`);
      if (event.startsWith("failover")) assertEquals(values.length, 40, `seed ${seed}`);
    }
  });
}

Deno.test("a node that has bounced a message also bounces the later ones, even if it regains the shard", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const random = new SeededRandom(seed);
    const clock = new ManualClock(1_000);
    const database = new ReplicatedStore(clock, 1);
    let failures = 0;
    const call = <T>(call: () => Promise<T>, method: string) =>
      method === "take" && failures-- > 0 ? Promise.reject(new Error("The connection was reset")) : call();
    await using nodes = new Nodes(interceptedStore(database.store, { call }), clock);
    const sender = await nodes.start("sender", () => {});
    await nodes.start("owner", host);
    const log = sender.at(Logs, "a");
    await nodes.run(log.send({ type: "read" }));
    nodes.network.latencyMs = 30;
    database.failOver();
    failures = Infinity;
    await clock.advance(1_500);
    failures = 1;
    const sent: Promise<unknown>[] = [];
    for (let n = 0; n < 60; n++, await clock.advance(random.next() * 3)) sent.push(log.send({ type: "append", n }));
    await nodes.run(Promise.all(sent));
    assertEquals(await nodes.run(log.send({ type: "read" })), sent.map((_, n) => n), `seed ${seed}`);
  }
});

for (const slow of ["load", "commit"]) {
  Deno.test(`a message whose ${slow} is under way when its shard is lost is not overtaken`, async () => {
    const clock = new ManualClock(1_000);
    const database = new ReplicatedStore(clock, 1);
    let delays = 0;
    const call = async <T>(call: () => Promise<T>, method: string) => {
      if (method === slow && delays-- > 0) await new Delay(clock, 2_000).over;
      return await call();
    };
    await using nodes = new Nodes(
      interceptedStore(database.store, { call, commit: (it) => call(it, "commit") }),
      clock,
    );
    const log = (await nodes.start("only", host)).at(Logs, "a");
    delays = 1;
    for (const n of [1, 2, 3]) {
      log.trySend({ type: "append", n });
      await clock.advance(n === 1 ? 50 : 1_200);
      database.failOver();
    }
    assertEquals(await nodes.run(log.send({ type: "read" })), [1, 2, 3]);
  });
}
