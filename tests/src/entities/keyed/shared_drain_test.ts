// What stays in a closing process finishes together, and the hooks of ordinary actors reach the durable actors.

import { assertEquals, assertLess } from "@std/assert";
import { ask, LateReply, tell } from "../../../../mod.ts";
import { Entities, workflow } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { type Host, Hosts, type Job, Ledgers, Runners } from "../../../support/stopping_hosts.ts";

const book = ({ entities }: Host) => ask(entities.at(Ledgers, "all")).add({ count: 1 });

for (const isNode of [false, true]) {
  const where = isNode ? "on the only node" : "in one process";

  /** What the next process finds in the store. */
  const booked = async (hosts: Hosts): Promise<number> => {
    const { entities } = await hosts.start("next", { isNode });
    return await hosts.sim.run(ask(entities.at(Ledgers, "all")).add({ count: 0 }));
  };

  test(`shutdown() keeps the state of an idle key that accepted work still calls, ${where}`, async () => {
    using hosts = new Hosts();
    const { system, entities } = await hosts.start("a", { isNode });
    const counts: number[] = [];
    const job = hosts.job(async (host) => {
      await host.sleep(50);
      counts.push(await ask(entities.at(Runners, "limiter")).next());
    });
    for (let n = 0; n < 5; n++) tell(entities.at(Runners, "session")).run(job);
    await hosts.sim.advance(120);
    await hosts.durationOf(system.shutdown());
    assertEquals(counts, [1, 2, 3, 4, 5]);
  });

  test(`close() finishes work that passes through a key, an ordinary and a durable actor, ${where}`, async () => {
    using hosts = new Hosts();
    const host = await hosts.start("a", { isNode });
    const worker = host.spawn();
    const last = hosts.job(() => host.sleep(150).then(() => book(host)));
    const middle = hosts.job(() => host.sleep(100).then(() => tell(worker).run(last)));
    const first = hosts.job(() => host.sleep(100).then(() => ask(host.entities.at(Runners, "desk")).run(middle)));
    for (let n = 0; n < 5; n++) tell(host.entities.at(Ledgers, "cart")).run(first);
    await hosts.sim.advance(50);
    await hosts.durationOf(host.entities.close());
    assertEquals(await booked(hosts), 5);
  });

  test(`close() stores what the hook of a key passes through an ordinary actor, ${where}`, async () => {
    using hosts = new Hosts();
    const save = hosts.job((host) => host.sleep(100).then(() => book(host)));
    const host = await hosts.start("a", { isNode, stopped: (): unknown => tell(writer).run(save) });
    const writer = host.spawn();
    await hosts.sim.run(ask(host.entities.at(Runners, "cart")).next());
    await hosts.durationOf(host.entities.close());
    assertEquals(await booked(hosts), 1);
  });

  test(`shutdown() stores what the hook of an ordinary actor saves, also through a key, ${where}`, async () => {
    using hosts = new Hosts();
    const host = await hosts.start("a", { isNode, stopped: (host) => host.sleep(500).then(() => book(host)) });
    host.spawn(() => host.sleep(100).then(() => book(host)));
    host.spawn(() => ask(host.entities.at(Runners, "cart")).next());
    await hosts.sim.advance(100);
    await hosts.durationOf(host.system.shutdown());
    assertEquals(await booked(hosts), 2);
  });

  test(`shutdown() leaves stored timers alone while the hooks of ordinary actors run, ${where}`, async () => {
    using hosts = new Hosts();
    const host = await hosts.start("a", { isNode });
    const database = host.spawn(() => host.sleep(1_000));
    let failures = 0;
    const query = hosts.job(() => host.sleep(50).then(() => ask(database).next()).catch(() => failures++));
    await hosts.sim.run(ask(host.entities.at(Ledgers, "poller")).poll(query));
    await hosts.sim.advance(20);
    const ms = await hosts.durationOf(host.system.shutdown());
    assertEquals({ failures, seconds: Math.round(ms / 1_000) }, { failures: 0, seconds: 1 });
  });
}

