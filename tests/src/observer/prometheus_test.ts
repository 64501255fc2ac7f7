import { assertEquals } from "@std/assert";
import { type Observer, observer } from "../../../src/observer/mod.ts";
import type { Message } from "../../../mod.ts";
import { DurableActor, Entities, entity, MemoryStore } from "../../../src/durable/mod.ts";
import { Cluster } from "../../support/cluster_nodes.ts";
import { get } from "../../support/observer.ts";
import { act, boom, Stage } from "../../support/scripted.ts";

async function assertLines(page: Observer, expected: readonly string[]): Promise<void> {
  const response = await get(page, "/ops/metrics");
  assertEquals(response.headers.get("content-type"), "text/plain; version=0.0.4; charset=utf-8");
  const lines = (await response.text()).split("\n");
  assertEquals(lines.filter((line) => expected.includes(line)), expected, lines.join("\n"));
}

Deno.test("/metrics counts all mailboxes, also those that the page leaves out", async () => {
  await using stage = new Stage();
  using page = observer(stage.system, { clock: stage.clock });
  for (let n = 0; n < 200; n++) await stage.spawn(`idle-${n}`);
  (await stage.spawn("fragile")).trySend(act(boom));
  const slow = await stage.spawn("slow", {}, { capacity: 2 });
  const gate = Promise.withResolvers<void>();
  slow.trySend(act(() => gate.promise));
  await stage.clock.settle();
  const tells = Array.from({ length: 5 }, () => slow.doSend(act(() => {})));
  await assertLines(page, [
    "# TYPE cinema_actors gauge",
    "cinema_actors 201",
    "cinema_queued_messages 2",
    "cinema_full_mailboxes 1",
    "cinema_waiting_senders 3",
    "# TYPE cinema_failures_total counter",
    "cinema_failures_total 1",
  ]);
  gate.resolve();
  await Promise.all(tells);
});

Deno.test("/metrics has each member and durable series once, with escaped label values", async () => {
  interface Visit extends Message {
    type: "visit";
  }
  class Visits {
    visited(): void {}
  }
  class Counter extends DurableActor<Visit, Visits> {
    visit(): void {
      this.persist({ type: "visited" });
    }
  }
  const Counters = entity<Visit>("counter");
  await using cluster = new Cluster();
  const [a] = await cluster.start("a", "b");
  using page = observer(cluster.system, { cluster: a, clock: cluster.clock });
  await using stores = new AsyncDisposableStack();
  for (const key of ["one", "two"]) {
    const entities = stores.use(await Entities.open(cluster.system, { store: new MemoryStore({ forgets: false }) }));
    entities.host(Counters, () => new Counter(new Visits()));
    await cluster.run(entities.at(Counters, key).send({ type: "visit" }));
    await cluster.run(entities.project('a"\\\nb', Counters, Visits, () => {}).caughtUp());
  }
  await assertLines(page, [
    'cinema_cluster_members{status="up"} 2',
    'cinema_cluster_members{status="down"} 0',
    "cinema_durable_turns_total 2",
    'cinema_durable_troubles_total{event="not-stored"} 0',
    'cinema_durable_actors{kind="counter"} 2',
    String.raw`cinema_projection_lag_seconds{projection="a\"\\\nb"} 0`,
  ]);
});
