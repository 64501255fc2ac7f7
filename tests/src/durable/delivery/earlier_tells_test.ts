// The order of tells and overdue timers after a restart of a shared store, in a process without a node.

import { assertEquals } from "@std/assert";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, ask, type Message } from "../../../../mod.ts";
import { EarlierTells } from "../../../../src/durable/delivery/earlier_tells.ts";
import { QUEUED_DELIVERIES_MAX } from "../../../../src/durable/limits.ts";
import { Outbox } from "../../../../src/durable/delivery/outbox.ts";
import { type DurableContextOf, DurableMethodActor, Entities, entity, workflow } from "../../../../src/durable/mod.ts";
import { BACKGROUND_MOVES_MAX } from "../../../../src/sharding/limits.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { onlyShared, sharedStoreOf } from "../engines.ts";
import { RestartingStore } from "../../sharding/restarting_store.ts";

class Order extends DurableMethodActor<{ events: string[] }> {
  place({ ms }: { ms: number }, ctx: DurableContextOf<Order>): void {
    ctx.runLater(ms, { type: "expire" });
  }
  paid(_: { receipt?: string | undefined }): void {
    this.state.events.push("paid");
  }
  expire(): void {
    this.state.events.push("expired");
  }
  events(): string[] {
    return this.state.events;
  }
}
class Payment extends DurableMethodActor<{ isNoted?: boolean }> {
  note(): void {
    this.state.isNoted = true;
  }
  pay({ receipt }: { receipt?: string }, ctx: DurableContextOf<Payment>): void {
    ctx.tell(Orders, ctx.key, { type: "paid", receipt });
  }
}
const Orders = entity<Order>("order");
const Payments = entity<Payment>("payment");
const Unrelated = entity<Payment>("unrelated");

/** For five seconds after the restart, calls of `method` to the shard of `kind` are slow or fail. */
interface ShardFault {
  readonly kind: string;
  readonly method: "take" | "tells";
  readonly fails?: boolean;
  readonly restartsAgain?: boolean;
  /** Whether the payment is stored, but the process cannot find that out before the restart. */
  readonly isInDoubt?: boolean;
}

/** Pays an order in time, but lets it store nothing until the store restarts after its deadline. */
async function eventsAfterRestart({ kind, method, fails, restartsAgain, isInDoubt }: ShardFault) {
  using _ = recordLog();
  const clock = new ManualClock(1_000);
  const server = new RestartingStore(clock, 1);
  const shared = sharedStoreOf(server.store, clock);
  let [isRefusing, isFaulty] = [false, false];
  const hang = () => new Promise<void>((resolve) => clock.schedule(6_000, resolve));
  const faulty = sharedStoreOf(
    interceptedStore(server.store, {
      commit: (commit) => commit().then((it) => isInDoubt && isRefusing ? { kind: "unknown", error: "No reply" } : it),
      async call(call, name) {
        if (isInDoubt && isRefusing && name !== "load") throw new Error("No connection");
        if (isFaulty && name === method) await (fails ? Promise.reject(new Error("No connection")) : hang());
        return await call();
      },
    }),
    clock,
  ).shard(kind, 0);
  const shardAt = shared.shard.bind(shared);
  shared.shard = (name, index) => name === kind ? faulty : shardAt(name, index);
  const store = interceptedStore(onlyShared(shared), {
    commit: (commit, { actors }) =>
      isRefusing && actors.has("order/a")
        ? Promise.resolve({ kind: "refused", error: new Error("No space") })
        : commit(),
  });
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Orders, () => new Order({ events: [] }));
  for (const kind of [Payments, Unrelated, entity<Payment>("idle")]) entities.host(kind, () => new Payment({}));
  for (const kind of [Payments, Unrelated]) await ask(entities.at(kind, "earlier")).pay();
  await ask(entities.at(Orders, "earlier")).place({ ms: 1 });
  await clock.advance(2_000);
  await ask(entities.at(Orders, "a")).place({ ms: 1_000 });
  isRefusing = true;
  // The payment shares its commit with a turn that has no tells.
  const calls = [ask(entities.at(Payments, "a")).pay(), ask(entities.at(Payments, "b")).note()];
  await Promise.allSettled([...calls, clock.advance(2_000)]);

  server.restart();
  [isRefusing, isFaulty] = [false, true];
  await clock.advance(2_500);
  const deferred = ask(entities.at(Orders, "a")).events({}, { timeout: 60_000 });
  if (restartsAgain) server.restart();
  await clock.advance(2_500);
  const { timers } = await shared.shard("order", 0).load("order/a");
  isFaulty = false;
  await clock.advance(60_000);
  return { hasWaited: timers.length > 0, events: await deferred };
}

const FAULTS: Record<string, ShardFault> = {
  "is claimed late": { kind: "payment", method: "take" },
  "cannot be claimed at first": { kind: "payment", method: "take", fails: true },
  "has got no reply to its commit": { kind: "payment", method: "take", isInDoubt: true },
  "is read late": { kind: "payment", method: "tells" },
  "is lost again while it is read": { kind: "payment", method: "tells", restartsAgain: true },
};

