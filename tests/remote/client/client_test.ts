import { assert, assertEquals, assertInstanceOf, assertRejects, assertStringIncludes } from "@std/assert";
import { deadline } from "@std/async";
import { Actor, ActorSystem, AskTimeoutError, MailboxFullError, type Message, type SendResult } from "../../../mod.ts";
import { reconnectDelayMs } from "../../../remote/client/reconnect_backoff.ts";
import {
  BindError,
  type ClientEvent,
  ConnectError,
  ConnectionLostError,
  MemoryNetwork,
  RemoteClient,
} from "../../../remote/mod.ts";
import { checkClient } from "../../../remote/spi.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { DeskProtocol, Office, roundTrip } from "../../support/desk.ts";
import { needs } from "../../support/permissions.ts";
import { RawPeer } from "../../support/raw_peer.ts";
import { recordAll } from "../../support/record.ts";
import { watch } from "../../support/signals.ts";
import { HANG_MS } from "../../support/patience.ts";
import "../../support/dirty_buffers.ts";

needs("net");

/** Resolves with the next event of that kind. */
async function next<K extends ClientEvent["kind"]>(client: RemoteClient, kind: K): Promise<ClientEvent & { kind: K }> {
  for await (const event of client.events) if (event.kind === kind) return event as ClientEvent & { kind: K };
  throw new Error(`The events ended without "${kind}"`);
}

Deno.test("connect() fails with the reason when nobody listens", async () => {
  await using office = await Office.open();
  await office.server.shutdown();
  const error = await assertRejects(() => office.connect(), ConnectError);
  assert(error.cause !== undefined);
});

Deno.test("connect() can be aborted", async () => {
  const stop = new AbortController();
  stop.abort(new Error("enough"));
  await assertRejects(
    () => RemoteClient.connect("127.0.0.1:1", { signal: stop.signal }),
    Error,
    "enough",
  );
});

Deno.test("a client exposes the server's node name and generates a unique one for itself", async () => {
  await using office = await Office.open();
  const [one, other] = [await office.connect(), await office.connect()];
  assertEquals([one.node, one.isConnected], ["office", true]);
  assert(/^client-[0-9a-f]{16}$/.test(one.localNode));
  assert(one.localNode !== other.localNode);
});

Deno.test("a lost connection fails in-flight messages with an unknown outcome and resends nothing", async () => {
  await using office = await Office.open();
  const client = await office.connect();
  const events = recordAll(client.events);
  const desk = client.remoteAddr("desk", DeskProtocol);
  const asked = desk.send({ type: "wait", gate: "never" });
  await desk.doSend({ type: "note", n: 1 });
  const lost = next(client, "disconnected");
  await roundTrip(client);
  await office.server.shutdown({ timeout: 0 });
  const error = await assertRejects(() => asked, ConnectionLostError);
  assertEquals(error.outcome, "unknown");
  await lost;
  await office.bind();
  await next(client, "connected");
  office.gates.open("never");
  assertEquals(await desk.send({ type: "echo", text: "again" }), "again");
  // The tell was taken before the loss, whether its confirmation came or not: handled once.
  assertEquals(office.notes, [1]);
  assert(events.filter(({ kind }) => kind === "dead-letter").length <= 1);
});

Deno.test("messages sent while disconnected wait and are delivered in order after the reconnect", async () => {
  await using office = await Office.open();
  const client = await office.connect();
  const desk = client.remoteAddr("desk", DeskProtocol);
  const lost = next(client, "disconnected");
  await office.server.shutdown({ timeout: 0 });
  await lost;
  assertEquals([client.isConnected, desk.trySend({ type: "note", n: -1 })], [false, "full"]);
  const results = Array.from({ length: 100 }, (_, n) => desk.doSend({ type: "note", n }));
  const answer = desk.send({ type: "echo", text: "last" });
  await office.bind();
  assertEquals(await answer, "last");
  assertEquals(new Set(await Promise.all(results)), new Set<SendResult>(["sent"]));
  assertEquals(office.notes, Array.from({ length: 100 }, (_, n) => n));
});

