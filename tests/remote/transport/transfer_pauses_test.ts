// Needs its own isolate: all connections of a thread share their pauses, and it replaces `Deno.connect`.

import { assert, assertEquals, assertLessOrEqual, assertRejects } from "@std/assert";
import { tcpTransport } from "../../../remote/transport/tcp.ts";
import { pauseAfter } from "../../../remote/transport/transfer_pauses.ts";
import type { Connection } from "../../../remote/transport/transport.ts";
import { Delay, systemClock } from "../../../src/actor/spi.ts";
import { HANG_MS } from "../../support/patience.ts";
import { needs } from "../../support/permissions.ts";
import { FakeTime, stub } from "../../support/std_testing.ts";
import "../../support/dirty_buffers.ts";

needs("net");

const local = { hostname: "127.0.0.1", port: 0 };
const LARGE = new Uint8Array(8 * 1024 * 1024);

/** A connection whose peer is so fast that no read or write has to wait. Each moves at most `bytesMax`. */
async function connectToFastPeer(bytesMax = Infinity): Promise<Connection> {
  let isClosed = false;
  const conn = {
    remoteAddr: local,
    read: (buffer: Uint8Array) => Promise.resolve(Math.min(buffer.length, bytesMax)),
    write: (bytes: Uint8Array) =>
      isClosed ? Promise.reject(new Deno.errors.BadResource()) : Promise.resolve(Math.min(bytes.length, bytesMax)),
    close() {
      isClosed = true;
    },
  };
  using _ = stub(Deno, "connect", () => Promise.resolve(conn) as never);
  return await tcpTransport().connect(local);
}

/** Transfers until a pause starts. */
function startPause(): Promise<void> {
  for (;;) {
    const pause = pauseAfter(LARGE.length);
    if (pause !== undefined) return pause;
  }
}

/** Whether some work ends without a turn of the event loop. */
async function needsNoTurn(work: () => Promise<unknown>): Promise<boolean> {
  let hasTurned = false;
  const turn = new Promise((resolve) => setImmediate(() => resolve(hasTurned = true)));
  await work();
  const result = !hasTurned;
  await turn;
  return result;
}

const TRANSFERS: Record<string, (connection: Connection) => Promise<unknown>> = {
  downloads: (connection) => connection.read(),
  uploads: (connection) => connection.write(LARGE),
};

for (const [name, step] of Object.entries(TRANSFERS)) {
  for (const count of [1, 20]) {
    Deno.test(`Deno.serve answers during endless ${name} on ${count} of the thread's connections`, async () => {
      await using server = Deno.serve({ ...local, onListen() {} }, () => new Response("served"));
      const connections: Connection[] = [];
      while (connections.length < count) connections.push(await connectToFastPeer());
      let answer: string | undefined;
      fetch(`http://127.0.0.1:${server.addr.port}`).then(async (response) => answer = await response.text());
      const deadline = performance.now() + HANG_MS;
      await Promise.all(connections.map(async (connection) => {
        while (answer === undefined && performance.now() < deadline) await step(connection);
      }));
      assertEquals(answer, "served");
    });
  }
}

Deno.test("small reads and writes never pause, however many a connection has made", async () => {
  const connection = await connectToFastPeer(1_000);
  const pause = startPause();
  assert(
    await needsNoTurn(async () => {
      for (let n = 0; n < 10_000; n++) await connection.write((await connection.read())!);
    }),
  );
  await pause;
});

Deno.test("an occasional large message does not pause", async () => {
  await startPause();
  await new Delay(systemClock, 100).over;
  assertEquals(pauseAfter(1_000_000), undefined);
});

Deno.test("transfers run for at least 16 ms between two pauses", async () => {
  await startPause();
  const startedAt = performance.now();
  for (let n = 0; n < 6; n++) await startPause();
  assertLessOrEqual(startedAt + 5 * 16, performance.now());
});

Deno.test("transfers get four times as long as a pause that a slow handler has prolonged", async () => {
  const pause = startPause();
  const busyUntil = performance.now() + 20;
  while (performance.now() < busyUntil);
  await pause;
  const next = startPause();
  assertLessOrEqual(busyUntil + 80, performance.now());
  await next;
});

Deno.test("a close during a pause ends a read, and lets a complete write succeed", async () => {
  const connection = await connectToFastPeer();
  for (let n = 0; n < 5; n++) await connection.read();
  startPause();
  const calls = Promise.all([connection.read(), connection.write(LARGE)]);
  await Promise.resolve();
  connection.close();
  assertEquals(await calls, [undefined, undefined]);
});

Deno.test("a close during a pause fails a write that has sent only a part", async () => {
  const connection = await connectToFastPeer(LARGE.length - 1);
  const pause = startPause();
  const write = connection.write(LARGE);
  await Promise.resolve();
  connection.close();
  await assertRejects(() => write, Deno.errors.BadResource);
  await pause;
});

Deno.test("a transfer does not wait under fake timers", async () => {
  const connection = await connectToFastPeer();
  using time = new FakeTime();
  systemClock.now();
  await time.tickAsync(60_000);
  assert(await needsNoTurn(() => connection.write(LARGE)));
});
