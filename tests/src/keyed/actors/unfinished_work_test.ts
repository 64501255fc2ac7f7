// An actor by key finishes its work before it moves or closes. In virtual time.

import { assertEquals, assertLessOrEqual } from "@std/assert";
import { ActorSystem, ask, type ContextOf, LateReply, MethodActor, SupervisorStrategy, tell } from "../../../../mod.ts";
import { Entities, entity } from "../../../../src/durable/mod.ts";
import { LEASE_MS } from "../../../../src/keyed/limits.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import {
  type Fleet,
  Lists,
  type Member,
  testBoth,
  testWithoutStore,
  testWithStore,
} from "../../sharding/exclusive/fleet.ts";

class Helper extends MethodActor {
  async work({ ms, done }: { ms: number; done: () => Promise<unknown> }, ctx: ContextOf<Helper>): Promise<void> {
    await ctx.sleep(ms);
    await done();
  }
}

class Cart extends MethodActor {
  readonly items: string[];
  constructor(items: string[] = []) {
    super();
    this.items = items;
  }
  add({ item }: { item: string }): void {
    this.items.push(item);
  }
  read(): string[] {
    return this.items;
  }
  async block({ ms }: { ms: number }, ctx: ContextOf<Cart>): Promise<void> {
    await ctx.sleep(ms);
  }
  pipe({ ms }: { ms: number }, ctx: ContextOf<Cart>): void {
    const add = () => ({ type: "add", item: "piped" }) as const;
    ctx.pipeToSelf(ctx.sleep(ms), add, add);
  }
  delegate({ ms }: { ms: number }, ctx: ContextOf<Cart>): void {
    const done = () => tell(ctx.address).add({ item: "delegated" });
    tell(ctx.spawnChild(() => new Helper())).work({ ms, done });
  }
  quote({ ms }: { ms: number }, ctx: ContextOf<Cart>): LateReply<string> {
    const reply = new LateReply<string>();
    ctx.system.clock.schedule(ms, () => reply.resolve("late"));
    return reply;
  }
}
const Carts = entity<Cart>("cart");

async function start(fleet: Fleet, name: string, stopTimeout?: number): Promise<Member> {
  const member = await fleet.start(name);
  const options = { handover: (cart: Cart) => cart.items, ...stopTimeout && { stopTimeout } };
  member.entities.hostInMemory(Carts, (_key: string, items?: string[]) => new Cart(items), options);
  return member;
}

/** Starts a cart with the item "x" on the node "old". */
async function startOld(fleet: Fleet, stopTimeout?: number): Promise<Member> {
  const old = await start(fleet, "old", stopTimeout);
  await fleet.sim.run(ask(cartOf(old)).add({ item: "x" }));
  return old;
}

function cartOf({ entities }: Member) {
  return entities.at(Carts, "ada");
}

/** Replaces the node "old". Returns the cart's items on the next node. */
async function move(fleet: Fleet, old: Member, stopTimeout?: number): Promise<string[]> {
  const next = await start(fleet, "next", stopTimeout);
  await fleet.stop(old);
  return await fleet.sim.run(ask(cartOf(next)).read());
}

testBoth("a move waits for a piped promise, a child's tell and a late reply", async (fleet) => {
  const old = await startOld(fleet);
  await fleet.sim.run(ask(cartOf(old)).pipe({ ms: 1_000 }));
  await fleet.sim.run(ask(cartOf(old)).delegate({ ms: 1_500 }));
  const quote = ask(cartOf(old)).quote({ ms: 2_000 }).catch(String);
  assertEquals(await move(fleet, old), ["x", "piped", "delegated"]);
  assertEquals(await quote, "late");
});

testBoth("a move waits for the work that the last message of a long backlog starts", async (fleet) => {
  const old = await startOld(fleet);
  await fleet.sim.run(tell(cartOf(old)).block({ ms: 8_000 }));
  await fleet.sim.run(tell(cartOf(old)).pipe({ ms: 2_000 }));
  assertEquals(await move(fleet, old), ["x", "piped"]);
});

testBoth("a move waits for the work after a long backlog also if the kind has a stopTimeout", async (fleet) => {
  const old = await startOld(fleet, 30_000);
  await fleet.sim.run(tell(cartOf(old)).block({ ms: 8_000 }));
  await fleet.sim.run(tell(cartOf(old)).pipe({ ms: 2_000 }));
  assertEquals(await move(fleet, old, 30_000), ["x", "piped"]);
});

