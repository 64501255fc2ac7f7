// Listing the keys of in-memory actors.

import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { Simulation } from "../../../../cluster/testing/mod.ts";
import { ActorSystem, ask, type ContextOf, MethodActor } from "../../../../mod.ts";
import { SortedKeys } from "../../../../src/durable/host/sorted_keys.ts";
import { Entities, entity } from "../../../../src/durable/mod.ts";
import { compareText } from "../../../../src/durable/store/key_range.ts";
import { ManualClock } from "../../../../src/testing/manual_clock.ts";
import { test } from "../../../support/pure.ts";
import { replicaStarter } from "../../../support/simulated_replicas.ts";

/** So many keys are kept in order instead of being scanned, even after some actors have ended. */
const SORTED = ["a", "b/", "7", "\uff5e", "😀"]
  .flatMap((start) => Array.from({ length: 2_300 }, (_, n) => `${start}${n}`))
  .sort(compareText);
const MIXED = SORTED.map((_, n) => SORTED[n * 1_103 % SORTED.length]!);
const ALL = { prefix: "", after: undefined, limit: Infinity };

class Room extends MethodActor {
  open(): void {}
  end(_: object, ctx: ContextOf<Room>): void {
    ctx.stop();
  }
}
const Rooms = entity<Room>("room");

/** A clock that lets a test act at each yield to the event loop. */
class WatchedClock extends ManualClock {
  onYield: (() => unknown) | undefined;

  override async yield(): Promise<void> {
    await this.onYield?.();
    await super.yield();
  }
}

async function openRooms(entities: Entities, keys: readonly string[]): Promise<void> {
  for (const key of keys) await ask(entities.at(Rooms, key)).open();
}

async function startRooms(clock: ManualClock, keys = MIXED): Promise<Entities> {
  const entities = await Entities.open(new ActorSystem({ clock }));
  entities.hostInMemory(Rooms, () => new Room());
  await openRooms(entities, keys);
  return entities;
}

test("keys() lists each range of in-memory actors in code point order, across shards", async () => {
  const sim = new Simulation({ seed: 1 });
  const entities = await replicaStarter(sim, 4)("a");
  entities.hostInMemory(Rooms, () => new Room());
  await sim.run(openRooms(entities, MIXED));
  for (const prefix of ["", "b/", "a1", "z", "😀", "😀"[0]!, 7 as never]) {
    for (const from of [0, 3_000, SORTED.length - 1]) {
      for (const limit of [2, 2_301]) {
        const listed = await Array.fromAsync(entities.keys(Rooms, { prefix, after: SORTED[from - 1], limit }));
        assertEquals(listed, SORTED.slice(from).filter((key) => key.startsWith(prefix)).slice(0, limit));
      }
    }
  }
});

test("a later page of keys() has the actors that have started meanwhile, and not those that have ended", async () => {
  const clock = new ManualClock();
  await using entities = await startRooms(clock);
  const listing = entities.keys(Rooms);
  await listing.next();
  for (const key of SORTED.slice(1_000, 2_400)) await ask(entities.at(Rooms, key)).end();
  await openRooms(entities, ["😁"]);
  await clock.settle();
  assertEquals(await Array.fromAsync(listing), [...SORTED.slice(1, 1_000), ...SORTED.slice(2_400), "😁"]);
});

test("keys() yields to the event loop between pages, and while it sorts for the first listing", async () => {
  const clock = new WatchedClock();
  await using entities = await startRooms(clock);
  const yieldsOf = async (limit: number) => {
    let yields = 0;
    clock.onYield = () => yields++;
    await Array.fromAsync(entities.keys(Rooms, { limit }));
    return yields;
  };
  assertGreater(await yieldsOf(1), 1);
  assertEquals({ onePage: await yieldsOf(1_000), threePages: await yieldsOf(3_000) }, { onePage: 0, threePages: 2 });
});

test("keys() returns a page of a few thousand actors without a yield", async () => {
  const clock = new WatchedClock();
  await using entities = await startRooms(clock, SORTED.slice(0, 3_000).reverse());
  let yields = 0;
  clock.onYield = () => yields++;
  const listed = await Array.fromAsync(entities.keys(Rooms, { limit: 1_000 }));
  assertEquals({ listed, yields }, { listed: SORTED.slice(0, 1_000), yields: 0 });
});

test("keys() follows the actors that start and end while it sorts", async () => {
  const clock = new WatchedClock();
  await using entities = await startRooms(clock, MIXED.slice(0, 11_000));
  const ended = new Set(MIXED.slice(900, 1_100));
  clock.onYield = async () => {
    clock.onYield = undefined;
    for (const key of ended) await ask(entities.at(Rooms, key)).end();
    await openRooms(entities, MIXED.slice(11_000));
  };
  assertEquals(await Array.fromAsync(entities.keys(Rooms)), SORTED.filter((key) => !ended.has(key)));
});

test("keys() returns its first page although actors start faster than it sorts", async () => {
  const clock = new WatchedClock();
  await using entities = await startRooms(clock);
  let bursts = 0;
  const burst = async () => {
    clock.onYield = undefined;
    await openRooms(entities, MIXED.slice(0, 1_100).map((key) => `${key}-${bursts}`));
    if (++bursts < 15) clock.onYield = burst;
  };
  clock.onYield = burst;
  await entities.keys(Rooms).next();
  clock.onYield = undefined;
  assertLess(bursts, 15);
});

test("SortedKeys takes new keys after all were deleted", () => {
  const keys = new SortedKeys([].values());
  for (const key of MIXED) keys.add(key);
  for (const key of [...MIXED, "unknown"]) keys.delete(key);
  for (const key of ["b", "a", "b"]) keys.add(key);
  assertEquals([...keys.within(ALL)], ["a", "b"]);
});