for (const [condition, fault] of Object.entries(FAULTS)) {
  Deno.test(`after a restart of the store, a timer waits for an earlier tell whose shard ${condition}`, async () => {
    assertEquals(await eventsAfterRestart(fault), { hasWaited: true, events: ["paid", "expired"] });
  });
}

for (const [kind, condition] of [["idle", "was dormant"], ["unrelated", "had no tells"]] as const) {
  Deno.test(`after a restart of the store, a timer does not wait for a shard that ${condition}`, async () => {
    assertEquals(await eventsAfterRestart({ kind, method: "take" }), { hasWaited: false, events: ["paid", "expired"] });
  });
}

Deno.test("a timer does not wait for an unreachable shard whose commit in doubt has no tells", async () => {
  using _ = recordLog();
  const clock = new ManualClock(1_000);
  const server = new RestartingStore(clock, 1);
  const shared = sharedStoreOf(server.store, clock);
  let isUnreachable = false;
  const faulty = sharedStoreOf(
    interceptedStore(server.store, {
      commit: (commit) => isUnreachable ? Promise.resolve({ kind: "unknown", error: "No reply" }) : commit(),
      call: (call) => isUnreachable ? Promise.reject(new Error("No connection")) : call(),
    }),
    clock,
  ).shard("draft", 0);
  const shardAt = shared.shard.bind(shared);
  shared.shard = (name, index) => name === "draft" ? faulty : shardAt(name, index);
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store: onlyShared(shared) });
  const Drafts = entity<Order>("draft");
  for (const kind of [Orders, Drafts]) entities.host(kind, () => new Order({ events: [] }));
  await ask(entities.at(Drafts, "a")).paid();
  await ask(entities.at(Orders, "a")).place({ ms: 10_000 });

  isUnreachable = true;
  await Promise.allSettled([ask(entities.at(Drafts, "a")).paid(), clock.advance(12_000)]);
  const { timers } = await shared.shard("order", 0).load("order/a");
  isUnreachable = false;
  await clock.advance(60_000);
  assertEquals(timers, []);
});

/** Orders whose deadline passes while the shard that has tells for some of them cannot be claimed. */
async function ordersThatWait(
  tell: (entities: Entities, refuse: (key: string) => void, clock: ManualClock) => Promise<unknown>,
) {
  using _ = recordLog();
  const clock = new ManualClock(1_000);
  const server = new RestartingStore(clock, 1);
  const shared = sharedStoreOf(server.store, clock);
  const unlocked = Promise.withResolvers<void>();
  let isLocked = false;
  const locked = sharedStoreOf(
    interceptedStore(server.store, {
      call: (call, name) => isLocked && name === "take" ? unlocked.promise.then(call) : call(),
    }),
    clock,
  ).shard("payment", 0);
  const shardAt = shared.shard.bind(shared);
  shared.shard = (name, index) => name === "payment" ? locked : shardAt(name, index);
  const refused = new Set<string>();
  const store = interceptedStore(onlyShared(shared), {
    commit: (commit, { actors }) =>
      [...refused].some((key) => actors.has(`order/${key}`))
        ? Promise.resolve({ kind: "refused", error: new Error("No space") })
        : commit(),
  });
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Orders, () => new Order({ events: [] }));
  entities.host(Payments, () => new Payment({}));
  const keys = ["a", "b", "c"];
  for (const key of keys) await ask(entities.at(Orders, key)).place({ ms: 20_000 });
  await tell(entities, (key) => refused.add(key), clock);
  await clock.advance(2_000);

  server.restart();
  isLocked = true;
  await clock.advance(10_000);
  refused.clear();
  await clock.advance(15_000);
  const loaded = await Promise.all(keys.map((key) => shared.shard("order", 0).load(`order/${key}`)));
  unlocked.resolve();
  await clock.advance(60_000);
  return keys.filter((_, at) => loaded[at]!.timers.length > 0);
}

Deno.test("only the timers of its receivers wait for a lost shard", async () => {
  const waiting = await ordersThatWait((entities, refuse) => (refuse("a"), ask(entities.at(Payments, "a")).pay()));
  assertEquals(waiting, ["a"]);
});

Deno.test("a timer waits for a lost shard whose outbox had no memory left for its tells", async () => {
  const waiting = await ordersThatWait(async (entities, refuse, clock) => {
    ["a", "b"].forEach(refuse);
    // These fill the memory for retries.
    for (let n = 0; n < 17; n++) await ask(entities.at(Payments, "a")).pay({ receipt: "x".repeat(1_000_000) });
    await clock.advance(1_000);
    await ask(entities.at(Payments, "b")).pay();
  });
  assertEquals(waiting, ["a", "b"]);
});

Deno.test("handled() waits only for the shards that have tells for the actor or its kind, and opens all", async () => {
  const tells = new EarlierTells();
  const opened: string[] = [];
  const expect = (id: string, receiver: string, opening: Promise<void>) =>
    tells.expect(id, () => (opened.push(id), opening), new Set([receiver]));
  expect("locked", "invoice", new Promise(() => {}));
  expect("free", "order/a", Promise.resolve());
  await tells.handled("order/a", 0);
  assertEquals([opened, tells.exist("order/b", 0), tells.exist("invoice/b", 0)], [["locked", "free"], false, true]);
});

