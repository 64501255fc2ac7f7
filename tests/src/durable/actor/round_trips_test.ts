// How often everyday work has to wait for the store.

import { assertEquals, assertLess } from "@std/assert";
import { ask } from "../../../../mod.ts";
import { DurableMethodActor, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../faulty_store.ts";
import { at, type Code, Jobs, live } from "../../workflow/jobs.ts";
import { Process } from "../scripted.ts";

const oneStep: Code = (_, { step }) => step("work", () => {});

test("the lookup of an idempotency key overlaps with the commit of the previous async turn", async () => {
  class Counter extends DurableMethodActor<{ total: number }> {
    async add(): Promise<number> {
      return this.state.total += await Promise.resolve(1);
    }
  }
  const Counters = entity<Counter>("async-counter");
  const clock = new ManualClock();
  const store = new FaultyStore(new AuditedStore(), clock, new SeededRandom(1));
  await live(oneStep, async (_job, _clock, entities) => {
    entities.host(Counters, () => new Counter({ total: 0 }));
    store.pauseMs = 100;
    const totals = Promise.all(
      [..."abbcdefgha"].map((idempotencyKey) => ask(entities.at(Counters, "a", { idempotencyKey })).add()),
    );
    const answeredAt = totals.then(() => clock.now());
    await clock.advance(10_000);
    assertEquals(await totals, [1, 2, 2, 3, 4, 5, 6, 7, 8, 1]);
    // The load, the first lookup, and eight commits.
    assertLess(await answeredAt, 12 * store.pauseMs);
  }, { store, clock });
});

test("a queue slot passes to the next job in two commits, and a backlog is read in pages", async () => {
  const count = 150;
  const store = new FaultyStore(new MemoryStore({ forgets: false }));
  const world = { store, clock: new ManualClock(), options: { queue: { limit: 1 } } };
  await live(oneStep, async (_, clock, entities) => {
    await clock.settle();
    await entities.pauseQueue(Jobs);
    for (let n = 0; n < count; n++) await at(entities, `${n}`).start(n);
    await clock.settle();
  }, world);
  let [commits, reads] = [0, 0];
  store.fault = () => void commits++;
  store.failsRead = (method) => {
    if (method.startsWith("job")) reads++;
    return false;
  };
  await live(oneStep, async (_, _clock, entities) => {
    await entities.resumeQueue(Jobs);
    await at(entities, `${count - 1}`).result();
  }, world);
  assertEquals(Math.round(commits / count), 2);
  assertLess(reads, count / 5);
});

Deno.test("an actor is loaded with one call to the store once the releases of its kind are known", async () => {
  const calls: string[] = [];
  await using process = await Process.start(interceptedStore(new MemoryStore(), {
    call(call, method) {
      calls.push(method);
      return call();
    },
  }));
  await process.notes("a");
  calls.length = 0;
  await process.notes("b");
  assertEquals(calls, ["load"]);
});
