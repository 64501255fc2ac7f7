// What the log says of steps that are aborted, or that crash their process.

import { assertEquals, assertMatch } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import { durableStoresOf } from "../../../../src/entities/inspection/inspection.ts";
import { Entities, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { RestartingStore } from "../../sharding/restarting_store.ts";
import { upTo } from "../../durable/workers.ts";

const Imports = workflow<void, void>("import");

/** Processes whose only step takes a minute. */
class Importers extends Simulation implements Disposable {
  readonly #log = recordLog();
  readonly #store = new AuditedStore({ shards: 8 });
  /** For each attempt, how many suspects had been logged when it began. */
  readonly suspectsAtBegin: number[] = [];

  host(host: string, seed?: string): Promise<Entities> {
    return this.start(host, async (process) => {
      const node = seed === undefined ? undefined : new ClusterNode(host, process.addr, process);
      await node?.join([`${seed}:7000`]);
      const entities = await Entities.open(new ActorSystem(process), { store: process.reach(this.#store), node });
      entities.host(Imports, (_, { step }) =>
        step("parse", () => {
          this.suspectsAtBegin.push(this.logged("crash-suspect").length);
          return new Promise<void>((resolve) => process.clock.schedule(60_000, resolve));
        }));
      return entities;
    });
  }

  async startImports(entities: Entities, count: number): Promise<void> {
    await this.run(Promise.all(upTo(count).map((key) => entities.at(Imports, `${key}`).start())));
    await this.advance(1_000);
  }

  logged(code: string): string[] {
    return this.#log.records.filter((record) => record.code === code).map(({ message }) => message);
  }

  [Symbol.dispose](): void {
    this.#log[Symbol.dispose]();
  }
}

Deno.test("steps aborted by losing their shards are counted, and logged in a few lines with the reason", async () => {
  using sim = new Importers({ seed: 1 });
  const a = await sim.host("a", "a");
  await sim.startImports(a, 40);
  await sim.host("b", "a");
  sim.pause("a", 30_000);
  await sim.advance(35_000);
  assertEquals([durableStoresOf(a.system).views[0]!.abortedSteps, sim.logged("steps-aborted").length], [40, 3]);
  assertMatch(
    sim.logged("steps-aborted")[0]!,
    /"parse" of \/import\/\d+.*\. The (lease|store)[^.]+\.[^.]+late by \d+ s$/,
  );
  await sim.run(a.system.shutdown());
});

Deno.test("a shard-lost event mentions event loop lag", async () => {
  using sim = new Importers({ seed: 1 });
  const a = await sim.host("a", "a");
  const events = Array.fromAsync(a.events);
  await sim.startImports(a, 8);
  await sim.advance(60_000);
  await sim.host("b", "a");
  await sim.advance(5_000);
  sim.pause("a", 30_000);
  await sim.advance(35_000);
  await sim.run(a.close());
  assertMatch(`${(await events).find((event) => event.kind === "shard-lost")?.error}`, /late by \d+ s$/);
});

Deno.test("close() logs aborted steps only if it waited for them and timed out", async () => {
  for (const [timeout, aborted, lines] of [[0, 2, 0], [1_000, 2, 1], [60_000, 0, 0]]) {
    using sim = new Importers({ seed: 1 });
    const entities = await sim.host("a");
    const view = durableStoresOf(entities.system).views[0]!;
    await sim.startImports(entities, 2);
    await sim.run(entities.close({ timeout }));
    assertEquals([view.abortedSteps, sim.logged("steps-aborted").length], [aborted, lines]);
    for (const line of sim.logged("steps-aborted")) assertMatch(line, /timeout of entities\.close/);
  }
});

Deno.test("after three crashes, a step's name is logged before it runs", async () => {
  using sim = new Importers({ seed: 1 });
  for (const pod of upTo(5)) {
    await sim.startImports(await sim.host(`pod-${pod}`), 1);
    await sim.advance(30_000);
    sim.crash(`pod-${pod}`);
  }
  assertEquals(sim.suspectsAtBegin, [0, 0, 0, 1, 2]);
  assertMatch(sim.logged("crash-suspect")[0]!, /"parse" of \/import\/0 was interrupted 3 times.*terminate\(\)/);
});

/** A node with one step, which ends when `finish` is called. */
async function importing(nodes: Nodes) {
  const step = { runs: 0, finish: () => {} };
  const parse = () => new Promise<void>((resolve) => (step.runs++, step.finish = resolve));
  const entities = await nodes.start("a", (on) => on.host(Imports, (_, { step }) => step("parse", parse)));
  await nodes.run(entities.at(Imports, "1").start());
  await nodes.clock.advance(1_000);
  return { step, entities, view: durableStoresOf(entities.system).views[0]! };
}

Deno.test("database restarts do not count as step crashes, and a step whose result was lost is logged and counted", async () => {
  using log = recordLog();
  const clock = new ManualClock(1_000);
  const database = new RestartingStore(clock, 1);
  await using nodes = new Nodes(database.store, clock);
  const { step, view } = await importing(nodes);
  for (const restart of upTo(6)) {
    database.restart();
    if (restart === 5) step.finish();
    await clock.advance(60_000);
  }
  assertEquals([step.runs, view.abortedSteps], [7, 6]);
  assertEquals(new Set(log.records.map(({ code }) => code)), new Set(["steps-aborted"]));
  assertMatch(log.records.at(-1)!.message, /have ended.*may run again: "parse" of .import.1. The store has restarted/);
});

for (const [store, lost] of [["slow", 0], ["silent", 1]] as const) {
  Deno.test(`close() counts ${lost} lost steps when a result is in flight to a ${store} store`, async () => {
    using _ = recordLog();
    await using nodes = new Nodes();
    const { step, entities, view } = await importing(nodes);
    Object.assign(nodes.link("a"), { slowMs: 200, isDead: store === "silent" });
    step.finish();
    await nodes.run(entities.close({ timeout: 50 }));
    assertEquals(view.abortedSteps, lost);
  });
}
