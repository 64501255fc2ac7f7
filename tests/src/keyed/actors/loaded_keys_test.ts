// Listing the keys of in-memory actors.

import { assertEquals, assertGreater } from "@std/assert";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, ask, type ContextOf, MethodActor } from "../../../../mod.ts";
import { Entities, entity } from "../../../../src/durable/mod.ts";
import { compareText } from "../../../../src/keyed/key_range.ts";
import { ManualClock } from "../../../../src/testing/manual_clock.ts";
import { test } from "../../../support/pure.ts";
import { replicaStarter } from "../../../support/simulated_replicas.ts";
import { heavyTest } from "../../../support/long.ts";

const SORTED = ["a", "b/", "7", "\uff5e", "😀"]
  .flatMap((start) => Array.from({ length: 500 }, (_, n) => `${start}${n}`))
  .sort(compareText);
const MIXED = SORTED.map((_, n) => SORTED[n * 1_103 % SORTED.length]!);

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
    for (const from of [0, 700, 2_499]) {
      for (const limit of [2.5, 1_001, Infinity]) {
        const listed = await Array.fromAsync(entities.keys(Rooms, { prefix, after: SORTED[from - 1], limit }));
        assertEquals(listed, SORTED.slice(from).filter((key) => key.startsWith(prefix)).slice(0, limit));
      }
    }
  }
});

test("a long listing has the actors that have started meanwhile, and not those that have ended", async () => {
  const clock = new ManualClock();
  await using entities = await startRooms(clock);
  const listing = entities.keys(Rooms);
  await listing.next();
  for (const key of SORTED.slice(1_000, 2_400)) await ask(entities.at(Rooms, key)).end();
  await openRooms(entities, ["😁"]);
  await clock.settle();
  assertEquals(await Array.fromAsync(listing), [...SORTED.slice(1, 1_000), ...SORTED.slice(2_400), "😁"]);
});

heavyTest(
  "keys() yields to the event loop while it scans and while it lists, unless there are few actors",
  async () => {
    const clock = new WatchedClock();
    await using entities = await startRooms(clock, MIXED.slice(0, 500));
    /** For each yield, the number of keys that were listed by then. */
    const yieldsOf = async (prefix: string) => {
      const yields: number[] = [];
      let listed = 0;
      clock.onYield = () => yields.push(listed);
      for await (const _ of entities.keys(Rooms, { prefix })) listed++;
      clock.onYield = undefined;
      return yields;
    };
    assertEquals(await yieldsOf(""), []);
    await openRooms(entities, Array.from({ length: 20_000 }, (_, n) => `x${n}`));
    assertGreater((await yieldsOf("none")).length, 0);
    const yields = await yieldsOf("");
    assertGreater(5_000, Math.max(...yields.map((listed, n) => listed - (yields[n - 1] ?? 0))));
  },
);

test("a page of keys() omits the actors that have ended since they were sorted", async () => {
  const clock = new ManualClock();
  const keys = Array.from({ length: 6_000 }, (_, n) => `${1_000 + n}`);
  await using entities = await startRooms(clock, keys);
  const listing = entities.keys(Rooms);
  await listing.next();
  await ask(entities.at(Rooms, "2500")).end();
  await clock.settle();
  assertEquals(await Array.fromAsync(listing), keys.slice(1).filter((key) => key !== "2500"));
});

test("a listing of one page is complete although the entities close meanwhile", async () => {
  const entities = await startRooms(new ManualClock(), ["a", "b", "c"]);
  const listing = entities.keys(Rooms);
  await listing.next();
  await entities.close();
  assertEquals(await Array.fromAsync(listing), ["b", "c"]);
});

test("keys() repeats no key after a page whose actors have all ended, and finds an actor that started last", async () => {
  const clock = new ManualClock();
  const keys = Array.from({ length: 5_500 }, (_, n) => `${1_000 + n}`);
  await using entities = await startRooms(clock, keys);
  const ended = keys.splice(1_000, 1_000);
  const listed: string[] = [];
  for await (const key of entities.keys(Rooms)) {
    if (listed.push(key) === 1) {
      for (const each of ended) await ask(entities.at(Rooms, each)).end();
      await clock.settle();
    }
    if (key === "5500") await openRooms(entities, ["9999"]);
  }
  assertEquals(listed, [...keys, "9999"]);
});
