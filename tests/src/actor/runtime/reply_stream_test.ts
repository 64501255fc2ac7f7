import { AsyncLocalStorage } from "node:async_hooks";
import { EventEmitter, getEventListeners, on } from "node:events";
import { createInterface } from "node:readline";
import { PassThrough } from "node:stream";
import { assert, assertEquals, assertLess, assertRejects, assertThrows, fail } from "@std/assert";
import {
  ActorSystem,
  ask,
  ContextClosedError,
  type ContextOf,
  MethodActor,
  replyStream,
  SupervisorStrategy,
  systemClock,
  tell,
  type UnobservedFailure,
} from "../../../../mod.ts";
import { TURNS_PER_YIELD } from "../../../../src/base/limits.ts";
import { runtimeOf } from "../../../../src/actor/system.ts";
import { test } from "../../../support/pure.ts";
import { recordAll } from "../../../support/record.ts";
import { VirtualSystem } from "../../../support/virtual.ts";

type Open = Parameters<typeof replyStream<unknown>>[1];

class Host extends MethodActor {
  run({ work }: { work: (ctx: ContextOf<Host>) => unknown }, ctx: ContextOf<Host>): unknown {
    return work(ctx);
  }
}

function start(options: object = {}) {
  const failures: UnobservedFailure[] = [];
  const system = new VirtualSystem({ onUnobservedFailure: (failure) => void failures.push(failure) });
  const addr = system.spawn(() => new Host(), { name: "host", ...options });
  const run = (work: (ctx: ContextOf<Host>) => unknown) => ask(addr).run({ work });
  return {
    system,
    clock: system.clock,
    addr,
    run,
    failures: () => failures.map(({ addr, error }) => `${addr.id}: ${error}`),
    answer: (open: Open) => run((ctx) => replyStream(ctx, open)) as Promise<ReadableStream<unknown>>,
    sleep: (ms: number) => new Promise<void>((resolve) => system.clock.schedule(ms, resolve)),
    [Symbol.asyncDispose]: () => system[Symbol.asyncDispose](),
  };
}

/** Cancels a stream 10 ms into its first read, and lets a second pass. */
async function leaveDuringRead(host: ReturnType<typeof start>, open: Open): Promise<void> {
  const reader = (await host.answer(open)).getReader();
  const read = reader.read();
  await host.clock.advance(10);
  await Promise.all([reader.cancel(), read]);
  await host.clock.advance(1_000);
}

function untilAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
}

test("replyStream() takes a stream or any iterable, and a clean end never aborts its signal", async () => {
  await using host = start();
  const signals: AbortSignal[] = [];
  const sources = [[1, 2], [1, 2].values(), ReadableStream.from([1, 2]), ReadableStream.from([1, 2]).values()];
  for (const source of [...sources, Promise.resolve([1, 2])]) {
    const stream = await host.answer((signal) => {
      signals.push(signal);
      return source;
    });
    assertEquals(await Array.fromAsync(stream), [1, 2]);
  }
  await host.system.stop(host.addr);
  assertEquals(signals.filter(({ aborted }) => aborted), []);
});

test("replyStream() opens nothing before a read, and makes one chunk for each read", async () => {
  await using host = start();
  const seen = { opened: 0, made: 0 };
  function open() {
    seen.opened++;
    return Array(9).keys().map(() => seen.made++);
  }
  await (await host.answer(open)).cancel();
  const reader = (await host.answer(open)).getReader();
  await host.clock.advance(1_000);
  assertEquals(seen, { opened: 0, made: 0 });
  const reads = await Promise.all([reader.read(), reader.read(), reader.read()]);
  await host.clock.advance(1_000);
  assertEquals({ ...seen, values: reads.map(({ value }) => value) }, { opened: 1, made: 3, values: [0, 1, 2] });
});

test("a reader that leaves aborts the signal and ends the generator, and no rejection is reported", async () => {
  await using host = start();
  let reason: Error | undefined;
  const stream = await host.answer(async function* (signal) {
    const nextPage = untilAborted(signal).catch((cause) => Promise.reject(new Error("Aborted", { cause })));
    try {
      yield 1;
      yield await nextPage;
    } finally {
      reason = signal.reason;
    }
  });
  const reader = stream.getReader();
  await reader.read();
  await reader.cancel("The tab was closed");
  await host.clock.advance(10_000);
  assertEquals({ reason: reason?.name, failures: host.failures() }, { reason: "AbortError", failures: [] });
});

test("a stream that is cancelled while its first read waits for a turn opens nothing", async () => {
  await using host = start();
  let opened = 0;
  const reader = (await host.answer(() => [opened++])).getReader();
  await host.clock.advance(0);
  while (runtimeOf(host.system).scheduler.spend());
  await Promise.all([reader.read(), reader.cancel()]);
  await host.clock.advance(0);
  assertEquals(opened, 0);
});

test("a reply stream that has ended leaves no listener on the signal of its context", async () => {
  const { signal } = new AbortController();
  await Array.fromAsync(replyStream({ id: "/test", signal, sleep: () => Promise.resolve() }, () => "hi"));
  await systemClock.yield();
  assertEquals(getEventListeners(signal, "abort"), []);
});

