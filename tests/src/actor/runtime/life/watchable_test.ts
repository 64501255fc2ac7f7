import { assertEquals, assertRejects, assertStrictEquals } from "@std/assert";
import { Actor, type ActorRef, type Context, type StopReason, type Terminated } from "../../../../../mod.ts";
import { setWatchable, type Watchable, watchableOf } from "../../../../../src/actor/runtime/life/watchable.ts";
import { TestProbe } from "../../../../../src/testing/probe.ts";
import { type Take, take } from "../../../../support/taker.ts";
import { VirtualSystem } from "../../../../support/virtual.ts";

/** An actor elsewhere, whose end the test decides. */
class Distant implements Watchable {
  readonly watchers = new Set<(reason: StopReason) => void>();
  watches = 0;

  watch(ended: (reason: StopReason) => void): { cancel(): void } {
    this.watches++;
    this.watchers.add(ended);
    return { cancel: () => this.watchers.delete(ended) };
  }

  end(reason: StopReason): void {
    for (const ended of [...this.watchers]) ended(reason);
  }

  /** One more address of it. */
  address(id = "desk@b"): ActorRef<never> {
    const ref = { id } as ActorRef<never>;
    setWatchable(ref, this);
    return ref;
  }
}

Deno.test({
  name: "watchableOf() returns the registered watch target, and undefined for a non-address",
  permissions: "none",
  fn() {
    const distant = new Distant();
    assertStrictEquals(watchableOf(distant.address()), distant);
    for (const other of [{}, null, undefined, "text"]) assertEquals(watchableOf(other as object), undefined);
  },
});

Deno.test("each watcher of a remote actor gets one termination notice with the address it watched", async () => {
  await using system = new VirtualSystem();
  const distant = new Distant();
  const address = distant.address();
  const probes = [new TestProbe(system), new TestProbe(system)];
  for (const probe of probes) await probe.watch(address);
  distant.end("node-down");
  for (const probe of probes) assertEquals(await probe.receiveTerminated(), { addr: address, reason: "node-down" });
});

Deno.test("watching one remote actor through two addresses creates a single watch", async () => {
  await using system = new VirtualSystem();
  const distant = new Distant();
  const probe = new TestProbe(system);
  const [first, second] = [distant.address(), distant.address()];
  for (const address of [first, second, first]) await probe.watch(address);
  assertEquals(distant.watches, 1);
  distant.end("stopped");
  assertStrictEquals((await probe.receiveTerminated()).addr, first);
  await assertRejects(() => probe.receiveTerminated({ timeout: 1 }), Error, "no termination notice arrived");
});

Deno.test("a remote actor can be watched again after its termination notice", async () => {
  await using system = new VirtualSystem();
  const distant = new Distant();
  const probe = new TestProbe(system);
  for (const reason of ["node-down", "failed"] as const) {
    await probe.watch(distant.address());
    distant.end(reason);
    assertEquals((await probe.receiveTerminated()).reason, reason);
  }
});

Deno.test("a watcher with a full mailbox gets a remote termination notice after its queued messages", async () => {
  await using system = new VirtualSystem();
  const distant = new Distant();
  const probe = new TestProbe<Take>(system, { capacity: 1 });
  await probe.watch(distant.address());
  probe.hold();
  probe.addr.trySend(take(1));
  await system.clock.settle();
  probe.addr.trySend(take(2));
  assertEquals(probe.addr.trySend(take(3)), "full");
  distant.end("node-down");
  probe.release();
  assertEquals((await probe.receiveTerminated()).reason, "node-down");
  assertEquals(probe.pending.map(({ n }) => n), [1, 2]);
});

Deno.test("stopping a watcher removes its remote watches", async () => {
  await using system = new VirtualSystem();
  const distant = new Distant();
  const probe = new TestProbe(system);
  await probe.watch(distant.address());
  await system.stop(probe.addr);
  assertEquals(distant.watchers.size, 0);
});

Deno.test("unwatch() through any address of a remote actor removes the watch and its queued notice", async () => {
  await using system = new VirtualSystem();
  const distant = new Distant();
  const notices: StopReason[] = [];
  class Watcher extends Actor<Take> {
    override started(ctx: Context<Take>): void {
      ctx.watch(distant.address());
    }
    take(_: Take, ctx: Context<Take>): number {
      distant.end("stopped");
      ctx.unwatch(distant.address());
      return 0;
    }
    override terminated({ reason }: Terminated): void {
      notices.push(reason);
    }
  }
  const watcher = system.spawn(() => new Watcher());
  await watcher.send(take(1));
  await watcher.send(take(2));
  assertEquals([notices, distant.watchers.size], [[], 0]);
});

Deno.test("watch() throws for an address that belongs to no system", async () => {
  await using system = new VirtualSystem();
  const probe = new TestProbe(system);
  await assertRejects(() => probe.watch({ id: "x@y" } as ActorRef<never>), TypeError, "Cannot watch x@y");
});
