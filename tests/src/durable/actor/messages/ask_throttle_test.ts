import { assert, assertEquals } from "@std/assert";
import { ActorSystem, ask, type Clock } from "../../../../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore, type Store } from "../../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../../src/testing/spi.ts";
import { heavyTest, longTest } from "../../../../support/long.ts";
import { recordLog } from "../../../../support/recorded_log.ts";
import { Nodes } from "../../../sharding/nodes.ts";
import { upTo, Worker, Workers } from "../../workers.ts";
import { assertShed, countOf, offer, outcomeOf, worker } from "./loads.ts";

/** Turns that the store commits in a second. */
const CAPACITY = 20;

/** A process whose store takes time for each turn, and whose handlers can use up time. */
class Service implements AsyncDisposable {
  readonly clock = new ManualClock(1_000);
  readonly begun: number[] = [];
  turnMs = 1_000 / CAPACITY;
  commitMs = 0;
  isLost = false;
  entities!: Entities;
  #busyUntil = 0;
  readonly store: Store = interceptedStore(new MemoryStore({ shards: 1, forgets: false }), {
    commit: async (commit, { turns }) => {
      await this.sleep(this.commitMs + turns * this.turnMs);
      if (this.isLost) throw new Error("The store is gone");
      return await commit();
    },
  });

  static async start(speed: { turnMs?: number; commitMs?: number } = {}): Promise<Service> {
    const service = Object.assign(new Service(), speed);
    const system = new ActorSystem({ clock: service.busyClock() });
    service.host(service.entities = await Entities.open(system, { store: service.store }));
    return service;
  }

  host(entities: Entities): void {
    entities.host(Workers, () => new Worker(this.clock, this.begun));
    entities.host(Sheets, () => new Sheet(this));
  }

  count = (id: number) => worker(this.entities, id % 100).count({ id });
  sheet = (key: unknown) => ask(this.entities.at(Sheets, `${key}`));
  sleep = (ms: number) => new Promise<void>((resolve) => this.clock.schedule(ms, resolve));

  compute(ms: number): void {
    this.#busyUntil = Math.max(this.#busyUntil, this.clock.now()) + ms;
  }

  /** Offers a load, and waits for its last outcomes. */
  async offer(rate: number, seconds: number, call: (id: number) => Promise<unknown> = this.count): Promise<string[]> {
    const outcomes = await offer(this.clock, { rate, seconds }, call);
    await this.clock.advance(5_000);
    return outcomes;
  }

  /** Makes one ask time out at the gate. */
  async stall(): Promise<void> {
    const usualMs = this.commitMs;
    this.commitMs = 5_100;
    const stalled = outcomeOf(this.count(0));
    await this.clock.advance(5_001);
    this.commitMs = usualMs;
    assertEquals(await stalled, "unknown");
  }