test("a source that opens after its reader has left is cancelled, and a failed clean-up is reported", async () => {
  await using host = start();
  const source = new ReadableStream({ cancel: () => Promise.reject(new Error("Cannot close")) });
  const reader = (await host.answer(() => host.sleep(100).then(() => source))).getReader();
  const read = reader.read();
  await host.clock.advance(10);
  await Promise.all([reader.cancel(), read]);
  await host.clock.advance(100);
  assertEquals(host.failures(), ["/host: Error: Cannot close"]);
});

test("a source that the signal has failed, as it does the body of a fetch, is not reported", async () => {
  await using host = start();
  const stream = await host.answer((signal) =>
    new ReadableStream({
      start(controller) {
        controller.enqueue(1);
        signal.addEventListener("abort", () => controller.error(signal.reason));
      },
    })
  );
  for await (const _ of stream) break;
  await host.clock.advance(0);
  assertEquals(host.failures(), []);
});

test("an error of the work goes to the reader and aborts the signal, and the actor lives", async () => {
  await using host = start();
  let given!: AbortSignal;
  const stream = await host.answer(function* (signal) {
    given = signal;
    yield 1;
    throw new RangeError("No such row");
  });
  await assertRejects(() => Array.fromAsync(stream), RangeError, "No such row");
  await host.clock.advance(0);
  assert(given.aborted && host.addr.isAlive);
  assertEquals(host.failures(), []);
});

for (const ending of ["stop", "drain", "restart"]) {
  test(`a ${ending} fails the reply streams of an actor, whether or not they are being read`, async () => {
    await using host = start({ strategy: SupervisorStrategy.restart(1, Infinity) });
    const signals: AbortSignal[] = [];
    const open: Open = (signal) => {
      signals.push(signal);
      return new ReadableStream();
    };
    const unread = await host.answer(open);
    const waiting = assertRejects(async () => await Array.fromAsync(await host.answer(open)), ContextClosedError);
    await host.clock.advance(0);
    if (ending === "restart") await assertRejects(() => host.run(() => Promise.reject(new Error("Crash"))));
    else await host.system.stop(host.addr, { drain: ending === "drain" });
    await waiting;
    const text = "/host has stopped or restarted. Ask for the stream again, or keep its actor running";
    await assertRejects(() => Array.fromAsync(unread), ContextClosedError, text);
    assertEquals(signals.map(({ aborted }) => aborted), [true]);
  });
}

test("a reply stream outlasts the timeout of its handler if the actor resumes", async () => {
  await using host = start({ handlerTimeout: 100, strategy: SupervisorStrategy.resume });
  let stream!: ReadableStream<number>;
  const failed = assertRejects(() =>
    host.run((ctx) => {
      stream = replyStream(ctx, () => [1, 2]);
      return ctx.sleep(60_000);
    })
  );
  await host.clock.advance(1_000);
  await failed;
  assertEquals(await Array.fromAsync(stream), [1, 2]);
});

test("a pending read holds off idleTimeout, which starts again when the read ends", async () => {
  await using host = start({ idleTimeout: 1_000 });
  const read = (await host.answer(() => host.sleep(2_900).then(() => [1, 2]))).getReader().read();
  await host.clock.advance(3_800);
  assertEquals({ value: (await read).value, isAlive: host.addr.isAlive }, { value: 1, isAlive: true });
  await host.clock.advance(200);
  assert(!host.addr.isAlive);
});

test("the work runs in the context of its actor, and not in that of its reader", async () => {
  await using host = start();
  const user = new AsyncLocalStorage<string>();
  const stream = await host.answer(async function* () {
    yield user.getStore();
    Promise.reject(new Error("Forgotten"));
    yield user.getStore();
  });
  assertEquals(await user.run("ann", () => Array.fromAsync(stream)), [undefined, undefined]);
  await host.clock.advance(10);
  assertEquals(host.failures(), ["/host: Error: Forgotten"]);
});

test("asks of the work are no deadlock, but those of the actor's handlers still are", async () => {
  await using host = start();
  const events = recordAll(host.system.events);
  const cycles = () => events.filter((event) => event.kind === "blocked" && event.cycle !== undefined).length;
  const stream = await host.answer(async function* () {
    await tell(host.addr).run({ work: () => host.sleep(100) });
    await host.sleep(10);
    yield await host.run(() => "row");
  });
  const rows = Array.fromAsync(stream);
  await host.clock.advance(200);
  assertEquals({ rows: await rows, cycles: cycles() }, { rows: ["row"], cycles: 0 });
  const stuck = assertRejects(() => host.run(() => host.run(() => "never")));
  await host.clock.advance(6_000);
  await stuck;
  assertEquals(cycles(), 1);
});

test("a reply stream yields to the event loop, and its reads are no turns in the metrics", async () => {
  await using host = start();
  const count = 3 * TURNS_PER_YIELD;
  let made = 0;
  const chunks = Array.fromAsync(await host.answer(() => Array(count).keys().map(() => made++)));
  await host.clock.yield();
  assertLess(made, count);
  assertEquals((await chunks).length, count);
  const { turns, polls } = runtimeOf(host.system).scheduler;
  assertLess(turns - polls, 10);
});

