// If all hosts of a kind close, one closes last. A node that closes alone loses no message, and hardly any time.

import { assertEquals, assertLess } from "@std/assert";
import { type AddrOf, ask, tell } from "../../../mod.ts";
import { ClusterNode } from "../../../cluster/mod.ts";
import { entity } from "../../../src/durable/mod.ts";
import { test } from "../../support/pure.ts";
import { type Host, Hosts, Ledger, Ledgers, type Runner, Runners } from "../../support/stopping_hosts.ts";

const NAMES = ["a", "b", "c"];

/** Starts keys until one runs on a node, and returns it. */
async function keyOn({ sim }: Hosts, { entities }: Host, node: string): Promise<string> {
  for (let key = "k";; key += "k") {
    await sim.run(ask(entities.at(Runners, key)).next());
    if ((await sim.run(entities.locate(Runners, key)))?.node === node) return key;
  }
}

for (
  const { signalsAt, delayMs } of [
    { signalsAt: [0, 0, 0], delayMs: 1 },
    { signalsAt: [0, 50, 99], delayMs: 1 },
    { signalsAt: [600, 300, 0], delayMs: 1 },
    { signalsAt: [120, 120, 0], delayMs: 150 },
    { signalsAt: [200, 100, 0], delayMs: 150 },
  ]
) {
  test(`orders reach the stock if all nodes shut down after ${signalsAt} ms, ${delayMs} ms apart`, async () => {
    using hosts = new Hosts();
    const nodes = await hosts.startNodes(NAMES, { hasStore: false });
    let booked = 0;
    const order = hosts.job(async (host) => {
      await host.sleep(1_500);
      await ask(host.entities.at(Runners, "stock")).next();
      booked++;
    });
    for (let n = 0; n < 12; n++) tell(nodes[0]!.entities.at(Runners, `${n}`)).run(order);
    await hosts.sim.advance(200);
    hosts.sim.setDelay([delayMs, delayMs]);
    const stops = nodes.map((host, index) => host.sleep(signalsAt[index]!).then(() => host.system.shutdown()));
    await hosts.durationOf(Promise.all(stops));
    assertEquals(booked, 12);
  });
}

test("a shutdown without work takes under a tenth of a second, also on the last host", async () => {
  using hosts = new Hosts();
  const nodes = await hosts.startNodes(NAMES, { hasStore: false });
  for (const { system } of nodes.toReversed()) assertLess(await hosts.durationOf(system.shutdown()), 100);
  assertEquals(hosts.log, []);
});

test("the only host of a kind waits a second for a silent member", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a", { isNode: true, hasStore: false });
  await hosts.sim.start("silent", (process) => new ClusterNode("silent", process.addr, process).join(["a:7000"]));
  await hosts.sim.advance(2_000);
  hosts.sim.pause("silent", 60_000);
  assertLess(await hosts.durationOf(host.system.shutdown()), 1_200);
});

test("the only host of a kind waits for a caller that gets the same signal", async () => {
  using hosts = new Hosts();
  const [caller, host] = await hosts.startNodes(["a", "b"], { hasStore: false }) as [Host, Host];
  const Stocks = entity<Runner>("stock");
  host.entities.hostInMemory(Stocks, () => host.make());
  await hosts.sim.advance(2_000);
  const order = hosts.job(() => caller.sleep(1_000).then(() => ask(caller.entities.at(Stocks, "tea")).next()));
  const reply = ask(caller.spawn()).run(order);
  await hosts.durationOf(Promise.all([host.system.shutdown(), caller.sleep(50).then(() => caller.system.shutdown())]));
  assertEquals(await reply, 1);
});

/** Two nodes, of which `a` is the only host of the orders, and `b` of the stock. */
async function startShop(hosts: Hosts) {
  const [a, b] = await hosts.startNodes(["a", "b"], { hasStore: false, hostsKinds: false }) as [Host, Host];
  const Stocks = entity<Runner>("stock");
  a.entities.hostInMemory(Runners, () => a.make());
  b.entities.hostInMemory(Stocks, () => b.make());
  await hosts.sim.advance(2_000);
  return { a, b, orders: a.entities.at(Runners, "orders"), stock: a.entities.at(Stocks, "tea") };
}

test("the last host of a kind waits for the accepted messages of another last host", async () => {
  using hosts = new Hosts();
  const { a, b, orders, stock } = await startShop(hosts);
  const counts: number[] = [];
  const order = hosts.job(() => a.sleep(200).then(async () => counts.push(await ask(stock).next())));
  for (let n = 0; n < 4; n++) tell(orders).run(order);
  await hosts.sim.advance(50);
  await hosts.durationOf(Promise.all([a.system.shutdown(), b.system.shutdown()]));
  assertEquals(counts, [1, 2, 3, 4]);
});

