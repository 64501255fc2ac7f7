import { assert, assertEquals, assertNotEquals, assertRejects } from "@std/assert";
import { ask, AskTimeoutError, MailboxFullError } from "../../../../../mod.ts";
import { ASKS_MAX } from "../../../../../remote/limits.ts";
import { STARTED_BY_SEND_MAX } from "../../../../../src/durable/actor/limits.ts";
import { LOADED_ACTORS_LIMIT, OVER_LIMIT_IDLE_MS } from "../../../../../src/durable/limits.ts";
import { DurableMethodActor, entity, MemoryStore, workflow } from "../../../../../src/durable/mod.ts";
import { REMOTE_ASKS_MAX } from "../../../../../src/sharding/limits.ts";
import { ManualClock, SeededRandom } from "../../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../../support/audited.ts";
import { FaultyStore } from "../../faulty_store.ts";
import { note, Process, Scripts } from "../../scripted.ts";
import { Nodes } from "../../../sharding/nodes.ts";
import { upTo, Worker, Workers } from "../../workers.ts";
import { assertShed, countOf, offer, outcomeOf, worker } from "./loads.ts";

const Jobs = workflow<void, void>("job");

/** A process whose store takes `pauseMs` for each read and commit. */
async function start(pauseMs: number, begun: number[] = []): Promise<Process & { store: FaultyStore }> {
  const clock = new ManualClock(1_000);
  const store = new FaultyStore(new AuditedStore(), pauseMs > 0 ? clock : undefined, new SeededRandom(1));
  const process = await Process.start(store, clock);
  process.entities.host(Workers, () => new Worker(clock, begun));
  process.entities.host(Jobs, (_, ctx) => ctx.sleep(3_600_000));
  await clock.advance(100);
  store.pauseMs = pauseMs;
  return Object.assign(process, { store });
}

Deno.test("an ask that times out or is aborted while its actor loads is not delivered", async () => {
  const begun: number[] = [];
  await using process = await start(1_000, begun);
  const { entities, clock } = process;
  const leaving = new AbortController();
  const calls = [
    worker(entities, "a").count({ id: 0 }, { timeout: 500 }),
    worker(entities, "b").work({ id: 1, ms: 1 }, { timeout: 500 }),
    worker(entities, "c").count({ id: 2 }, { signal: leaving.signal }),
    worker(entities, "d").count({ id: 3 }, { timeout: 1_500 }),
    worker(entities, "d").work({ id: 4, ms: 1 }, { timeout: 1_500 }),
    worker(entities, "e").work({ id: 5, ms: 1_000 }, { timeout: 1_500 }),
  ].map(outcomeOf);
  clock.schedule(500, () => leaving.abort({ outcome: "aborted" }));
  await clock.advance(5_000);
  const outcomes = ["not-delivered", "not-delivered", "aborted", "unknown", "not-delivered", "unknown"];
  assertEquals([await Promise.all(calls), begun.toSorted()], [outcomes, [3, 5]]);
});

Deno.test("an overloaded async handler keeps its throughput, and accepts a burst afterwards", async () => {
  for (const rate of [12, 20, 50]) {
    const begun: number[] = [];
    await using process = await start(0, begun);
    const call = (id: number) => worker(process.entities).work({ id, ms: 101 });
    const outcomes = await offer(process.clock, { rate, seconds: 40 }, call);
    await process.clock.advance(2_000);
    assertShed(outcomes, begun, { calls: 10 * rate, capacity: 100 });
    assertEquals(process.view.refusedCalls, countOf(outcomes, "refused"));
    await process.run(Promise.all(upTo(48).map(call)));
  }
});

Deno.test("after a few slow calls, a mostly idle actor sheds hardly any asks beyond those that time out", async () => {
  for (const [slowCalls, timeouts] of [[1, 0], [2, 2], [3, 28], [5, 80]] as const) {
    await using process = await start(0);
    let slowLeft: number = slowCalls;
    class Account extends DurableMethodActor<object> {
      async check(): Promise<void> {
        await new Promise<void>((resolve) => process.clock.schedule(slowLeft-- > 0 ? 2_600 : 5, resolve));
      }
    }
    const Accounts = entity<Account>("account");
    process.entities.host(Accounts, () => new Account({}));
    const account = ask(process.entities.at(Accounts, "a"));
    const outcomes = await offer(process.clock, { rate: 10, seconds: 15 }, () => account.check());
    const failed = outcomes.length - countOf(outcomes, "ok");
    assert(failed <= 1.1 * timeouts, `${failed} have failed after ${slowCalls} slow calls`);
  }
});

