// A key's next actor is created only when the previous one has ended. In virtual time.

import { assertEquals, assertGreater, assertLess, assertRejects, assertStringIncludes } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { ActorSystem, ask, AskTimeoutError, SupervisorStrategy, tell } from "../../../../mod.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { Fleet, HANDOVER, KEYS, Lists, type Member, testBoth, testWithoutStore, testWithStore } from "./fleet.ts";

const SINGLETONS = { always: KEYS, stopMs: 1_500 };

function assertOneOfEach({ overlaps, running }: Fleet): void {
  assertEquals({ overlaps, running: running.map(({ key }) => key).sort() }, { overlaps: [], running: [...KEYS] });
}

function timeoutOf({ sim }: Fleet, { entities }: Member): Promise<AskTimeoutError> {
  return sim.run(assertRejects(() => ask(entities.at(Lists, "a")).read(), AskTimeoutError));
}

testBoth("singletons never overlap in a rolling deployment, which logs no wait", async (fleet) => {
  const members = [await fleet.start("a", SINGLETONS), await fleet.start("b", SINGLETONS)];
  for (const name of ["c", "d"]) {
    await fleet.sim.advance(1_000);
    members.push(await fleet.start(name, SINGLETONS));
    await fleet.stop(members.shift()!);
  }
  await fleet.sim.advance(15_000);
  assertOneOfEach(fleet);
  assertEquals(fleet.logged("shard-stuck"), "");
});

testBoth("new hosts wait for actors on a node that they have never seen as a host", async (fleet) => {
  const old = await fleet.start("old", SINGLETONS);
  await fleet.sim.advance(1_000);
  old.entities.close();
  await fleet.start("b", SINGLETONS);
  await fleet.start("c", SINGLETONS);
  await fleet.sim.advance(15_000);
  assertOneOfEach(fleet);
});

testWithoutStore("two new hosts that only their seed connects start no actor twice", async (fleet) => {
  await fleet.start("seed");
  const cut = fleet.sim.partition(["a"], ["b"]);
  const a = await fleet.start("a");
  fleet.sim.setDelay([300, 300], ["seed"], ["a"]);
  await fleet.start("b", SINGLETONS);
  fleet.host(a, SINGLETONS);
  await fleet.sim.advance(2_000);
  assertEquals(fleet.running.filter(({ node }) => node === "a"), []);
  cut.heal();
  await fleet.sim.advance(20_000);
  assertOneOfEach(fleet);
});

testWithoutStore("a sender that hears late of a join starts no second actor", async (fleet) => {
  await fleet.start("a", SINGLETONS);
  const web = await fleet.start("web");
  await fleet.sim.advance(1_000);
  fleet.sim.setDelay([300, 300], ["web"], ["a", "b"]);
  const asked = Promise.all(KEYS.map((key) => ask(web.entities.at(Lists, key)).read({}, { timeout: 20_000 })));
  await fleet.start("b", SINGLETONS);
  await fleet.sim.run(asked);
  await fleet.sim.advance(5_000);
  assertOneOfEach(fleet);
});

testBoth("messages to a moving key are handled after the backlog of its previous actor", async (fleet) => {
  const old = await fleet.start("old", HANDOVER);
  const web = await fleet.start("web");
  const items = Array.from({ length: 30 }, (_, n) => `${n}`);
  const send = (item: string) => tell(web.entities.at(Lists, "a")).add({ item, ms: 100 });
  await fleet.sim.run(Promise.all(items.slice(0, 20).map(send)));
  await fleet.start("new", HANDOVER);
  old.entities.close();
  await fleet.sim.run(Promise.all(items.slice(20).map(send)));
  assertEquals(await fleet.read(web, ["a"]), [items.join()]);
});

testWithStore("a key does not wait for a slow actor of its shard", async (fleet) => {
  const old = await fleet.start("old", HANDOVER);
  await fleet.add(old, "x");
  tell(old.entities.at(Lists, "slow")).add({ item: "x", ms: 20_000 });
  const next = await fleet.start("new", HANDOVER);
  await fleet.sim.advance(2_000);
  const closed = old.entities.close({ timeout: 60_000 });
  await fleet.sim.advance(100);
  assertEquals(await fleet.read(next), ["x"]);
  await fleet.sim.run(closed);
  assertEquals(await fleet.read(next, ["slow"]), ["x"]);
}, 1);