Deno.test("after outageTimeout, sends fail as not delivered until the client reconnects", async () => {
  await using office = await Office.open();
  const client = await office.connect({ outageTimeout: 50 });
  const desk = client.remoteAddr("desk", DeskProtocol);
  const lost = next(client, "disconnected");
  await office.server.shutdown({ timeout: 0 });
  await lost;
  const error = await assertRejects(
    () => desk.send({ type: "echo", text: "" }, { timeout: 60_000 }),
    ConnectionLostError,
  );
  assertEquals(error.outcome, "not-delivered");
  assertEquals([await desk.doSend({ type: "note", n: 1 }), desk.trySend({ type: "note", n: 1 })], ["closed", "closed"]);
  await office.bind();
  await next(client, "connected");
  assertEquals(await desk.send({ type: "echo", text: "back" }), "back");
  assertEquals(office.notes, []);
});

Deno.test("during an outage, a send fails with the cause of the latest attempt to connect", async () => {
  await using office = await Office.open();
  const client = await office.connect({ outageTimeout: 50 });
  const desk = client.remoteAddr("desk", DeskProtocol);
  const lost = next(client, "disconnected");
  await office.server.shutdown({ timeout: 0 });
  await lost;
  await assertRejects(() => desk.send({ type: "echo", text: "" }, { timeout: 60_000 }), ConnectionLostError);
  const attempt = await next(client, "disconnected");
  const error = await assertRejects(() => desk.send({ type: "echo", text: "" }), ConnectionLostError);
  assert(error.cause === attempt.error);
});

Deno.test("sends beyond maxWaiting fail as full while the client is disconnected", async () => {
  await using office = await Office.open();
  const client = await office.connect({ maxWaiting: 2 });
  const desk = client.remoteAddr("desk", DeskProtocol);
  const lost = next(client, "disconnected");
  await office.server.shutdown({ timeout: 0 });
  await lost;
  const waiting = [desk.doSend({ type: "note", n: 1 }), desk.send({ type: "echo", text: "2" })];
  assertEquals(await desk.doSend({ type: "note", n: 3 }), "full");
  await assertRejects(() => desk.send({ type: "echo", text: "4" }), MailboxFullError);
  await office.bind();
  assertEquals(await Promise.all(waiting), ["sent", "2"]);
});

Deno.test("queued messages are bounded by sendBytesMax, and those to entities keep their order", async () => {
  const toEntity = { about: { target: "/desk/a", messageType: "echo" } };
  for (const [options, expected] of [[{}, "sent full full sent"], [toEntity, "sent sent full full"]] as const) {
    await using office = await Office.open();
    const client = await office.connect({ sendBytesMax: 10_000 });
    const desk = client.remoteAddr("desk", DeskProtocol);
    const lost = next(client, "disconnected");
    await office.server.shutdown({ timeout: 0 });
    await lost;
    const results = [6_000, 6_000, 6_000, 1].map((length) =>
      desk.doSend({ type: "echo", text: "x".repeat(length) }, options as object)
    );
    await office.bind();
    assertEquals((await Promise.all(results)).join(" "), expected);
  }
});

Deno.test("a blocked remote doSend() is withdrawn on its timeout or abort signal", async () => {
  await using office = await Office.open();
  const client = await office.connect();
  const desk = client.remoteAddr("desk", DeskProtocol);
  const lost = next(client, "disconnected");
  await office.server.shutdown({ timeout: 0 });
  await lost;
  const stop = new AbortController();
  const aborted = desk.doSend({ type: "note", n: 1 }, { signal: stop.signal });
  assertEquals(await desk.doSend({ type: "note", n: 2 }, { timeout: 10 }), "timeout");
  stop.abort();
  assertEquals(await aborted, "aborted");
  await office.bind();
  await desk.send({ type: "note", n: 3 });
  assertEquals(office.notes, [3]);
});

