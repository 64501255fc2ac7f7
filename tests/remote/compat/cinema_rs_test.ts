import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { deadline } from "@std/async";
import protobuf from "protobufjs";
import { Actor, ActorSystem, AskTimeoutError, type Message, Rejection } from "../../../mod.ts";
import {
  LocalNode,
  MemoryNetwork,
  MessageRouter,
  NoRouteError,
  type Protocol,
  protocol,
  RemoteClient,
  RemoteServer,
} from "../../../remote/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { DeskProtocol, Office } from "../../support/desk.ts";
import { needs } from "../../support/permissions.ts";
import { RawPeer } from "../../support/raw_peer.ts";
import { recordAll } from "../../support/record.ts";
import { watch } from "../../support/signals.ts";
import { HANG_MS } from "../../support/patience.ts";
import "../../support/dirty_buffers.ts";

needs("net");

// Both sides of the mode for peers of Cinema-rs 0.1, against frames that the running original was seen to send.

const compat = "cinema-rs-0.1";
const local = { hostname: "127.0.0.1", port: 0 } as const;

// `calc.Add { n: 5 }` from "calc-client" for "calculator", and the answer of a calculator that held 100.
const REQUEST = "000000290a0863616c632e416464120208051801220b63616c632d636c69656e742a0a63616c63756c61746f72";
const RESPONSE = "000000320a0e63616c632e416464526573756c74120208691801220b63616c632d736572766572" +
  "2a0b63616c632d636c69656e743001";

const fromHex = (hex: string): Uint8Array => Uint8Array.from(hex.match(/../g) ?? [], (byte) => parseInt(byte, 16));

interface Add extends Message<{ value: number }> {
  readonly type: "add";
  readonly n: number;
}
interface Clear extends Message {
  readonly type: "clear";
}
const { root } = protobuf.parse(`
  syntax = "proto3";
  message Add { int32 n = 1; }
  message Clear {}
  message AddResult { int32 value = 1; }
`);
const CalculatorProtocol: Protocol<Add | Clear> = protocol<Add | Clear>({
  add: {
    name: "calc.Add",
    request: root.lookupType("Add"),
    reply: root.lookupType("AddResult"),
    replyName: "calc.AddResult",
  },
  clear: { name: "calc.Clear", request: root.lookupType("Clear") },
});

class Calculator extends Actor<Add | Clear> {
  #value = 100;
  add({ n }: Add): { value: number } {
    if (n === 13) throw new Error("unlucky");
    if (n === 14) throw new Rejection("not that");
    return { value: this.#value += n };
  }
  clear(): void {
    this.#value = 0;
  }
}

/** A server for such peers, and one of them. */
class Pair implements AsyncDisposable {
  readonly system: ActorSystem = new ActorSystem({ onUnobservedFailure: () => {} });
  server!: RemoteServer;
  peer!: RawPeer;

