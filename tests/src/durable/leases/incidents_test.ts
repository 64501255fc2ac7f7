// What a replica logs about the outages of its store, and about a move on a slow one. In virtual time.

import { assertEquals, assertLessOrEqual, assertMatch } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, type ActorSystemOptions, ask } from "../../../../mod.ts";
import {
  Collection,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { sharedStoreOf } from "../../durable/engines.ts";

const SILENT = "error entities.store-silent";
const ANSWERS = "warn entities.store-answers";

/** Replicas with one store, and their log. */
class Service implements Disposable {
  readonly sim = new Simulation({ seed: 1 });
  readonly log = recordLog();
  readonly #store = new MemoryStore({ forgets: false, shards: 4 });

  start(host: string, options: ActorSystemOptions = {}): Promise<Entities> {
    return this.sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["one:7000"]);
      const system = new ActorSystem({ ...process, ...options });
      return await Entities.open(system, { store: process.reach(this.#store), node });
    });
  }

  /** Cuts the replica "one" off from the store, waits after its return, and takes the lines of the log. */
  async outage(ms: number, afterMs: number): Promise<string[]> {
    const partition = this.sim.partition(["one"], ["store"]);
    await this.sim.advance(ms);
    partition.heal();
    await this.sim.advance(afterMs);
    return this.takeLines();
  }

  /** Takes the records of the log, and returns those about the store's silence. */
  takeLines(): string[] {
    const lines = this.log.records.splice(0).map(({ level, code }) => `${level} ${code}`);
    return lines.filter((line) => line.includes("entities.store-"));
  }

  [Symbol.dispose](): void {
    for (const host of this.sim.running) this.sim.crash(host);
    this.log[Symbol.dispose]();
  }
}

test("each of two outages of the store is logged, and so is its end", async () => {
  using service = new Service();
  await service.start("one");
  assertEquals(await service.outage(20_000, 120_000), [SILENT, ANSWERS]);
  assertEquals(await service.outage(20_000, 15_000), [SILENT, ANSWERS]);
});

test("the end of a logged outage is logged, although the previous one has ended within a minute", async () => {
  using service = new Service();
  await service.start("one");
  assertEquals(await service.outage(90_000, 15_000), [SILENT, ANSWERS]);
  assertEquals(await service.outage(20_000, 15_000), [SILENT, ANSWERS]);
});

test("the third outage in a row is logged at once, and its end waits and counts the later ones", async () => {
  using service = new Service();
  await service.start("one");
  for (let n = 0; n < 2; n++) await service.outage(20_000, 15_000);
  assertEquals(await service.outage(20_000, 15_000), [SILENT]);
  assertEquals(await service.outage(20_000, 15_000), []);
  await service.sim.advance(600_000);
  assertMatch(service.log.records[0]!.message, /responds again: .* \[2 outages in a row\]$/);
  assertEquals(service.takeLines(), [ANSWERS]);
});

test("a store that comes and goes takes a few lines an hour", async () => {
  using service = new Service();
  await service.start("one");
  const lines = [];
  for (let n = 0; n < 24; n++) lines.push(...await service.outage(20_000, 130_000));
  assertLessOrEqual(lines.length, 15);
  assertEquals(lines, lines.map((_, n) => n % 2 === 0 ? SILENT : ANSWERS));
});

test("a shutdown logs a postponed all-clear, or the count of the outages if one lasts", async () => {
  for (const isDown of [false, true]) {
    using service = new Service();
    const { sim } = service;
    const entities = await service.start("one");
    for (let n = 0; n < 3; n++) await service.outage(20_000, 15_000);
    if (isDown) sim.partition(["one"], ["store"]);
    await sim.advance(20_000);
    await sim.run(entities.system.shutdown());
    await sim.advance(1);
    assertEquals(service.takeLines(), isDown ? [SILENT] : [ANSWERS]);
  }
});

test("entities.close() logs a postponed all-clear, which could be false by the time of the shutdown", async () => {
  using service = new Service();
  const entities = await service.start("one");
  for (let n = 0; n < 3; n++) await service.outage(20_000, 15_000);
  await service.sim.run(entities.close());
  assertEquals(service.takeLines(), [ANSWERS]);
});

test("a store that has recovered gives no all-clear for a later outage of its namesake", async () => {
  using service = new Service();
  const { sim } = service;
  await sim.start("one", async (process) => {
    const system = new ActorSystem(process);
    for (const [n, host] of ["store", "namesake"].entries()) {
      const node = new ClusterNode(host, `one:${7_000 + n}`, process);
      await node.join([node.addr]);
      await Entities.open(system, { store: process.reach(new MemoryStore({ shards: 4 }), host), node });
    }
  });
  assertEquals(await service.outage(20_000, 15_000), [SILENT, ANSWERS]);
  sim.partition(["one"], ["namesake"]);
  await sim.advance(60_000);
  assertEquals(service.takeLines(), [SILENT]);
});

test("each of two stores of one system has its own outage, whose end names it", async () => {
  using service = new Service();
  const { sim, log } = service;
  await sim.start("one", async (process) => {
    const system = new ActorSystem(process);
    for (const [n, name] of ["east", "west"].entries()) {
      const node = new ClusterNode(name, `one:${7_000 + n}`, process);
      await node.join([node.addr]);
      const store = new MemoryStore({ forgets: false, shards: 4 });
      Object.assign(sharedStoreOf(store, process.clock), { name });
      await Entities.open(system, { store: process.reach(store, name), node });
    }
  });
  const partitions = ["east", "west"].map((name) => sim.partition(["one"], [name]));
  for (const partition of partitions) {
    await sim.advance(20_000);
    partition.heal();
  }
  await sim.advance(15_000);
  assertEquals(log.records.filter(({ code }) => code === "entities.store-answers").map(({ message }) => message), [
    "The store responds again: east",
    "The store responds again: west",
  ]);
});

test("the end of an outage is not logged if its beginning went to onUnobservedFailure", async () => {
  using service = new Service();
  const failures: string[] = [];
  await service.start("one", { onUnobservedFailure: ({ error }) => failures.push(`${error}`) });
  assertEquals(await service.outage(20_000, 15_000), []);
  assertMatch(failures.at(-1)!, /The store does not respond/);
});

test("steps that a move interrupts are not blamed on a close", async () => {
  using service = new Service();
  const { sim, log } = service;
  const Imports = workflow<number, void>("import");
  async function start(host: string): Promise<Entities> {
    const entities = await service.start(host);
    entities.host(Imports, async (ms, { step }) => {
      const parse = () => new Promise<void>((resolve) => entities.system.clock.schedule(ms, resolve));
      await Promise.all([0, 1, 2].map(async (part) => {
        for (let n = 0; n < 5; n++) await step(`parse ${part}.${n}`, parse);
      }));
    });
    return entities;
  }
  const one = await start("one");
  await sim.run(Promise.all(Array.from({ length: 16 }, (_, n) => one.at(Imports, `${n}`).start(5_000 + 700 * n))));
  sim.setDelay([6_000, 6_000], ["one"], ["store"]);
  await start("two");
  await sim.advance(120_000);
  const messages = log.records.filter(({ code }) => code === "steps-aborted").map(({ message }) => message);
  assertMatch(messages.join("\n"), /is moving to another node/);
  assertEquals(messages.filter((message) => message.includes("close")), []);
});

test("steps that are aborted because their node leaves are not blamed on a move", async () => {
  using service = new Service();
  const { sim, log } = service;
  const Videos = workflow("video", (_: void, { step }) => step("transcode", () => new Promise<void>(() => {})));
  const replicas = [await service.start("one"), await service.start("two")];
  for (const entities of replicas) entities.host(Videos);
  await sim.advance(20_000);
  await sim.run(Promise.all([..."abcdefgh"].map((key) => replicas[0]!.at(Videos, key).start())));
  await sim.advance(1_000);
  await sim.run((replicas[0]!.node as ClusterNode).leave());
  await sim.advance(1_000);
  assertMatch(log.records.find(({ code }) => code === "steps-aborted")!.message, /raise the timeout of entities.close/);
});

/** Reads a row for each message. */
class Ledger extends DurableMethodActor<object> {
  readonly #rows = new Collection<number, number>(this, "rows");
  fill(): void {
    for (let id = 0; id < 200; id++) this.#rows.set(id, 0);
  }
  add({ id }: { id: number }): void {
    this.#rows.set(id, this.#rows.get(id)! + 1);
  }
}
const Ledgers = entity<Ledger>("ledger");

/** What is logged if a second node joins after `ms`, and takes the shard of an actor that has a backlog. */
async function logOfMove(ms: number): Promise<string[]> {
  using service = new Service();
  const { sim, log } = service;
  async function start(host: string): Promise<Entities> {
    const entities = await service.start(host);
    entities.host(Ledgers, () => new Ledger({}));
    return entities;
  }
  const before = await start("one");
  await sim.run(ask(before.at(Ledgers, "b")).fill());
  await sim.run(before.close());
  sim.crash("one");
  const ledger = ask((await start("one")).at(Ledgers, "b"));
  sim.setDelay([400, 400], ["one"], ["store"]);
  const added = Promise.allSettled(Array.from({ length: 200 }, (_, id) => ledger.add({ id }, { timeout: Infinity })));
  await sim.advance(ms);
  await start("two");
  await sim.run(added);
  return log.records.map(({ message }) => message);
}

test("a turn that comes too late for a move is not blamed on a close", async () => {
  const messages = [];
  // The end of the drain must fall between a read and its commit, so the joins cover a whole round trip.
  for (let ms = 4_600; ms < 5_400; ms += 100) messages.push(...await logOfMove(ms));
  assertMatch(messages.join("\n"), /The shard has moved to the node two/);
  assertEquals(messages.filter((message) => message.includes("The entities are closed")), []);
});
