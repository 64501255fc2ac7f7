// A system, its entities, a node and a client stop in random orders, beside work that hangs. `stops/` checks results.

import { assertEquals, assertLessOrEqual } from "@std/assert";
import { ActorSystem, type Addr, ask, type Context, type ContextOf, LateReply, MethodActor } from "../../mod.ts";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore } from "../../src/durable/mod.ts";
import { SeededRandom } from "../../src/testing/seeded_random.ts";
import { type SimulatedProcess, Simulation } from "../../src/testing/mod.ts";
import { sampleOf } from "../support/long.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";
import { act, type Do, hang, type Script, Scripted } from "../support/scripted.ts";

const TROUBLES = ["hung handler", "loop on ctx.signal", "long poll", "endless pipe", "hung hook"] as const;
type Trouble = typeof TROUBLES[number];
const LEASE_MS = 400;

class Echo extends MethodActor {
  echo(): void {}
}
const Echoing = protocol(Echo, ["echo"]);

class Stored extends DurableMethodActor<{ count: number }> {
  echo(): void {
    this.state.count++;
  }
}
const StoredKind = entity<Stored>("stored");

/** An actor that does what its message names, because a message by key cannot carry a function. */
class Keyed extends MethodActor {
  readonly #program: Program;
  constructor(program: Program) {
    super();
    this.#program = program;
  }
  override started(ctx: ContextOf<Keyed>): void {
    if (!ctx.id.endsWith("hung handler")) this.#program.counts.hooks++;
  }
  override stopped(): Promise<void> {
    return this.#program.save();
  }
  cause({ trouble }: { trouble: Trouble }, ctx: ContextOf<Keyed>): unknown {
    return this.#program.cause(trouble, ctx as never);
  }
  echo(): void {}
}
const KeyedKind = entity<Keyed>("keyed");

/** A process with jobs that pass through its actors and its parts, beside sources that never end. */
class Program {
  readonly counts = { accepted: 0, finished: 0, unleased: 0, read: 0, handled: 0, hooks: 0, saved: 0 };
  readonly stops: Record<string, (timeout: number) => Promise<void>>;
  readonly #random: SeededRandom;
  readonly #system: ActorSystem;
  readonly #entities: Entities;
  readonly #calls: (() => Promise<unknown>)[];
  readonly #workers: Addr<Do>[] = [];
  #renewedAt = 0;

  static async open(process: SimulatedProcess, random: SeededRandom): Promise<Program> {
    const system = new ActorSystem(process);
    const node = new ClusterNode(process.host, process.addr, process);
    await node.join(["peer:7000"]);
    const client = await RemoteClient.connect("server:7000", process);
    const store = process.reach(new MemoryStore());
    const entities = await Entities.open(system, random.next() < 0.5 ? { node, store } : { store });
    return new Program(random, system, node, client, entities);
  }