test("shutdown() keeps the durable actors open for the hooks if an actor has called it", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a");
  const counts: number[] = [];
  const root = host.spawn(() => host.sleep(100).then(() => book(host)).then((count) => counts.push(count)));
  await tell(root).run(hosts.job(() => void host.system.shutdown()));
  await hosts.sim.advance(1_000);
  assertEquals(counts, [1]);
});

test("shutdown() does not wait for a hook that waits for entities.close()", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a");
  host.spawn(() => host.entities.close());
  await hosts.sim.advance(10);
  assertLess(await hosts.durationOf(host.system.shutdown()), 100);
});

test("shutdown() runs the hooks at once although a second Entities has closed without them", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a");
  const second = await hosts.sim.run(Entities.open(host.system, {}));
  second.hostInMemory(Runners, () => host.make(() => host.sleep(100)));
  await hosts.sim.run(ask(second.at(Runners, "cart")).next());
  // A close that an actor calls waits for no ordinary actor.
  await tell(host.spawn(() => book(host))).run(hosts.job(() => void second.close()));
  await hosts.sim.advance(10);
  assertLess(await hosts.durationOf(host.system.shutdown()), 1_000);
});

test("shutdown() without work takes no time, although actors and keys have hooks", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a", { hasStore: false, stopped: () => {} });
  host.spawn(() => {});
  await hosts.sim.run(ask(host.entities.at(Runners, "cart")).next());
  assertEquals(await hosts.durationOf(host.system.shutdown()), 0);
});

test("shutdown() does not let outside traffic or a long poll delay the hooks of idle keys", async () => {
  using hosts = new Hosts();
  const savedAt: number[] = [];
  const host = await hosts.start("a", { stopped: () => savedAt.push(hosts.sim.now) });
  const { entities, system } = host;
  ask(entities.at(Runners, "poll")).run(hosts.job(() => new LateReply()), { timeout: Infinity }).catch(String);
  const call = async (ms: number): Promise<void> => {
    const job = hosts.job(() => host.sleep(ms));
    for (;;) await ask(entities.at(Runners, `${ms}`)).run(job);
  };
  for (const ms of [50, 51, 53]) call(ms).catch(String);
  await hosts.sim.advance(500);
  const beganAt = hosts.sim.now;
  await hosts.durationOf(system.shutdown());
  assertEquals(savedAt.filter((at) => at - beganAt < 1_000).length, 3);
});

test("shutdown() is not delayed by stored timers or outside calls that keep durable actors busy", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a");
  const { entities, system } = host;
  const call = async (key: string, job: Job): Promise<void> => {
    for (;;) await ask(entities.at(Ledgers, key)).run(job);
  };
  for (const ms of [101, 103, 107]) {
    const job = hosts.job(() => host.sleep(ms));
    call(`called ${ms}`, job).catch(String);
    tell(entities.at(Ledgers, `polling ${ms}`)).poll(job);
  }
  await hosts.sim.advance(550);
  assertLess(await hosts.durationOf(system.shutdown()), 1_000);
});

test("shutdown() leaves idle keys half of the timeout beside the long backlog of another key", async () => {
  using hosts = new Hosts();
  const savedAt: number[] = [];
  const host = await hosts.start("a", { stopped: (host) => host.sleep(4_000).then(() => savedAt.push(hosts.sim.now)) });
  const job = hosts.job(() => host.sleep(200));
  for (let n = 0; n < 100; n++) tell(host.entities.at(Runners, "busy")).run(job);
  await hosts.sim.run(ask(host.entities.at(Runners, "idle")).next());
  await hosts.durationOf(host.system.shutdown());
  assertEquals(savedAt.length, 1);
});

test("shutdown() leaves the loop of a key a quarter of the timeout to react to its signal", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a");
  let isSaved = false;
  const loop = hosts.job(async (_, ctx) => {
    await ctx.sleep(60_000).catch(() => host.sleep(2_400));
    isSaved = true;
  });
  await hosts.sim.run(tell(host.entities.at(Runners, "importer")).run(loop));
  await hosts.sim.advance(100);
  await hosts.durationOf(host.system.shutdown());
  assertEquals(isSaved, true);
});

