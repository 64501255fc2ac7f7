// Needs its own isolate: it replaces the statistics of the heap.

import process from "node:process";
import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { durableStoresOf } from "../../../../src/entities/inspection/inspection.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { REPLAYS_MAX } from "../../../../src/workflow/limits.ts";
import { WorkflowBacklog } from "../../../../src/workflow/run/backlog.ts";
import { HostedWorkflowKind } from "../../../../src/workflow/run/hosted_workflow_kind.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { upTo, Workers } from "../../sharding/simulated_workers.ts";

needs("read", "write");

const MB = 1_048_576;

// An old space of 8 MB that always looks empty, so that only the counted weight can park a job.
process.getBuiltinModule("node:v8").getHeapStatistics = () =>
  ({ "used_heap_size": 0, "heap_size_limit": 24 * MB }) as never;

/** So many tracks fit into half of the heap. Text of the same length weighs a twelfth as much. */
const FITTING = 20;
const trackOf = (points: number) => upTo(points).map(() => []);
const TRACK = trackOf(2_900);
const TEXT = "x".repeat(JSON.stringify(TRACK).length);

/** A process whose steps wait until `finish()`. It records their order, and counts the executions of the code. */
async function open(store = new MemoryStore({ forgets: false })) {
  const stack = new AsyncDisposableStack();
  const clock = new ManualClock();
  const system = stack.use(new ActorSystem({ clock }));
  const entities = stack.use(await Entities.open(system, { store }));
  const service = Promise.withResolvers<void>();
  const app = {
    ...{ clock, store, entities, executions: 0, ran: [] as string[] },
    work: (key: string) =>
      service.promise.then(() => new Promise<void>((done) => clock.schedule(10, done))).then(() => app.ran.push(key)),
    host(kind: string, options: object) {
      entities.host(workflow<unknown, unknown>(kind), (_, { key, step }) => {
        app.executions++;
        return step("work", () => app.work(key));
      }, options);
    },
    async start(kind: string, count: number, input: unknown, prefix = "") {
      for (const n of upTo(count)) {
        await entities.at(workflow<unknown>(kind), prefix + n).start(input);
        await clock.advance(0);
      }
    },
    counts: (kind: string) => durableStoresOf(system).views[0]!.kinds.find(({ name }) => name === kind)!,
    finish: () => (service.resolve(), clock.advance(10_000)),
    [Symbol.asyncDispose]: async () => void await Promise.all([stack.disposeAsync(), app.finish()]),
  };
  return app;
}

for (const [what, input, parked] of [["small objects", TRACK, 30 - FITTING], ["as much text", TEXT, 0]] as const) {
  Deno.test(`of a backlog of 30 jobs with ${what}, ${parked} are parked, and all run in order`, async () => {
    await using app = await open();
    app.host("job", { maxSteps: 1 });
    await app.start("job", 30, input);
    assertEquals(app.counts("job").parked, parked);
    await app.finish();
    assertEquals([app.ran, app.executions], [upTo(30).map(String), 30 + parked]);
  });
}

Deno.test("imports that drop the large results of their steps are not parked", async () => {
  await using app = await open();
  app.entities.host(workflow("job"), async (_, { key, step }) => {
    app.executions++;
    for (const n of upTo(30)) await step(`page ${n}`, () => app.work(key).then(() => TRACK));
  }, { maxSteps: 1 });
  await app.start("job", 4, undefined);
  await app.finish();
  assertEquals([app.executions, app.ran.length], [4, 120]);
});

Deno.test("a kind is not heavy while it has no more runs than maxSteps, whatever they weigh", () => {
  const backlog = Object.assign(new WorkflowBacklog({ taken: 0 }, 6), { inputWeight: 100 * MB, runs: 6 });
  assertEquals(backlog.isHeavy, false);
  backlog.runs++;
  assertEquals(backlog.isHeavy, true);
});

Deno.test("small jobs add no weight to their kind", async () => {
  await using app = await open();
  app.host("job", { maxSteps: 1 });
  await app.start("job", 30, TEXT.slice(0, 7_000), "small");
  await app.start("job", FITTING, TRACK, "large");
  assertEquals(app.counts("job").parked, 0);
});

Deno.test("small jobs stay loaded while the large jobs of their kind are heavy", async () => {
  await using app = await open();
  app.host("job", { maxSteps: FITTING + 1 });
  await app.start("job", FITTING + 1, TRACK, "large");
  await app.start("job", 30, "small");
  assertEquals(app.counts("job").parked, 0);
});

Deno.test("each of several heavy kinds is bounded by itself, and a light kind beside them stays loaded", async () => {
  await using app = await open();
  const kinds = ["first", "second", "light"];
  for (const kind of kinds) app.host(kind, { maxSteps: 1 });
  for (const kind of kinds) await app.start(kind, 25, kind === "light" ? TEXT : TRACK);
  assertEquals(kinds.map((kind) => app.counts(kind).parked), [25 - FITTING, 25 - FITTING, 0]);
  await app.finish();
  assertEquals(app.ran.length, 75);
});

Deno.test("in a queue, only the jobs that maxSteps lets run weigh, and all run in order", async () => {
  await using app = await open();
  app.host("job", { maxSteps: 1, queue: { concurrency: 25 } });
  await app.start("job", 40, TRACK);
  assertEquals(app.counts("job").parked, 0);
  await app.finish();
  assertEquals(app.ran, upTo(40).map(String));
});

