// Without a store, a key returns to one actor after the nodes have disagreed on its owner. In virtual time.

import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import { ask, type ContextOf, LateReply, MethodActor, replyStream, tell } from "../../../../../mod.ts";
import { type Entities, entity } from "../../../../../src/durable/mod.ts";
import { SHARDS_IN_MEMORY } from "../../../../../src/durable/sharding/limits.ts";
import { shardOf } from "../../../../../src/durable/store/shard_of.ts";
import { heavyTest } from "../../../../support/long.ts";
import { test } from "../../../../support/pure.ts";
import { askAll, Fleet, KEYS, sleep } from "./room_fleet.ts";

type Nodes = Readonly<Record<"one" | "two" | "web", Entities>>;

/** Starts two hosts, and a node "web" that has not heard of the second, and so sends all keys to the first. */
async function withLateSender(fleet: Fleet, host = (name: string) => fleet.host(name)): Promise<Nodes> {
  const { sim } = fleet;
  const one = await host("one");
  const web = await fleet.join("web");
  await sim.advance(1_000);
  sim.setDelay([400, 400], ["one", "two"], ["web"]);
  const two = await host("two");
  await sim.advance(250);
  return { one, two, web };
}

for (const [what, always] of [["actor", []], ["singleton", KEYS]] as const) {
  test(`the second ${what} that a late sender has started stops with a warning`, async () => {
    using fleet = new Fleet();
    const { sim } = fleet;
    const { one, two, web } = await withLateSender(fleet, (name) => fleet.host(name, { always }));
    await sim.run(askAll(web));
    const owners = await sim.run(askAll(two));
    assertGreater(fleet.keys().length, KEYS.length);
    await sim.advance(6_000);
    assertEquals(fleet.keys(), KEYS);
    for (const from of [one, web]) assertEquals(await sim.run(askAll(from)), owners);
    assertMatch(fleet.logged("misplaced-actor")[0]!, /^\/room\/\w stops on the node one, and loses its state/);
  });
}

test("a node with a misplaced actor sends its own messages to the key's owner", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const { one, two, web } = await withLateSender(fleet);
  await sim.run(askAll(web));
  assertEquals(await sim.run(askAll(one)), await sim.run(askAll(two)));
  assertGreater(fleet.keys().length, KEYS.length);
});

test("a misplaced actor keeps running if its node becomes the key's owner", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const { two, web } = await withLateSender(fleet);
  await sim.run(askAll(web));
  await sim.run(two.close());
  await sim.advance(10_000);
  assertEquals({ keys: fleet.keys("one"), logged: fleet.logged("misplaced-actor") }, { keys: KEYS, logged: [] });
});

test("no actor stops as misplaced after a join that every node has heard of", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const { web } = await withLateSender(fleet);
  await sim.advance(3_000);
  await sim.run(askAll(web));
  await sim.advance(10_000);
  assertEquals({ keys: fleet.keys(), logged: fleet.logged("misplaced-actor") }, { keys: KEYS, logged: [] });
});

test("a sender ignores a redirect from before the last change of the hosts", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const web = await fleet.join("web");
  const one = await fleet.host("one", { stopMs: 300 });
  await fleet.host("two");
  const three = await fleet.join("three");
  await sim.advance(6_000);
  await sim.run(askAll(web));
  // The closing host redirects all its keys to "two", because it hears of "three" late.
  sim.setDelay([400, 400], ["three"], ["one"]);
  const closed = one.close();
  const redirected = askAll(web);
  await sim.advance(50);
  await fleet.host("three");
  await sim.run(redirected);
  assertEquals(await sim.run(askAll(web)), await sim.run(askAll(three)));
  await sim.run(closed);
});

heavyTest("all nodes reach the same actors after a partition has healed under traffic", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const nodes: Entities[] = [];
  for (const name of ["one", "two", "three", "four"]) nodes.push(await fleet.host(name));
  sim.setDelay([2, 20]);
  await sim.advance(5_000);
  const cut = sim.partition(["one", "two"], ["three", "four"]);
  await sim.advance(38_000);
  cut.heal();
  for (let round = 0; round < 20; round++) {
    Promise.allSettled(nodes.map((from) => askAll(from)));
    await sim.advance(10);
  }
  // Steady calls would keep a misplaced actor alive, if their senders kept following a wrong redirect.
  for (let round = 0; round < 8; round++) {
    await sim.advance(3_000);
    await sim.run(Promise.allSettled(nodes.map((from) => askAll(from))));
  }
  assertEquals(fleet.keys(), KEYS);
  const [first, ...others] = await sim.run(Promise.all(nodes.map((from) => askAll(from))));
  for (const owners of others) assertEquals(owners, first);
});

test("a misplaced actor stays for 5 s after the last message of a late sender, and not the first", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  await fleet.host("one");
  const web = await fleet.join("web");
  await sim.advance(1_000);
  const blocked = sim.blockConnections(["web"], ["two"]);
  await fleet.host("two");
  for (let round = 0; round < 2; round++) {
    await sim.advance(600);
    assertEquals(new Set(await sim.run(askAll(web))), new Set(["one"]));
  }
  blocked.heal();
  await sim.advance(4_800);
  assertEquals(fleet.keys("one"), KEYS);
  await sim.advance(400);
  assertGreater(KEYS.length, fleet.keys("one").length);
});