for (const end of ["quit", "fail"] as const) {
  testWithoutStore(`after ${end}(), the next actor waits for the stopped hook`, async (fleet) => {
    const host = await fleet.start("a", { stopMs: 2_000, strategy: SupervisorStrategy.stop });
    await fleet.sim.run(Promise.allSettled([ask(host.entities.at(Lists, "a"))[end]()]));
    await fleet.sim.advance(10);
    await fleet.add(host, "x", ["a"]);
    assertEquals({ lives: fleet.lives.length, overlaps: fleet.overlaps }, { lives: 2, overlaps: [] });
  });
}

test("without a cluster, an actor by key waits for its predecessor, and a shutdown logs no lost state", async () => {
  using fleet = new Fleet();
  const member = await fleet.sim.start("a", async (process) => {
    const system = new ActorSystem(process);
    return { node: { id: "a" }, system, entities: await Entities.open(system, { store: new MemoryStore() }) } as Member;
  });
  fleet.host(member, { ...HANDOVER, stopMs: 2_000 });
  await fleet.sim.run(ask(member.entities.at(Lists, "a")).quit());
  await fleet.add(member, "x", ["a"]);
  await fleet.sim.run(member.system.shutdown());
  assertEquals({ overlaps: fleet.overlaps, lost: fleet.logged("state-lost") }, { overlaps: [], lost: "" });
});

testWithoutStore("a restart limit ends an actor by key with its queued messages", async (fleet) => {
  const strategy = SupervisorStrategy.restart(2, 60_000, { backoff: 100 });
  const { entities } = await fleet.start("a", { strategy });
  for (let n = 0; n < 20; n++) tell(entities.at(Lists, "a")).fail();
  await fleet.sim.advance(5_000);
  assertEquals(fleet.lives.map(({ stopReason }) => stopReason), ["restart", "restart", "restart-limit"]);
});

testWithoutStore("an actor by key that ends by a short idleTimeout answers every ask", async (fleet) => {
  const { entities } = await fleet.start("a", { idleTimeout: 1, stopMs: 50 });
  const asks = [];
  for (let n = 0; n < 30; n++) {
    asks.push(ask(entities.at(Lists, "a")).read());
    await fleet.sim.advance(10);
  }
  await fleet.sim.run(Promise.all(asks));
  assertGreater(fleet.lives.length, 2);
  assertEquals(fleet.overlaps, []);
});

/** Moves the key "a" from the node "old", whose actor is busy for 20 s, to the node "new". */
async function moveBusyKey(fleet: Fleet): Promise<{ web: Member; next: Member }> {
  const old = await fleet.start("old", {});
  const web = await fleet.start("web");
  await fleet.sim.run(tell(old.entities.at(Lists, "a")).add({ item: "x", ms: 20_000 }));
  const next = await fleet.start("new", {});
  await fleet.sim.advance(2_000);
  old.entities.close({ timeout: 60_000 });
  await fleet.sim.advance(500);
  return { web, next };
}

testBoth("the log and the timeout of an ask name the node of a slow predecessor", async (fleet) => {
  const { web, next } = await moveBusyKey(fleet);
  for (const sender of [web, next]) {
    const { message, outcome } = await timeoutOf(fleet, sender);
    assertStringIncludes(message, "key waits for the end of a previous actor on the node old");
    assertEquals(outcome, "not-delivered");
  }
  assertStringIncludes(fleet.logged("shard-stuck"), "wait for the end of a previous actor on the node old");
});

testWithoutStore("an ask whose predecessor has ended keeps its whole timeout", async (fleet) => {
  await fleet.start("a", { stopMs: 1_000 });
  const web = await fleet.start("web");
  const list = ask(web.entities.at(Lists, "a"));
  await fleet.sim.run(list.quit());
  await fleet.sim.run(list.add({ item: "x", ms: 3_900 }));
  assertEquals(await fleet.read(web, ["a"]), ["x"]);
});

