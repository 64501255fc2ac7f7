// Stored tells to in-memory actors, whose deletion fails. In virtual time.

import { assertEquals } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, ask, type ContextOf, MethodActor } from "../../../../mod.ts";
import type { CommitGate, TurnOutcome } from "../../../../src/durable/actor/gate.ts";
import { TellDeleter, UndeletedTells } from "../../../../src/durable/delivery/tell_deleter.ts";
import { type DurableContextOf, DurableMethodActor, Entities, entity } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { Nodes } from "../../sharding/nodes.ts";

const Rooms = entity<Room>("room");
const Orders = entity<Order>("order");

/** Takes 10 ms for an announcement. */
class Room extends MethodActor {
  readonly #heard: number[];
  constructor(heard: number[]) {
    super();
    this.#heard = heard;
  }
  async announce({ n }: { n: number }, ctx: ContextOf<Room>): Promise<void> {
    await ctx.sleep(10);
    this.#heard.push(n);
  }
}

class Order extends DurableMethodActor<object> {
  pay({ count }: { count: number }, ctx: DurableContextOf<Order>): void {
    for (const n of upTo(count)) ctx.tell(Rooms, "sales", { type: "announce", n });
  }
}

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, n) => n);
}

function host(entities: Entities, heard: number[]): void {
  entities.host(Orders, () => new Order({}));
  entities.hostInMemory(Rooms, () => new Room(heard));
}

test("a tell whose deletion fails is deleted later, and is neither repeated nor reported", async () => {
  const failures: unknown[] = [];
  await using system = new VirtualSystem({ onUnobservedFailure: ({ error }) => void failures.push(error) });
  const store = new AuditedStore();
  const heard: number[] = [];
  {
    await using entities = await Entities.open(system, { store });
    host(entities, heard);
    await ask(entities.at(Orders, "17")).pay({ count: 3 });
    store.failCommits(6);
    await system.clock.advance(60_000);
  }
  await using entities = await Entities.open(system, { store });
  host(entities, heard);
  await system.clock.advance(60_000);
  assertEquals({ heard, failures }, { heard: [0, 1, 2], failures: [] });
});

test("failed deletions share one backoff, and are retried in one commit", async () => {
  await using system = new VirtualSystem();
  const store = new AuditedStore();
  const entities = await Entities.open(system, { store });
  host(entities, []);
  await ask(entities.at(Orders, "17")).pay({ count: 50 });
  store.failCommits(Infinity);
  await system.clock.advance(600);
  const events = Array.fromAsync(entities.events);
  await system.clock.advance(20_000);
  await entities.close();
  const retries = (await events).filter(({ kind }) => kind === "not-stored").length;
  assertEquals(retries, 4);
});

test("a process that loses a shard in an outage, and claims it again, repeats no tell that was handled", async () => {
  const sim = new Simulation();
  const store = new AuditedStore({ shards: 2 });
  const heard: number[] = [];
  const start = (name: string) =>
    sim.start(name, async (process) => {
      const node = new ClusterNode(name, process.addr, process);
      await node.join([]);
      const system = new ActorSystem({ ...process, onUnobservedFailure() {} });
      const entities = await Entities.open(system, { node, store: process.reach(store) });
      host(entities, heard);
      return entities;
    });
  const first = await start("first");
  const events = Array.fromAsync(first.events);
  await sim.run(ask(first.at(Orders, "17")).pay({ count: 100 }));
  await sim.advance(200);
  const outage = sim.partition(["first"], ["store"]);
  await sim.advance(20_000);
  outage.heal();
  await sim.advance(20_000);
  await sim.run(first.close());
  await start("second");
  await sim.advance(20_000);
  const isLost = (await events).some(({ kind }) => kind === "shard-lost");
  assertEquals({ isLost, heard }, { isLost: true, heard: upTo(100) });
});

test("a stored tell stays in the store while its in-memory receiver is killed in the handler", async () => {
  await using nodes = new Nodes();
  const lost: number[] = [];
  const heard: number[] = [];
  const sender = await nodes.start("sender", (entities) => entities.host(Orders, () => new Order({})));
  class HangingRoom extends Room {
    override announce({ n }: { n: number }): Promise<void> {
      lost.push(n);
      return new Promise(() => {});
    }
  }
  await nodes.start("killed", (entities) => entities.hostInMemory(Rooms, () => new HangingRoom([])));
  await nodes.run(ask(sender.at(Orders, "17")).pay({ count: 1 }));
  await nodes.clock.advance(2_000);
  nodes.stop("killed");
  nodes.network.kill("killed");
  await nodes.start("next", (entities) => entities.hostInMemory(Rooms, () => new Room(heard)));
  await nodes.clock.advance(60_000);
  assertEquals({ lost, heard }, { lost: [0], heard: [0] });
});