  static async open(): Promise<Pair> {
    const pair = new Pair();
    const calculator = new LocalNode("calc-server").handler(pair.system.spawn(() => new Calculator()), {
      name: "calculator",
    });
    const router = new MessageRouter().route(CalculatorProtocol, calculator);
    pair.server = await RemoteServer.bind(local, { compat }, router);
    pair.peer = await RawPeer.connect(pair.server.address.port);
    return pair;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.peer.close();
    await this.server.shutdown({ timeout: 0 });
    await this.system.shutdown();
  }
}

Deno.test("a Cinema-rs client gets the same reply bytes as from a Cinema-rs server", async () => {
  await using pair = await Pair.open();
  await pair.peer.write(fromHex(REQUEST));
  assertEquals((await pair.peer.bytes(RESPONSE.length / 2)).toHex(), RESPONSE);
});

Deno.test("a Cinema-rs client can use correlation ids up to 2^64 - 1, with any target name or none", async () => {
  await using pair = await Pair.open();
  const payload = new Uint8Array([0x08, 0x01]);
  const largest = 2n ** 64n - 1n;
  await pair.peer.send(
    { messageType: "calc.Add", payload, correlationId: largest },
    { messageType: "calc.Add", payload, correlationId: 2, targetActor: "somebody else" },
  );
  assertEquals((await pair.peer.receive())?.correlationId, largest);
  assertEquals((await pair.peer.receive())?.correlationId, 2);
});

Deno.test("the field that holds meta in Cinema's protocol is ignored in a frame of a Cinema-rs client", async () => {
  await using pair = await Pair.open();
  const add = { messageType: "calc.Add", payload: new Uint8Array([0x08, 0x01]) };
  await pair.peer.send({ ...add, correlationId: 1, meta: "no JSON" }, { ...add, correlationId: 2 });
  assertEquals((await pair.peer.receive())?.correlationId, 1);
});

Deno.test("a failed message from a Cinema-rs client gets no reply, emits an event, and keeps the connection", async () => {
  await using pair = await Pair.open();
  const events = recordAll(pair.server.events);
  await pair.peer.send(
    { messageType: "calc.Nonsense", correlationId: 1 },
    { messageType: "calc.Add", payload: new Uint8Array([0xFF]), correlationId: 2 },
    { messageType: "calc.Clear", correlationId: 3 },
    {},
    { messageType: "calc.Add", payload: new Uint8Array([0x08, 0x07]), correlationId: 4 },
  );
  const answer = await pair.peer.receive();
  assertEquals([answer?.correlationId, answer?.payload], [4, new Uint8Array([0x08, 0x07])]);
  assertEquals(events.filter(({ kind }) => kind === "dead-letter").length, 3);
});

Deno.test("a Cinema-rs ask to a rejecting, failing or ended actor gets no reply and emits a dead letter", async () => {
  await using pair = await Pair.open();
  const events = pair.server.events.values();
  const failure = async (): Promise<string> => {
    for (;;) {
      const { value } = await deadline(events.next(), HANG_MS);
      if (value?.kind === "dead-letter") return `${value.messageType}: ${value.error}`;
    }
  };
  const add = (n: number) => ({ messageType: "calc.Add", payload: new Uint8Array([0x08, n]), correlationId: n });
  await pair.peer.send(add(14), add(1));
  assertEquals((await pair.peer.receive())?.correlationId, 1);
  assertEquals(await failure(), "calc.Add: Rejection: not that");
  await pair.peer.send(add(13));
  assertMatch(await failure(), /^calc.Add: ActorFailedError: /);
  await pair.peer.send(add(2));
  assertMatch(await failure(), /^calc.Add: MailboxClosedError: /);
  assertEquals(pair.server.connections, 1);
  await events.return?.();
});

Deno.test("RemoteClient in compat mode sends the same request bytes as a Cinema-rs client", async () => {
  using listener = Deno.listen(local);
  const node = new LocalNode("calc-client");
  await using client = await RemoteClient.connect({ ...local, port: listener.addr.port }, { compat, node });
  using peer = new RawPeer(await listener.accept());
  const calculator = client.remoteAddr("calculator", CalculatorProtocol);
  const asked = calculator.sendEnvelope({ type: "add", n: 5 });
  assertEquals((await peer.bytes(REQUEST.length / 2)).toHex(), REQUEST);
  await peer.write(fromHex(RESPONSE));
  const { messageType, senderNode, targetActor, payload } = await asked;
  assertEquals([messageType, senderNode, targetActor], ["calc.AddResult", "calc-server", "calc-client"]);
  assertEquals(root.lookupType("AddResult").decode(payload).toJSON(), { value: 105 });
});

Deno.test("an ask that a Cinema-rs server ignores times out, and the connection stays usable", async () => {
  using listener = Deno.listen(local);
  await using client = await RemoteClient.connect({ ...local, port: listener.addr.port }, { compat });
  using peer = new RawPeer(await listener.accept());
  const calculator = client.remoteAddr("calculator", CalculatorProtocol);
  await assertRejects(() => calculator.send({ type: "add", n: 1 }, { timeout: 10 }), AskTimeoutError);
  assertEquals((await peer.receive())?.correlationId, 1);
  assertEquals(await calculator.doSend({ type: "clear" }), "sent");
  // No cancel came between: the next frame is the tell, numbered like no ask.
  const tell = await peer.receive();
  assertEquals([tell?.messageType, tell?.correlationId, tell?.control], ["calc.Clear", 0, "none"]);
  const asked = calculator.send({ type: "add", n: -1 });
  const { correlationId = 0 } = await peer.receive() ?? {};
  await peer.send({ isResponse: true, correlationId, payload: new Uint8Array([0x08, 0x63]) });
  assertEquals((await asked).value, 99);
});

Deno.test("close() flushes a pending tell to a Cinema-rs server", async () => {
  using listener = Deno.listen(local);
  const client = await RemoteClient.connect({ ...local, port: listener.addr.port }, { compat });
  using peer = new RawPeer(await listener.accept());
  assertEquals(await client.remoteAddr("calculator", CalculatorProtocol).doSend({ type: "clear" }), "sent");
  await deadline(client.close({ timeout: Infinity }), HANG_MS);
  assertEquals((await peer.receive())?.messageType, "calc.Clear");
});

Deno.test("native and Cinema-rs modes refuse each other without downgrading", async () => {
  await using pair = await Pair.open();
  const { port } = pair.server.address;
  await assertRejects(() => RemoteClient.connect({ ...local, port }, { connectTimeout: 50 }));
  await using ours = await RemoteServer.bind(local, new MessageRouter());
  const events = recordAll(ours.events);
  using peer = await RawPeer.connect(ours.address.port);
  await peer.write(fromHex(REQUEST));
  await peer.closed();
  assert(events.some(({ kind }) => kind === "refused"));
});

Deno.test("bind() and connect() reject a key in Cinema-rs mode", async () => {
  const key = "x".repeat(32);
  await assertRejects(() => RemoteServer.bind(local, { compat, key }, new MessageRouter()), TypeError, "key");
  await assertRejects(() => RemoteClient.connect(local, { compat, key }), TypeError, "key");
});

Deno.test("a Cinema-rs client reaches only the named actor when several accept its message type", async () => {
  await using system = new ActorSystem();
  const node = new LocalNode("calc-server");
  const spawn = () => system.spawn(() => new Calculator());
  const [other, calculator] = [spawn(), spawn()];
  const router = new MessageRouter()
    .route(CalculatorProtocol, node.handler(other, { name: "other" }))
    .route(CalculatorProtocol, node.handler(calculator, { name: "calculator" }));
  await using server = await RemoteServer.bind(local, { compat }, router);
  const events = recordAll(server.events);
  using peer = await RawPeer.connect(server.address.port);
  await peer.write(fromHex(REQUEST));
  assertEquals((await peer.bytes(RESPONSE.length / 2)).toHex(), RESPONSE);

  const add = { messageType: "calc.Add", payload: new Uint8Array([0x08, 0x01]) };
  await peer.send(
    { ...add, correlationId: 2 },
    { ...add, correlationId: 3, targetActor: "somebody else" },
    { ...add, correlationId: 4, targetActor: "other" },
  );
  // 101: nobody has taken the two before it.
  const answer = await peer.receive();
  assertEquals([answer?.correlationId, answer?.payload.toHex()], [4, "0865"]);
  const errors = events.flatMap((event) => event.kind === "dead-letter" ? [event.error] : []);
  assertEquals(errors.map((error) => error instanceof NoRouteError && error.target), ["", "somebody else"]);
});

Deno.test("a server in Cinema-rs mode shuts down cleanly once in-flight asks are answered", async () => {
  await using pair = await Pair.open();
  const events = recordAll(pair.server.events);
  await pair.peer.write(fromHex(REQUEST));
  await pair.peer.bytes(RESPONSE.length / 2);
  await Promise.all([pair.server.shutdown(), pair.peer.closed()]);
  // A connection that is cut off at the time-out ends with an error.
  const ends = events.filter(({ kind }) => kind === "disconnected");
  assertEquals(ends.map((event) => "error" in event), [false]);
});

Deno.test("a queued ask is cancelled when its Cinema-rs client disconnects", async () => {
  await using system = new ActorSystem();
  const [begun, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let handled = 0;
  class Slow extends Actor<Add> {
    async add(): Promise<{ value: number }> {
      handled++;
      begun.resolve();
      await gate.promise;
      return { value: 0 };
    }
  }
  const SlowProtocol: Protocol<Add> = protocol<Add>({
    add: { name: "calc.Add", request: root.lookupType("Add"), reply: root.lookupType("AddResult") },
  });
  const slow = system.spawn(() => new Slow());
  const router = new MessageRouter().route(SlowProtocol, new LocalNode("calc-server").handler(slow, { name: "slow" }));
  await using server = await RemoteServer.bind(local, { compat }, router);
  const ended = (async () => {
    for await (const { kind } of server.events) if (kind === "disconnected") return;
  })();
  const peer = await RawPeer.connect(server.address.port);
  const add = { messageType: "calc.Add", payload: new Uint8Array([0x08, 0x01]) };
  await peer.send({ ...add, correlationId: 1 }, { ...add, correlationId: 2 });
  await begun.promise;
  peer.close();
  await ended;
  gate.resolve();
  await system.stop(slow, { drain: true });
  assertEquals(handled, 1);
});

Deno.test("a default route that returns undefined sends no reply to a Cinema-rs client", async () => {
  const router = new MessageRouter().defaultRoute(({ messageType }) => {
    if (messageType === "news") return undefined;
    return new TextEncoder().encode(messageType === "empty" ? "" : "answer");
  });
  await using server = await RemoteServer.bind(local, { compat }, router);
  using peer = await RawPeer.connect(server.address.port);
  await peer.send(
    ...["news", "empty", "news", "call"].map((messageType, n) => ({ messageType, correlationId: n + 1 })),
  );
  assertEquals([(await peer.receive())?.correlationId, (await peer.receive())?.correlationId], [2, 4]);
  // Nothing is left in hand: the server can close at once.
  await server.shutdown({ timeout: Infinity });
});

Deno.test({
  name: "a failure caused by a Cinema-rs ask is reported as unobserved, since the client gets no error",
  async fn() {
    const reported = Promise.withResolvers<string>();
    await using system = new ActorSystem({ onUnobservedFailure: ({ error }) => reported.resolve(String(error)) });
    const calculator = new LocalNode("n").handler(system.spawn(() => new Calculator()), { name: "calculator" });
    const router = new MessageRouter().route(CalculatorProtocol, calculator);
    await using server = await RemoteServer.bind(local, { compat }, router);
    using peer = await RawPeer.connect(server.address.port);
    const events = server.events.values();
    await peer.send({ messageType: "calc.Add", payload: new Uint8Array([0x08, 13]), correlationId: 1 });
    while ((await events.next()).value?.kind !== "dead-letter");
    await events.return?.();
    assertEquals(await reported.promise, "Error: unlucky");
  },
});

for (const [how, what] of [["reject", "is rejected"], ["unencodable", "has a reply that cannot be sent"]] as const) {
  /** A server whose only open ask waits in the mailbox, and fails once the gate "go" opens. */
  const stage = async (maxAsks: number) => {
    const clock = new ManualClock();
    const office = await Office.open({ transport: new MemoryNetwork(), compat, clock, maxAsks });
    office.addDesk("busy").trySend({ type: "wait", gate: "go" });
    const desk = (await office.connect({ maxAsks: 10 })).remoteAddr("busy", DeskProtocol);
    watch(desk.send({ type: "fail", how }));
    await clock.settle();
    return { clock, office, desk };
  };

  Deno.test(`a server at maxAsks resumes reading when the ask of a Cinema-rs client ${what}`, async () => {
    const { clock, office, desk } = await stage(1);
    const next = watch(desk.send({ type: "echo", text: "next" }));
    office.gates.open("go");
    await clock.settle();
    const { ended } = next;
    await Promise.all([office[Symbol.asyncDispose](), clock.advance(1_000)]);
    assertEquals(ended, "next");
  });

  Deno.test(`a shutdown ends as soon as the last ask of a Cinema-rs client ${what}`, async () => {
    const { clock, office } = await stage(10);
    const endedAt = office.server.shutdown({ timeout: 1_000 }).then(() => clock.now());
    await clock.advance(100);
    office.gates.open("go");
    await clock.advance(1_000);
    await Promise.all([office[Symbol.asyncDispose](), clock.advance(1_000)]);
    assertEquals(await endedAt, 100);
  });
}