test("all nodes reach the same actors after one was busy while another returned from a pause", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const one = await fleet.host("one");
  const busy = await fleet.host("busy");
  await fleet.host("paused");
  await sim.advance(3_000);
  sim.pause("paused", 10_000);
  await sim.advance(9_990);
  busy.system.clock.schedule(0, () => {
    sim.compute("busy", 200);
    Promise.allSettled([askAll(busy)]);
  });
  await sim.advance(15_000);
  assertEquals(await sim.run(askAll(one)), await sim.run(askAll(busy)));
  assertEquals(fleet.keys(), KEYS);
});

interface Counts {
  running: number;
  finished: number;
}

/** Works for 20 s in several ways, or polls forever. A stop interrupts each of them. */
class Report extends MethodActor {
  readonly #counts: Counts;

  constructor(counts: Counts) {
    super();
    this.#counts = counts;
  }
  override started(): void {
    this.#counts.running++;
  }
  async build(_: object, ctx: ContextOf<Report>): Promise<void> {
    await ctx.sleep(20_000);
    this.#counts.finished++;
  }
  replyLate(_: object, ctx: ContextOf<Report>): LateReply<number> {
    const reply = new LateReply<number>();
    ctx.sleep(20_000).then(() => reply.resolve(this.#counts.finished++), (error) => reply.reject(error));
    return reply;
  }
  async delegate(_: object, ctx: ContextOf<Report>): Promise<void> {
    await tell(ctx.spawnChild(() => new Report(this.#counts))).build();
  }
  download(_: object, ctx: ContextOf<Report>): ReadableStream<string> {
    const counts = this.#counts;
    return replyStream(ctx, async function* () {
      for (let chunk = 0; chunk < 30; chunk++) yield "x".repeat(40_000);
      counts.finished++;
    });
  }
  poll(_: object, ctx: ContextOf<Report>): void {
    ctx.pipeToSelf(sleep(ctx, 2_000), () => ({ type: "poll" }));
  }
  override stopped(): void {
    this.#counts.running--;
  }
}
const Reports = entity<Report>("report");
const REPORT_KEYS = KEYS.slice(0, 6);
const LONG = { timeout: 50_000 };

type Call = (web: Entities, key: string) => Promise<unknown>;

/** Lets a late sender call each report, so that some of them run on the wrong node. */
async function callReports(fleet: Fleet, call: Call, always: readonly string[] = []): Promise<Counts> {
  const counts = { running: 0, finished: 0 };
  const { web } = await withLateSender(fleet, async (name) => {
    const entities = await fleet.join(name);
    entities.hostInMemory(Reports, () => new Report(counts), { always, idleTimeout: Infinity });
    return entities;
  });
  await fleet.sim.run(Promise.all(REPORT_KEYS.map((key) => call(web, key))));
  return counts;
}

/** Returns another key of the same shard. */
function neighbourOf(key: string): string {
  let other = 0;
  while (shardOf(`${other}`, SHARDS_IN_MEMORY) !== shardOf(key, SHARDS_IN_MEMORY)) other++;
  return `${other}`;
}

const WORK: Record<string, { readonly call: Call; readonly always?: readonly string[] }> = {
  "a long handler": { call: (web, key) => tell(web.at(Reports, key)).build() },
  "the work of its child": { call: (web, key) => tell(web.at(Reports, key)).delegate() },
  "a stream with a slow reader": {
    call: async (web, key) => {
      for await (const _ of await ask(web.at(Reports, key)).download()) await sleep(web, 1_000);
    },
  },
  "a long ask, even as a singleton": {
    call: (web, key) => ask(web.at(Reports, key)).build({}, LONG),
    always: REPORT_KEYS,
  },
  "a late reply, even as a singleton": {
    call: (web, key) => ask(web.at(Reports, key)).replyLate({}, LONG),
    always: REPORT_KEYS,
  },
  "a long handler, even in the shard of a singleton": {
    call: (web, key) => tell(web.at(Reports, key)).build(),
    always: REPORT_KEYS.map(neighbourOf),
  },
};

for (const [work, { call, always }] of Object.entries(WORK)) {
  test(`before it stops, a misplaced actor finishes ${work}`, async () => {
    using fleet = new Fleet();
    const counts = await callReports(fleet, call, always);
    await fleet.sim.advance(21_000);
    assertEquals(counts.finished, REPORT_KEYS.length);
    assertGreater(fleet.logged("misplaced-actor").length, 0);
  });
}

const poll: Call = (web, key) => tell(web.at(Reports, key)).poll();

test("a misplaced actor that is never idle stops after a minute", async () => {
  using fleet = new Fleet();
  const counts = await callReports(fleet, poll);
  await fleet.sim.advance(55_000);
  assertEquals(counts.running, REPORT_KEYS.length);
  await fleet.sim.advance(10_000);
  assertGreater(REPORT_KEYS.length, counts.running);
});

test("a misplaced singleton without a caller stops within seconds, even if it is never idle", async () => {
  using fleet = new Fleet();
  const counts = await callReports(fleet, poll, REPORT_KEYS);
  assertGreater(counts.running, REPORT_KEYS.length);
  await fleet.sim.advance(10_000);
  assertEquals(counts.running, REPORT_KEYS.length);
});
