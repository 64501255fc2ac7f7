// Needs its own isolate: it replaces the statistics of the heap.

import process from "node:process";
import {
  assert,
  assertEquals,
  assertGreater,
  assertLess,
  assertLessOrEqual,
  assertMatch,
  assertRejects,
} from "@std/assert";
import { ActorSystem, ask } from "../../../../mod.ts";
import { durableStoresOf } from "../../../../src/entities/inspection/inspection.ts";
import { LoadPacer } from "../../../../src/durable/memory/load_pacer.ts";
import { bulkLength } from "../../../../src/durable/memory/memory_pressure.ts";
import type { Shard } from "../../../../src/durable/shard/shard.ts";
import {
  ActorHeldError,
  Collection,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  workflow,
  type WorkflowContext,
} from "../../../../src/durable/mod.ts";
import { Scheduler } from "../../../../src/actor/runtime/running/scheduler.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { upTo } from "../workers.ts";
import { heavyTest } from "../../../support/long.ts";

const MB = 1_048_576;
const [PLENTY, LOW] = [0.79, 0.81];
let usedShare = PLENTY;

// An old space of 64 MB, in which 2 M characters are a bulk.
process.getBuiltinModule("node:v8").getHeapStatistics = () =>
  ({ "used_heap_size": usedShare * 64 * MB, "heap_size_limit": 160 * MB }) as never;

const text = (length: number) => "x".repeat(length);
const PATIENT = { timeout: Infinity };
const Jobs = workflow<string, unknown, { type: "go" }>("job");
type Context = WorkflowContext<string, { type: "go" }>;

class Page extends DurableMethodActor<{ text: string }> {
  save({ text }: { text: string }): void {
    this.state.text = text;
  }
  length(): number {
    return this.state.text.length;
  }
  touch(): void {
    this.state.text += ".";
  }
}