Deno.test("an ask that times out in its own slow handler does not trigger load shedding", async () => {
  await using process = await start(0);
  const call = (ms: number) => outcomeOf(worker(process.entities).work({ id: 0, ms }));
  const first = [call(30), call(4_990)];
  await process.clock.advance(29);
  const behind = upTo(5).map(() => call(1));
  assertEquals(await process.run(Promise.all([...first, ...behind])), ["ok", "unknown", ...behind.map(() => "ok")]);
});

Deno.test("callers on another node are refused when an async handler is overloaded", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const begun: number[] = [];
  await nodes.start("a", (entities) => entities.host(Workers, () => new Worker(nodes.clock, begun)));
  const caller = await nodes.start("b", () => {});
  const outcomes = await offer(nodes.clock, { rate: 20, seconds: 20 }, (id) => worker(caller).work({ id, ms: 100 }));
  await nodes.clock.advance(2_000);
  assertShed(outcomes, begun, { calls: 200, capacity: 100 });
});

Deno.test("an ask with a short timeout does not trigger load shedding for asks with longer ones", async () => {
  await using process = await start(0);
  const call = (id: number) => worker(process.entities).work({ id, ms: 100 }, id === 10 ? { timeout: 1_050 } : {});
  const outcomes = await process.run(Promise.all(upTo(48).map(call).map(outcomeOf)));
  assertEquals([outcomes[10], countOf(outcomes, "ok")], ["unknown", 47]);
});

Deno.test("asks are shed when actor loads exceed the store's capacity, and their actors do not stay in memory", async () => {
  const begun: number[] = [];
  await using process = await start(1_000, begun);
  const isTold = (id: number) => id % 200 === 0;
  const call = (id: number) => {
    const reply = worker(process.entities, id).count({ id });
    if (isTold(id)) process.entities.at(Workers, `${id}`).trySend({ type: "count", id: -1 });
    return reply;
  };
  const outcomes = await offer(process.clock, { rate: 1_000, seconds: 12 }, call);
  await process.clock.advance(5_000);
  assertShed(outcomes, begun, { calls: 3_000, capacity: 1_500 });
  // Their actors must be loaded anyway.
  assertEquals(countOf(outcomes.filter((_, id) => isTold(id)), "refused"), 0);
  const { loaded } = process.view.kinds.find(({ name }) => name === "worker")!;
  assert(loaded <= outcomes.length - countOf(outcomes, "refused"));
});

Deno.test("a queued actor load is dropped when its ask times out, unless a tell needs the actor", async () => {
  const begun: number[] = [];
  await using process = await start(10_000, begun);
  for (const id of upTo(600)) outcomeOf(worker(process.entities, id).count({ id }));
  await process.entities.at(Workers, "599").doSend({ type: "count", id: -1 });
  await process.clock.advance(5_001);
  assertEquals(process.view.recoveries, 501);
  await process.clock.advance(40_000);
  assertEquals(begun, [-1]);
});

Deno.test("an ask does not wait for all the actor loads that a burst of tells has queued", async () => {
  await using process = await start(1_000);
  for (const id of upTo(3_000)) await process.entities.at(Workers, `${id}`).doSend({ type: "count", id });
  await process.run(worker(process.entities).count({ id: -1 }));
});

Deno.test("doSend() to thousands of keys applies backpressure while the store loads the actors", async () => {
  await using process = await start(100);
  let id = 0;
  const loop = async () => {
    for (; id < 5_100; id++) await process.entities.at(Workers, `${id}`).doSend({ type: "count", id });
  };
  const sent = loop();
  await process.clock.advance(50);
  assertEquals(id, 4_999);
  await process.run(sent);
});

Deno.test("a burst of starts succeeds, and delays only calls to its own workflows", async () => {
  await using process = await start(500);
  const job = (key: unknown) => process.entities.at(Jobs, `${key}`);
  await process.run(job("old").start());
  const starts = Promise.all(upTo(2_100).map((key) => job(key).start()));
  const cancelled = job(2_099).cancel();
  const leaving = new AbortController();
  const left = job("left").start(undefined, { signal: leaving.signal });
  leaving.abort(new RangeError());
  await assertRejects(() => left, RangeError);
  assertEquals(process.view.waitingCalls, 1_101);
  assertEquals((await process.run(job("old").status())).kind, "running");
  assert(process.view.waitingCalls > 0);
  await process.run(starts);
  assertEquals([await process.run(cancelled), await process.run(job("left").start())], [true, true]);
});

