import { assert, assertEquals, assertRejects } from "@std/assert";
import { once } from "node:events";
import { createConnection, Socket } from "node:net";
import { getDefaultHighWaterMark, setDefaultHighWaterMark } from "node:stream";
import { nodeTcpTransport } from "../../../remote/transport/node_tcp.ts";
import { tcpTransport } from "../../../remote/transport/tcp.ts";
import { tlsTransport } from "../../../remote/transport/tls.ts";
import { carrierOf } from "../../../remote/transport/tls_connection.ts";
import type { Connection, Listener, Transport } from "../../../remote/transport/transport.ts";
import { Delay, systemClock } from "../../../src/actor/spi.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { testTransport } from "../../conformance/transport_suite.ts";
import { Authority } from "../../support/certificates.ts";
import { DeskProtocol, Office } from "../../support/desk.ts";
import { needs } from "../../support/permissions.ts";
import "../../support/dirty_buffers.ts";

needs("net");

const authority = await Authority.create("authority");
const stranger = await Authority.create("stranger");
const mutual = { ...await authority.issue("node"), ca: authority.cert };
const local = { hostname: "127.0.0.1", port: 0 };

testTransport("tls", () => ({ transport: tlsTransport(mutual), hostname: "127.0.0.1" }));

/** How an attempt ends: what the client hears, and whether the server took a connection. */
async function attempt(server: Transport, client: Transport): Promise<{ error: unknown; accepted: boolean }> {
  const listener = await server.listen(local);
  const accepting = listener.accept();
  let taken: Connection | undefined;
  accepting.then((connection) => taken = connection);
  let error: unknown;
  try {
    const connection = await client.connect(listener.address);
    try {
      // With TLS 1.3 a client learns only now that its certificate was refused.
      if (await connection.read() === undefined) error = "ended";
    } finally {
      connection.close();
    }
  } catch (failure) {
    error = failure;
  }
  listener.close();
  await accepting;
  taken?.close();
  return { error, accepted: taken !== undefined };
}

Deno.test("tls: a client without a certificate, or with one of another authority, is never accepted", async () => {
  const server = tlsTransport(mutual);
  const without = await attempt(server, tlsTransport({ ca: authority.cert }));
  assertEquals(without.accepted, false);
  assert(without.error !== undefined);
  const strange = await attempt(server, tlsTransport({ ...await stranger.issue("node"), ca: authority.cert }));
  assertEquals(strange.accepted, false);
  assert(strange.error !== undefined);
  const expired = await authority.issue("node", { hours: -1 });
  const old = await attempt(server, tlsTransport({ ...expired, ca: authority.cert }));
  assertEquals(old.accepted, false);
});

Deno.test("tls: a client refuses a certificate from another CA, for another name, or expired", async () => {
  const client = tlsTransport({ ca: authority.cert });
  const servers = {
    authority: await stranger.issue("node"),
    name: await authority.issue("node", { names: ["elsewhere.example"] }),
    time: await authority.issue("node", { hours: -1 }),
  };
  for (const [what, certificate] of Object.entries(servers)) {
    const { error } = await attempt(tlsTransport(certificate), client);
    assert(error instanceof Error && /cert/i.test(error.message), `${what}: ${error}`);
  }
});

Deno.test("tls: a server reports why it has refused a client's certificate", async () => {
  const { promise, resolve } = Promise.withResolvers();
  const listener = await tlsTransport(mutual).listen(local, { refused: (_, error) => resolve(error) });
  const client = tlsTransport({ ...await stranger.issue("node"), ca: authority.cert });
  const connection = await client.connect(listener.address);
  const why = String(await promise);
  connection.close();
  listener.close();
  assert(/certificate/.test(why), why);
});

Deno.test("tls: a server reports a socket of Node.js that was reset before TLS gets it", async () => {
  const tcp = nodeTcpTransport();
  const inner = await tcp.listen(local);
  const socket = createConnection(inner.address.port, local.hostname);
  const [connection] = await Promise.all([inner.accept(), once(socket, "connect")]);
  assert(carrierOf(connection!) instanceof Socket);
  socket.resetAndDestroy();
  await Promise.allSettled([connection!.read()]);
  await new Delay(systemClock, 1).over;
  const accepted = [connection];
  const late: Listener = {
    address: inner.address,
    accept: () => Promise.resolve(accepted.pop()),
    close: () => inner.close(),
  };
  const refusal = Promise.withResolvers();
  // The clock stands still, so the report cannot come from the timeout of the handshake.
  const under = { clock: new ManualClock(), transport: { ...tcp, listen: () => Promise.resolve(late) } };
  const listener = await tlsTransport(mutual, under).listen(local, { refused: (_, error) => refusal.resolve(error) });
  assert(await refusal.promise instanceof Error);
  listener.close();
});

