// Shards that stay dormant until they have work, and what many kinds cost the placement. In virtual time.

import { assert, assertEquals, assertLess, assertRejects } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, type Message } from "../../../../mod.ts";
import { durableStoresOf } from "../../../../src/entities/inspection/inspection.ts";
import { DurableActor, type DurableContext, Entities, entity, workflow } from "../../../../src/durable/mod.ts";
import { Shard } from "../../../../src/durable/shard/shard.ts";
import { ShardedKind } from "../../../../src/sharding/routing/sharded_kind.ts";
import { MemoryShard } from "../../../../src/store/memory/shard.ts";
import { HostedWorkflowKind } from "../../../../src/workflow/run/hosted_workflow_kind.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { RestartingStore } from "../../sharding/restarting_store.ts";

const SHARDS = 4;
const KEYS = Array.from({ length: 20 }, (_, n) => `${n}`);

type Note = Message & { type: "note" };
const Notes = entity<Note>("note");
const Jobs = workflow<"end" | "wait" | "tell", void>("job");

function hostJobs(entities: Entities, options = {}): void {
  entities.host(Jobs, async (does, { sleep, tell }) => {
    if (does === "wait") await sleep(3_600_000);
    if (does === "tell") await tell(Notes, "a", { type: "note" });
  }, options);
}

/** Counts the calls of a method until it is disposed of. */
function counting<T extends object>(owner: T, name: keyof T): Disposable & { count: number } {
  const real = owner[name] as (...args: unknown[]) => unknown;
  const calls = { count: 0, [Symbol.dispose]: () => void Object.assign(owner, { [name]: real }) };
  Object.assign(owner, {
    [name](...args: unknown[]) {
      calls.count++;
      return real.apply(this, args);
    },
  });
  return calls;
}

/** Lets a first node use all shards, and close. The job "last" does what is given. */
async function useAll(nodes: Nodes, last: "end" | "wait" | "tell", options = {}): Promise<void> {
  const first = await nodes.start("first", (entities) => hostJobs(entities, options));
  await nodes.run(
    Promise.all([...KEYS.map((key) => first.at(Jobs, key).start("end")), first.at(Jobs, "last").start(last)]),
  );
  await nodes.clock.advance(1_000);
  await nodes.run(first.close());
}

const viewOf = ({ system }: Entities) => durableStoresOf(system).views[0]!;
const eventsOf = (nodes: Nodes, id: string, kind: string) =>
  nodes.events.get(id)!.filter((it) => it.kind === kind).length;

Deno.test("shards without work are owned, counted and handed over unopened, and a call opens one", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: SHARDS }));
  await useAll(nodes, "end");
  using opened = counting(HostedWorkflowKind.prototype, "open");
  const a = await nodes.start("a", (entities) => hostJobs(entities));
  await nodes.clock.advance(3_000);
  assertEquals([viewOf(a).shardCount, eventsOf(nodes, "a", "shard-taken")], [SHARDS, SHARDS]);
  const b = await nodes.start("b", (entities) => hostJobs(entities));
  await nodes.clock.advance(2_000);
  await nodes.run(a.close());
  await nodes.clock.advance(100);
  assertEquals([viewOf(b).shardCount, opened.count], [SHARDS, 0]);
  assertEquals([(await nodes.run(b.at(Jobs, "0").status())).kind, opened.count], ["done", 1]);
});

Deno.test("a shard that is idle for a minute becomes dormant, keeps its owner and loses no timer", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  using opened = counting(HostedWorkflowKind.prototype, "open");
  const a = await nodes.start("a", (entities) => hostJobs(entities, { idleTimeout: 1_000, keep: 200_000 }));
  const run = (key: string) => nodes.run(a.at(Jobs, key).start("end").then(() => a.at(Jobs, key).result()));
  for (const key of "abcd") await run(key).then(() => nodes.clock.advance(20_000));
  assertEquals(opened.count, 1);
  await nodes.clock.advance(60_000);
  await run("e");
  assertEquals([opened.count, await nodes.run(a.count(Jobs))], [2, 5]);
  await nodes.clock.advance(201_000);
  assertEquals([await nodes.run(a.count(Jobs)), nodes.events.get("a")!.map(({ kind }) => kind)], [0, ["shard-taken"]]);
});