test("outside traffic does not keep the last hosts of two kinds from closing", async () => {
  using hosts = new Hosts();
  const { a, b, orders } = await startShop(hosts);
  const order = hosts.job(() => a.sleep(50));
  const call = async (): Promise<void> => {
    for (;;) await ask(orders).run(order);
  };
  call().catch(String);
  await hosts.sim.advance(120);
  const stops = [a, b].map(({ system }) => system.shutdown({ timeout: Infinity }));
  assertLess(await hosts.durationOf(Promise.all(stops)), 1_000);
});

for (const hostsOwnLedgers of [false, true]) {
  test(`keys save to the only replica while both close (with durable actors of their own: ${hostsOwnLedgers})`, async () => {
    using hosts = new Hosts();
    const [web, replica] = await hosts.startNodes(["web", "replica"], { hostsKinds: false }) as [Host, Host];
    let saved = 0;
    const save = () => ask(web.entities.at(Ledgers, "all")).add({ count: 1 }).then(() => saved++);
    const Rooms = entity<Runner>("room");
    web.entities.hostInMemory(Runners, () => web.make(save));
    if (hostsOwnLedgers) web.entities.host(entity<Ledger>("own"), () => new Ledger(web));
    replica.entities.host(Ledgers, () => new Ledger(replica));
    // Two hosts of durable actors close together, so the saves need a replica that takes its time.
    replica.entities.hostInMemory(Rooms, () => replica.make(() => replica.sleep(hostsOwnLedgers ? 1_000 : 0)));
    await hosts.sim.advance(2_000);
    for (const kind of [Runners, Rooms]) await hosts.sim.run(ask(web.entities.at(kind, "one")).next());
    await hosts.durationOf(Promise.all([replica.entities.close(), web.sleep(50).then(() => web.entities.close())]));
    assertEquals(saved, 1);
  });
}

test("the last hosts of two kinds do not wait for each other while they are idle", async () => {
  using hosts = new Hosts();
  const nodes = await hosts.startNodes(NAMES, { hasStore: false });
  for (const [index, host] of nodes.entries()) {
    host.entities.hostInMemory(entity<Runner>(`only${index}`), () => host.make());
  }
  await hosts.sim.advance(2_000);
  assertLess(await hosts.durationOf(Promise.all(nodes.map(({ system }) => system.shutdown()))), 1_000);
});

// With the longer traffic, the router is still busy when the close stops waiting for the ordinary actors.
for (const { count, routeMs } of [{ count: 10, routeMs: 10 }, { count: 85, routeMs: 105 }]) {
  test(`an ordinary actor that routes ${count} tells between keys loses none when its node closes`, async () => {
    using hosts = new Hosts();
    const nodes = await hosts.startNodes(["a", "b"], { hasStore: false });
    const [a, b] = nodes as [Host, Host];
    const routers = new Map<Host, AddrOf<Runner>>(nodes.map((host) => [host, host.spawn()]));
    let arrived = 0;
    const arrive = hosts.job(() => arrived++);
    const route = hosts.job((host) =>
      host.sleep(routeMs).then(() => tell(host.entities.at(Runners, "to")).run(arrive))
    );
    const send = hosts.job((host) => host.sleep(100).then(() => tell(routers.get(host)!).run(route)));
    const key = await keyOn(hosts, b, "a");
    for (let n = 0; n < count; n++) tell(b.entities.at(Runners, key)).run(send);
    await hosts.sim.advance(250);
    await hosts.durationOf(a.entities.close());
    await hosts.sim.advance(10_000);
    assertEquals(arrived, count);
  });
}

test("a move logs the tells of a key's child that its actor no longer takes", async () => {
  using hosts = new Hosts();
  const [a, b] = await hosts.startNodes(["a", "b"], { hasStore: false }) as [Host, Host];
  const spawnHelper = hosts.job((host, ctx) => {
    ctx.spawnChild(() => host.make(() => tell(ctx.address).next()));
  });
  await hosts.sim.run(ask(b.entities.at(Runners, await keyOn(hosts, b, "a"))).run(spawnHelper));
  await hosts.durationOf(a.entities.close());
  await hosts.sim.advance(1_000);
  assertEquals(hosts.log.map(({ code }) => code), ["tells-dropped"]);
});
