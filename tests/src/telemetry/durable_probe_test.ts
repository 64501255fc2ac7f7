// Needs its own isolate: it installs the global providers of OpenTelemetry.

import { SpanStatusCode } from "@opentelemetry/api";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { observer } from "../../../src/observer/mod.ts";
import { startTelemetry } from "../../../src/telemetry/mod.ts";
import { ActorSystem, type Message, MethodActor, Rejection, tell } from "../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  Entities,
  entity,
  MemoryStore,
  type Workflow,
  workflow,
  type WorkflowCode,
} from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { add, live, Plain } from "../../src/durable/accounts.ts";
import { FaultyStore } from "../../src/durable/faulty_store.ts";
import { get } from "../../support/observer.ts";
import { MemoryTelemetry } from "../../support/otel.ts";
import { recordLog } from "../../support/recorded_log.ts";

const Orders: Workflow<number, unknown> = workflow<number, unknown>("order");

/** One life of a process that runs this code. */
async function run<T>(
  code: WorkflowCode<number, unknown>,
  act: (entities: Entities, clock: ManualClock) => Promise<T>,
  { store = new MemoryStore(), clock = new ManualClock() } = {},
): Promise<T> {
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Orders, code);
  return await act(entities, clock);
}

Deno.test("an ask of a durable actor has a span for the time until its change was stored", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  await live(new MemoryStore(), async (entities) => {
    await entities.at(Plain, "ada").send(add(1));
    // What is answered at once waits for nothing.
    await entities.at(Plain, "ada").send({ type: "list" });
  });
  assertEquals(otel.tree, ["ask add", "  handle add", "    store", "ask list", "  handle list"]);
  assertEquals(otel.span("store").attributes, { "cinema.actor.id": "/plain/ada" });
  const { "cinema.actor.id": id, "cinema.actor.class": className } = otel.span("handle add").attributes;
  assertEquals([id, className], ["/plain/ada", "PlainAccount"]);
  assertEquals(otel.unbalanced, []);
});

Deno.test("a failed commit marks the store span as an error and is counted in the commit metrics", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  const store = new FaultyStore(new MemoryStore());
  await live(store, async (entities) => {
    const ada = entities.at(Plain, "ada");
    await ada.send(add(1));
    let count = 1;
    store.fault = () => count-- > 0 ? "full" : undefined;
    await assertRejects(() => ada.send(add(2)));
  });
  const [stored, failed] = otel.spans.filter(({ name }) => name === "store");
  assertEquals([stored!.status.code, failed!.status.code], [SpanStatusCode.UNSET, SpanStatusCode.ERROR]);
  assertEquals(otel.metric("cinema.durable.commit.duration"), { "": [0], failed: [0] });
  assertEquals(otel.metric("cinema.durable.commit.size"), { "": [1] });
  assertEquals(otel.unbalanced, []);
});

Deno.test("durable actor metrics are reported by kind, and stop when the store closes", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  const store = new MemoryStore();
  await live(store, async (entities, clock) => {
    const all = ["a", "b", "c"].map((key) => entities.at(Plain, key).send(add(1)));
    await Promise.all(all);
    assertEquals(otel.metric("cinema.durable.actor.count"), { plain: [3], kept: [0] });
    assertEquals(otel.metric("cinema.durable.pending_turns"), { "": [0] });
    assertEquals(otel.metric("cinema.durable.recovery.duration"), { plain: [0, 0, 0] });
    assertEquals(otel.metric("cinema.durable.commit.size")[""]!.reduce((sum, turns) => sum + turns), 3);
    // A bug in the handler: the message between the actors is tried again, later and later.
    await entities.at(Plain, "a").send({ type: "pay", to: "b", n: 666 });
    await entities.at(Plain, "a").send({ type: "later", ms: 1, n: 666 });
    await clock.advance(2_000);
    assert(otel.metric("cinema.durable.delivery.retries")[""]![0]! >= 2);
    assertEquals(Object.values(otel.metric("cinema.durable.failures")), [[4]]);
    await clock.advance(200_000);
  });
  assertEquals(otel.metric("cinema.durable.actor.count"), {});
  assertEquals(otel.metric("cinema.durable.pending_turns"), {});
});