Deno.test("after a restart, the quick steps of a heavy backlog run only in the jobs that have a seat", async () => {
  const store = new MemoryStore({ forgets: false });
  {
    await using first = await open(store);
    first.host("job", { maxSteps: 2 });
    await first.start("job", 60, TRACK);
    await Promise.all([first.entities.close({ timeout: 0 }), first.clock.advance(60_000)]);
  }
  await using app = await open(store);
  let most = 0;
  app.entities.host(
    workflow("job"),
    (_, { step }) => step("work", () => void (most = Math.max(most, app.counts("job").parked!))),
    { maxSteps: 2 },
  );
  await app.finish();
  assertGreater(most, 0);
  assertEquals(app.counts("job").unfinished, 0);
});

Deno.test("after a restart, the histories of a heavy backlog are loaded no faster than they are replayed", async () => {
  const store = new MemoryStore({ forgets: false });
  const input = TEXT.repeat(15);
  const host = ({ entities, work }: Awaited<ReturnType<typeof open>>, onReplay = () => {}) =>
    entities.host(workflow("job"), async (_, { key, step, sleep }) => {
      onReplay();
      for (const _ of upTo(20)) await sleep(0);
      await step("work", () => work(key));
    }, { maxSteps: 1 });
  {
    await using first = await open(store);
    host(first);
    await first.start("job", 80, input);
    await Promise.all([first.entities.close({ timeout: 0 }), first.clock.advance(60_000)]);
  }
  await using app = await open(store);
  using backlogs = watchBacklogs();
  let most = 0;
  host(app, () => most = Math.max(most, backlogs.weight() / input.length));
  await app.finish();
  assertEquals(app.ran.length, 80);
  assertLess(most, REPLAYS_MAX + 6);
});

Deno.test("the loads of a kind that is not heavy do not wait for its replays", () => {
  const plan = new HostedWorkflowKind("job", () => Promise.resolve(), {}, {} as never);
  assertEquals(plan.awaitReplays(), undefined);
});

/** Collects the backlogs in which a large job takes a cache slot. */
function watchBacklogs() {
  const backlogs = new Set<WorkflowBacklog>();
  const { takeCacheSlot } = WorkflowBacklog.prototype;
  WorkflowBacklog.prototype.takeCacheSlot = function () {
    backlogs.add(this);
    takeCacheSlot.call(this);
  };
  return {
    weight: () => backlogs.values().reduce((sum, { inputWeight }) => sum + inputWeight, 0),
    totals: () => [...backlogs].map(({ runs, inputWeight, cachedWeight }) => runs + inputWeight + cachedWeight),
    [Symbol.dispose]: () => void (WorkflowBacklog.prototype.takeCacheSlot = takeCacheSlot),
  };
}

Deno.test("a job's input counts before its code runs", async () => {
  using backlogs = watchBacklogs();
  await using app = await open();
  const weights: number[] = [];
  app.entities.host(workflow("job"), async (_, { key, step }) => {
    weights.push(backlogs.weight());
    await step("work", () => app.work(key));
  });
  await app.start("job", 2, TRACK);
  assertGreater(weights[1]!, 0.9 * backlogs.weight());
});

Deno.test("a long history weighs nothing while it waits for a message, and again when it continues", async () => {
  using backlogs = watchBacklogs();
  await using app = await open();
  const Talks = workflow<unknown, void, { type: "go" }>("talk");
  app.entities.host(Talks, async (_, { key, step, receive }) => {
    for (const n of upTo(20)) await step(`turn ${n}`, () => {});
    for (const n of upTo(2)) await receive("go").then(() => step(`answer ${n}`, () => n === 0 ? 0 : app.work(key)));
  }, { maxSteps: 1 });
  await app.start("talk", 30, TRACK);
  for (const _ of upTo(2)) {
    assertEquals(backlogs.totals(), [0]);
    for (const n of upTo(30)) {
      await app.entities.at(Talks, `${n}`).send({ type: "go" }).then(() => app.clock.advance(0));
    }
  }
  assertGreater(app.counts("talk").parked!, 5);
  await app.finish();
  assertEquals([app.ran.length, backlogs.totals()], [30, [0]]);
});

Deno.test("no weight remains on a worker that has lost its shards", async () => {
  using _ = recordLog();
  using backlogs = watchBacklogs();
  const sim = await Workers.with({ a: {}, b: {} });
  const job = { ms: 600_000, track: TRACK };
  await sim.begin(sim.keysOn("a").slice(0, 1), { ms: job.ms });
  await sim.begin(sim.keysOn("b").slice(0, 25), job);
  await sim.advance(100);
  assertGreater(backlogs.totals()[0]!, 0);
  sim.partition(["b"], ["store"]);
  await sim.advance(30_000);
  assertEquals(backlogs.totals()[0], 0);
  sim.crash("a");
  sim.crash("b");
});

Deno.test("no weight remains after a hot reload", () =>
  inFolder(async (folder) => {
    using _ = recordLog();
    using backlogs = watchBacklogs();
    const Jobs = workflow<unknown>("job");
    const service = Promise.withResolvers<void>();
    const load = async () => {
      const entities = await Entities.open(`${folder}/app.db`);
      entities.host(Jobs, (_, { step }) => step("work", () => service.promise), { maxSteps: 1 });
      return entities;
    };
    const first = await load();
    for (const n of upTo(25)) await first.at(Jobs, `${n}`).start(TRACK);
    assertGreater(backlogs.totals()[0]!, 0);
    const reloading = load();
    service.resolve();
    await using second = await reloading;
    await Promise.all(upTo(25).map((n) => second.at(Jobs, `${n}`).result()));
    await second.close();
    assertEquals(backlogs.totals(), [0, 0]);
  }));