testWithoutStore("an ask that is aborted while it waits for a predecessor is not handled", async (fleet) => {
  const { web } = await moveBusyKey(fleet);
  const caller = new AbortController();
  const options = { signal: caller.signal, timeout: 60_000 };
  const rejected = assertRejects(() => ask(web.entities.at(Lists, "a")).add({ item: "y" }, options));
  await fleet.sim.advance(1_000);
  caller.abort();
  await fleet.sim.run(rejected);
  await fleet.sim.advance(20_000);
  assertEquals(await fleet.read(web, ["a"]), [""]);
});

testWithoutStore("a shutdown without a drain does not wait for a predecessor on another node", async (fleet) => {
  const { next } = await moveBusyKey(fleet);
  await fleet.sim.run(tell(next.entities.at(Lists, "a")).read());
  await fleet.sim.run(next.system.shutdown({ drain: false }), 1_100);
  assertEquals(fleet.lives.map(({ node }) => node), ["old"]);
});

testWithoutStore("the log and the timeout of an ask name a host that does not answer", async (fleet) => {
  const web = await fleet.start("web");
  const hidden = await fleet.start("hidden", {});
  await fleet.sim.advance(1_000);
  await fleet.sim.run(hidden.entities.close());
  fleet.sim.partition(["hidden"], ["host"]);
  const host = await fleet.start("host", {});
  for (const sender of [web, host]) {
    assertStringIncludes((await timeoutOf(fleet, sender)).message, "on the node host for an answer of the node hidden");
  }
  assertStringIncludes(fleet.logged("shard-stuck"), 'Keys of "list" wait for an answer of the node hidden');
  await fleet.sim.run(host.entities.close(), 45_000);
});

testWithoutStore("a first host that is cut off for seconds starts no actor beside another one", async (fleet) => {
  await fleet.start("web");
  const members = [await fleet.start("a"), await fleet.start("b")];
  await fleet.sim.advance(1_000);
  const cut = fleet.sim.partition(["a"], ["web", "b"]);
  for (const member of members) fleet.host(member, SINGLETONS);
  await fleet.sim.advance(2_500);
  cut.heal();
  await fleet.sim.advance(15_000);
  assertOneOfEach(fleet);
});

testBoth("the first host waits at most a second for a member that hosts nothing", async (fleet) => {
  await fleet.start("web");
  await fleet.start("hidden");
  fleet.sim.partition(["hidden"], ["host"]);
  const host = await fleet.start("host", {});
  const began = fleet.sim.now;
  await fleet.read(host);
  assertLess(fleet.sim.now - began, 1_500);
});

testWithoutStore(
  "keys move to a new host and back at once beside a paused member that hosts nothing",
  async (fleet) => {
    const old = await fleet.start("old", {});
    await fleet.start("web");
    await fleet.add(old, "x");
    const next = await fleet.start("new");
    fleet.sim.pause("web", 3_000);
    const began = fleet.sim.now;
    fleet.host(next, {});
    await fleet.read(next);
    await fleet.sim.run(next.entities.close());
    await fleet.read(old);
    assertLess(fleet.sim.now - began, 1_000);
  },
);

testWithoutStore("a leave that times out abandons an actor by key", async (fleet) => {
  const old = await fleet.start("old", {});
  for (let n = 0; n < 20; n++) tell(old.entities.at(Lists, "a")).add({ item: "x", ms: 1_000 });
  await fleet.start("new", {});
  await fleet.sim.run(old.node.leave());
  const { items } = fleet.lives[0]!;
  const atLeave = items.length;
  await fleet.sim.advance(30_000);
  assertLess(items.length, atLeave + 2);
});

testWithStore("a host that starts during the close of the last one overlaps with nothing", async (fleet) => {
  const last = await fleet.start("last", { ...SINGLETONS, stopMs: 4_000 });
  await fleet.sim.advance(2_000);
  last.entities.close();
  await fleet.start("next", { always: KEYS });
  await fleet.sim.advance(500);
  await fleet.stop(last);
  await fleet.sim.advance(5_000);
  assertOneOfEach(fleet);
});