Deno.test("a shard stays open while a workflow sleeps in it, or a caller waits for a result", async () => {
  for (const isStarted of [true, false]) {
    await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
    using opened = counting(HostedWorkflowKind.prototype, "open");
    const a = await nodes.start("a", (entities) => hostJobs(entities, { idleTimeout: 1_000 }));
    const job = a.at(Jobs, "a");
    const waited = isStarted ? job.start("wait") : job.result();
    await nodes.clock.advance(200_000);
    assertEquals(viewOf(a).kinds[0]!.unfinished, Number(isStarted));
    await nodes.run(Promise.all([waited, job.start("end")]));
    assertEquals(opened.count, 1);
  }
});

for (const [does, work] of [["wait", "a sleeping workflow"], ["tell", "a tell without a host"]] as const) {
  Deno.test(`an idle shard with ${work} does not keep reading its rows`, async () => {
    const store = new AuditedStore({ shards: 1 });
    await using nodes = new Nodes(store);
    const a = await nodes.start("a", (entities) => hostJobs(entities, { idleTimeout: 1_000 }));
    await nodes.run(a.at(Jobs, "a").start(does));
    await nodes.clock.advance(10_000);
    using counts = counting(MemoryShard.prototype, "countRuns");
    using tells = counting(MemoryShard.prototype, "tells");
    await nodes.clock.advance(200_000);
    assertEquals([counts.count, tells.count], [0, 0]);
  });
}

Deno.test("a shard stays open for as long as its kind keeps a journal loaded", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const a = await nodes.start("a", (entities) => hostJobs(entities, { idleTimeout: 300_000 }));
  await nodes.run(a.at(Jobs, "a").status());
  await nodes.clock.advance(200_000);
  assertEquals(viewOf(a).kinds[0]!.loaded, 1);
});

Deno.test("a shard stays open if a workflow ran in it during its idle check of the store", async () => {
  let answer: Promise<void> | undefined;
  const store = interceptedStore(new AuditedStore({ shards: 1 }), {
    call: (call, method) =>
      call().then((result) => method === "countRuns" && answer ? answer.then(() => result) : result),
  });
  await using nodes = new Nodes(store);
  const a = await nodes.start("a", (entities) => hostJobs(entities, { idleTimeout: 1_000, keep: 500_000 }));
  await nodes.run(a.at(Jobs, "a").status());
  await nodes.clock.advance(1_000);
  const late = Promise.withResolvers<void>();
  answer = late.promise;
  await nodes.clock.advance(65_000);
  answer = undefined;
  await nodes.run(a.at(Jobs, "a").start("end"));
  await nodes.clock.advance(35_000);
  late.resolve();
  await nodes.clock.advance(500_000);
  assertEquals(await nodes.run(a.count(Jobs)), 0);
});

Deno.test("a dormant shard fires its timers on time", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: SHARDS }));
  const endedAt = nodes.clock.now();
  await useAll(nodes, "end", { keep: 30_500 });
  using opened = counting(HostedWorkflowKind.prototype, "open");
  const a = await nodes.start("a", (entities) => hostJobs(entities, { keep: 30_500 }));
  await nodes.clock.advance(endedAt + 20_000 - nodes.clock.now());
  assertEquals([await nodes.run(a.count(Jobs)), opened.count], [KEYS.length + 1, 0]);
  await nodes.clock.advance(endedAt + 30_700 - nodes.clock.now());
  assertEquals(await nodes.run(a.count(Jobs)), 0);
});

Deno.test("a shard with an unfinished workflow opens immediately, so that metrics count the workflow", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: SHARDS }));
  await useAll(nodes, "wait");
  using opened = counting(HostedWorkflowKind.prototype, "open");
  const a = await nodes.start("a", (entities) => hostJobs(entities));
  await nodes.clock.advance(3_000);
  assertEquals([viewOf(a).kinds[0]!.unfinished, opened.count], [1, 1]);
});