/** A process whose reads and commits take `delays`. It counts the loads, and the most reads under way at once. */
async function open(store = new MemoryStore({ forgets: false }), clock = new ManualClock()) {
  usedShare = PLENTY;
  const stack = new AsyncDisposableStack();
  const [delays, reads] = [{ read: 0, commit: 0 }, { loads: 0, pages: 0, open: 0 }];
  const faults = { lengthMax: Infinity };
  let batch: PromiseWithResolvers<void> | undefined;
  const delay = (ms: number) => ms === 0 ? undefined : new Promise<void>((done) => clock.schedule(ms, done));
  const slowStore = interceptedStore(store, {
    async commit(commit, { length }) {
      await delay(delays.commit);
      return length > faults.lengthMax ? { kind: "refused", error: new Error("A row is too large") } : await commit();
    },
    async call(call, method) {
      if (method === "collections") throw new Error("The store has failed");
      if (method !== "load" && method !== "eventsAfter") return await call();
      reads[method === "load" ? "loads" : "pages"]++;
      reads.open++;
      await delay(delays.read);
      reads.open--;
      const rows = await call();
      if (method === "load") await batch?.promise;
      return rows;
    },
  });
  const system = stack.use(new ActorSystem({ clock, onUnobservedFailure: () => {} }));
  const entities = stack.use(await Entities.open(system, { store: slowStore }));
  stack.defer(() => void (delays.read = delays.commit = 0));
  const page = (kind: string, key: unknown) => ask(entities.at(entity<Page>(kind), `${key}`));
  return {
    ...{ clock, store, entities, delays, faults, reads, delay, page },
    job: (key: unknown) => entities.at(Jobs, `${key}`),
    hostPages: (kind: string, options = {}) => entities.host(entity<Page>(kind), () => new Page({ text: "" }), options),
    async save(kind: string, keys: number[], length: number) {
      for (const key of keys) await page(kind, key).save({ text: text(length) });
      await clock.advance(0);
    },
    /** Answers the loads that have just been asked for at the same moment, as PostgreSQL does. */
    async answerTogether() {
      batch = Promise.withResolvers();
      await clock.advance(delays.read);
      batch.resolve();
    },
    counts: (kind: string) => durableStoresOf(system).views[0]!.kinds.find(({ name }) => name === kind)!,
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

const from = (first: number, count: number) => upTo(count).map((n) => first + n);

// ------------------------------------------------------------------------------------------------------------- actors

Deno.test("under low memory, new data evicts twice its size in least recently used actors", async () => {
  assertEquals(bulkLength(), 2 * MB);
  await using app = await open();
  app.hostPages("page");
  await app.save("page", upTo(50), 100_000);
  assertEquals(app.counts("page").loaded, 50);
  usedShare = LOW;
  await app.page("page", 0).length();
  assertEquals(app.counts("page").loaded, 50);
  await app.save("page", from(50, 10), 100_000);
  assertEquals(app.counts("page").loaded, 40);
  usedShare = PLENTY;
  app.reads.loads = 0;
  for (const key of [0, ...from(21, 39)]) await app.page("page", key).length();
  assertEquals(app.reads.loads, 0);
  assertEquals([await app.page("page", 1).length(), app.reads.loads], [100_000, 1]);
});

Deno.test("low memory evicts neither small actors nor those without an idle timeout", async () => {
  await using app = await open();
  for (const kind of ["session", "tiny", "page"]) app.hostPages(kind);
  app.hostPages("pinned", { idleTimeout: Infinity });
  usedShare = LOW;
  await app.save("session", upTo(100), 10_000);
  await app.save("tiny", upTo(300), 8_000);
  await app.save("pinned", upTo(30), 100_000);
  await app.save("page", upTo(40), 100_000);
  assertEquals(["session", "tiny", "pinned"].map((kind) => app.counts(kind).loaded), [100, 300, 30]);
  assertLess(app.counts("page").loaded, 15);
});

Deno.test("the growth of one store unloads the actors of another, which shares its heap", async () => {
  await using first = await open();
  await using second = await open();
  for (const app of [first, second]) app.hostPages("page");
  await first.save("page", upTo(40), 100_000);
  usedShare = LOW;
  await second.save("page", upTo(5), 100_000);
  assertEquals([first, second].map((app) => app.counts("page").loaded), [30, 5]);
});

// ---------------------------------------------------------------------------------------------------------- workflows

Deno.test("under low memory, workflows with running steps stay loaded past their idle timeout, and other data is evicted", async () => {
  await using app = await open();
  app.entities.host(Jobs, (_, { step }) => step("upload", () => app.delay(600_000)));
  for (const kind of ["session", "page"]) app.hostPages(kind);
  await app.save("session", upTo(50), 10_000);
  for (const key of upTo(10)) await app.job(key).start(text(900_000));
  usedShare = LOW;
  await app.save("page", upTo(40), 100_000);
  assertEquals([app.counts("job").loaded, app.counts("session").loaded], [10, 50]);
  assertLess(app.counts("page").loaded, 25);
  app.reads.loads = 0;
  usedShare = PLENTY;
  await app.clock.advance(600_000);
  await Promise.all(upTo(10).map((key) => app.job(key).status()));
  assertEquals(app.reads.loads, 10, "each ended workflow is loaded for its status, and none for its step");
});

for (const [memory, share] of [["low", LOW], ["plentiful", PLENTY]] as const) {
  heavyTest(`a backlog of large jobs keeps its order, and stays within its share of the heap (${memory})`, async () => {
    await using app = await open();
    const [service, ran] = [Promise.withResolvers<void>(), [] as number[]];
    const upload = (key: string) => service.promise.then(() => app.delay(10)).then(() => void ran.push(Number(key)));
    app.entities.host(Jobs, (_, { key, step }) => step("upload", () => upload(key)), { maxSteps: 1 });
    for (const key of upTo(60)) {
      if (key === 10) usedShare = share;
      await app.job(key).start(text(300_000));
      await app.clock.advance(0);
    }
    // The jobs from before memory became low have all the seats. Otherwise 55 fit into half of the heap.
    assertEquals(app.counts("job").loaded, share === LOW ? 10 : 55);
    service.resolve();
    await app.clock.advance(1_000);
    assertEquals(ran, upTo(60));
  });
}

heavyTest("in low memory, jobs that have grown since they took their seats are parked", async () => {
  await using app = await open();
  app.entities.host(Jobs, async (_, { step }) => {
    await step("fetch", () => app.delay(10)!.then(() => text(300_000)));
    await step("scan", () => app.delay(1_000));
  }, { maxSteps: 1 });
  for (const key of upTo(40)) await app.job(key).start(text(9_000));
  usedShare = LOW;
  await app.clock.advance(500);
  const { parked } = app.counts("job");
  await app.clock.advance(60_000);
  assertGreater(parked, 25);
  assertEquals(app.counts("job").unfinished, 0);
});

heavyTest("in low memory, a job that was parked once is not parked again when its history grows", async () => {
  await using app = await open();
  let replaysOfGrowing = 0;
  app.entities.host(Jobs, async (_, { key, step }) => {
    const grows = key === "15";
    if (grows) replaysOfGrowing++;
    await step("fetch", () => app.delay(10)!.then(() => text(grows ? 700_000 : 0)));
    await step("scan", () => app.delay(10));
  }, { maxSteps: 1 });
  usedShare = LOW;
  for (const key of upTo(30)) await app.job(key).start(text(300_000));
  await app.clock.advance(1_000);
  assertEquals([replaysOfGrowing, app.counts("job").unfinished], [2, 0]);
});

Deno.test("workflows waiting for a retry are parked when other data fills the heap, but not for their own size", async () => {
  await using app = await open();
  let [attempts, replays] = [0, 0];
  const send = () => (attempts++, Promise.reject(new Error("No answer")));
  app.entities.host(Jobs, (_, { step }) => (replays++, step("send", send, { backoff: () => 1_000 })));
  app.hostPages("page");
  for (const key of upTo(10)) await app.job(key).start(text(900_000));
  usedShare = LOW;
  await app.clock.advance(2_500);
  assertEquals([attempts, replays], [30, 10]);
  await app.save("page", upTo(4), 400_000);
  assertEquals([app.counts("job").parked, app.counts("job").loaded], [3, 7]);
  usedShare = PLENTY;
  await app.clock.advance(1_000);
  assertEquals(attempts, 40);
});

/** A store with workflows that have read so many pages, and wait for a message. */
async function storeWithHistories(count: number, pages: number, length: number) {
  await using app = await open();
  const code = async (_: string, { step, receive }: Context) => {
    for (const page of upTo(pages)) await step(`page ${page}`, () => text(length));
    await receive("go");
  };
  app.entities.host(Jobs, code);
  for (const key of upTo(count)) await app.job(key).start("");
  await app.clock.advance(0);
  return { store: app.store, code };
}

Deno.test("under low memory, status() neither caches a history nor evicts a cached one", async () => {
  const { store, code } = await storeWithHistories(35, 1, 100_000);
  await using app = await open(store);
  app.entities.host(Jobs, code);
  for (const key of upTo(30)) await app.job(key).status();
  usedShare = LOW;
  app.reads.loads = 0;
  for (const key of [29, 29, 30, 30]) assertEquals((await app.job(key).status()).waits, "receive go");
  assertEquals(app.reads.loads, 2);
});

Deno.test("a large history is logged each time its size doubles", async () => {
  using log = recordLog();
  const lines = () =>
    log.records.splice(0).map(({ code, subject, message }) => [code, subject, /reached/.exec(message)?.[0]]);
  await storeWithHistories(1, 3, 600_000);
  assertEquals(lines(), []);
  await storeWithHistories(1, 8, 600_000);
  assertEquals(lines(), upTo(2).map(() => ["large-history", "/job/0", "reached"]));
});

for (const [length, isPaced] of [[300_000, true], [100, false]] as const) {
  Deno.test(`steps wait for the store only if their results are large (${length} characters)`, async () => {
    await using app = await open();
    const service = Promise.withResolvers<void>();
    let [ended, seen] = [0, 0];
    app.entities.host(Jobs, async (_, { step }) => {
      await step("render", () => service.promise.then(() => (ended++, text(length))));
      seen++;
    }, { maxSteps: 10 });
    for (const key of upTo(60)) await app.job(key).start("");
    app.delays.commit = 100;
    service.resolve();
    await app.clock.advance(50);
    assertEquals(seen, isPaced ? 4 : 60);
    assertLessOrEqual(ended, isPaced ? 20 : 60);
    // A run that is stopped gives up its turn, whether it has got that or not.
    const terminated = Promise.all(upTo(8).map((key) => app.job(key).terminate()));
    await app.clock.advance(10_000);
    await terminated;
    assertGreater(seen, 51);
  });
}

Deno.test("step results that the store keeps refusing do not delay other workflows", async () => {
  await using app = await open();
  app.entities.host(Jobs, (length, { step }) => step("render", () => text(Number(length))).then(() => "done"));
  app.faults.lengthMax = 500_000;
  for (const [key, length] of [600_000, 600_000, 600_000, 100_000].entries()) await app.job(key).start(`${length}`);
  await app.clock.advance(500);
  assertEquals((await app.job(3).status()).kind, "done");
});

Deno.test("a workflow whose large result is queued finishes although another of its commits is refused", async () => {
  await using app = await open();
  const service = Promise.withResolvers<void>();
  app.entities.host(Jobs, async (_, { key, step }) => {
    await Promise.all([
      step("render", () => service.promise.then(() => app.delay(30 - Number(key))).then(() => text(300_000))),
      step("notify", async ({ attempt }) => {
        await service.promise;
        if (attempt === 1) throw new Error("The mail server is busy");
      }),
    ]);
  });
  for (const key of upTo(20)) await app.job(key).start("");
  await app.clock.advance(0);
  // The results queue in reverse order while the failures of the other steps are being committed.
  app.delays.commit = 100;
  app.store.failCommits(Infinity);
  service.resolve();
  await app.clock.advance(500);
  app.store.failCommits(0);
  await app.clock.advance(60_000);
  assertEquals(app.counts("job").unfinished, 0);
});

Deno.test("the code of a workflow does not get a queued result after the entities have closed", async () => {
  await using app = await open();
  const service = Promise.withResolvers<void>();
  let seen = 0;
  app.entities.host(Jobs, async (_, { step }) => {
    await step("render", () => service.promise.then(() => text(300_000)));
    seen++;
  });
  for (const key of upTo(20)) await app.job(key).start("");
  await app.clock.advance(0);
  app.delays.commit = 1_000;
  service.resolve();
  await app.clock.advance(50);
  await Promise.all([app.entities.close({ timeout: 0 }), app.clock.advance(60_000)]);
  assertEquals(seen, 4);
});

heavyTest("in low memory, large jobs whose steps never wait for a permit are parked too", async () => {
  await using app = await open();
  let [between, most] = [0, 0];
  app.entities.host(Jobs, async (_, { step }) => {
    await step("render", () => most = Math.max(most, ++between));
    await step("send", () => between--);
  }, { maxSteps: 20 });
  usedShare = LOW;
  app.delays.commit = 1;
  const ended = Promise.all(
    upTo(100).map((key) => app.job(key).start(text(200_000), { timeout: 60_000 }).then(() => app.job(key).result())),
  );
  await app.clock.advance(10_000);
  await ended;
  assertLess(most, 50);
});

// -------------------------------------------------------------------------------------------------------------- loads

async function storeWithPages(count: number, length: number) {
  await using app = await open();
  for (const kind of ["page", "tiny"]) app.hostPages(kind);
  await app.save("page", upTo(count), length);
  await app.save("tiny", upTo(count), 100);
  return app.store;
}

heavyTest(
  "large actors load within a byte budget, and delay neither small actors nor asks with a timeout",
  async () => {
    await using app = await open(await storeWithPages(80, 250_000));
    for (const kind of ["page", "tiny"]) app.hostPages(kind);
    await app.save("page", from(100, 10), 250_000);
    usedShare = LOW;
    Object.assign(app.delays, { read: 100, commit: 10 });
    app.reads.loads = 0;
    const done = { page: 0, tiny: 0, asked: 0 };
    const read = (kind: "page" | "tiny", key: number) =>
      app.page(kind, key).touch({}, PATIENT).then(() => done[kind]++);
    for (const key of upTo(40)) read("page", key);
    await app.clock.advance(150);
    const [firstDone, reading] = [done.page, app.reads.open];
    for (const key of from(40, 39)) read("page", key), read("tiny", key);
    app.page("page", 79).length().then(() => done.asked++);
    await app.clock.advance(130);
    const others = [done.tiny, done.asked];
    await app.clock.advance(5_000);
    assertLess(firstDone, 20);
    assertEquals([reading, others, done.page], [3, [39, 1], 79]);
    assertLessOrEqual(app.reads.loads, 39 + 80 + 31, "only those of the first burst are read twice");
  },
);

for (const [memory, share] of [["low", LOW], ["plentiful", PLENTY]] as const) {
  Deno.test(`actor loads run ahead of commits only while memory is plentiful (${memory})`, async () => {
    await using app = await open(await storeWithPages(60, 250_000));
    app.hostPages("page");
    usedShare = share;
    Object.assign(app.delays, { read: 10, commit: 1_000 });
    const touched = Promise.all(upTo(60).map((key) => app.page("page", key).touch({}, PATIENT)));
    await app.clock.advance(500);
    const waiting = durableStoresOf(app.entities.system).views[0]!.recoveries;
    assert(share === LOW ? waiting > 30 : waiting === 0, `${waiting} loads wait`);
    await app.clock.advance(20_000);
    await touched;
  });
}

for (const [length, expected] of [[300_000, 7], [100, 30]] as const) {
  Deno.test(`a restart in a free heap resumes ${expected} of 30 jobs of ${length} characters at first`, async () => {
    const store = new MemoryStore({ forgets: false });
    {
      await using first = await open(store);
      first.entities.host(Jobs, (_, { step }) => step("scan", () => new Promise(() => {})), { maxSteps: 1 });
      for (const key of upTo(30)) await first.job(key).start(text(length));
      await Promise.all([first.entities.close({ timeout: 0 }), first.clock.advance(60_000)]);
    }
    await using app = await open(store);
    let replays = 0;
    app.delays.read = 100;
    app.entities.host(Jobs, (_, { step }) => (replays++, step("scan", () => app.delay(1_000))));
    // In a free heap, the loads do not wait for this slow commit.
    app.delays.commit = 1_000;
    app.hostPages("page");
    const saved = app.page("page", 0).touch();
    await app.clock.advance(0);
    await app.answerTogether();
    await app.clock.advance(50);
    const replaysAtFirst = replays;
    await app.clock.advance(500);
    const replaysBeforeCommit = replays;
    await Promise.all([saved, app.clock.advance(60_000)]);
    assertEquals([replaysAtFirst, replaysBeforeCommit, app.counts("job").unfinished], [expected, 30, 0]);
  });
}

Deno.test("in a free heap, large actors that are not workflows are read once, also without a caller", async () => {
  await using app = await open(await storeWithPages(20, 250_000));
  app.hostPages("page");
  app.delays.read = 10;
  for (const key of upTo(20)) app.entities.at(entity<Page>("page"), `${key}`).trySend({ type: "touch" });
  await app.answerTogether();
  await app.clock.advance(1_000);
  assertEquals(app.reads.loads, 20);
});

Deno.test("load throttling of a kind ends soon after its large actors give way to small ones", async () => {
  await using app = await open(await storeWithPages(80, 250_000));
  app.hostPages("page");
  usedShare = LOW;
  Object.assign(app.delays, { read: 100, commit: 10 });
  let done = 0;
  for (const key of upTo(80)) app.page("page", key).touch({}, PATIENT);
  for (const round of upTo(10)) {
    await app.clock.advance(round === 0 ? 150 : 500);
    for (const key of from(100 + 20 * round, 20)) app.page("page", key).touch({}, PATIENT).then(() => done++);
  }
  await app.clock.advance(120);
  const early = done;
  await app.clock.advance(60_000);
  assertGreater(early, 150);
});

Deno.test("an actor load that fails in a secondary store read releases its share of the load budget", async () => {
  await using app = await open(await storeWithPages(20, 250_000));
  class Album extends Page {
    readonly photos = new Collection<number, string>(this, "photos");
  }
  app.entities.host(entity<Album>("page"), () => new Album({ text: "" }));
  app.hostPages("other");
  await app.save("other", upTo(40), 250_000);
  app.delays.read = 100;
  const failed = Promise.allSettled(upTo(20).map((key) => app.page("page", key).length()));
  await app.clock.advance(200_000);
  await failed;
  app.delays.read = 0;
  await app.save("other", from(100, 20), 250_000);
  usedShare = LOW;
  assertEquals(await app.page("other", 0).length(), 250_000);
});

Deno.test("long histories that exceed the load budget are read one at a time", async () => {
  const { store, code } = await storeWithHistories(2, 12, 600_000);
  using _ = recordLog();
  await using app = await open(store);
  app.entities.host(Jobs, code);
  app.delays.read = 100;
  const times = Promise.all(upTo(2).map((key) => app.job(key).status().then(() => app.clock.now())));
  await app.clock.advance(450);
  const { open: reading } = app.reads;
  await app.clock.advance(2_000);
  const [first, second] = await times;
  assertEquals(reading, 1);
  assertGreater(Math.abs(second! - first!), 200);
});

Deno.test("actors loaded in one batch evict others before they are decoded if the heap is full", async () => {
  await using app = await open(await storeWithPages(60, 100_000));
  const loadedBefore: number[] = [];
  let isCounting = false;
  app.entities.host(entity<Page>("page"), () => {
    if (isCounting && loadedBefore.push(app.counts("other").loaded) === 5) usedShare = LOW;
    return new Page({ text: "" });
  });
  app.hostPages("other");
  await app.save("other", upTo(40), 100_000);
  [isCounting, app.delays.read] = [true, 10];
  const read = Promise.all(upTo(8).map((key) => app.page("page", key).length()));
  await app.answerTogether();
  assertEquals(await read, upTo(8).map(() => 100_000));
  assertEquals(loadedBefore.slice(0, 5), [40, 40, 40, 40, 40]);
  // Each load evicts two actors. If the time slice ends between their stops, the second is still counted.
  assertEquals(loadedBefore.slice(5).map((loaded) => loaded - loaded % 2), [38, 36, 34]);
});

Deno.test("actor loads beyond the byte budget are requeued if earlier loads fill the heap", async () => {
  await using app = await open(await storeWithPages(60, 100_000));
  let decoded = -Infinity;
  app.entities.host(entity<Page>("page"), () => {
    if (++decoded === 25) usedShare = LOW;
    return new Page({ text: "" });
  });
  app.hostPages("other");
  await app.save("other", upTo(40), 100_000);
  [decoded, app.delays.read] = [0, 10];
  const read = Promise.all(upTo(60).map((key) => app.page("page", key).length()));
  await app.answerTogether();
  await app.clock.advance(0);
  const decodedAtOnce = decoded;
  await app.clock.advance(1_000);
  assertEquals([decodedAtOnce, await read], [25, upTo(60).map(() => 100_000)]);
});

Deno.test("a history that waits for its next page does not block the decoding of other actors", async () => {
  const { store, code } = await storeWithHistories(1, 3, 600_000);
  await using app = await open(store);
  app.hostPages("page", { idleTimeout: 1_000 });
  app.hostPages("other");
  await app.save("page", [0], 100_000);
  await app.save("other", upTo(40), 100_000);
  await app.clock.advance(3_000);
  app.entities.host(Jobs, code);
  app.delays.read = 100;
  const timeOf = (read: Promise<unknown>) => read.then(() => app.clock.now() - 3_000);
  const history = timeOf(app.job(0).status(PATIENT));
  await app.clock.advance(10);
  const page = timeOf(app.page("page", 0).length({}, PATIENT));
  await app.clock.advance(1_000);
  assertEquals([await history, await page], [200, 110]);
});

/**
 * Creates a pacer for a stub shard, whose gate waits for `committed`. Each actor fills the load budget, except
 * "job/small".
 */
function newPacer(clock: ManualClock, committed?: Promise<void>, nextSlice?: Promise<void>, replayed?: Promise<void>) {
  const scheduler = new Scheduler(clock);
  const pacer = new LoadPacer(scheduler);
  const shard = {
    clock,
    workflows: new Map([["job", { hostedWorkflow: { awaitReplays: () => replayed } }]]),
    store: {
      load(entityId: string) {
        const length = entityId === "job/small" ? 100 : bulkLength();
        return Promise.resolve({ state: { text: text(length) }, events: [], timers: [] });
      },
    },
    slices: { wait: () => nextSlice },
    gate: { idle: () => committed },
  } as unknown as Shard;
  return {
    scheduler,
    pacer,
    begin: (entityId: string, timeoutMs?: number) => pacer.begin(shard, entityId, timeoutMs, () => {}),
  };
}

Deno.test("a resumed workflow keeps its load budget until the actors that wait for the scheduler have run", async () => {
  using _ = recordLog();
  usedShare = PLENTY;
  const clock = new ManualClock();
  const { scheduler, begin } = newPacer(clock);
  const load = begin("job/0");
  await load.first();
  let resumed = 0;
  const resumedBeforeNextLoad = begin("job/1").first().then(() => resumed);
  await clock.advance(0);
  // Each actor uses up the scheduler's turns, so only one of them runs per macrotask.
  const resume = () => {
    resumed++;
    while (scheduler.spend());
  };
  for (const _ of upTo(5)) scheduler.pauseFor({ resume });
  load.end();
  await clock.advance(0);
  assertEquals(await resumedBeforeNextLoad, 5);
});

for (
  const { until, commitMs, unloadMs, shareAfter } of [
    { until: "its commit, even if memory is freed meanwhile", commitMs: 100, unloadMs: 0, shareAfter: PLENTY },
    { until: "the evicted actors have stopped", commitMs: 0, unloadMs: 100, shareAfter: LOW },
  ]
) {
  Deno.test(`an actor loaded in low memory keeps its load budget until ${until}`, async () => {
    await using app = await open();
    // Memory counts as low only while there are enough large actors to evict.
    app.hostPages("page");
    await app.save("page", upTo(5), 500_000);
    usedShare = LOW;
    const { pacer, begin } = newPacer(app.clock, app.delay(commitMs));
    pacer.unloading = app.delay(unloadMs);
    const load = begin("page/0");
    await load.first();
    const nextLoadedAt = begin("page/1").first().then(() => app.clock.now());
    await app.clock.advance(0);
    load.end();
    usedShare = shareAfter;
    await app.clock.advance(200);
    assertEquals(await nextLoadedAt, 100);
  });
}

Deno.test("a resumed workflow keeps its load budget until its commit if memory becomes low before its slice", async () => {
  using _ = recordLog();
  await using app = await open();
  app.hostPages("page");
  await app.save("page", upTo(5), 500_000);
  const { begin } = newPacer(app.clock, app.delay(100), app.delay(50));
  const load = begin("job/0");
  await load.first();
  const nextLoadedAt = begin("job/1").first().then(() => app.clock.now());
  await app.clock.advance(0);
  load.end();
  await app.clock.advance(10);
  usedShare = LOW;
  await app.clock.advance(200);
  assertEquals(await nextLoadedAt, 100);
});

for (const [who, timeoutMs, expected] of [["nobody", undefined, 100], ["a caller", 5_000, 0]] as const) {
  Deno.test(`a workflow for which ${who} waits keeps its load budget for ${expected} ms of a heavy backlog's replays`, async () => {
    using _ = recordLog();
    await using app = await open();
    app.hostPages("page");
    await app.save("page", upTo(5), 500_000);
    usedShare = LOW;
    const { begin } = newPacer(app.clock, undefined, undefined, app.delay(100));
    const load = begin("job/0", timeoutMs);
    await load.first();
    const nextLoadedAt = begin("job/1", timeoutMs).first().then(() => app.clock.now());
    await app.clock.advance(0);
    load.end();
    await app.clock.advance(200);
    assertEquals(await nextLoadedAt, expected);
  });
}

Deno.test("a large actor that is not a workflow is not logged as a large history", async () => {
  using log = recordLog();
  usedShare = PLENTY;
  const load = newPacer(new ManualClock()).begin("page/0");
  await load.first();
  load.end();
  assertEquals(log.records, []);
});

Deno.test("a small workflow loads while a large one holds the whole load budget", async () => {
  using _ = recordLog();
  usedShare = PLENTY;
  const clock = new ManualClock();
  const { begin } = newPacer(clock);
  const loaded: string[] = [];
  for (const entityId of ["job/0", "job/small", "job/1"]) {
    begin(entityId).first().then(() => loaded.push(entityId));
    await clock.advance(0);
  }
  assertEquals(loaded, ["job/0", "job/small"]);
});

Deno.test("a history is held beyond three quarters of the heap", async () => {
  using _log = recordLog();
  await using app = await open();
  let steps = 0;
  const code = async (_: string, { step }: Context): Promise<void> => {
    for (const n of upTo(120)) await step(`page ${n}`, () => (steps++, text(MB / 2)));
  };
  app.entities.host(Jobs, code);
  await app.job(0).start("");
  await app.clock.advance(0);
  const { kind, error } = await app.job(0).status();
  assertEquals({ kind, steps }, { kind: "held", steps: 96 });
  assertMatch(error!, /exceeds 48 MB.* larger heap/);
});

Deno.test("a stored history that does not fit the heap is read only once, and holds only its workflow", async () => {
  using _log = recordLog();
  // Each of these characters takes two bytes.
  const code = async (input: string, { step, receive }: Context): Promise<void> => {
    for (const n of upTo(Number(input))) await step(`page ${n}`, () => "€".repeat(MB / 2));
    await receive("go");
  };
  await using first = await open();
  first.entities.host(Jobs, code);
  await Promise.all([first.job(0).start("60"), first.job(1).start("2")]);
  await first.clock.advance(0);
  await first.entities.close();
  await using app = await open(first.store);
  app.entities.host(Jobs, code);
  await assertRejects(() => app.job(0).status(), ActorHeldError, "larger heap");
  app.reads.pages = 0;
  await assertRejects(() => app.job(0).status(), ActorHeldError, "larger heap");
  assertEquals(app.reads.pages, 0);
  assertEquals((await app.job(1).status()).waits, "receive go");
});
