// Needs its own isolate: it replaces the machine's time, which fake timers of other tests would take over.

import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ActorSystem, ask, type ContextOf, MethodActor, replyStream, systemClock } from "../../../mod.ts";
import { ClusterNode } from "../../../cluster/mod.ts";
import { MemoryNetwork, protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { Entities, entity } from "../../../src/durable/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { drain, serve } from "../stage.ts";
import "../../support/dirty_buffers.ts";

type Answer = (ctx: ContextOf<Model>) => ReadableStream<number>[];

class Model extends MethodActor {
  readonly #answer: Answer;
  constructor(answer: Answer) {
    super();
    this.#answer = answer;
  }
  answer(_: object, ctx: ContextOf<Model>): ReadableStream<number>[] {
    return this.#answer(ctx);
  }
}
const Models = protocol(Model, ["answer"]);

let computedMs = 0;

function* tokens(...durationsMs: number[]): Generator<number> {
  for (const ms of durationsMs) {
    computedMs += ms;
    yield ms;
  }
}

/** Reads an answer twice on the system's clock, which moves only by `computedMs`. Returns the log. */
async function logOf(answer: Answer, clock = systemClock): Promise<string[]> {
  using log = recordLog();
  const { now } = systemClock;
  using _ = { [Symbol.dispose]: () => void Object.assign(systemClock, { now }) };
  systemClock.now = () => computedMs;
  const options = { clock, transport: new MemoryNetwork(), silenceTimeout: 1e6 };
  await using system = new ActorSystem();
  await using server = await RemoteServer.bind("127.0.0.1:7000", options);
  server.register("model", system.spawn(() => new Model(answer)), Models);
  await using client = await RemoteClient.connect("127.0.0.1:7000", { ...options, askTimeout: Infinity });
  for (let round = 0; round < 2; round++) {
    const streams = await ask(client.remoteAddr("model", Models)).answer();
    await Promise.all(streams.map((stream) => Array.fromAsync(stream)));
  }
  return log.records.map(({ code, message }) => `${code}: ${message}`);
}

test("only a plain source that blocks the event loop for over a second is logged, and only once", async () => {
  const slow = () => tokens(...Array(40).fill(40));
  async function* yielding() {
    for (const token of slow()) yield await systemClock.yield().then(() => token);
  }
  const quiet = {
    short: await logOf(() => [ReadableStream.from(slow().take(20))]),
    yielding: await logOf(() => [ReadableStream.from(yielding())]),
    replyStream: await logOf((ctx) => [replyStream(ctx, slow)]),
    broadcast: await logOf(() => ReadableStream.from(slow()).tee()),
    slowHandlerBetweenReads: await logOf(() => [ReadableStream.from(tokens(0, 0, 3_000, 0))]),
    clockOfTest: await logOf(() => [ReadableStream.from(slow())], { ...systemClock, now: () => computedMs }),
  };
  assertEquals(Object.entries(quiet).filter(([, log]) => log.length > 0), []);
  const log = await logOf(() => [ReadableStream.from(slow())]);
  assertMatch(log.join("\n"), /^blocking-stream: A stream of "answer".*replyStream\(\).*$/);
});

test("a blocking source of an actor by key is logged with the name of its method", async () => {
  class Poet extends MethodActor {
    compose(): ReadableStream<number> {
      return ReadableStream.from(tokens(...Array(40).fill(40)));
    }
  }
  const Poets = entity<Poet>("poet");
  using log = recordLog();
  await using stack = new AsyncDisposableStack();
  const { now } = systemClock;
  stack.defer(() => void Object.assign(systemClock, { now }));
  systemClock.now = () => now.call(systemClock) + computedMs;
  const transport = new MemoryNetwork();
  async function open(port: number): Promise<Entities> {
    const system = stack.use(new ActorSystem({ askTimeout: Infinity }));
    const node = stack.use(new ClusterNode(`node-${port}`, `127.0.0.1:${port}`, { transport }));
    await node.join(["127.0.0.1:7000"]);
    return stack.use(await Entities.open(system, { node }));
  }
  (await open(7000)).hostInMemory(Poets, () => new Poet());
  const caller = await open(7001);
  await Array.fromAsync(await ask(caller.at(Poets, "ada")).compose());
  assertEquals(log.records.filter(({ code }) => code === "blocking-stream").map(({ subject }) => subject), ["compose"]);
});

test("a bug in a source is logged with its frames but not its text, and a deliberate error is not logged", async () => {
  using log = recordLog();
  function* rowsOfInvoices(type: ErrorConstructor): Generator<number> {
    yield 1;
    throw new type("The password is swordfish");
  }
  const answer = () => [Error, TypeError].map((type) => ReadableStream.from(rowsOfInvoices(type)));
  const { sim, client } = await serve(() => new Model(answer), Models);
  for (const stream of await sim.run(ask(client.remoteAddr("main", Models)).answer())) {
    assertStringIncludes((await sim.run(drain(stream))).error!.message, "swordfish");
  }
  await sim.advance(120_000);
  assertEquals(log.records.map(({ code }) => code), ["stream-failed"]);
  assertMatch(log.records[0]!.message, /"answer" failed with a TypeError.*\n +at rowsOfInvoices/);
  assertEquals(Deno.inspect(log.records).includes("swordfish"), false);
});