Deno.test("a shard with a tell of an ended workflow delivers it without a caller", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: SHARDS }));
  await useAll(nodes, "tell");
  let notes = 0;
  class Pad extends DurableActor<Note, object> {
    note(): void {
      notes++;
    }
  }
  await nodes.start("a", (entities) => (hostJobs(entities), entities.host(Notes, () => new Pad({}))));
  await nodes.clock.advance(3_000);
  assertEquals(notes, 1);
});

Deno.test("a shard opens and does its work if its initial check for pending work fails", async () => {
  let isFailing = false;
  const store = interceptedStore(new AuditedStore({ shards: SHARDS }), {
    call: (call, method) => isFailing && method === "countRuns" ? Promise.reject(new Error("Away")) : call(),
  });
  await using nodes = new Nodes(store);
  await useAll(nodes, "wait");
  isFailing = true;
  const a = await nodes.start("a", (entities) => hostJobs(entities));
  await nodes.clock.advance(3_000);
  isFailing = false;
  await nodes.clock.advance(10_000);
  assertEquals(viewOf(a).kinds[0]!.unfinished, 1);
});

Deno.test("a restart of the store ends the claims of dormant shards, which are taken again unopened", async () => {
  const clock = new ManualClock(1_000);
  const server = new RestartingStore(clock, SHARDS);
  await using nodes = new Nodes(server.store, clock);
  await useAll(nodes, "end");
  using opened = counting(HostedWorkflowKind.prototype, "open");
  const a = await nodes.start("a", (entities) => hostJobs(entities));
  await clock.advance(3_000);
  server.restart();
  await clock.advance(5_000);
  assertEquals([eventsOf(nodes, "a", "shard-lost"), viewOf(a).shardCount, opened.count], [SHARDS, SHARDS, 0]);
  assert(await nodes.run(a.at(Jobs, "new").start("end")));
});

Deno.test("a dormant shard that was just released rejects a caller that still references it", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: SHARDS }));
  await useAll(nodes, "end");
  const kinds = new Set<ShardedKind>();
  const { setHosts } = ShardedKind.prototype;
  using stack = new DisposableStack();
  stack.defer(() => void (ShardedKind.prototype.setHosts = setHosts));
  ShardedKind.prototype.setHosts = function (hosts) {
    kinds.add(this);
    setHosts.call(this, hosts);
  };
  await nodes.start("a", (entities) => hostJobs(entities));
  await nodes.clock.advance(3_000);
  const { own } = [...kinds].find(({ own }) => own.open.length > 0)!;
  const shard = own.get(0)!;
  await nodes.run(own.giveUp(0, undefined));
  await assertRejects(() => nodes.run(shard.actors.send("job/0", { type: "look" })), Error, "closed");
  assertEquals(shard.isOpen, false);
});

Deno.test("the cost of shard placement as nodes join and leave is at most linear in the number of kinds", async () => {
  const placings = async (count: number): Promise<number> => {
    using placed = counting(ShardedKind.prototype, "setHosts");
    const [sim, store] = [new Simulation({ seed: 1 }), new AuditedStore({ shards: SHARDS })];
    const start = (id: string) =>
      sim.start(id, async (process) => {
        const node = new ClusterNode(id, process.addr, process);
        await node.join(["a:7000"]);
        const entities = await Entities.open(new ActorSystem(process), { store: process.reach(store), node });
        for (let n = 0; n < count; n++) entities.host(workflow(`job-${n}`, () => Promise.resolve()));
        return entities;
      });
    const all = [await start("a"), await start("b")];
    await sim.advance(2_000);
    for (const entities of all) await sim.run(entities.close());
    return placed.count;
  };
  assertLess(await placings(50), 6 * await placings(10));
});