  constructor(random: SeededRandom, system: ActorSystem, node: ClusterNode, client: RemoteClient, entities: Entities) {
    this.#random = random;
    this.#system = system;
    this.#entities = entities;
    entities.host(StoredKind, () => new Stored({ count: 0 }));
    entities.hostInMemory(KeyedKind, () => new Keyed(this));
    this.#calls = [
      () => ask(new ClusterClient(node).remoteAddr("echo", Echoing)).echo(),
      () => ask(client.remoteAddr("echo", Echoing)).echo(),
      () => ask(entities.at(StoredKind, `${this.choose(3)}`)).echo(),
      () => ask(entities.at(KeyedKind, `${this.choose(3)}`)).echo(),
    ];
    this.stops = {
      system: (timeout) => system.shutdown({ timeout }),
      entities: (timeout) => entities.close({ timeout }),
      node: (timeout) => node.leave({ timeout }),
      client: (timeout) => client.close({ timeout }),
    };
    this.#spawnSources();
    for (let n = 1 + this.choose(4); n > 0; n--) {
      this.#workers.push(this.#spawn({ started: () => void this.counts.hooks++, stopped: () => this.save() }));
    }
  }

  choose(n: number): number {
    return Math.floor(this.#random.next() * n);
  }

  /** Queues jobs that take under two seconds in all. */
  async accept(): Promise<void> {
    for (let n = this.choose(12); n > 0; n--) {
      if (await this.#anyWorker().doSend(this.#job(this.choose(3))) === "sent") this.counts.accepted++;
    }
  }

  addTrouble(trouble: Trouble): void {
    if (trouble === "hung hook") return void this.#spawn({ stopped: hang });
    const reply = this.choose(2) === 0
      ? this.#spawn().send(act((ctx) => this.cause(trouble, ctx)), { timeout: Infinity })
      : ask(this.#entities.at(KeyedKind, trouble)).cause({ trouble }, { timeout: Infinity });
    reply.catch(String);
  }

  /** The handler that causes a trouble. */
  cause(trouble: Trouble, ctx: Context<Do>): unknown {
    if (trouble === "long poll") return new LateReply();
    if (trouble === "endless pipe") return ctx.pipeToSelf(hang(), () => act(() => {}));
    return trouble === "hung handler" ? hang() : this.#loop(ctx);
  }

  async save(): Promise<void> {
    await this.#sleep(this.choose(20));
    this.counts.saved++;
  }

  async #loop(ctx: Context<Do>): Promise<void> {
    while (!ctx.signal.aborted) await this.#sleep(100);
  }

  #job(hops: number): Do {
    return act(async () => {
      await this.#sleep(this.choose(40));
      await this.#calls[this.choose(this.#calls.length)]!();
      if (this.#system.clock.now() - this.#renewedAt > LEASE_MS) this.counts.unleased++;
      if (hops === 0) this.counts.finished++;
      else await this.#anyWorker().doSend(this.#job(hops - 1));
    });
  }

  /** Spawns an interval that renews a lease, and an endless stream that keeps a slow actor busy. */
  #spawnSources(): void {
    const renew = act(() => this.#renewedAt = this.#system.clock.now());
    this.#spawn({ started: (ctx) => void ctx.runInterval(LEASE_MS / 4, renew) });
    if (this.choose(2) === 0) return;
    const sink = this.#system.spawn(() => new Scripted(), { capacity: 1 + this.choose(20) });
    const item = () => {
      this.counts.read++;
      return sink.doSend(act(() => this.#sleep(30).then(() => this.counts.handled++)));
    };
    this.#spawn({
      started: (ctx) => void ctx.addStream(new ReadableStream({ pull: (out) => out.enqueue(0) }), { item }),
    });
  }

  #spawn(script?: Script): Addr<Do> {
    return this.#system.spawn(() => new Scripted(script));
  }

  #anyWorker(): Addr<Do> {
    return this.#workers[this.choose(this.#workers.length)]!;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#system.clock.schedule(ms, resolve));
  }
}

async function check(seed: number): Promise<void> {
  using log = recordLog();
  const random = new SeededRandom(seed);
  const sim = new Simulation({ seed });
  await sim.start("peer", async (process) => {
    const node = new ClusterNode("peer", process.addr, process);
    await node.join([]);
    node.register("echo", new ActorSystem(process).spawn(() => new Echo()), Echoing);
  });
  await sim.start("server", async (process) => {
    const server = await RemoteServer.bind(process.addr, process);
    server.register("echo", new ActorSystem(process).spawn(() => new Echo()), Echoing);
  });
  const program = await sim.start("app", (process) => Program.open(process, random));
  await sim.advance(3_000);
  const troubles = seed % 3 === 0 ? [] : TROUBLES.filter(() => program.choose(3) === 0);
  for (const trouble of troubles) program.addTrouble(trouble);
  await sim.advance(100);
  await sim.run(program.accept());

  const timeout = 8_000 + program.choose(4) * 4_000;
  const order = Object.keys(program.stops).map((name) => ({ name, rank: random.next() })).sort((a, b) =>
    a.rank - b.rank
  );
  const isConcurrent = program.choose(3) === 0;
  const about = `seed ${seed}: ${order.map(({ name }) => name)}${isConcurrent ? " at once" : ""}, with ${troubles}`;
  const stop = async (name: string) => {
    const startedAt = sim.now;
    await program.stops[name]!(timeout);
    // Without troubles, no stage may wait for a share of the timeout.
    const limitMs = troubles.length === 0 ? timeout / 2 : timeout + (name === "entities" ? 1_000 : 0);
    assertLessOrEqual(sim.now - startedAt, limitMs + 20, `${name} is late; ${about}`);
  };
  if (isConcurrent) await sim.run(Promise.all(order.map(({ name }) => stop(name))));
  else for (const { name } of order) await sim.run(stop(name));

  const { accepted, finished, unleased, read, handled, hooks, saved } = program.counts;
  assertEquals({ finished, unleased, handled }, { finished: accepted, unleased: 0, handled: read }, about);
  // A hook that hangs may use up the time of those that follow it.
  if (!troubles.includes("hung hook")) assertEquals(saved, hooks, about);
  if (troubles.length === 0) assertEquals(log.records, [], about);
}

test("random programs stop in random orders by their deadlines, and finish their accepted work and hooks", async () => {
  for (let seed = 1; seed <= sampleOf(150); seed++) await check(seed);
});