Deno.test("start() is refused while queued starts time out, and status() keeps its timeout", async () => {
  await using process = await start(8_000);
  const job = (key: unknown) => process.entities.at(Jobs, `${key}`);
  const starts = Promise.all(upTo(2_010).map((key) => outcomeOf(job(key).start())));
  await assertRejects(() => process.run(job("other").status({ timeout: 100 })), AskTimeoutError);
  await process.clock.advance(5_000);
  await assertRejects(() => job("late").start(), MailboxFullError, "too many calls wait");
  process.store.pauseMs = 0;
  await process.run(starts);
  assertEquals(await process.run(job("late").start()), true);
});

Deno.test("an idle actor waits for a commit that outlasts the stop timeout", async () => {
  const clock = new ManualClock(1_000);
  const store = new FaultyStore(new MemoryStore({ forgets: false }), clock, new SeededRandom(1));
  await using process = await Process.start(store, clock, { idleTimeout: 1_000 });
  await process.notes("a");
  store.pauseMs = 8_000;
  await process.entities.at(Scripts, "a").doSend(note("kept"));
  await clock.advance(20_000);
  store.pauseMs = 0;
  assertEquals([process.failures, await process.notes("a")], [[], ["kept"]]);
});

Deno.test("a status with a long timeout waits for a slow store", async () => {
  await using process = await start(40_000);
  const status = process.entities.at(Jobs, "a").status({ timeout: 100_000 });
  await process.clock.advance(100_000);
  process.store.pauseMs = 0;
  assertEquals((await status).kind, "none");
});

Deno.test("an async handler can tell more actors than the concurrency limit of doSend()", async () => {
  await using process = await start(0);
  class Sender extends DurableMethodActor<{ sent: number }> {
    async fan(): Promise<number> {
      for (const id of upTo(STARTED_BY_SEND_MAX + 1)) {
        await process.entities.at(Workers, `${id}`).doSend({ type: "count", id });
      }
      return ++this.state.sent;
    }
  }
  const Senders = entity<Sender>("sender");
  process.entities.host(Senders, () => new Sender({ sent: 0 }));
  assertEquals(await process.run(ask(process.entities.at(Senders, "a")).fan()), 1);
});

Deno.test("idle actors are unloaded early when the total across shards exceeds the limit", async () => {
  using stack = new DisposableStack();
  stack.adopt({ ...LOADED_ACTORS_LIMIT }, (usual) => void Object.assign(LOADED_ACTORS_LIMIT, usual));
  Object.assign(LOADED_ACTORS_LIMIT, { most: 20 });
  await using nodes = new Nodes(new MemoryStore({ shards: 8, forgets: false }));
  let loads = 0;
  const entities = await nodes.start("a", (at) => at.host(Workers, () => (loads++, new Worker(nodes.clock, []))));
  const loadsOfRound = async (): Promise<number> => {
    loads = 0;
    await nodes.run(Promise.all(upTo(40).map((id) => worker(entities, id).count({ id }))));
    await nodes.clock.advance(3 * OVER_LIMIT_IDLE_MS);
    return loads;
  };
  await loadsOfRound();
  assertEquals(await loadsOfRound(), 20);
});

Deno.test("a saturated connection sheds asks after one times out, except those with longer timeouts", async () => {
  assertEquals(REMOTE_ASKS_MAX, ASKS_MAX);
  await using nodes = new Nodes(new MemoryStore({ shards: 1, forgets: false }));
  await nodes.start("a", (entities) => entities.host(Workers, () => new Worker(nodes.clock, [])));
  const caller = await nodes.start("b", () => {});
  const call = (timeout: number) => outcomeOf(worker(caller).count({ id: 0 }, { timeout }));
  await nodes.run(call(5_000));
  const slow = worker(caller).work({ id: 0, ms: 1_000 });
  const burst = upTo(REMOTE_ASKS_MAX + 1).map(() => call(60_000));
  assertNotEquals(await nodes.run(call(100)), "refused");
  assertEquals(await nodes.run(Promise.all([call(100), call(60_000)])), ["refused", "ok"]);
  await slow;
  assertEquals(new Set(await nodes.run(Promise.all([...burst, call(100)]))), new Set(["ok"]));
});