Deno.test("RemoteClient.close() waits for in-flight messages and refuses new ones", async () => {
  await using office = await Office.open();
  const client = await office.connect();
  const desk = client.remoteAddr("desk", DeskProtocol);
  const asked = desk.send({ type: "wait", gate: "go" });
  const notes = Array.from({ length: 100 }, (_, n) => desk.doSend({ type: "note", n }));
  const closed = client.close();
  const state = watch(closed);
  assertEquals(await desk.doSend({ type: "note", n: -1 }), "closed");
  await assertRejects(() => desk.send({ type: "echo", text: "" }), ConnectionLostError, "the client is closed");
  assertEquals(state.ended, "pending");
  office.gates.open("go");
  assertEquals(await asked, "go");
  assertEquals(new Set(await Promise.all(notes)), new Set<SendResult>(["sent"]));
  await closed;
  await office.system.shutdown({ drain: true });
  assertEquals(office.notes, Array.from({ length: 100 }, (_, n) => n));
});

Deno.test("client close() and server shutdown() resolve once the last pending ask times out", async () => {
  await using office = await Office.open();
  for (const end of ["client", "server"] as const) {
    const client = await office.connect();
    const desk = client.remoteAddr("desk", DeskProtocol);
    const asked = assertRejects(() => desk.send({ type: "wait", gate: end }, { timeout: 30 }), AskTimeoutError);
    await roundTrip(client);
    const patient = { timeout: Infinity };
    // A client also waits for the actors of its process.
    if (end === "client") asked.then(() => office.gates.open(end));
    await deadline(end === "client" ? client.close(patient) : office.server.shutdown(patient), HANG_MS);
    await asked;
  }
  office.gates.open("server");
});

Deno.test("RemoteClient.close() fails pending asks at its timeout", async () => {
  await using office = await Office.open();
  const client = await office.connect();
  const asked = client.remoteAddr("desk", DeskProtocol).send({ type: "wait", gate: "never" });
  const failed = assertRejects(() => asked, ConnectionLostError);
  await client.close({ timeout: 10 });
  await failed;
  office.gates.open("never");
});

Deno.test("a server that shuts down lets clients finish, and they connect to its successor", async () => {
  await using office = await Office.open();
  const client = await office.connect();
  const desk = client.remoteAddr("desk", DeskProtocol);
  const asked = desk.send({ type: "wait", gate: "go" });
  await roundTrip(client);
  const closing = next(client, "closing");
  const down = office.server.shutdown();
  await closing;
  const later = desk.send({ type: "echo", text: "later" });
  office.gates.open("go");
  assertEquals(await asked, "go");
  await down;
  await office.bind();
  assertEquals(await later, "later");
});

Deno.test("a second client with the same identity and epoch is refused, and the first stays connected", async () => {
  await using office = await Office.open();
  const random = { next: () => 0.5, bytes: (n: number) => new Uint8Array(n).fill(7) };
  const first = await office.connect({ random });
  const events = recordAll(office.server.events);
  // The same identity and epoch, as of a copy: refused, and the first is not disturbed.
  const error = await assertRejects(() => office.connect({ random }), ConnectError);
  assertInstanceOf(error.cause, Error);
  assertEquals(await first.remoteAddr("desk", DeskProtocol).send({ type: "echo", text: "still" }), "still");
  assertEquals(events.map(({ kind }) => kind), ["refused"]);
});

Deno.test("a server refuses to listen where others can reach it without key or TLS", async () => {
  await using office = await Office.open();
  await assertRejects(() => office.bind({ hostname: "0.0.0.0", port: 0 }), BindError, "without key or tls");
  await office.bind({ hostname: "0.0.0.0", port: 0, insecure: true });
});

Deno.test("RemoteServer.bind() rejects with BindError and its cause if the port is taken", async () => {
  await using office = await Office.open();
  const error = await assertRejects(() => office.bind(), BindError);
  assertInstanceOf(error.cause, Error);
});

Deno.test("a client disconnects from a silent server after silenceTimeout", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  const connecting = RemoteClient.connect(`127.0.0.1:${port}`, { silenceTimeout: 30 });
  using _silent = await RawPeer.welcome(listener);
  await using client = await connecting;
  const { error } = await next(client, "disconnected");
  assertStringIncludes(String(error), "stopped reading, for 30 ms");
});

Deno.test("heartbeats keep an idle connection open", async () => {
  const clock = new ManualClock();
  await using office = await Office.open({ transport: new MemoryNetwork({ clock }), clock, silenceTimeout: 60 });
  // The client's own time stands still: all it does is to answer.
  const client = await office.connect({ clock: new ManualClock() });
  const events = recordAll(office.server.events);
  await clock.advance(200);
  assertEquals([client.isConnected, events], [true, []]);
});