Deno.test("a dormant shard that another node took during a pause runs no step of that node's workflow", async () => {
  using _log = recordLog();
  const [sim, store] = [new Simulation({ seed: 1 }), new AuditedStore({ shards: 1 })];
  const ran: string[] = [];
  const Slow = workflow<void, void>("slow");
  const start = (id: string) =>
    sim.start(id, async (process) => {
      const node = new ClusterNode(id, process.addr, process);
      await node.join([process.addr]);
      const system = new ActorSystem({ ...process, onUnobservedFailure: () => {} });
      const entities = await Entities.open(system, { store: process.reach(store), node });
      entities.host(Slow, (_, { step }) => step("work", () => new Promise<void>(() => ran.push(id))));
      return entities;
    });
  const first = await start("first");
  await sim.run(first.at(Slow, "a").status());
  await sim.run(first.close());
  const a = await start("a");
  await sim.advance(3_000);
  const cut = sim.partition(["a"], ["store"]);
  await sim.advance(12_000);
  await sim.run((await start("b")).at(Slow, "a").start());
  await sim.advance(100);
  cut.heal();
  a.at(Slow, "a").status().catch(String);
  await sim.advance(10_000);
  assertEquals(ran, ["b"]);
});

type Tally = Message<number> & { type: "add" } | Message & { type: "later" };
const Tallies = entity<Tally>("tally");
class Total {
  n = 0;
  added(): void {
    this.n++;
  }
}
class Counter extends DurableActor<Tally, Total> {
  add(): number {
    this.persist({ type: "added" });
    return this.state.n;
  }
  later(_: unknown, ctx: DurableContext<Tally>): void {
    ctx.runLater(100_000, { type: "add" });
  }
}

function hostTallies(entities: Entities, options = {}): void {
  entities.host(Tallies, () => new Counter(new Total()), { idleTimeout: 1_000, ...options });
}

async function tallyAll(nodes: Nodes, options = {}): Promise<void> {
  const first = await nodes.start("first", (entities) => hostTallies(entities, options));
  await nodes.run(Promise.all(KEYS.map((key) => first.at(Tallies, key).send({ type: "add" }))));
  await nodes.run(first.at(Tallies, "0").send({ type: "later" }));
  await nodes.run(first.close());
}

Deno.test("shards of actors are dormant until a timer or a new projection needs them", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: SHARDS }));
  await tallyAll(nodes);
  using opened = counting(Shard.prototype, "host");
  const a = await nodes.start("a", (entities) => hostTallies(entities));
  await nodes.clock.advance(90_000);
  assertEquals([viewOf(a).shardCount, opened.count], [SHARDS, 0]);
  await nodes.clock.advance(11_000);
  assertEquals(opened.count, 1);
  let events = 0;
  a.project("all", Tallies, Total, (batch) => void (events += batch.length));
  await nodes.clock.advance(100_000);
  await nodes.run(a.at(Tallies, "1").send({ type: "add" }));
  await nodes.clock.advance(1_000);
  assertEquals([events, opened.count], [KEYS.length + 2, SHARDS]);
});

Deno.test("shards open at once for a projection, a new index, and the entries of a removed index", async () => {
  const indexed = { indexes: { n: ["n"] } };
  for (const [before, after, isProjected] of [[{}, {}, true], [{}, indexed, false], [indexed, {}, false]] as const) {
    await using nodes = new Nodes(new AuditedStore({ shards: SHARDS }));
    await tallyAll(nodes, before);
    using opened = counting(Shard.prototype, "host");
    const a = await nodes.start("a", (entities) => hostTallies(entities, after));
    if (isProjected) a.project("all", Tallies, Total, () => {});
    await nodes.clock.advance(3_000);
    assertEquals(opened.count, SHARDS);
  }
});

Deno.test("a shard stays open while an idle actor is followed", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  using opened = counting(Shard.prototype, "host");
  const a = await nodes.start("a", (entities) => hostTallies(entities));
  const reader = a.follow(Tallies, "0", Total).getReader();
  const read = reader.read();
  await nodes.clock.advance(200_000);
  await nodes.run(a.at(Tallies, "0").send({ type: "add" }));
  assertEquals([(await nodes.run(read)).done, opened.count], [false, 1]);
  await nodes.run(reader.cancel());
});
