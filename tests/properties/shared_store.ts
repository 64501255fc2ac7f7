/**
 * A process without a node hosts several kinds on a shared store. The store refuses commits, goes down and restarts,
 * and idle gaps make shards dormant.
 * @module
 */

import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { ActorSystem, ask } from "../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  type Store,
  workflow,
  type WorkflowContext,
} from "../../src/durable/mod.ts";
import { DORMANT_AFTER_MS } from "../../src/durable/leases/limits.ts";
import { distantStore, interceptedStore } from "../../src/testing/intercepted_store.ts";
import { ManualClock, SeededRandom } from "../../src/testing/spi.ts";
import { RestartingStore } from "../src/sharding/restarting_store.ts";
import { recordLog } from "../support/recorded_log.ts";
import { asyncProperty, type Property } from "./property.ts";

const SHARDS = 2;
const STEP_MS = 1_000;
const IDLE_GAP_MS = 2.5 * DORMANT_AFTER_MS;
/** Longer than any deadline, and the longest back-off after it. */
const SETTLE_MS = 200_000;

/** Something that has happened to an order, and when. */
interface OrderEvent {
  readonly is: "paid" | "expired" | "reported";
  readonly at: number;
}

/** Every kind has this class, and an actor serves either as an order or as its payment. */
class Party extends DurableMethodActor<{ events: OrderEvent[] }> {
  place({ ms }: { ms: number }, ctx: DurableContextOf<Party>): void {
    ctx.runLater(ms, { type: "note", is: "expired" });
  }
  pay({ kind, key }: { kind: number; key: string }, ctx: DurableContextOf<Party>): void {
    ctx.tell(KINDS[kind]!, key, { type: "note", is: "paid" });
  }
  note({ is }: Pick<OrderEvent, "is">, ctx: DurableContextOf<Party>): void {
    this.state.events.push({ is, at: ctx.now });
  }
  events(): OrderEvent[] {
    return this.state.events;
  }
}

const KINDS = ["a", "b", "c", "d"].map((name) => entity<Party>(name));
const Reports = workflow<number, void>("report");

const kind = fc.nat(KINDS.length - 1);

/** Each round starts some work, meets a fault while that work is in flight, and then waits. */
const ROUNDS = fc.record({
  order: fc.record({ kind, payer: kind, ms: fc.constantFrom(2_000, 2_000, 100_000) }),
  reports: fc.array(fc.constantFrom(0, 3_000, 100_000), { maxLength: 6 }),
  fault: fc.constantFrom("none", "full disk", "full disk", "outage", "restart", "restart", "two restarts"),
  faultMs: fc.constantFrom(100, 3_000, 7_000, 25_000),
  gapMs: fc.constantFrom(0, 5_000, IDLE_GAP_MS),
});
type Round = typeof ROUNDS extends fc.Arbitrary<infer T> ? T : never;

/** A database whose calls take a random time, and which has the faults of a round. */
class FaultyDatabase {
  readonly store: Store;
  readonly #clock: ManualClock;
  readonly #server: RestartingStore;
  #fault: Round["fault"] = "none";

  constructor(clock: ManualClock, random: SeededRandom) {
    this.#clock = clock;
    this.#server = new RestartingStore(clock, SHARDS);
    const disk = interceptedStore(this.#server.store, {
      commit: (commit) =>
        this.#fault === "full disk" ? Promise.resolve({ kind: "failed", error: new Error("No space") }) : commit(),
    });
    this.store = distantStore(disk, async (call) => {
      // Most calls are quick, and a few are overtaken by many others.
      await delay(clock, random.next() < 0.2 ? 100 : 5);
      if (this.#fault !== "none" && this.#fault !== "full disk") throw new Error("No connection");
      return await call();
    });
  }