Deno.test("a workflow's steps share one trace across processes, linked to the span that started it", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  const store = new MemoryStore();
  const clock = new ManualClock();
  let isDown = true;
  const code: WorkflowCode<number, unknown> = async (_, { step }) => {
    await step("reserve", () => "a shelf", { undo: () => {} });
    await step("charge", () => {
      if (isDown) throw new Error("503");
      throw new Rejection("No money");
    });
  };
  let starter = "";
  await run(code, async (entities) => {
    const started = Promise.withResolvers<unknown>();
    starter = otel.within("checkout", () => started.resolve(entities.at(Orders, "17").start(1)));
    await started.promise;
    await clock.advance(1_500);
  }, { store, clock });
  isDown = false;
  await run(code, async (entities) => {
    await clock.advance(2_000);
    await assertRejects(() => entities.at(Orders, "17").result(), Rejection, "No money");
  }, { store, clock });

  // The workflow goes on by itself: nothing of that is a part of the request.
  const request = otel.spans.filter(({ traceId }) => traceId === starter).map(({ name }) => name);
  assertEquals(request, ["checkout", "ask start", "handle start", "store"]);
  const root = otel.span("workflow order");
  assert(root.traceId !== starter);
  assertEquals(root.links, [starter]);
  const steps = otel.spans.filter(({ parentId }) => parentId === root.id);
  assertEquals(
    steps.map(({ name, attributes }) => [
      name,
      attributes["cinema.workflow.step.attempt"],
      attributes["cinema.outcome"],
    ]),
    [
      ["step reserve", 1, "ok"],
      ["step charge", 1, "failed"],
      ["step charge", 2, "failed"],
      ["step charge", 3, "rejected"],
      ["undo reserve", 1, "ok"],
    ],
  );
  assertEquals(steps[1]!.attributes, {
    "cinema.workflow.name": "order",
    "cinema.workflow.key": "17",
    "cinema.workflow.step": "charge",
    "cinema.workflow.step.attempt": 1,
    "cinema.outcome": "failed",
    "error.type": "Error",
  });
  assertEquals(steps.map(({ links }) => links), steps.map(() => [starter]));
  assertEquals(otel.unbalanced, []);
});

Deno.test("calls from a step are children of its span, and held workflows are counted", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  await using system = new ActorSystem({ clock: new ManualClock() });
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  const Jobs = workflow<string, unknown>("job");
  entities.host(Orders, async (n, { step, key }) => {
    await step("nest", async () => {
      if (n > 0) await entities.at(Orders, `${key}+`).start(n - 1);
    });
  });
  entities.host(Jobs, () => Promise.reject(new Error("A bug")));
  await entities.at(Orders, "a").start(1);
  await entities.at(Orders, "a").result();
  await entities.at(Orders, "a+").result();
  const [outer] = otel.spans.filter(({ name }) => name === "step nest");
  const below = otel.spans.filter(({ parentId }) => parentId === outer!.id);
  assertEquals(below.map(({ name }) => name), ["ask start"]);
  const [, inner] = otel.spans.filter(({ name }) => name === "workflow order");
  assertEquals(inner!.links, [outer!.traceId]);
  await entities.at(Jobs, "b").start("");
  while ((await entities.at(Jobs, "b").status()).kind !== "held");
  assertEquals(otel.metric("cinema.workflow.held"), { order: [0], job: [1] });
  assertEquals(otel.metric("cinema.workflow.unfinished"), { order: [0], job: [1] });
  assertEquals(Object.values(otel.metric("cinema.workflow.ended")).flat(), [2]);
});

Deno.test("a child workflow's span is a child of its parent workflow's span", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  await run(async (n, { call, start, step }) => {
    if (n === 1) await call(Orders, "2", 2);
    else if (n === 2) await start(Orders, "3", 3);
    else await step("ship", () => {});
  }, async (entities) => {
    await entities.at(Orders, "1").start(1);
    await entities.at(Orders, "3").result();
  });
  const line = [...otel.spans.filter(({ name }) => name === "workflow order"), otel.span("step ship")];
  assertEquals(line.slice(1).map(({ parentId }) => parentId), line.slice(0, 3).map(({ id }) => id));
});

Deno.test("a workflow that a durable actor starts in its turn is linked with the trace of that turn", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  interface Buy extends Message {
    readonly type: "buy";
  }
  const Carts = entity<Buy>("cart");
  class Cart extends DurableActor<Buy, { count: number }> {
    constructor() {
      super({ count: 0 });
    }
    buy(_: Buy, ctx: DurableContext<Buy>): void {
      ctx.start(Orders, `${++this.state.count}`, 1);
    }
  }
  await run(async (_, { step }) => await step("ship", () => "shipped"), async (entities) => {
    entities.host(Carts, () => new Cart());
    await entities.at(Carts, "ann").send({ type: "buy" });
    assertEquals(await entities.at(Orders, "1").result(), "shipped");
  });
  const { traceId } = otel.span("ask buy");
  assertEquals([otel.span("workflow order").links, otel.span("step ship").links], [[traceId], [traceId]]);
});