Deno.test("handled() opens a shard again that is lost while it is being opened", async () => {
  const tells = new EarlierTells();
  let reopened = 0;
  tells.expect("payment/0", () => Promise.resolve());
  const handled = tells.handled("order/a", 0);
  tells.expect("payment/0", () => Promise.resolve(reopened++));
  await handled;
  assertEquals([reopened, tells.exist("order/a", 0)], [1, false]);
});

Deno.test("the receivers of an outbox include those of tells that it has not read", async () => {
  const clock = new ManualClock();
  const outbox = new Outbox({
    receiverLost: () => undefined,
    now: () => clock.now(),
    ...{ clock, timers: clock, shard: undefined, busy: undefined, probe: undefined, emit: () => {} },
    store: { tells: () => new Promise(() => {}) },
    isHosted: () => true,
    deliver: () => Promise.resolve(),
  });
  outbox.add(
    Array.from({ length: QUEUED_DELIVERIES_MAX + 1 }, (_, n) => ({ position: 1, n, target: "order/a", text: "{}" })),
  );
  await clock.settle();
  assertEquals([outbox.size, outbox.receivers], [0, ["order/a"]]);
  // Until a scan has read all tells, any actor may be a receiver.
  outbox.restart();
  assertEquals(outbox.receivers, undefined);
  outbox.close();
});

Deno.test("the overdue timeout of a workflow that resumes in a step does not overtake an earlier tell", async () => {
  using _ = recordLog();
  const sim = new Simulation({ seed: 1 });
  const store = new AuditedStore();
  const Checkouts = workflow<void, void, Message & { type: "paid" }>("checkout");
  class Bank extends DurableMethodActor<object> {
    pay(_: unknown, ctx: DurableContextOf<Bank>): void {
      ctx.tell(Checkouts, ctx.key, { type: "paid" });
    }
  }
  const Banks = entity<Bank>("bank");
  const start = ({ hostsCheckouts }: { hostsCheckouts: boolean }) =>
    sim.start("a", async (process) => {
      const sleepMs = (ms: number) => new Promise<void>((resolve) => process.clock.schedule(ms, resolve));
      // Tells are read slowly, so the workflow resumes before its tell arrives.
      const slow = interceptedStore(process.reach(store), {
        call: (call, method) => method === "tells" ? sleepMs(1_000).then(call) : call(),
      });
      const system = new ActorSystem({ clock: process.clock, onUnobservedFailure: () => {} });
      const entities = await Entities.open(system, { store: slow });
      entities.host(Banks, () => new Bank({}));
      if (!hostsCheckouts) return entities;
      entities.host(Checkouts, async (_, { step, receive }) => {
        await Promise.all([receive("paid"), step("reserve", () => sleepMs(5_000))]);
      }, { timeout: 60_000 });
      return entities;
    });
  await sim.run((await start({ hostsCheckouts: true })).at(Checkouts, "a").start());
  await sim.advance(2_000);
  sim.crash("a");
  await sim.run(ask((await start({ hostsCheckouts: false })).at(Banks, "a")).pay());
  sim.crash("a");
  await sim.advance(120_000);
  const entities = await start({ hostsCheckouts: true });
  await sim.advance(10_000);
  const history = await sim.run(entities.at(Checkouts, "a").history());
  assertEquals(history?.entries.find(({ kind }) => kind === "receive")?.status, "done");
});

Deno.test("background claims stay within their limit when a workflow without an overdue timer resumes", async () => {
  const sim = new Simulation({ seed: 1 });
  const shards = 8;
  const store = new AuditedStore({ shards });
  const Reports = workflow<void, void>("report");
  const counts = { attempts: 0, claims: 0 };
  const hang = (count: keyof typeof counts): Promise<never> => {
    counts[count]++;
    return new Promise(() => {});
  };
  const start = ({ slowKinds }: { slowKinds: number }) =>
    sim.start("a", async (process) => {
      const shared = sharedStoreOf(store, process.clock);
      const shardAt = shared.shard.bind(shared);
      shared.shard = (name, index) => {
        const shard = shardAt(name, index);
        if (name.startsWith("slow")) shard.take = () => hang("claims");
        return shard;
      };
      const entities = await Entities.open(new ActorSystem(process), { store: process.reach(onlyShared(shared)) });
      entities.host(Reports, (_, { step }) => step("sum", () => hang("attempts")), { timeout: 3_600_000 });
      for (let n = 0; n < slowKinds; n++) entities.host(entity<Payment>(`slow${n}`), () => new Payment({}));
      return entities;
    });
  await sim.run((await start({ slowKinds: 0 })).at(Reports, "a").start());
  await sim.advance(500);
  sim.crash("a");
  await sim.advance(20_000);
  await start({ slowKinds: BACKGROUND_MOVES_MAX / shards + 1 });
  await sim.advance(3_000);
  assertEquals(counts, { attempts: 2, claims: BACKGROUND_MOVES_MAX });
});
