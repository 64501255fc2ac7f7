import { assertEquals, assertRejects, assertStrictEquals } from "@std/assert";
import { ActorSystem, ask, type ContextOf, LateReply, MethodActor, tell } from "../../../../../mod.ts";
import { ManualClock } from "../../../../../src/testing/manual_clock.ts";
import { test } from "../../../../support/pure.ts";

class Echo extends MethodActor {
  now({ reply }: { reply: unknown }): unknown {
    return reply;
  }
  async slowly({ reply }: { reply: unknown }, ctx: ContextOf<Echo>): Promise<unknown> {
    await Promise.allSettled([ctx.sleep(200)]);
    return reply;
  }
  later({ reply }: { reply: unknown }, ctx: ContextOf<Echo>): LateReply<unknown> {
    const late = new LateReply<unknown>();
    ctx.sleep(200).then(() => late.resolve(reply));
    return late;
  }
  settled({ reply }: { reply: unknown }): LateReply<unknown> {
    const late = new LateReply<unknown>();
    late.resolve(reply);
    return late;
  }
}

/** Creates endless streams, and records what happens to them. */
class Sources {
  readonly reasons: unknown[] = [];
  pulled = 0;

  open(): ReadableStream<number> {
    return new ReadableStream<number>(
      { pull: (controller) => controller.enqueue(this.pulled++), cancel: (reason) => void this.reasons.push(reason) },
      { highWaterMark: 0 },
    );
  }
}

function stage(options: { handlerTimeout?: number } = {}) {
  const clock = new ManualClock();
  const echo = new ActorSystem({ clock, onUnobservedFailure: () => {} }).spawn(() => new Echo(), options);
  return { clock, echo, sources: new Sources(), stop: new AbortController() };
}

test("the streams of a reply are cancelled, and stay locked, if its ask has failed", async () => {
  for (const [method, handlerTimeout] of [["slowly", Infinity], ["later", Infinity], ["slowly", 50]] as const) {
    const { clock, echo, sources } = stage({ handlerTimeout });
    const first = sources.open();
    const reply = { first, files: [{ stream: sources.open() }, { stream: sources.open() }] };
    const failed = assertRejects(() => ask(echo)[method]({ reply }, { timeout: 100 }));
    await clock.advance(500);
    await failed;
    assertEquals({ cancelled: sources.reasons.length, isLocked: first.locked }, { cancelled: 3, isLocked: true });
  }
});

test("a stream that a handler returns to a tell is left to its actor", async () => {
  const { clock, echo, sources } = stage();
  for (const method of ["now", "slowly", "later", "settled"] as const) {
    await tell(echo)[method]({ reply: sources.open() });
  }
  await clock.advance(1_000);
  assertEquals(sources.reasons, []);
});

test("an ask without a signal gets the handler's own stream, also from a LateReply that is already settled", async () => {
  const { echo, sources } = stage();
  const reply = sources.open();
  assertStrictEquals(await ask(echo).settled({ reply }), reply);
  assertEquals(reply.locked, false);
});

test("an ask's signal fails the streams of its reply, and cancels their sources", async () => {
  const { echo, sources, stop } = stage();
  const files = Array.from({ length: 20 }, () => Object.freeze({ name: "a", stream: sources.open() }));
  const reply = await ask(echo).now({ reply: Object.freeze({ files }) }, { signal: stop.signal }) as {
    files: typeof files;
  };
  const reader = reply.files[19]!.stream.getReader();
  assertEquals(await reader.read(), { done: false, value: 0 });
  const reason = new Error("Enough");
  stop.abort(reason);
  await assertRejects(() => reader.read(), Error, "Enough");
  assertEquals({ ...sources }, { reasons: files.map(() => reason), pulled: 1 });
});

test("an ask's signal locks no stream before its first read, and its abort spares one with another reader", async () => {
  const { clock, echo, sources, stop } = stage();
  const reply = sources.open();
  const listed = await ask(echo).now({ reply }, { signal: stop.signal }) as ReadableStream<number>;
  const reader = reply.getReader();
  stop.abort(new RangeError("The listing is over"));
  await clock.settle();
  assertEquals(
    { read: await reader.read(), reasons: sources.reasons },
    { read: { done: false, value: 0 }, reasons: [] },
  );
  await assertRejects(() => listed.getReader().read(), RangeError);
});

test("an ask's signal fails a read that waits", async () => {
  const { echo, stop } = stage();
  const stream = await ask(echo).now({ reply: new ReadableStream() }, { signal: stop.signal }) as ReadableStream;
  const read = stream.getReader().read();
  stop.abort(new Error("Enough"));
  await assertRejects(() => read, Error, "Enough");
});

test("a stream in the reply to an ask with a signal passes on its reader's cancel, and then ignores the signal", async () => {
  const { echo, sources, stop } = stage();
  const stream = await ask(echo).now({ reply: sources.open() }, { signal: stop.signal }) as ReadableStream;
  await stream.cancel("Done");
  stop.abort();
  assertEquals(sources.reasons, ["Done"]);
});

test("a byte stream in the reply to an ask with a signal can be read into the caller's buffer", async () => {
  const { echo, stop } = stage();
  const reply = new ReadableStream({
    type: "bytes",
    start(controller): void {
      controller.enqueue(new Uint8Array([1, 2, 3]));
      controller.close();
    },
  });
  const stream = await ask(echo).now({ reply }, { signal: stop.signal }) as ReadableStream<Uint8Array>;
  const reader = stream.getReader({ mode: "byob" });
  const read = async () => [...(await reader.read(new Uint8Array(2))).value!];
  assertEquals([await read(), await read(), await read()], [[1, 2], [3], []]);
});

test("an ask with a signal gets the same reply if it has no stream to replace, and calls no getter", async () => {
  const { echo, stop } = stage();
  const locked = new ReadableStream();
  locked.getReader();
  let getterCalls = 0;
  const reply = {
    locked,
    special: Object.assign(new ReadableStream(), { constructor: class Subclass {} }),
    ratio: NaN,
    self: {},
    get size() {
      return ++getterCalls;
    },
  };
  reply.self = reply;
  assertStrictEquals(await ask(echo).now({ reply }, { signal: stop.signal }), reply);
  assertEquals(getterCalls, 0);
});

test("asks with a signal do not search a large reply again and again", async () => {
  const { echo, stop } = stage();
  let looks = 0;
  const counted = <T extends object>(target: T): T =>
    // deno-lint-ignore cinema/plain-language -- Only a proxy can count the looks at a property.
    new Proxy(target, { getOwnPropertyDescriptor: (of, key) => (looks++, Reflect.getOwnPropertyDescriptor(of, key)) });
  const rows = Array.from({ length: 1_000 }, (_, n) => n);
  const reply = { rows: counted(rows), table: counted({ ...rows }) };
  await ask(echo).now({ reply }, { signal: stop.signal });
  looks = 0;
  await ask(echo).now({ reply }, { signal: stop.signal });
  assertEquals(looks, 8);
});

test("an ask with a signal looks into only a few values of a dictionary, but into all of a record", async () => {
  const { echo, stop } = stage();
  async function replacedAfter(length: number): Promise<object> {
    const stream = new ReadableStream();
    const reply = { ...Array.from({ length }, () => ({})), nested: { stream }, stream };
    const got = await ask(echo).now({ reply }, { signal: stop.signal }) as typeof reply;
    return { nested: got.nested.stream !== stream, direct: got.stream !== stream };
  }
  assertEquals(await replacedAfter(30), { nested: true, direct: true });
  assertEquals(await replacedAfter(31), { nested: false, direct: true });
});