for (const [stopTimeout, timeout] of [[], [1_000], [8_000], [undefined, 1_000]]) {
  const limits = `stopTimeout ${stopTimeout}, close timeout ${timeout}`;
  testBoth(`endless work costs neither the state nor a waiting ask (${limits})`, async (fleet) => {
    const old = await startOld(fleet, stopTimeout);
    await fleet.sim.run(ask(cartOf(old)).pipe({ ms: 3_600_000 }));
    const next = await start(fleet, "next", stopTimeout);
    const closed = old.entities.close(timeout === undefined ? {} : { timeout });
    await fleet.sim.advance(100);
    assertEquals(await fleet.sim.run(ask(cartOf(next)).read()), ["x"]);
    await fleet.sim.run(closed, timeout && timeout + 1_000);
    assertEquals(fleet.logged("state-lost"), "");
  });
}

testWithStore("a move does not wait for work that would end after the node's lease", async (fleet) => {
  const old = await startOld(fleet, 30_000);
  await fleet.sim.run(ask(cartOf(old)).pipe({ ms: LEASE_MS + 2_500 }));
  fleet.sim.partition(["old"], ["store"]);
  const next = await start(fleet, "next", 30_000);
  await fleet.sim.advance(2 * LEASE_MS);
  assertEquals(await fleet.sim.run(ask(cartOf(next)).read()), ["x"]);
});

testWithoutStore("the last host waits for a late reply when it closes", async (fleet) => {
  const old = await startOld(fleet);
  const quote = ask(cartOf(old)).quote({ ms: 2_000 }).catch(String);
  await fleet.sim.advance(100);
  await fleet.stop(old);
  assertEquals(await quote, "late");
});

test("a close does not wait for work on a clock that the test no longer advances", async () => {
  await using system = new ActorSystem({ clock: new ManualClock(), onUnobservedFailure: () => {} });
  const entities = await Entities.open(system);
  entities.hostInMemory(Carts, () => new Cart());
  const cart = ask(entities.at(Carts, "ada"));
  await cart.pipe({ ms: 1_000 });
  await entities.close();
});

testWithoutStore("an actor that fails while it finishes its work does not restart", async (fleet) => {
  const old = await fleet.start("old", { strategy: SupervisorStrategy.restart(10, 60_000) });
  const list = tell(old.entities.at(Lists, "a"));
  await fleet.sim.run(list.add({ item: "x", ms: 1_000 }).then(() => list.fail()));
  await fleet.start("next", {});
  await fleet.stop(old);
  assertEquals(fleet.lives.map(({ stopReason }) => stopReason), ["failed"]);
});

/** How long a promise takes to settle, in virtual time. */
async function durationOf({ sim }: Fleet, promise: Promise<unknown>): Promise<number> {
  const startedAt = sim.now;
  return await sim.run(promise.then(() => sim.now), 300_000) - startedAt;
}

testWithoutStore("the last host gives up endless work after half of its close timeout", async (fleet) => {
  const old = await startOld(fleet);
  await fleet.sim.run(ask(cartOf(old)).pipe({ ms: 3_600_000 }));
  assertLessOrEqual(await durationOf(fleet, old.entities.close({ timeout: 8_000 })), 4_100);
});

testWithoutStore("a second close ends the wait for endless work before its own timeout", async (fleet) => {
  const old = await startOld(fleet);
  await fleet.sim.run(ask(cartOf(old)).pipe({ ms: 3_600_000 }));
  old.entities.close({ timeout: 120_000 });
  await fleet.sim.advance(1_000);
  assertLessOrEqual(await durationOf(fleet, old.entities.close({ timeout: 8_000 })), 7_100);
});

testWithoutStore("the last host waits for work beyond the stopTimeout, which limits only a move", async (fleet) => {
  const old = await startOld(fleet, 1_000);
  const quote = ask(cartOf(old)).quote({ ms: 3_000 }).catch(String);
  await fleet.sim.advance(100);
  await fleet.stop(old);
  assertEquals(await quote, "late");
});

testWithoutStore("a move does not wait for the backoff of an actor that has a backlog", async (fleet) => {
  const old = await fleet.start("old", { strategy: SupervisorStrategy.restart(10, 60_000, { backoff: 30_000 }) });
  const list = tell(old.entities.at(Lists, "a"));
  await fleet.sim.run(list.fail().then(() => list.add({ item: "x" })));
  await fleet.start("next", {});
  assertLessOrEqual(await durationOf(fleet, old.entities.close({ timeout: 120_000 })), 2_000);
  assertEquals(fleet.lives.flatMap(({ items }) => items), ["x"]);
});