Deno.test("tls: serverName lets a certificate's name differ from the host", async () => {
  const certificate = await authority.issue("node", { names: ["node.example"] });
  const listener = await tlsTransport(certificate).listen(local);
  const client = tlsTransport({ ca: authority.cert, serverName: "node.example" });
  const [connection, accepted] = await Promise.all([client.connect(listener.address), listener.accept()]);
  await connection.write(new Uint8Array([7]));
  assertEquals(await accepted!.read(), new Uint8Array([7]));
  for (const end of [connection, accepted!, listener]) end.close();
});

Deno.test("tls: listen() rejects without a certificate and key", async () => {
  await assertRejects(() => tlsTransport({ ca: authority.cert }).listen(local), TypeError);
});

Deno.test("tls: plaintext and silent connections do not lock out a real client", async () => {
  const transport = tlsTransport(mutual);
  const listener = await transport.listen(local);
  const plain = tcpTransport();
  const silent = await Promise.all(Array.from({ length: 200 }, () => plain.connect(listener.address)));
  await silent[0]!.write(new TextEncoder().encode("GET / HTTP/1.1\r\n\r\n"));
  const [client, server] = await Promise.all([transport.connect(listener.address), listener.accept()]);
  await client.write(new Uint8Array([1]));
  assertEquals(await server!.read(), new Uint8Array([1]));
  for (const end of [...silent, client, server!, listener] satisfies (Connection | Listener)[]) end.close();
});

Deno.test("tls: with mutual TLS, only a client with a certificate reaches actors", async () => {
  await using office = await Office.open({ tls: mutual });
  assertEquals(await (await office.desk()).send({ type: "echo", text: "safe" }), "safe");
  const client = office.clients[0]!;
  const large = "x".repeat(1_000_000);
  assertEquals(await client.remoteAddr("desk", DeskProtocol).send({ type: "echo", text: large }), large);
  await assertRejects(() => office.connect({ tls: { ca: authority.cert } }));
});

Deno.test("a connect that is aborted just as the connection arrives closes it, and begins no handshake", async () => {
  const stop = new AbortController();
  const calls: string[] = [];
  const connection: Connection = {
    remote: local,
    read: () => Promise.resolve(undefined),
    write: () => Promise.resolve(void calls.push("write")),
    close: () => void calls.push("close"),
  };
  const transport = { ...tcpTransport(), connect: () => Promise.resolve(connection) };
  const connecting = tlsTransport(mutual, { transport }).connect(local, { signal: stop.signal });
  stop.abort(new Error("enough"));
  await assertRejects(() => connecting, Error, "enough");
  assertEquals(calls, ["close"]);
});

Deno.test("tls: an idle reader applies backpressure, even with the small stream buffers of Windows", async () => {
  using stack = new DisposableStack();
  stack.adopt(getDefaultHighWaterMark(false), (bytes) => setDefaultHighWaterMark(false, bytes));
  setDefaultHighWaterMark(false, 16_384);
  const transport = tlsTransport(mutual);
  const listener = await transport.listen(local);
  const [client, server] = await Promise.all([transport.connect(listener.address), listener.accept()]);
  for (const end of [client, server!, listener]) stack.defer(() => end.close());
  const isTaken = (bytes: number) => {
    const stuck = new Delay(systemClock, 200);
    return Promise.race([client.write(new Uint8Array(bytes)).then(() => true), stuck.over]).finally(stuck.end);
  };
  // This fills the reader's buffer, but does not reach the limit that other platforms have.
  await client.write(new Uint8Array(20_000));
  await new Delay(systemClock, 50).over;
  let megabytes = 0;
  while (megabytes < 100 && await isTaken(1_000_000)) megabytes++;
  assert(megabytes < 100, `${megabytes} MB went nowhere`);
});
