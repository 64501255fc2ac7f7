/**
 * Threads beside two processes and bare wires: `deno task bench threads`. All that is compared takes turns in one run.
 * Each figure is a median, with the least and the most.
 * @module
 */

import { Worker } from "node:worker_threads";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { Threads } from "@cinema/cinema/threads";
import { solutionsIn, Solvers } from "../../examples/queens/solver.ts";
import { expectHandled } from "../support/compare.ts";
import { median } from "../support/median.ts";
import type { BareRing } from "./bare_worker.ts";
import { Counters, PROTOCOLS } from "./counters.ts";

const ROUNDS = 11;
const WARMUP = 4;
const ASKS = 2_000;
const TELLS = 100_000;
const body = new Uint8Array(16);

/** A way to the other side. */
interface Wire {
  ask(): Promise<unknown>;
  /** Sends `TELLS` messages, and resolves when all have arrived. */
  tells(): Promise<unknown>;
}

const figures = new Map<string, number[]>();

function note(name: string, value: number): void {
  figures.set(name, [...figures.get(name) ?? [], value]);
}

async function msOf(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

async function bareWorker(ring?: BareRing): Promise<Worker> {
  const worker = new Worker(new URL("./bare_worker.ts", import.meta.url), { workerData: ring });
  await new Promise((resolve) => worker.once("message", resolve));
  return worker;
}

function actorWire(client: ClusterClient, name: keyof typeof PROTOCOLS): Wire {
  const counter = client.remoteAddr(name, PROTOCOLS[name]);
  return {
    ask: () => counter.send({ type: "sum" }),
    async tells() {
      const before = await counter.send({ type: "sum" });
      for (let n = 0; n < TELLS; n++) await counter.doSend({ type: "add", n: 1 });
      expectHandled((await counter.send({ type: "sum" })).n - before.n, TELLS);
    },
  };
}

function portWire(worker: Worker): Wire {
  const question = body.with(0, 1);
  const ask = () => new Promise((resolve) => worker.once("message", resolve).postMessage(question));
  return {
    ask,
    async tells() {
      // A port has no backpressure, so each thousandth message is an ask.
      for (let n = 1; n <= TELLS; n++) {
        if (n % 1_000 === 0) await ask();
        else worker.postMessage(body);
      }
    },
  };
}

function ringWire({ written, read, slots }: BareRing): Wire {
  let count = 0;
  const write = () => {
    slots[count % slots.length]!.set(body);
    Atomics.store(written, 0, ++count);
    Atomics.notify(written, 0);
  };
  const emptied = async () => {
    for (let seen; (seen = Atomics.load(read, 0)) < count;) await Atomics.waitAsync(read, 0, seen).value;
  };
  return {
    ask: () => (write(), emptied()),
    async tells() {
      for (let n = 0; n < TELLS; n++) {
        if (count - Atomics.load(read, 0) === slots.length) await emptied();
        write();
      }
      await emptied();
    },
  };
}

async function starts(): Promise<void> {
  await using running = new AsyncDisposableStack();
  const kinds = {
    "a bare worker": async () => running.adopt(await bareWorker(), async (worker) => void await worker.terminate()),
    "a thread": async () => running.use(await Threads.start(Solvers, { count: 1 })),
  };
  for (let round = 0; round < ROUNDS; round++) {
    for (const [name, start] of Object.entries(kinds)) {
      const { rss } = Deno.memoryUsage();
      note(`${name}: ms to start`, await msOf(start));
      note(`${name}: MB`, (Deno.memoryUsage().rss - rss) / 2 ** 20);
    }
  }
}

async function messages(): Promise<void> {
  await using shared = await Threads.start(Counters, { count: 1 });
  await using ports = await Threads.start(Counters, { count: 1, sharedMemory: false });
  await using node = new ClusterNode("bench", "127.0.0.1:0");
  await node.join([]);
  const args = ["run", "--allow-net", import.meta.resolve("./counters.ts"), "--seed", node.addr];
  await using _process = new Deno.Command(Deno.execPath(), { args, stdin: "piped" }).spawn();
  await node.waitForActor("protobuf");
  const memory = new SharedArrayBuffer(128 + 4_096 * body.length);
  const ring = {
    written: new Int32Array(memory, 0, 1),
    read: new Int32Array(memory, 64, 1),
    slots: Array.from({ length: 4_096 }, (_, n) => new Uint8Array(memory, 128 + n * body.length, body.length)),
  };
  const bare = await bareWorker(ring);
  const wires = {
    "threads": actorWire(shared.client, "protobuf"),
    "threads, JSON": actorWire(shared.client, "json"),
    "threads without shared memory": actorWire(ports.client, "protobuf"),
    "two processes": actorWire(new ClusterClient(node), "protobuf"),
    "a bare ring": ringWire(ring),
    "bare postMessage": portWire(bare),
  };
  for (let round = -WARMUP; round < ROUNDS; round++) {
    for (const [name, { ask, tells }] of Object.entries(wires)) {
      const asks: number[] = [];
      for (let n = 0; n < ASKS; n++) asks.push(await msOf(ask));
      const tellsMs = await msOf(tells);
      if (round < 0) continue;
      note(`${name}: µs an ask`, median(asks) * 1_000);
      note(`${name}: million tells a second`, TELLS / tellsMs / 1_000);
    }
  }
  await bare.terminate();
}

async function queens(): Promise<void> {
  await using one = await Threads.start(Solvers, { count: 1 });
  await using two = await Threads.start(Solvers, { count: 2 });
  const solve = (threads: Threads) => msOf(async () => expectHandled(await solutionsIn(threads, 13), 73_712));
  const bare = [1, 2].map(() => new Worker(new URL("./bare_queens.ts", import.meta.url)));
  const solveBare = async () => {
    const job = { size: 13, next: new Int32Array(new SharedArrayBuffer(4)) };
    const [a, b] = bare.map((worker) => new Promise<number>((done) => worker.once("message", done).postMessage(job)));
    expectHandled(await a! + await b!, 73_712);
  };
  for (let round = -1; round < ROUNDS; round++) {
    const [twoMs, oneMs, bareMs] = [await solve(two), await solve(one), await msOf(solveBare)];
    if (round < 0) continue;
    note("13 queens: ms on one thread", oneMs);
    note("13 queens: ms on two", twoMs);
    note("13 queens: speed-up", oneMs / twoMs);
    note("13 queens: speed-up of two bare workers", oneMs / bareMs);
  }
  await Promise.all(bare.map((worker) => worker.terminate()));
}

for (const part of [starts, messages, queens]) {
  if (Deno.args.length === 0 || Deno.args.includes(part.name)) await part();
}
for (const [name, values] of figures) {
  const [middle, least, most] = [median(values), Math.min(...values), Math.max(...values)].map((n) => n.toFixed(2));
  console.log(`${name}: ${middle} (${least} to ${most})`);
}