Deno.test("checkClient() drops an unresponsive connection and keeps a responsive one", async () => {
  const clock = new ManualClock();
  const transport = new MemoryNetwork();
  await using office = await Office.open({ transport });
  const client = await office.connect({ clock });
  const events = recordAll(client.events);
  checkClient(client, 1_000, () => true);
  await roundTrip(client);
  await clock.advance(2_000);
  assertEquals([client.isConnected, events], [true, []]);
  const waiting = client.remoteAddr("desk", DeskProtocol).send({ type: "wait", gate: "never" }, { timeout: Infinity });
  await roundTrip(client);
  transport.pause();
  checkClient(client, 1_000, () => true);
  checkClient(client, 1_000, () => true);
  const lost = assertRejects(() => waiting, ConnectionLostError);
  await clock.advance(1_000);
  await lost;
  assertStringIncludes(String((events[0] as { error: unknown }).error), "did not answer within 1000 ms");
  checkClient(client, 1_000, () => true); // There is no connection: nothing to check.
  transport.resume();
  office.gates.open("never");
});

Deno.test("remote asks that fail before being awaited do not crash the process, and unawaited ones are reported", async () => {
  interface Run extends Message<string> {
    readonly type: "run";
  }
  await using office = await Office.open();
  const desk = await office.desk();
  class Runner extends Actor<Run> {
    async run(): Promise<string> {
      const asks = [0, 1].map(() => desk.send({ type: "fail", how: "reject" }));
      await new Promise((resolve) => setTimeout(resolve, 1));
      return (await Promise.allSettled(asks)).map(({ status }) => status).join();
    }
  }
  class Careless extends Actor<Run> {
    run(): string {
      desk.send({ type: "fail", how: "reject" });
      return "done";
    }
  }
  const failures: unknown[] = [];
  const system = new ActorSystem({ onUnobservedFailure: ({ addr, error }) => failures.push(`${addr}: ${error}`) });
  assertEquals(await system.spawn(() => new Runner()).send({ type: "run" }), "rejected,rejected");
  assertEquals(await system.spawn(() => new Careless(), { name: "careless" }).send({ type: "run" }), "done");
  await roundTrip(office.clients[0]!);
  await new Promise((resolve) => setTimeout(resolve, 0));
  await system.shutdown();
  assertEquals(failures, ["/careless: Rejection: The desk is shut"]);
});

Deno.test("reconnectDelayMs() grows with the earlier delays up to a cap, with jitter of up to half", () => {
  const delaysWith = (draw: number) =>
    [0, 50, 150, 3_150, 1e9].map((delayedMs) =>
      reconnectDelayMs(
        { elapsedMs: delayedMs, delayedMs, outageTimeout: 0 },
        { next: () => draw, bytes: () => new Uint8Array(0) },
      )
    );
  assertEquals(delaysWith(1), [50, 100, 200, 3_200, 5_000]);
  assertEquals(delaysWith(0), [25, 50, 100, 1_600, 2_500]);
});

Deno.test("the error text of a tell lost in a disconnect matches its outcome", async () => {
  const clock = new ManualClock();
  const network = new MemoryNetwork();
  const office = await Office.open({ transport: network, clock });
  const client = await office.connect();
  const desk = client.remoteAddr("desk", DeskProtocol);
  const events = Array.fromAsync(client.events);
  // The write of the first message never completes, so the second stays in the buffer.
  network.pause();
  desk.trySend({ type: "echo", text: "x".repeat(100_000) });
  await clock.settle();
  desk.trySend({ type: "note", n: 2 });
  network.reset();
  await clock.settle();
  await Promise.all([office[Symbol.asyncDispose](), clock.advance(1_000)]);
  const letters = (await events).filter((event) => event.kind === "dead-letter");
  assertEquals(letters.map(({ outcome, error }) => [outcome, (error as Error).message]), [
    ["unknown", `Cannot tell whether ${desk.id} got it: the connection was lost`],
    ["not-delivered", `Cannot send "note" to ${desk.id}: the connection was lost`],
  ]);
});