  async suffer({ fault, faultMs }: Round): Promise<void> {
    for (let left = fault === "two restarts" ? 2 : 1; left > 0; left--) {
      this.#fault = fault;
      await delay(this.#clock, faultMs);
      if (fault.includes("restart")) this.#server.restart();
      this.#fault = "none";
      if (left > 1) await delay(this.#clock, 600);
    }
  }
}

function delay(clock: ManualClock, ms: number): Promise<void> {
  return new Promise((resolve) => clock.schedule(ms, resolve));
}

function succeeds(call: Promise<unknown>): Promise<boolean> {
  return call.then(() => true, () => false);
}

function host(entities: Entities, clock: ManualClock): void {
  for (const kind of KINDS) entities.host(kind, () => new Party({ events: [] }), { idleTimeout: 1_000 });
  // The steps of all reports end together, so that their results queue while their failures are being committed.
  const work = (extraMs = 0) => delay(clock, 2 * STEP_MS - clock.now() % STEP_MS + extraMs);
  entities.host(Reports, async (sleepMs, { key, step, sleep, tell }: WorkflowContext<number>) => {
    await Promise.all([
      step("render", () => work(2).then(() => "page ".repeat(20))),
      step("notify", async ({ attempt }) => {
        await work();
        if (attempt === 1) throw new Error("The mail server is busy");
      }),
    ]);
    await sleep(sleepMs);
    await tell(KINDS[0]!, key, { type: "note", is: "reported" });
  }, { idleTimeout: 1_000 });
}

/** What the acknowledged calls promise for one actor. A call that has failed may or may not have had its effect. */
interface Expectation {
  readonly kind: number;
  readonly key: string;
  readonly events: readonly OrderEvent["is"][];
  readonly isPaidInTime?: boolean;
}

async function startWork(entities: Entities, key: string, { order, reports }: Round): Promise<Expectation[]> {
  const { clock } = entities.system;
  const { kind, payer, ms } = order;
  const started = await Promise.all(reports.map(async (sleepMs, n): Promise<Expectation> => {
    const isStarted = await succeeds(entities.at(Reports, `${key}.${n}`).start(sleepMs));
    return { kind: 0, key: `${key}.${n}`, events: isStarted ? ["reported"] : [] };
  }));
  // The process knows the time of the store only to within a round trip.
  const deadline = clock.now() + ms - 200;
  const events: OrderEvent["is"][] = [];
  if (await succeeds(ask(entities.at(KINDS[kind]!, key)).place({ ms }))) events.push("expired");
  if (await succeeds(ask(entities.at(KINDS[payer]!, `payment ${key}`)).pay({ kind, key }))) events.push("paid");
  return [...started, { kind, key, events, isPaidInTime: events.includes("paid") && clock.now() < deadline }];
}

async function play(clock: ManualClock, seed: number, rounds: readonly Round[]): Promise<void> {
  const database = new FaultyDatabase(clock, new SeededRandom(seed));
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store: database.store });
  host(entities, clock);
  const expectations: Expectation[] = [];
  for (const [n, round] of rounds.entries()) {
    expectations.push(...await startWork(entities, `${n}`, round));
    await database.suffer(round);
    await delay(clock, round.gapMs);
  }
  await delay(clock, SETTLE_MS);
  const askedAt = clock.now();
  for (const { kind, key, events: expected, isPaidInTime } of expectations) {
    const events = await ask(entities.at(KINDS[kind]!, key)).events();
    const names = events.map(({ is }) => is);
    assertEquals(names, [...new Set(names)], `${key} has handled a message twice`);
    for (const name of expected) assert(names.includes(name), `${key} was never ${name}`);
    assert(events.every(({ at }) => at < askedAt - 1_000), `${key} has waited for a caller`);
    if (isPaidInTime) assertEquals(names[0], "paid", `The timer of ${key} has overtaken an earlier tell`);
  }
  await system.shutdown();
}

export const SHARED_STORE: Property = asyncProperty(
  "tells, timers and workflows take effect once and in order, through dormant shards and restarts of the store",
  100,
  fc.record({ seed: fc.noShrink(fc.nat()), rounds: fc.array(ROUNDS, { minLength: 2, maxLength: 6 }) }),
  async ({ seed, rounds }) => {
    using _quiet = recordLog();
    const clock = new ManualClock(1_000);
    const played = play(clock, seed, rounds);
    let isOver = false;
    succeeds(played).then(() => isOver = true);
    while (!isOver && clock.now() < 3_600_000) await clock.advance(10_000);
    assert(isOver, "The case has not ended within an hour");
    await played;
  },
);