testWithStore("singletons do not overlap with a host that reaches only the store", async (fleet) => {
  const options = { ...SINGLETONS, stopMs: 4_000 };
  const a = await fleet.start("a", options);
  await fleet.start("b", options);
  await fleet.start("c", options);
  await fleet.sim.advance(20_000);
  fleet.sim.partition(["a", "b"], ["c"]);
  await fleet.sim.advance(30_000);
  await fleet.sim.run(a.entities.close());
  await fleet.sim.advance(15_000);
  assertOneOfEach(fleet);
}, 16);

testWithStore("a hung handler gets no extra time when its node's lease expires", async (fleet) => {
  const old = await fleet.start("old", HANDOVER);
  await fleet.sim.run(tell(old.entities.at(Lists, "a")).add({ item: "x", ms: 100_000 }));
  fleet.sim.partition(["old"], ["store"]);
  await fleet.start("next", HANDOVER);
  await fleet.sim.advance(20_000);
  assertStringIncludes(fleet.logged("state-lost"), '/list/a was lost, because its actor ended as "abandoned"');
});

testWithStore("a host keeps its claim through its drain while a node that is down has a lease", async (fleet) => {
  const old = await fleet.start("old", HANDOVER);
  const next = await fleet.start("new");
  await fleet.start("cut-off");
  fleet.sim.partition(["old", "new"], ["cut-off"]);
  await fleet.sim.advance(30_000);
  await fleet.add(old, "x", ["quick"]);
  tell(old.entities.at(Lists, "slow")).add({ item: "x", ms: 10_000 });
  fleet.host(next, HANDOVER);
  await fleet.sim.advance(2_000);
  old.entities.close({ timeout: 60_000 });
  await fleet.sim.advance(5_000);
  assertEquals(fleet.running.map(({ key }) => key), ["slow"]);
  assertEquals(await fleet.read(next, ["quick", "slow"]), ["x"]);
}, 1);

testWithStore("a node keeps its shards from one that knows only the end of its earlier run", async (fleet) => {
  const [a, first] = [await fleet.start("a", {}), await fleet.start("b", {})];
  await fleet.sim.advance(2_000);
  await fleet.stop(first);
  await fleet.sim.advance(2_000);
  // The next run of "b" reaches the store, but never "a".
  fleet.sim.partition(["a"], ["b"]);
  const second = await fleet.sim.start("b", async (process) => {
    const node = new ClusterNode("b", process.addr, process);
    await node.join([]);
    const system = new ActorSystem(process);
    return { node, system, entities: await Entities.open(system, { node, store: process.reach(fleet.store!) }) };
  });
  fleet.host(second, {});
  await fleet.sim.advance(35_000);
  await fleet.add(second, "x");
  await fleet.add(a, "y").catch(() => "The owner cannot be reached");
  assertEquals(fleet.overlaps, []);
});

testWithoutStore("two new hosts do not take each other's word that no earlier host exists", async (fleet) => {
  const { sim } = fleet;
  const front = await fleet.start("front");
  await fleet.start("old", {});
  await sim.advance(2_000);
  await fleet.add(front, "x");
  sim.partition(["old"], ["front", "b", "c"]);
  const hosts: Member[] = [];
  for (const name of ["b", "c"]) {
    await sim.start(name, (process) => {
      const node = new ClusterNode(name, process.addr, process);
      const system = new ActorSystem(process);
      node.join(["front:7000"]).then(() => Entities.open(system, { node }))
        .then((entities) => hosts.push({ node, system, entities }));
    });
  }
  await sim.until(() => hosts.length === 2);
  // Only "front" knows that "old" is a host, and its reply comes last.
  sim.setDelay([100, 100], ["front"], ["b", "c"]);
  for (const host of hosts) fleet.host(host, { always: KEYS });
  await sim.advance(1_200);
  assertEquals(fleet.overlaps, []);
});