test("the event loop gets a turn after each slow chunk, also when quick ones came first", async () => {
  let now = 0;
  let yields = 0;
  const clock = { ...systemClock, now: () => now, yield: () => systemClock.yield().then(() => void yields++) };
  await using system = new ActorSystem({ clock });
  function* chunks(): Generator<number> {
    for (const ms of [0, 0, 0, 40, 40, 40, 40]) {
      now += ms;
      yield yields;
    }
  }
  const stream = await ask(system.spawn(() => new Host())).run({ work: (ctx) => replyStream(ctx, chunks) });
  const turnsOfSlowChunks = (await Array.fromAsync(stream as ReadableStream)).slice(3);
  assertEquals(new Set(turnsOfSlowChunks).size, 4);
});

test("a reply stream gets its turns beside actors that are always busy", async () => {
  await using host = start();
  const stream = await host.answer(() => [1, 2, 3]);
  let stepsLeft = 100 * TURNS_PER_YIELD;
  const work = ({ address }: ContextOf<Host>): void => void (--stepsLeft > 0 && tell(address).run({ work }));
  for (let n = 0; n < 3; n++) await tell(host.system.spawn(() => new Host())).run({ work });
  await host.clock.yield();
  assertEquals(await Array.fromAsync(stream), [1, 2, 3]);
  assert(stepsLeft > 0);
  stepsLeft = 0;
});

test("replyStream() follows the signal of a hand-made context", async () => {
  const stop = new AbortController();
  const ctx = { id: "/test", signal: stop.signal, sleep: () => Promise.resolve() };
  const reader = replyStream(ctx, () => "hi").getReader();
  assertEquals((await reader.read()).value, "h");
  stop.abort();
  await assertRejects(() => reader.read(), ContextClosedError);
});

test("replyStream() names itself in the errors for wrong arguments and for a wrong result", async () => {
  await using host = start();
  assertThrows(() => replyStream({} as never, () => []), TypeError, "replyStream(ctx");
  await host.run((ctx) => assertThrows(() => replyStream(ctx, [] as never), TypeError, "replyStream(ctx"));
  const stream = await host.answer(() => undefined as never);
  await assertRejects(() => Array.fromAsync(stream), TypeError, "replyStream() must return");
});

test("a Node.js stream that fails before its first read gives the error to its reader", async () => {
  await using host = start();
  const file = new PassThrough();
  const stream = await host.answer(() => {
    // The first read must wait for a turn.
    while (runtimeOf(host.system).scheduler.spend());
    return file.destroy(new Error("No such file"));
  });
  await assertRejects(() => Array.fromAsync(stream), Error, "No such file");
});

test("a Node.js stream or readline may fail after its reader has left, and the stream is destroyed", async () => {
  await using host = start();
  const file = new PassThrough();
  for (const source of [file, createInterface({ input: new PassThrough() })]) {
    await leaveDuringRead(host, () => host.sleep(100).then(() => source));
    assert((source as EventEmitter).emit("error", new Error("Too late")));
  }
  assert(file.destroyed);
});

test("a shared emitter keeps no listener of a reader that has left", async () => {
  await using host = start();
  const feed: EventEmitter = new EventEmitter();
  await leaveDuringRead(host, () => Object.assign(feed, { [Symbol.asyncIterator]: () => on(feed, "item") }));
  assertEquals(feed.eventNames(), []);
});

test("return() is repeated after a late chunk only for an iterator that answers like a cursor of postgres 3", async () => {
  await using host = start();
  async function countReturns(result: () => unknown, { done = false, key = Symbol.asyncIterator as symbol } = {}) {
    let count = 0;
    const iterator = {
      next: () => host.sleep(100).then(() => ({ done, value: 1 })),
      return() {
        count++;
        return result();
      },
    };
    await leaveDuringRead(host, () => ({ [key]: () => iterator }) as never);
    return count;
  }
  assertEquals(
    {
      cursor: await countReturns(() => ({ done: true })),
      finished: await countReturns(() => ({ done: true }), { done: true }),
      synchronous: await countReturns(() => ({ done: true }), { key: Symbol.iterator }),
      promise: await countReturns(() => Promise.resolve({ done: true })),
      withValue: await countReturns(() => ({ done: true, value: undefined })),
      nothing: await countReturns(() => {}),
      throwing: await countReturns(() => fail("Cannot close")),
    },
    { cursor: 2, finished: 1, synchronous: 1, promise: 1, withValue: 1, nothing: 1, throwing: 1 },
  );
});

test("an error event that the abort of a reply stream causes is no uncaught exception", async () => {
  await using host = start();
  let input!: PassThrough;
  const lines = await host.answer(async function* (signal) {
    input = new PassThrough({ signal });
    input.write("one\ntwo\n");
    yield* createInterface({ input });
  });
  for await (const _ of lines) break;
  await host.clock.advance(10);
  assertEquals({ error: input.errored?.name, failures: host.failures() }, { error: "AbortError", failures: [] });
});
