// Moves of in-memory actors in a cluster without a store. In virtual time.

import { assertEquals } from "@std/assert";
import { tell } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { askAll, Fleet, KEYS, Rooms } from "./room_fleet.ts";

test("the first owner of a key calls its third owner after two moves", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const one = await fleet.host("one");
  await sim.run(askAll(one));
  await fleet.host("two");
  await sim.advance(6_000);
  await sim.run(askAll(one));
  const three = await fleet.host("three");
  await sim.advance(6_000);
  assertEquals(await sim.run(askAll(one)), await sim.run(askAll(three)));
  assertEquals(fleet.keys(), KEYS);
});

for (const caller of ["one", "web"]) {
  test(`calls of the node "${caller}" that wait for a drain start no second actor if their key moves again`, async () => {
    using fleet = new Fleet();
    const { sim } = fleet;
    const web = await fleet.join("web");
    const one = await fleet.host("one", { stopMs: 4_000, always: KEYS });
    const from = caller === "one" ? one : web;
    await sim.run(askAll(from));
    // The web node hears of the second host late, so its next calls still go to the first.
    sim.setDelay([50, 50], ["web"], ["one", "two"]);
    await fleet.host("two", { always: KEYS });
    const calls: Promise<unknown>[] = [];
    for (let round = 0; round < 10; round++) {
      calls.push(askAll(from, { timeout: 20_000 }));
      await sim.advance(100);
    }
    const three = await fleet.host("three", { always: KEYS });
    await sim.run(Promise.all(calls));
    await sim.advance(10_000);
    assertEquals(fleet.keys(), KEYS);
    assertEquals(await sim.run(askAll(from)), await sim.run(askAll(three)));
  });
}

for (const end of ["closes", "is killed"]) {
  test(`a singleton starts again on its node if its next owner ${end} while it is still stopping`, async () => {
    using fleet = new Fleet();
    const { sim } = fleet;
    await fleet.host("one", { stopMs: 4_000, always: KEYS });
    const two = await fleet.host("two", { always: KEYS });
    await sim.advance(500);
    if (end === "closes") await sim.run(two.close());
    else sim.crash("two");
    await sim.advance(30_000);
    assertEquals(fleet.keys("one"), KEYS);
  });
}

test("asks wait while their keys' previous actors work off a backlog, which loses nothing", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const one = await fleet.host("one");
  for (const key of KEYS) {
    for (let n = 0; n < 30; n++) await sim.run(tell(one.at(Rooms, key)).work({ ms: 400 }));
  }
  const two = await fleet.host("two");
  const closed = one.close({ timeout: 20_000 });
  await sim.advance(200);
  assertEquals(new Set(await sim.run(askAll(two, { timeout: 15_000 }))), new Set(["two"]));
  assertEquals(fleet.handled, 31 * KEYS.length);
  await sim.run(closed);
});

test("asks with a deadline of 100 ms are answered while a host is replaced and another member is paused", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const web = await fleet.join("web");
  const old = await fleet.host("old");
  await fleet.host("stays");
  await fleet.join("idle");
  await sim.advance(1_000);
  const call = async (): Promise<void> => {
    for (let round = 0; round < 5; round++) {
      const deadline = new AbortController();
      const replies = askAll(web, round % 2 === 0 ? { signal: deadline.signal } : { timeout: 100 });
      await Promise.all([replies, sim.advance(100).then(() => deadline.abort())]);
    }
  };
  await call();
  sim.pause("idle", 1_500);
  await fleet.host("young");
  await call();
  await sim.advance(2_000);
  sim.pause("idle", 1_500);
  const closed = old.close();
  await call();
  await sim.run(closed);
});

test("a singleton starts on its next owner once its predecessor has stopped", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const one = await fleet.host("one", { stopMs: 4_000, always: KEYS });
  await fleet.host("two", { always: KEYS });
  const closed = one.close();
  await sim.advance(500);
  assertEquals({ one: fleet.keys("one"), two: fleet.keys("two") }, { one: KEYS, two: [] });
  await sim.run(closed);
  await sim.advance(100);
  assertEquals(fleet.keys("two"), KEYS);
});
