// Cycles of tells through several nodes, and pipelines that look like them.

import "../../support/dirty_buffers.ts";
import { assertEquals, assertLess, assertStringIncludes, assertThrows } from "@std/assert";
import { ask, MethodActor, pool, tell } from "../../../mod.ts";
import { ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { decodeProbe } from "../../../remote/wire/cycle_probe.ts";
import { Entities, entity } from "../../../src/durable/mod.ts";
import { ActorSystem } from "../../../src/actor/system.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { type Host, startNode } from "../stage.ts";

const JOBS = 2_000;

/** An actor whose handlers run the functions of its test. */
class Station extends MethodActor {
  readonly #take: () => unknown;
  constructor(take: () => unknown) {
    super();
    this.#take = take;
  }
  async take(_: { text?: string }): Promise<void> {
    await this.#take();
  }
  async run({ work }: { work: () => unknown }): Promise<void> {
    await work();
  }
}
const Taking = protocol(Station, ["take"]);

function register(host: Host, name: string, take: () => unknown, options: { maxWaiting?: number } = {}) {
  const addr = host.system.spawn(() => new Station(take), { name, capacity: 4, ...options });
  host.node.register(name, addr, Taking);
  return addr;
}

async function send(from: Host, name: string, count = 1, text = "") {
  for (let n = 0; n < count; n++) await tell(from.client.remoteAddr(name, Taking)).take({ text });
}

async function nodes() {
  const sim = new Simulation({ seed: 1 });
  return { sim, a: await startNode(sim, "a"), b: await startNode(sim, "b"), c: await startNode(sim, "c") };
}

test("a cycle through three nodes and a local actor makes progress", async () => {
  using log = recordLog();
  const { sim, a, b, c } = await nodes();
  let results = 0;
  const boss = register(a, "boss", () => results++);
  const packer = register(b, "packer", () => send(b, "shipper"));
  register(b, "picker", () => tell(packer).take({}));
  register(c, "shipper", () => send(c, "boss"));
  await sim.advance(2_000);
  await tell(boss).run({ work: () => send(a, "picker", 3 * JOBS) });
  await sim.advance(20_000);
  assertEquals({ results, log: log.records }, { results: 3 * JOBS, log: [] });
});

for (const place of ["is being handled", "waits in the mailbox"]) {
  test(`a cycle of tells and a remote ask that ${place} makes progress`, async () => {
    const { sim, a, b } = await nodes();
    let results = 0;
    const boss = register(a, "boss", () => results++);
    const helper = register(b, "helper", () => send(b, "boss", JOBS));
    register(b, "worker", () => ask(helper).take({}));
    await sim.advance(2_000);
    const earlier = place === "is being handled" ? 0 : 3;
    const work = async () => {
      await send(a, "worker", earlier);
      await a.sleep(20);
      await ask(a.client.remoteAddr("worker", Taking)).take({});
    };
    await sim.run(ask(boss).run({ work }));
    await sim.advance(1_000);
    assertEquals(results, (earlier + 1) * JOBS);
  });
}

test("a key that asks a key on another node gets its reply after many tells from that key", async () => {
  const { sim, a, b } = await nodes();
  class Keyed extends MethodActor {
    readonly #take: () => unknown;
    constructor(take: () => unknown) {
      super();
      this.#take = take;
    }
    async take(_: { text?: string }): Promise<void> {
      await this.#take();
    }
  }
  const Boss = entity<Keyed>("boss");
  const Worker = entity<Keyed>("worker");
  const [east, west] = await sim.run(Promise.all([a, b].map(({ system, node }) => Entities.open(system, { node }))));
  let calls = 0;
  const report = async () => {
    for (let n = 0; n < 20; n++) await tell(west!.at(Boss, "one")).take({});
  };
  const order = () => calls++ === 0 && ask(east!.at(Worker, "one")).take({});
  east!.hostInMemory(Boss, () => new Keyed(order), { capacity: 4 });
  west!.hostInMemory(Worker, () => new Keyed(report));
  await sim.advance(2_000);
  await sim.run(ask(east!.at(Boss, "one")).take({}));
  await sim.advance(1_000);
  assertEquals(calls, 21);
});

test("a cycle through a registered pool makes progress", async () => {
  const { sim, a, b } = await nodes();
  let results = 0;
  const boss = register(a, "boss", () => results++);
  const workers = [1, 2].map(() => b.system.spawn(() => new Station(() => send(b, "boss")), { capacity: 4 }));
  b.node.register("workers", pool(workers), Taking);
  await sim.advance(2_000);
  await tell(boss).run({ work: () => send(a, "workers", JOBS) });
  await sim.advance(20_000);
  assertEquals(results, JOBS);
});

test("a cycle of messages that each exceed the budget of a connection makes progress", async () => {
  const { sim, a, b } = await nodes();
  const text = "x".repeat(4_300_000);
  let results = 0;
  const boss = register(a, "boss", () => results++);
  register(b, "worker", () => send(b, "boss", 1, text));
  await sim.advance(2_000);
  await tell(boss).run({ work: () => send(a, "worker", 14, text) });
  await sim.advance(20_000);
  assertEquals(results, 14);
});

test("a cycle makes progress if its waiting tell is a large one behind small ones", async () => {
  const { sim, a, b } = await nodes();
  let results = 0;
  const boss = register(a, "boss", () => results++);
  register(b, "worker", () => send(b, "boss", 100));
  await sim.advance(2_000);
  await tell(boss).run({ work: () => send(a, "worker", 10).then(() => send(a, "worker", 1, "x".repeat(100_000))) });
  await sim.advance(5_000);
  assertEquals(results, 1_100);
});

test("a cycle between two programs that call each other through a RemoteClient makes progress", async () => {
  const sim = new Simulation({ seed: 1 });
  const start = (name: string, take: () => unknown) =>
    sim.start(name, async (process) => {
      const { transport, clock, random } = process;
      const addr = new ActorSystem(process).spawn(() => new Station(take));
      (await RemoteServer.bind(process.addr, { transport, clock, random })).register("station", addr, Taking);
      const connect = async (to: string) =>
        tell((await RemoteClient.connect(`${to}:7000`, { transport, clock, random })).remoteAddr("station", Taking));
      return { addr, connect };
    });
  let results = 0;
  const boss = await start("boss", () => results++);
  const worker = await start("worker", (): unknown => toBoss.take({}));
  const toBoss = await sim.run(worker.connect("boss"));
  const toWorker = await sim.run(boss.connect("worker"));
  await tell(boss.addr).run({
    work: async () => {
      for (let n = 0; n < 2 * JOBS; n++) await toWorker.take({});
    },
  });
  await sim.advance(20_000);
  assertEquals(results, 2 * JOBS);
});

test("a cycle through two nodes that needs more than maxWaiting loses tells, and the log names it", async () => {
  using log = recordLog();
  const { sim, a, b } = await nodes();
  const small = { maxWaiting: 1_100 };
  let isOver = false;
  const boss = register(a, "small-boss", () => {}, small);
  register(b, "small-worker", () => send(b, "small-boss"), small);
  await sim.advance(2_000);
  await tell(boss).run({ work: () => send(a, "small-worker", 5 * JOBS).then(() => isOver = true) });
  await sim.advance(29_000);
  assertEquals({ isOver, log: log.records }, { isOver: false, log: [] });
  await sim.advance(10_000);
  assertEquals(isOver, true);
  const { message } = log.records.find(({ code }) => code === "tells-stuck")!;
  assertStringIncludes(message, message.startsWith("/small-boss") ? "boss -> /small-worker" : "worker -> /small-boss");
});

test("a stalled pipeline that goes back and forth between two nodes keeps its backpressure", async () => {
  using log = recordLog();
  const { sim, a, b } = await nodes();
  const source = register(a, "source", () => {});
  register(b, "first", () => send(b, "second"));
  register(a, "second", () => send(a, "sink"));
  register(b, "sink", () => b.sleep(3_600_000));
  await sim.advance(2_000);
  let sent = 0;
  await tell(source).run({
    work: async () => {
      for (; sent < 5 * JOBS; sent++) await send(a, "first");
    },
  });
  await sim.advance(40_000);
  assertLess(sent, 2 * JOBS);
  assertEquals(log.records, []);
});

test("a tell that an earlier handler has left behind closes no cycle", async () => {
  const { sim, a, b } = await nodes();
  const boss = register(a, "boss", () => a.sleep(3_600_000));
  const worker = register(b, "worker", () => send(b, "boss"));
  await sim.advance(2_000);
  await tell(boss).run({ work: () => Array.from({ length: 2 * JOBS }, () => send(a, "worker")) });
  await sim.advance(10_000);
  assertLess(-Math.min(worker.desiredSize!, boss.desiredSize!), 500);
});

/** Rooms by key on two nodes. Each post is told to a room of the other node. */
async function playRooms(keys: number, posts: number, limits: { sendBytesMax?: number } = {}): Promise<number> {
  const sim = new Simulation({ seed: 1 });
  const start = (name: string) =>
    sim.start(name, async (process) => {
      const node = new ClusterNode(name, process.addr, { ...process, ...limits });
      await node.join(["a:7000"]);
      return await Entities.open(new ActorSystem(process), { node });
    });
  let heard = 0;
  class Room extends MethodActor {
    readonly #other: (key: string) => { hear(): Promise<unknown> };
    constructor(other: (key: string) => { hear(): Promise<unknown> }) {
      super();
      this.#other = other;
    }
    async post({ to }: { to: string }): Promise<void> {
      await this.#other(to).hear();
    }
    hear(): void {
      heard++;
    }
  }
  const kinds = [entity<Room>("east"), entity<Room>("west")];
  const sides = [await start("a"), await start("b")];
  const otherOf = (side: number) => (key: string) => tell(sides[side]!.at(kinds[1 - side]!, key));
  for (const side of [0, 1]) sides[side]!.hostInMemory(kinds[side]!, () => new Room(otherOf(side)), { capacity: 4 });
  await sim.advance(2_000);
  for (let n = 0; n < posts; n++) {
    for (const side of [0, 1]) otherOf(side)(`${n % keys}`).post({ to: `${(n * n + side) % 97 % keys}` });
  }
  for (let second = 0; second < 120 && heard < 2 * posts; second++) await sim.advance(1_000);
  return heard;
}

test("cycles among many keys make progress", async () => {
  assertEquals(await playRooms(40, 3_000), 6_000);
});

test("a cycle of keys makes progress behind a burst that has filled the connection", async () => {
  assertEquals(await playRooms(1, 400, { sendBytesMax: 10_000 }), 800);
});

test("decodeProbe() refuses a payload that is no probe", () => {
  for (const text of ["", "null", "{}", '{"id":1,"rank":1,"via":0,"path":[1]}']) {
    assertThrows(() => decodeProbe(new TextEncoder().encode(text)), Error, "Invalid probe");
  }
});
