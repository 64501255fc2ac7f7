/**
 * In-memory actors by key beside their floor: a `Map` of ordinary actors or, on another node, one actor with a name.
 * Run it with `deno task bench by-key`.
 *
 * @module
 */

import { type ActorRef, ActorSystem, type Addr } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { Entities, entity } from "@cinema/cinema/durable";
import { protocol } from "@cinema/cinema/remote";
import { expectHandled, times } from "../support/compare.ts";
import { cpuMs } from "../support/cpu_time.ts";
import { medianPair, type Pair, ratioOf } from "../support/median_pair.ts";
import { type Count, Counter, type Tick } from "./counter.ts";

const WARMUP = 2;
const RUNS = 7;
const KEYS = Array.from({ length: 1_000 }, (_, n) => `user-${n}`);
const NEW_KEYS = times(20_000);

const Counters = entity<Tick | Count>("counter");
const { gc } = globalThis as unknown as { gc(): void };

/** Returns the address of a key. */
type Lookup = (key: string) => Pick<ActorRef<Tick | Count>, "send" | "doSend">;

function inMap(system: ActorSystem): Lookup {
  const actors = new Map<string, Addr<Tick | Count>>();
  return (key) => actors.get(key) ?? actors.set(key, system.spawn(() => new Counter())).get(key)!;
}

function hosted(entities: Entities): Lookup {
  entities.hostInMemory(Counters, () => new Counter(), { idleTimeout: 3_600_000 });
  return (key) => entities.at(Counters, key);
}

/** Prints the median pair of a measurement as a row of a Markdown table. */
async function printRow(name: string, unit: string, measure: () => Promise<Pair>): Promise<void> {
  const pairs: Pair[] = [];
  while (pairs.length < WARMUP + RUNS) pairs.push(await measure());
  const pair = medianPair(pairs.slice(WARMUP));
  const figures = pair.map((figure) => `${Math.round(figure).toLocaleString("en")} ${unit}`);
  console.log(`| ${name} | ${figures.join(" | ")} | ${ratioOf(pair).toFixed(2)} |`);
}

interface Load {
  readonly verb: "ask" | "tell";
  readonly count: number;
  /** The number of loops, each of which awaits its messages one by one. */
  readonly senders?: number;
}

async function send(at: Lookup, { verb, count, senders = 1 }: Load): Promise<void> {
  let next = 0;
  let accepted = 0;
  await Promise.all(Array.from({ length: senders }, async () => {
    while (next < count) {
      const to = at(KEYS[next++ % KEYS.length]!);
      if (verb === "ask") await to.send({ type: "count" });
      else if (await to.doSend({ type: "tick", n: 1 }) !== "sent") continue;
      accepted++;
    }
  }));
  // The reply follows the last tell.
  await at(KEYS[(count - 1) % KEYS.length]!).send({ type: "count" });
  expectHandled(accepted, count);
}

async function cpuNsEach(run: () => Promise<void>, operations: number): Promise<number> {
  const start = cpuMs();
  await run();
  return (cpuMs() - start) * 1e6 / operations;
}

function compareMessages(name: string, sides: Record<"floor" | "byKey", Lookup>, load: Load): Promise<void> {
  const time = (at: Lookup) => cpuNsEach(() => send(at, load), load.count);
  return printRow(`${load.verb}: ${name}`, "ns", async () => [await time(sides.floor), await time(sides.byKey)]);
}

/** Measures the first asks of many keys, in a new system for each side. */
function compareStarts(name: string, unit: string, measure: (start: () => Promise<void>) => Promise<number>) {
  const run = async (side: "floor" | "byKey"): Promise<number> => {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, {});
    const at = side === "floor" ? inMap(system) : hosted(entities);
    const figure = await measure(async () => {
      for (let n = 0; n < NEW_KEYS; n++) await at(`user-${n}`).send({ type: "count" });
    });
    // This also keeps the floor's map reachable until the heap has been read.
    expectHandled(await at("user-0").send({ type: "count" }), 2);
    return figure;
  };
  return printRow(name, unit, async () => [await run("floor"), await run("byKey")]);
}

async function heapUsed(): Promise<number> {
  await new Promise((resolve) => setTimeout(resolve, 50));
  gc();
  return Deno.memoryUsage().heapUsed;
}

async function compareInProcess(): Promise<void> {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, {});
  const sides = { floor: inMap(system), byKey: hosted(entities) };
  for (const verb of ["ask", "tell"] as const) {
    await compareMessages("without a cluster", sides, { verb, count: times(20_000) });
  }
}

async function compareInCluster(): Promise<void> {
  await using system = new ActorSystem();
  await using node = new ClusterNode("host", "127.0.0.1:0", { preset: "wan" });
  await node.join([]);
  await using entities = await Entities.open(system, { node });
  const local = { floor: inMap(system), byKey: hosted(entities) };
  for (const verb of ["ask", "tell"] as const) {
    await compareMessages("to the sender's own node", local, { verb, count: times(20_000) });
  }

  const CounterProtocol = protocol(Counter, ["tick", "count"]);
  node.register("counter", system.spawn(() => new Counter()), CounterProtocol);
  await using webSystem = new ActorSystem();
  await using webNode = new ClusterNode("web", "127.0.0.1:0", { preset: "wan" });
  await webNode.join([node.addr]);
  await webNode.waitForActor("counter");
  await using web = await Entities.open(webSystem, { node: webNode });
  const named = new ClusterClient(webNode).remoteAddr("counter", CounterProtocol);
  const remote = { floor: () => named, byKey: (key: string) => web.at(Counters, key) };
  for (const verb of ["ask", "tell"] as const) {
    await compareMessages("to another node", remote, { verb, count: times(1_000) });
    await compareMessages("to another node, 100 at a time", remote, { verb, count: times(4_000), senders: 100 });
  }
}

console.log("| for each operation | floor | by key | ratio |\n| --- | --- | --- | --- |");
await compareInProcess();
await compareInCluster();
await compareStarts("the start and first reply of a key", "ns", (start) => cpuNsEach(start, NEW_KEYS));
await compareStarts("the heap of a live key", "bytes", async (start) => {
  const before = await heapUsed();
  await start();
  return (await heapUsed() - before) / NEW_KEYS;
});
