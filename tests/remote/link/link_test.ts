import { assertEquals, assertLessOrEqual } from "@std/assert";
import { Link } from "../../../remote/link/link.ts";
import { WriteQueue } from "../../../remote/link/write_queue.ts";
import type { Connection } from "../../../remote/transport/transport.ts";
import { borrowBytes, releaseBytes } from "../../../remote/wire/buffer_pool.ts";
import { FrameDecoder } from "../../../remote/wire/frame.ts";
import { FrameWriter } from "../../../remote/wire/frame_writer.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { framesOf, readFrames } from "../../support/frames.ts";
import "../../support/dirty_buffers.ts";

/** A connection whose writes end when the test says so. */
class Held implements Connection {
  readonly remote = { hostname: "there", port: 1 };
  readonly written: Uint8Array[] = [];
  #ends: PromiseWithResolvers<void>[] = [];

  read(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  write(bytes: Uint8Array): Promise<void> {
    this.written.push(bytes.slice());
    const end = Promise.withResolvers<void>();
    this.#ends.push(end);
    return end.promise;
  }

  close(): void {}

  /** Lets the write that is under way end. */
  async release(error?: Error): Promise<void> {
    const end = this.#ends.shift();
    if (error === undefined) end?.resolve();
    else end?.reject(error);
    for (let turns = 0; turns < 20; turns++) await undefined;
  }
}

function stage() {
  const connection = new Held();
  const writer = new FrameWriter();
  const log: string[] = [];
  const time = { ms: 0 };
  const outgoing = new WriteQueue(connection, writer, {
    now: () => time.ms,
    flushed: () => void log.push("flushed"),
    failed: (error) => void log.push(String(error)),
  });
  const send = (count: number) => {
    for (let n = 0; n < count; n++) {
      writer.append({ messageType: "x", correlationId: n });
      outgoing.schedule();
    }
  };
  return { connection, writer, outgoing, log, send, time };
}

Deno.test("frames sent in one turn share a write, and those sent during it share the next", async () => {
  const { connection, send, log } = stage();
  send(100);
  await undefined;
  assertEquals([connection.written.length, readFrames(connection.written).length], [1, 100]);
  send(50);
  await undefined;
  send(50);
  await undefined;
  assertEquals(connection.written.length, 1);
  await connection.release();
  assertEquals([connection.written.length, readFrames(connection.written).length], [2, 200]);
  assertEquals(log, ["flushed", "flushed"]);
});

/** Awaits each send, on a connection whose writes end at once. Returns the number of frames in each write. */
async function awaitedSends(count: number, msEach: number): Promise<number[]> {
  const { connection, outgoing, send, time } = stage();
  connection.write = (bytes) => Promise.resolve(void connection.written.push(bytes.slice()));
  for (let n = 0; n < count; n++) {
    send(1);
    time.ms += msEach;
    await undefined;
  }
  // No macrotask is needed, so neither fake timers nor a virtual clock can hold the rest back.
  for (let turns = 0; turns < 30; turns++) await undefined;
  const writes = connection.written.map((bytes) => readFrames([bytes]).length);
  await outgoing.drained();
  return writes;
}

Deno.test("the first of many awaited sends is written immediately, and the rest are batched", async () => {
  assertEquals(await awaitedSends(1_000, 0), [1, 999]);
});

Deno.test("awaited sends are batched for at most a millisecond", async () => {
  assertLessOrEqual(Math.max(...await awaitedSends(1_000, 1 / 64)), 64 + 10);
  assertLessOrEqual(Math.max(...await awaitedSends(100, 5)), 3);
});

Deno.test("frames still buffered when the write queue stops are not reported as flushed", async () => {
  const { connection, outgoing, send, log } = stage();
  send(1);
  await undefined;
  send(1);
  const released = connection.release();
  for (let n = 0; n < 10; n++) await send(1);
  await Promise.all([outgoing.stop(), released]);
  assertEquals([connection.written.length, log], [1, ["flushed"]]);
});

Deno.test("drained() resolves once all frames are written, or immediately if none is pending", async () => {
  const { connection, outgoing, send } = stage();
  await outgoing.drained();
  send(1);
  let isDrained = false;
  outgoing.drained().then(() => isDrained = true);
  await undefined;
  assertEquals(isDrained, false);
  await connection.release();
  assertEquals(isDrained, true);
});

Deno.test("a large write is split into chunks, and counts as stuck only while no chunk completes", async () => {
  const { connection, writer, outgoing } = stage();
  writer.append({ payload: new Uint8Array(600_000) });
  outgoing.schedule();
  await undefined;
  assertEquals([outgoing.isStuck(), outgoing.isStuck()], [false, true]);
  await connection.release();
  assertEquals([connection.written.length, outgoing.isStuck(), outgoing.isStuck()], [2, false, true]);
  await connection.release();
  await connection.release();
  assertEquals([readFrames(connection.written)[0]?.payload.length, outgoing.isStuck()], [600_000, false]);
});

Deno.test("a write that fails is reported once, and nothing is written after it", async () => {
  const { connection, outgoing, send, log } = stage();
  send(1);
  await undefined;
  send(1);
  await connection.release(new Error("gone"));
  send(1);
  await undefined;
  assertEquals([connection.written.length, log], [1, ["flushed", "Error: gone"]]);
  await outgoing.drained();
  await outgoing.stop();
});

Deno.test("stopping the write queue finishes the current write and discards buffered frames", async () => {
  const { connection, outgoing, send, log } = stage();
  send(1);
  await undefined;
  send(1);
  let isStopped = false;
  outgoing.stop().then(() => isStopped = true);
  await undefined;
  assertEquals(isStopped, false);
  await connection.release();
  assertEquals([isStopped, connection.written.length, log], [true, 1, ["flushed"]]);
});

Deno.test("in a burst of frames a link yields to actors, pauses when told to, and stops once it is closed", async () => {
  const [clock, writer, decoder] = [new ManualClock(), new FrameWriter(), new FrameDecoder(100)];
  for (let n = 0; n < 300; n++) writer.append({ messageType: "x" });
  decoder.push(writer.take());
  const link = new Link(new Held(), decoder, { clock, heartbeatMs: 0, silenceMs: 0 });
  const pause = Promise.withResolvers<void>();
  let received = 0;
  const ended = link.run({
    receive: () => ++received === 200 ? link.close() : undefined,
    afterFrame: () => received === 100 ? pause.promise : undefined,
    flushed: () => {},
    unfinished: () => {},
  });
  assertEquals(received, 64);
  await clock.settle();
  assertEquals(received, 100);
  pause.resolve();
  assertEquals([await ended, received], [undefined, 200]);
});

Deno.test("the start of a large frame takes a buffer of its full size only on a connection with pieceBytes", () => {
  const frame = framesOf({ payload: new Uint8Array(100_000) });
  function takesFullBuffer(pieceBytes: number | undefined): boolean {
    const decoder = new FrameDecoder(Infinity);
    const connection = Object.assign(new Held(), { pieceBytes });
    new Link(connection, decoder, { clock: new ManualClock(), heartbeatMs: 0, silenceMs: 0 });
    const free = borrowBytes(frame.length);
    releaseBytes(free);
    decoder.push(frame.subarray(0, 100));
    decoder.next();
    return borrowBytes(frame.length).buffer !== free.buffer;
  }
  assertEquals({ ring: takesFullBuffer(2 ** 20), socket: takesFullBuffer(undefined) }, { ring: true, socket: false });
});