Deno.test("a throwing telemetry SDK does not prevent commits or workflows from finishing", async () => {
  using otel = new MemoryTelemetry((what) => {
    throw new Error(`No ${what}`);
  });
  using _telemetry = startTelemetry();
  await live(new MemoryStore(), async (entities) => assertEquals(await entities.at(Plain, "ada").send(add(1)), 1));
  const done = await run(async (n, { step }) => await step("double", () => 2 * n), async (entities) => {
    await entities.at(Orders, "a").start(4);
    return await entities.at(Orders, "a").result();
  });
  assertEquals([done, otel.errors.length], [8, 1]);
});

Deno.test("the length and the oldest age of a queue are metrics", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  entities.host(Orders, (_, { sleep }) => sleep(60_000), { queue: { limit: 1 } });
  for (const key of ["a", "b", "c"]) await entities.at(Orders, key).start(0);
  await clock.advance(30_000);
  assertEquals(await otel.awaitedMetric("cinema.queue.waiting"), { order: [2] });
  assertEquals(await otel.awaitedMetric("cinema.queue.oldest_age"), { order: [30] });
});

Deno.test("queue and schedule metrics of one kind are aggregated across stores", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  const clock = new ManualClock();
  await using stack = new AsyncDisposableStack();
  for (const [keys, cron] of [[["a", "b", "c"], "0 1 * * *"], [["a", "b"], "0 2 * * *"]] as const) {
    const system = stack.use(new ActorSystem({ clock }));
    const entities = stack.use(await Entities.open(system, { store: new MemoryStore() }));
    entities.host(Orders, (_, { sleep }) => sleep(60_000), { queue: { limit: 1 } });
    await entities.schedule(Orders, "nightly").set({ cron, input: 0 });
    for (const key of keys) await entities.at(Orders, key).start(0);
    await clock.advance(10_000);
  }
  assertEquals(await otel.awaitedMetric("cinema.queue.waiting"), { order: [3] });
  assertEquals(await otel.awaitedMetric("cinema.queue.oldest_age"), { order: [20] });
  assertEquals(Object.values(await otel.awaitedMetric("cinema.schedule.next_run")), [[3_600]]);
});

Deno.test("metrics report a closed queue as empty, since an SDK may repeat its last value", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  const waiting = async () => Object.values(await otel.awaitedMetric("cinema.queue.waiting"));
  {
    await using entities = await Entities.open(new ActorSystem({ clock: new ManualClock() }), {
      store: new MemoryStore(),
    });
    entities.host(Orders, () => Promise.resolve(), { queue: {} });
    await entities.pauseQueue(Orders);
    await entities.at(Orders, "1").start(1);
    while ((await entities.queue(Orders)).waiting === 0);
    assertEquals(await waiting(), [[1]]);
  }
  assertEquals(await waiting(), [[0]]);
});

Deno.test("both metric exporters report the earliest next run of a schedule that exists in two stores", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  await using system = new ActorSystem({ clock: new ManualClock() });
  await using stack = new AsyncDisposableStack();
  const times: number[] = [];
  for (const cron of ["* * * * * *", "@yearly"]) {
    const entities = stack.use(await Entities.open(system, { store: new MemoryStore() }));
    entities.host(Orders, () => Promise.resolve());
    await entities.schedule(Orders, "run").set({ cron, input: 1 });
    times.push((await entities.schedule(Orders, "run").status())!.next! / 1_000);
  }
  using page = observer(system, { history: false });
  const scraped = /^cinema_schedule_next_run\S+ (\S+)/m.exec(await (await get(page, "/metrics")).text())![1];
  const observed = Object.values(await otel.awaitedMetric("cinema.schedule.next_run")).flat();
  assertEquals([Number(scraped), ...observed], [times[0], times[0]]);
});

Deno.test("the telemetry and the observer silence neither the log of a system nor that of its entities", async () => {
  using log = recordLog();
  using _otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  using page = observer(system, { clock });
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  await (await get(page, "state")).text();
  class Worker extends MethodActor {
    work(): void {
      throw new Error("A bug");
    }
  }
  const worker = tell(system.spawn(() => new Worker()));
  await Promise.all([worker.work(), worker.work()]);
  entities.host(Orders, () => Promise.reject(new Error("A bug")));
  await entities.at(Orders, "1").start(1);
  await clock.advance(2_000);
  assertEquals(log.records.map(({ code }) => code).sort(), ["actor-ended", "entities.held", "tells-dropped"]);
});
