import { assertEquals } from "@std/assert";
import { Entities, topic } from "@cinema/cinema/keyed";
import { startTelemetry } from "@cinema/cinema/telemetry";
import { get, observe } from "../../support/observer.ts";
import { MemoryTelemetry } from "../../support/otel.ts";
import { VirtualSystem } from "../../support/virtual.ts";
import { Cluster, collect, Items, range } from "./readers.ts";

async function topicLines(system: VirtualSystem): Promise<string[]> {
  await using page = observe(system);
  return (await (await get(page, "/metrics")).text()).split("\n").filter((line) => line.startsWith("cinema_topic"));
}

Deno.test("the metrics count the readers, items and later resets of each topic", async () => {
  await using system = new VirtualSystem();
  const entities = await Entities.open(system);
  assertEquals(await topicLines(system), []);
  collect(entities.subscribe(Items, "k"));
  await entities.subscribe(Items, "k").cancel();
  await system.clock.settle();
  for (const n of range(1, 11_000)) entities.publish(Items, "k", n);
  await system.clock.settle();
  assertEquals(await topicLines(system), [
    'cinema_topic_readers{topic="items"} 1',
    'cinema_topic_published_total{topic="items"} 11000',
    'cinema_topic_delivered_total{topic="items"} 761',
    'cinema_topic_resets_total{topic="items"} 1',
  ]);
});

Deno.test("topics beyond the first hundred share their metrics", async () => {
  await using system = new VirtualSystem();
  const entities = await Entities.open(system);
  for (const n of range(1, 150)) entities.publish(topic<number>(`t${n}`), "k", n);
  const lines = (await topicLines(system)).filter((line) => line.includes("published"));
  assertEquals([lines.length, lines.at(-1)], [101, 'cinema_topic_published_total{topic="other"} 50']);
});

Deno.test("OpenTelemetry gets the metrics of topics, and no span for their batches", async () => {
  using sdk = new MemoryTelemetry();
  using _ = startTelemetry();
  using cluster = new Cluster();
  const a = await cluster.start("a");
  await cluster.read(await cluster.start("b"));
  for (const n of range(1, 2)) {
    a.publish(Items, "k", n);
    await cluster.sim.advance(6_000);
  }
  const figures = ["readers", "published", "delivered", "resets"].map((name) => sdk.metric(`cinema.topic.${name}`));
  assertEquals(figures, [{ items: [1] }, { items: [2] }, { items: [2] }, { items: [0] }]);
  assertEquals(sdk.tree, []);
});
