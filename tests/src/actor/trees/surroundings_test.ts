// Supervision trees beside the rest of the library: other kinds of addresses, a simulation, and a real port.

import { assertEquals, assertRejects } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, ask, MethodActor, pool, whenIdle, whenStarted } from "../../../../mod.ts";
import { MemoryNetwork, protocol } from "../../../../remote/mod.ts";
import { Entities, entity } from "../../../../src/durable/mod.ts";
import { needs } from "../../../support/permissions.ts";
import { test } from "../../../support/pure.ts";
import { act, type Script, Scripted } from "../../../support/scripted.ts";
import { escalateAfter, fail, TreeStage } from "./stage.ts";

needs("net");

class Room extends MethodActor {
  enter(): void {}
}

test("both waits say what to pass instead of a pool, a key, a remote address or what ask() returns", async () => {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, {});
  await using node = new ClusterNode("one", "127.0.0.1:0", { transport: new MemoryNetwork() });
  const local = system.spawn(() => new Room());
  const remote = new ClusterClient(node).remoteAddr("room", protocol(Room, ["enter"]));
  for (const wrong of [pool([local]), entities.at(entity<Room>("room"), "a"), remote, ask(local), "a", undefined]) {
    await assertRejects(() => whenStarted(wrong as never), TypeError, "Pass the address that spawn()");
    await assertRejects(() => whenIdle(wrong as never), TypeError, "Pass the address that spawn()");
  }
});

test("both waits say what to pass instead of a bare timeout", async () => {
  await using stage = new TreeStage();
  const addr = stage.add("db", {});
  for (const wait of [whenStarted, whenIdle]) {
    await assertRejects(() => wait(addr, 100 as never), TypeError, "pass an object with any of timeout");
  }
});

test("both waits reject an invalid timeout and an unknown option", async () => {
  await using stage = new TreeStage();
  const addr = stage.add("db", {});
  for (const wait of [whenStarted, whenIdle]) {
    for (const timeout of [-1, NaN, "5" as never]) await assertRejects(() => wait(addr, { timeout }), RangeError);
    await assertRejects(() => wait(addr, { timeoutMs: 5 } as never), TypeError, "use timeout");
  }
});

test("a tree starts, escalates and becomes idle in a Simulation", async () => {
  const sim = new Simulation({ seed: 1 });
  const system = await sim.start(
    "one",
    (simulated) => new ActorSystem({ ...simulated, onUnobservedFailure(): void {} }),
  );
  let starts = 0;
  const child: Script = { started: (ctx) => ctx.sleep(1_000).then(() => starts++) };
  const parent: Script = {
    started: (ctx) => whenStarted(ctx.spawnChild(() => new Scripted(child), { strategy: escalateAfter(0) })),
  };
  const root = await sim.run(whenStarted(system.spawn(() => new Scripted(parent), { strategy: escalateAfter(1) })));
  assertEquals(starts, 1);
  root.trySend(act((ctx) => (ctx.children[0] as typeof root).trySend(act(fail))));
  assertEquals({ isIdle: await sim.run(whenIdle(system)), starts }, { isIdle: true, starts: 2 });
  await sim.run(system.shutdown());
});

Deno.test("the successor of a listener that has escalated at its limit gets the port at its first attempt", async () => {
  await using system = new ActorSystem({ onUnobservedFailure(): void {} });
  let port = 0;
  let attempts = 0;
  const child: Script = {
    async started(ctx): Promise<void> {
      attempts++;
      const listener = Deno.listen({ hostname: "127.0.0.1", port });
      port = listener.addr.port;
      ctx.addStream(listener, { item: (connection) => connection.close() });
      await ctx.sleep(10);
      if (attempts === 1) fail();
    },
  };
  const parent: Script = {
    started: (ctx) => ctx.spawnChild(() => new Scripted(child), { strategy: escalateAfter(0) }),
  };
  const root = system.spawn(() => new Scripted(parent), { strategy: escalateAfter(1) });
  await whenIdle(system);
  assertEquals({ isAlive: root.isAlive, attempts }, { isAlive: true, attempts: 2 });
});