  /** A clock that `compute` puts ahead, and whose next macrotask comes when the others have caught up. */
  busyClock(): Clock {
    const { clock } = this;
    const aheadMs = () => Math.max(0, this.#busyUntil - clock.now());
    return {
      tickMs: 0,
      now: () => clock.now() + aheadMs(),
      schedule: (ms, callback) => clock.schedule(ms + aheadMs(), callback),
      yield: () => aheadMs() > 0 ? this.sleep(aheadMs()) : clock.yield(),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.turnMs = this.commitMs = 0;
    await this.clock.advance(30_000);
    await Promise.all([this.entities.system.shutdown(), this.clock.advance(5_000)]);
  }
}

class Sheet extends DurableMethodActor<{ edits: number }> {
  readonly #service: Service;

  constructor(service: Service) {
    super({ edits: 0 });
    this.#service = service;
  }
  read(): number {
    return this.state.edits;
  }
  render({ id }: { id: number }): void {
    this.#service.begun.push(id);
    this.#service.compute(1_000 / CAPACITY);
  }
  compute({ id }: { id: number }): void {
    this.render({ id });
    this.state.edits++;
  }
  async fetch({ id }: { id: number }): Promise<void> {
    this.#service.begun.push(id);
    await this.#service.sleep(20);
    this.state.edits++;
  }
  async pass({ hops }: { hops: number }): Promise<void> {
    if (hops > 0) await this.#service.sheet(hops).pass({ hops: hops - 1 });
    this.state.edits++;
  }
}
const Sheets = entity<Sheet>("sheet");

/** The last ten seconds of a load. */
const endOf = (rate: number) => ({ calls: 10 * rate, capacity: 10 * CAPACITY });

for (const [factor, seconds, test] of [[1.2, 50, longTest], [2.4, 27, Deno.test], [5, 42, longTest]] as const) {
  test(`at ${factor} times the store's commit capacity, excess asks are shed and a later burst succeeds`, async () => {
    await using service = await Service.start();
    assertShed(await service.offer(factor * CAPACITY, seconds), service.begun, endOf(factor * CAPACITY));
    assertEquals(countOf(await service.offer(900, 0.1), "ok"), 90);
  });
}

longTest("asks to async handlers are shed when they overload the store", async () => {
  await using service = await Service.start();
  assertShed(await service.offer(100, 45, (id) => service.sheet(id).fetch({ id })), service.begun, endOf(100));
});

heavyTest("callers on another node are refused when the store is overloaded", async () => {
  const service = new Service();
  await using nodes = new Nodes(service.store, service.clock);
  await nodes.start("a", (entities) => service.host(entities));
  service.entities = await nodes.start("b", () => {});
  assertShed(await service.offer(40, 30), service.begun, endOf(40));
});

Deno.test("load shedding for a hot key spares other keys, tells and asks with long timeouts, and delays no read", async () => {
  await using service = await Service.start();
  const { clock, entities } = service;
  const others: Promise<string>[] = [];
  const outcomes = await service.offer(50, 35, (id) => {
    if (id >= 1_100 && id % 50 === 0) {
      const patient = worker(entities).count({ id: -1 }, { timeout: 60_000 });
      others.push(...[service.count(-1), service.sheet(0).read({}, { timeout: 1 }), patient].map(outcomeOf));
      entities.at(Workers, "told").trySend({ type: "count", id: -2 });
    }
    return worker(entities).count({ id });
  });
  await clock.advance(5_000);
  assert(outcomes.includes("refused"));
  assertEquals(new Set(await Promise.all(others)), new Set(["ok"]));
  assertEquals(service.begun.filter((id) => id === -2).length, 13);
});

Deno.test("asks are shed while handlers overload the CPU, and a burst right afterwards succeeds", async () => {
  await using service = await Service.start({ turnMs: 0, commitMs: 200 });
  const compute = (id: number) => service.sheet(id % 10).compute({ id });
  const outcomes = await offer(service.clock, { rate: 60, seconds: 25 }, compute);
  await service.clock.advance(3_000);
  assertShed(outcomes, service.begun, endOf(60));
  assertEquals(countOf(await service.offer(800, 0.1, compute), "ok"), 80);
});

Deno.test("reads that overload the CPU of a replica are refused", async () => {
  const service = Object.assign(new Service(), { commitMs: 200 });
  await using nodes = new Nodes(service.store, service.clock);
  service.entities = await nodes.start("a", (entities) => service.host(entities), service.busyClock());
  assertShed(await service.offer(60, 25, (id) => service.sheet(id % 10).render({ id })), service.begun, endOf(60));
});

Deno.test("a burst that the store can commit within its timeouts succeeds, also after a stall", async () => {
  await using service = await Service.start();
  assertEquals(countOf(await service.offer(950, 0.1), "ok"), 95);
  await service.stall();
  assertEquals(countOf(await service.offer(900, 0.1), "ok"), 90);
});

Deno.test("throttling ends soon after a stall if the store only has high latency", async () => {
  await using service = await Service.start({ turnMs: 0, commitMs: 1_800 });
  service.clock.schedule(3_000, () => service.commitMs = 6_000);
  service.clock.schedule(5_000, () => service.commitMs = 1_800);
  assertEquals(countOf((await service.offer(20, 30)).slice(-200), "ok"), 200);
});

Deno.test("throttling ends if the store's commits stay slow regardless of batch size", async () => {
  await using service = await Service.start({ turnMs: 0 });
  await service.offer(10, 1);
  service.commitMs = 1_000;
  await service.stall();
  assertEquals(countOf((await service.offer(10, 100)).slice(-100), "ok"), 100);
});

Deno.test("a handler can still ask another actor while asks are throttled", async () => {
  await using service = await Service.start({ turnMs: 0 });
  await service.stall();
  outcomeOf(service.sheet("first").pass({ hops: 0 }));
  await service.clock.advance(200);
  assertEquals(await service.offer(10, 0.1, () => service.sheet(0).pass({ hops: 1 })), ["ok"]);
});

Deno.test("asks that time out waiting for a stalled store are not delivered and block no tell", async () => {
  await using service = await Service.start({ commitMs: 30_000 });
  await service.offer(10, 0.1);
  const outcomes = Promise.all(upTo(3).map((n) => outcomeOf(service.sleep(n).then(() => service.count(n + 1)))));
  await service.clock.advance(10);
  for (const id of [2, 3]) service.entities.at(Workers, `${id}`).trySend({ type: "count", id: -id });
  await service.clock.advance(5_000);
  assertEquals([await outcomes, service.begun], [["unknown", "not-delivered", "not-delivered"], [0, 1, -2, -3]]);
});

Deno.test("a remote caller that aborts just before its timeout triggers throttling, except of asks with long timeouts", async () => {
  const service = new Service();
  await using nodes = new Nodes(service.store, service.clock);
  await nodes.start("a", (entities) => service.host(entities));
  const caller = service.entities = await nodes.start("b", () => {});
  await nodes.run(service.count(0));
  service.commitMs = 8_000;
  const leaving = new AbortController();
  outcomeOf(worker(caller).count({ id: 1 }, { signal: leaving.signal }));
  await nodes.clock.advance(4_900);
  leaving.abort();
  service.commitMs = 0;
  for (const [id, timeout] of [[2, 5_000], [3, 5_000], [4, 6_000]] as const) {
    await nodes.clock.advance(100);
    outcomeOf(worker(caller, id).count({ id }, { timeout }));
  }
  await nodes.clock.advance(100);
  assertEquals(service.begun, [0, 1, 2, 4]);
  await nodes.clock.advance(5_000);
});

Deno.test("throttled asks fail immediately as not delivered when the store is lost", async () => {
  using _log = recordLog();
  await using service = await Service.start({ commitMs: 6_000 });
  await service.offer(10, 0.1);
  const outcomes = await offer(service.clock, { rate: 10, seconds: 0.3 }, service.count);
  service.isLost = true;
  await service.clock.advance(1_000);
  assertEquals(outcomes, ["not-delivered", "not-delivered", "not-delivered"]);
});

Deno.test("handlers released by the ask throttle run one at a time, without blocking the event loop", async () => {
  await using service = await Service.start({ turnMs: 0 });
  await service.stall();
  for (const id of upTo(20)) outcomeOf(service.sheet(id).render({ id: id + 1 }));
  await service.clock.advance(1);
  assertEquals(service.begun.filter((id) => id > 0).length, 1);
});