test("shutdown() without hooks does no ordinary work after the entities have closed, and logs the rest", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a");
  let unbooked = 0;
  const charge = hosts.job(() => host.sleep(100).then(() => book(host)).catch(() => unbooked++));
  const till = host.spawn();
  for (let n = 0; n < 90; n++) tell(till).run(charge);
  await hosts.durationOf(host.system.shutdown());
  const isLogged = hosts.log.some(({ code }) => code === "tells-dropped");
  assertLess(unbooked, 2, "only the handler that runs at the cut");
  assertEquals(isLogged, true);
});

test("shutdown() without hooks lets an aborted loop save to a durable actor", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a");
  const loop = hosts.job((_, ctx) => ctx.sleep(60_000).catch(() => host.sleep(200).then(() => book(host))));
  const saved = ask(host.spawn()).run(loop, { timeout: Infinity });
  await hosts.sim.advance(1_000);
  await hosts.durationOf(host.system.shutdown());
  assertEquals(await saved, 1);
});

test("shutdown() stops no ordinary actor that the long backlog of a durable actor still calls", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a");
  const database = host.spawn(() => {});
  const query = hosts.job(() => host.sleep(100).then(() => ask(database).next()));
  const asks = Array.from({ length: 70 }, () => ask(host.entities.at(Ledgers, "all")).run(query, { timeout: 30_000 }));
  const results = Promise.allSettled(asks);
  await hosts.sim.advance(50);
  await hosts.durationOf(host.system.shutdown());
  assertEquals(new Set((await results).map(({ status }) => status)), new Set(["fulfilled"]));
});

test("shutdown() begins a step that an actor awaits, although its last attempt was long", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a");
  const Mails = workflow("mail", (ms: number, { step }) => step("send", () => host.sleep(ms).then(() => ms)));
  host.entities.host(Mails);
  await hosts.sim.run(host.entities.at(Mails, "large").start(8_000));
  await hosts.sim.advance(7_900);
  const small = host.entities.at(Mails, "small");
  const send = hosts.job(async () => {
    await host.sleep(200);
    await small.start(50);
    await host.sleep(200);
    return await small.result();
  });
  const sent = ask(host.spawn()).run(send);
  await hosts.durationOf(host.system.shutdown());
  assertEquals(await sent, 50);
});

test("close() holds no step back beside a long poll, which may be waiting for it", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("a");
  const steps = { begun: 0, finished: 0 };
  const Renders = workflow("render", (_: void, { step }) =>
    step("render", async () => {
      steps.begun++;
      await host.sleep(6_000);
      steps.finished++;
    }));
  host.entities.host(Renders, { queue: { concurrency: 1 } });
  for (const key of "abc") await hosts.sim.run(host.entities.at(Renders, key).start());
  // Steps begin for as long as the close waits for this long poll.
  ask(host.spawn()).run(hosts.job(() => new LateReply()), { timeout: Infinity }).catch(String);
  await hosts.sim.advance(1_500);
  await hosts.durationOf(host.entities.close({ timeout: 10_000 }));
  assertEquals(steps, { begun: 2, finished: 1 });
});

test("close() moves the durable actors at the half, so that a long step fails none of their calls", async () => {
  using hosts = new Hosts();
  const Exports = workflow<void, void>("export");
  const [a, b] = await hosts.startNodes(["a", "b"]) as [Host, Host];
  for (const host of [a, b]) host.entities.host(Exports, (_, { step }) => step("write", () => host.sleep(60_000)));
  await hosts.sim.advance(2_000);
  const keys = [..."abcdefgh"];
  await hosts.sim.run(Promise.all(keys.map((key) => a.entities.at(Exports, key).start())));
  const owners: Host[] = [];
  const noteOwner = hosts.job((host) => owners.push(host));
  const findOwners = async (): Promise<Set<Host>> => {
    await hosts.sim.run(Promise.all(keys.map((key) => ask(a.entities.at(Ledgers, key)).run(noteOwner))));
    return new Set(owners.splice(0));
  };
  const closed = b.entities.close();
  await hosts.sim.advance(4_000);
  const before = (await findOwners()).has(b);
  await hosts.sim.advance(3_000);
  assertEquals({ before, after: (await findOwners()).has(b) }, { before: true, after: false });
  await hosts.sim.run(closed);
});
