// Needs its own isolate: it installs the global providers of OpenTelemetry.

import { assertAlmostEquals, assertEquals, assertRejects } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { startTelemetry } from "../../../src/telemetry/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, type Clock, MailboxFullError } from "../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { SeededRandom } from "../../../src/testing/seeded_random.ts";
import { FaultyStore } from "../../src/durable/faulty_store.ts";
import { Process } from "../../src/durable/scripted.ts";
import { upTo, Worker, Workers } from "../../src/durable/workers.ts";
import { heavyTest, longTest } from "../../support/long.ts";
import { get, observe } from "../../support/observer.ts";
import { MemoryTelemetry } from "../../support/otel.ts";
import { parkAll } from "../../support/parking.ts";
import { recordLog } from "../../support/recorded_log.ts";

const Jobs = workflow<void, void>("job");

/** The figures of the observer, with their names in Prometheus and OpenTelemetry. */
const NAMES = {
  backlog: ['backlog_workflows{kind="job"}', "workflow.backlog"],
  parked: ['parked_workflows{kind="job"}', "workflow.parked"],
  recoveries: ["durable_recoveries", "durable.pending_recoveries"],
  deliveries: ["durable_deliveries", "durable.pending_deliveries"],
  waitingCalls: ["durable_waiting_calls", "durable.pending_calls"],
  refusedCalls: ["durable_refused_calls_total", "durable.refused_calls"],
  stuckShards: ["durable_stuck_shards", "durable.stuck_shards"],
} as const;

/** What an operator looks at. */
class Monitors implements Disposable {
  readonly otel = new MemoryTelemetry();
  readonly #telemetry = startTelemetry({ spans: false });

  async scrape({ system }: Entities, series: string): Promise<number> {
    using page = observe(system, { history: false });
    const lines = (await (await get(page, "/metrics")).text()).split("\n");
    return Number(lines.find((line) => line.startsWith(`cinema_${series} `))?.split(" ")[1]);
  }

  /** A figure on which all three must agree. */
  async read(entities: Entities, figure: keyof typeof NAMES): Promise<number> {
    const [series, metric] = NAMES[figure];
    using page = observe(entities.system, { history: false });
    const value = (await (await get(page, "/state")).json()).durable[figure];
    assertEquals(Object.values(this.otel.metric(`cinema.${metric}`)), [[value]]);
    assertEquals(await this.scrape(entities, series), value);
    return value;
  }

  [Symbol.dispose](): void {
    this.#telemetry.stop();
    this.otel[Symbol.dispose]();
  }
}

const sleep = (clock: Clock, ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));

Deno.test("metrics count backlogged and parked workflows, and return to zero afterwards", async () => {
  using monitors = new Monitors();
  await using process = await Process.start(new MemoryStore());
  const { entities, clock } = process;
  const read = async () => [await monitors.read(entities, "backlog"), await monitors.read(entities, "parked")];
  entities.host(Jobs, (_, { step }) => step("work", () => sleep(clock, 1_000)), { maxSteps: 1 });
  for (const key of upTo(4)) await process.run(entities.at(Jobs, `${key}`).start());
  assertEquals(await read(), [3, 0]);
  using _parking = parkAll();
  for (const key of upTo(3)) await process.run(entities.at(Jobs, `late-${key}`).start());
  // The first that was parked is already called back.
  assertEquals(await read(), [6, 2]);
  await clock.advance(8_000);
  assertEquals(await read(), [0, 0]);
});

longTest("metrics count calls waiting for a slow store, and keep the refusal count after it closes", async () => {
  using monitors = new Monitors();
  const clock = new ManualClock();
  const store = new FaultyStore(new MemoryStore(), clock, new SeededRandom(1));
  await using process = await Process.start(store, clock);
  const { entities } = process;
  const read = (figure: keyof typeof NAMES) => monitors.read(entities, figure);
  entities.host(Jobs, () => Promise.resolve());
  await clock.advance(100);
  store.pauseMs = 8_000;
  const starts = Promise.allSettled(upTo(2_010).map((key) => entities.at(Jobs, `${key}`).start()));
  await clock.advance(100);
  assertEquals([await read("waitingCalls"), await read("recoveries"), await read("refusedCalls")], [1_010, 1_000, 0]);
  await clock.advance(5_000);
  await assertRejects(() => entities.at(Jobs, "late").start(), MailboxFullError);
  assertEquals(await read("refusedCalls"), 1);
  store.pauseMs = 0;
  await process.run(starts);
  const refused = await read("refusedCalls");
  await process.run(entities.close());
  assertEquals(monitors.otel.metric("cinema.durable.refused_calls"), { "": [refused] });
});

Deno.test("metrics count steps that were aborted by the loss of the store", async () => {
  using monitors = new Monitors();
  using _log = recordLog();
  const store = new MemoryStore();
  await using process = await Process.start(store);
  const { entities, clock } = process;
  entities.host(Jobs, (_, { step }) => step("work", () => sleep(clock, 60_000)));
  await process.run(entities.at(Jobs, "a").start());
  await using _successor = await Process.start(store);
  await assertRejects(() => process.run(entities.at(Jobs, "b").start()));
  assertEquals(await monitors.scrape(entities, "aborted_steps_total"), 1);
  await process.run(entities.close());
  assertEquals(monitors.otel.metric("cinema.workflow.aborted_steps"), { "": [1] });
});

Deno.test("metrics count a timer delivery in progress", async () => {
  using monitors = new Monitors();
  await using process = await Process.start(new MemoryStore());
  const { entities, clock } = process;
  entities.host(Workers, () => new Worker(clock, []));
  await process.run(entities.at(Workers, "slow").send({ type: "plan", count: 1, ms: 1_000 }));
  await clock.advance(500);
  assertEquals(await monitors.read(entities, "deliveries"), 1);
});

heavyTest("metrics report recent event loop lag and a shard that cannot move", async () => {
  using monitors = new Monitors();
  using _log = recordLog();
  const [sim, store] = [new Simulation({ seed: 7 }), new MemoryStore({ shards: 4 })];
  const host = (id: string) =>
    sim.start(id, async (process) => {
      const system = new ActorSystem({ clock: process.clock });
      const node = new ClusterNode(id, process.addr, process);
      await node.join(["a:7000"]);
      const entities = await Entities.open(system, { store: process.reach(store), node });
      entities.host(Jobs, (_, { step }) => step("upload", () => sleep(process.clock, 600_000)));
      return entities;
    });
  const a = await host("a");
  const lag = async () => {
    const seconds = await sim.run(monitors.scrape(a, "event_loop_lag_max_seconds"));
    assertAlmostEquals(monitors.otel.metric("cinema.event_loop.lag.max")[""]![0]!, seconds, 0.001);
    return seconds;
  };
  await sim.run(Promise.all(upTo(10).map((key) => a.at(Jobs, `${key}`).start())));
  sim.pause("a", 3_000);
  await sim.advance(4_000);
  assertAlmostEquals(await lag(), 3, 1);
  const b = await host("b");
  await sim.advance(125_000);
  const stuck = await sim.run(monitors.read(a, "stuckShards"));
  assertEquals([await lag(), stuck > 0, await sim.run(monitors.scrape(b, "durable_stuck_shards"))], [0, true, 0]);
});