test("the timers of a kind that is now hosted in memory stay in the store, and are not retried", async () => {
  await using system = new VirtualSystem({ onUnobservedFailure() {} });
  const store = new AuditedStore();
  class StoredRoom extends DurableMethodActor<object> {
    remind(_: object, ctx: DurableContextOf<StoredRoom>): void {
      ctx.runLater(1_000, { type: "remind" });
    }
  }
  {
    await using entities = await Entities.open(system, { store });
    const StoredRooms = entity<StoredRoom>("room");
    entities.host(StoredRooms, () => new StoredRoom({}));
    await ask(entities.at(StoredRooms, "sales")).remind();
  }
  await using entities = await Entities.open(system, { store });
  entities.hostInMemory(Rooms, () => new Room([]));
  entities.host(Orders, () => new Order({}));
  await system.clock.advance(600_000);
  assertEquals([...entities.troubles()], []);
});

const ORIGIN = { kind: "tell", id: { shard: "order/0", position: 7, n: 0 }, at: 1_000, version: 0 } as const;

test("a new tell that has the id of a remembered one, as after a failover, is not taken for it", () => {
  const undeleted = new UndeletedTells();
  undeleted.add(ORIGIN);
  const taken = { newer: undeleted.take({ ...ORIGIN, at: 9_000 }), same: undeleted.take(ORIGIN) };
  assertEquals({ ...taken, again: undeleted.take(ORIGIN) }, { newer: false, same: true, again: false });
});

test("a process forgets the oldest of more than 100,000 undeleted tells", () => {
  const undeleted = new UndeletedTells();
  for (let at = 0; at <= 100_000; at++) undeleted.add({ ...ORIGIN, at });
  const taken = { oldest: undeleted.take({ ...ORIGIN, at: 0 }), next: undeleted.take({ ...ORIGIN, at: 1 }) };
  assertEquals(taken, { oldest: false, next: true });
});

/** Deletes a tell through a gate that gives these outcomes, and returns the time of each attempt. */
async function attemptTimes(outcomes: TurnOutcome[], outageEndsAt?: number): Promise<number[]> {
  const clock = new ManualClock();
  const times: number[] = [];
  const push: CommitGate["push"] = (_entityId, _turn, onOutcome) => {
    times.push(clock.now());
    onOutcome(outcomes.shift() ?? { kind: "stored", position: 0 });
  };
  const afterOutage = (listener: () => void) => {
    if (outageEndsAt === undefined) return undefined;
    const timer = clock.schedule(outageEndsAt - clock.now(), listener);
    return () => timer.cancel();
  };
  const { signal: ended } = new AbortController();
  const deleter = new TellDeleter({ gate: { push }, clock, ended, afterOutage, undeleted: undefined, retrying() {} });
  await Promise.all([deleter.delete(ORIGIN), clock.advance(60_000)]);
  return times;
}

test("a deletion that was undone is repeated immediately, and one that finds no tell is not repeated", async () => {
  assertEquals(await attemptTimes([{ kind: "undone" }, { kind: "duplicate" }]), [0, 0]);
});

test("the end of an outage ends the backoff of a deletion", async () => {
  const refused = { kind: "refused", cause: new Error("The store is away") } as const;
  assertEquals(await attemptTimes([refused, refused, refused], 3_500), [0, 1_000, 3_000, 3_500]);
});

test("the end of its shard ends the backoff of a deletion, and the tell is remembered", async () => {
  const clock = new ManualClock();
  const push: CommitGate["push"] = (_entityId, _turn, onOutcome) => onOutcome({ kind: "refused", cause: undefined });
  const shard = new AbortController();
  const undeleted = new UndeletedTells();
  new TellDeleter({ gate: { push }, clock, ended: shard.signal, afterOutage: undefined, undeleted, retrying() {} })
    .delete(ORIGIN);
  await clock.advance(500);
  shard.abort();
  await clock.advance(0);
  assertEquals(undeleted.take(ORIGIN), true);
});
