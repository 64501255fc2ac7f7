import { createServer } from "node:net";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { isPortClosed } from "../../../remote/transport/choose.ts";
import { TcpListener, tcpTransport } from "../../../remote/transport/tcp.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { testTransport } from "../../conformance/transport_suite.ts";
import { needs } from "../../support/permissions.ts";
import { recordLog } from "../../support/recorded_log.ts";
import "../../support/dirty_buffers.ts";

needs("net");

/** This file also runs on Node.js and Bun, which read and accept by themselves. */
const ON_DENO = { ignore: !("Deno" in globalThis) };

testTransport("tcp", () => ({ transport: tcpTransport(), hostname: "127.0.0.1" }));

Deno.test("tcp: isPortClosed() recognizes the error of a refused connection", async () => {
  const listener = await tcpTransport().listen({ hostname: "127.0.0.1", port: 0 });
  listener.close();
  assert(isPortClosed(await assertRejects(() => tcpTransport().connect(listener.address))));
});

Deno.test("tcp: an abort just as the connection is made leaves nothing open", ON_DENO, async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  for (let round = 0; round < 10; round++) {
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort("enough"));
    const connecting = tcpTransport().connect(listener.addr, { signal: stop.signal });
    // The timer and the connection become due together. The sanitizer finds a leak.
    for (const end = performance.now() + 3; performance.now() < end;);
    await connecting.then((connection) => connection.close(), (reason) => assertEquals(reason, "enough"));
    clearTimeout(timer);
  }
});

Deno.test("tcp: a reset by the peer rejects a pending read", async () => {
  const server = createServer((socket) => {
    socket.once("data", () => socket.resetAndDestroy());
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  const connection = await tcpTransport().connect({ hostname: "127.0.0.1", port });
  await connection.write(new Uint8Array(10));
  await assertRejects(() => connection.read());
  connection.close();
  await new Promise((resolve) => server.close(resolve));
});

Deno.test("tcp: the read buffer starts small and grows with traffic", ON_DENO, async () => {
  const transport = tcpTransport();
  const listener = await transport.listen({ hostname: "127.0.0.1", port: 0 });
  const [client, server] = await Promise.all([transport.connect(listener.address), listener.accept()]);
  const writing = client.write(new Uint8Array(4_000_000));
  let most = 0;
  let first = 0;
  for (let got = 0; got < 4_000_000;) {
    const chunk = (await server!.read())!;
    first ||= chunk.length;
    most = Math.max(most, chunk.length);
    got += chunk.length;
  }
  await writing;
  assert(first <= 4_096 && most > 16_384 && most <= 262_144, `from ${first} to ${most}`);
  for (const end of [client, server!, listener]) end.close();
});

Deno.test("tcp: an accept that fails is logged once and tried again, and a close ends the wait", ON_DENO, async () => {
  using log = recordLog();
  const clock = new ManualClock();
  let tries = 0;
  const broken = {
    addr: { transport: "tcp", hostname: "127.0.0.1", port: 1 } as const,
    accept: () => {
      tries++;
      return Promise.reject(new Error("Too many open files"));
    },
    close: () => {},
  };
  const listener = new TcpListener(broken, clock);
  const accepting = listener.accept();
  await clock.advance(1_000);
  assert(tries > 10 && tries <= 100, `${tries} tries in a second`);
  assert(log.records[0]!.message.includes("Too many open files"));
  listener.close();
  assertEquals(await accepting, undefined);
  await clock.settle();
  assertEquals(log.records.map(({ code, repeats }) => ({ code, repeats })), [
    { code: "accept-failed", repeats: undefined },
    { code: "accept-failed", repeats: 9 },
    { code: "accept-failed", repeats: tries - 10 },
  ]);
});

Deno.test("a connection that is accepted just as the listener is closed is closed too", async () => {
  const arrival = Promise.withResolvers<Deno.TcpConn>();
  const addr = { transport: "tcp", hostname: "127.0.0.1", port: 1 } as const;
  const listener = new TcpListener({ addr, accept: () => arrival.promise, close: () => {} }, new ManualClock());
  const accepting = listener.accept();
  let isClosed = false;
  arrival.resolve({ remoteAddr: addr, close: () => void (isClosed = true) } as Deno.TcpConn);
  listener.close();
  assertEquals([await accepting, isClosed], [undefined, true]);
});
