import { assertEquals, assertInstanceOf, assertRejects } from "@std/assert";
import {
  type ActorRef,
  MailboxClosedError,
  MailboxFullError,
  MessageRefusedError,
  type SendResult,
} from "../../../mod.ts";
import { writableTo } from "../../../remote/outbox/writable.ts";
import { ConnectionLostError, json, MemoryNetwork, NoRouteError, protocol } from "../../../remote/mod.ts";
import { type DeskMessage, DeskProtocol, type Note, Office, roundTrip } from "../../support/desk.ts";
import { needs } from "../../support/permissions.ts";
import "../../support/dirty_buffers.ts";

needs("net");

/** An address whose tells end as the test says, and what they were. */
function stage(...results: (SendResult | Promise<SendResult>)[]) {
  const told: unknown[] = [];
  const signals: (AbortSignal | undefined)[] = [];
  const writer = writableTo({
    id: "desk@b",
    doSend: (message, { signal } = {}) => {
      told.push(message);
      signals.push(signal);
      return Promise.resolve(results.shift() ?? "sent");
    },
  }).getWriter();
  return { told, signals, writer };
}

Deno.test("a remote writable() sends each chunk as a tell, one at a time", async () => {
  const first = Promise.withResolvers<SendResult>();
  const { told, writer } = stage(first.promise);
  const writes = [1, 2].map((n) => writer.write({ type: `${n}` }));
  await undefined;
  assertEquals(told, [{ type: "1" }]);
  first.resolve("sent");
  await Promise.all(writes);
  await writer.close();
  assertEquals(told, [{ type: "1" }, { type: "2" }]);
});

Deno.test("the first chunk that cannot be sent errors the stream with the reason", async () => {
  const errors = {
    closed: [MailboxClosedError, 'Cannot send "note" to desk@b: there is no connection'],
    full: [MailboxFullError, 'Cannot send "note" to desk@b: too many messages are waiting'],
    refused: [MessageRefusedError, 'Cannot send "note" to desk@b'],
    timeout: [MailboxClosedError, "there is no connection"],
  } as const;
  for (const [result, [type, text]] of Object.entries(errors)) {
    const { told, writer } = stage(result as SendResult);
    const error = await assertRejects(() => writer.write({ type: "note" }), Error, text);
    assertInstanceOf(error, type);
    await assertRejects(() => writer.write({ type: "note" }), type);
    await assertRejects(() => writer.closed, type);
    assertEquals(told.length, 1);
  }
});

Deno.test("aborting a remote writable() cancels its blocked tell with the abort reason", async () => {
  const waiting = Promise.withResolvers<SendResult>();
  const { signals, writer } = stage(waiting.promise);
  const write = writer.write({ type: "note" });
  const closed = assertRejects(() => writer.closed, Error, "enough");
  await undefined;
  const aborted = writer.abort(new Error("enough"));
  assertEquals(signals[0]?.aborted, true);
  waiting.resolve("aborted");
  await Promise.all([aborted, write, closed]);
});

const notes = (count: number) => Array.from({ length: count }, (_, n): Note => ({ type: "note", n }));
const pipe = (to: ActorRef<DeskMessage>, count = 50) => ReadableStream.from(notes(count)).pipeTo(to.writable());

Deno.test("piping into an ended actor rejects with MailboxClosedError, whether it is local or remote", async () => {
  await using office = await Office.open();
  const ended = office.addDesk("ended");
  await office.system.stop(ended);
  const there = (await office.connect()).remoteAddr("ended", DeskProtocol);
  for (const addr of [ended, there]) await assertRejects(() => pipe(addr), MailboxClosedError);
  // One chunk is on its way before anybody can know: then it is the end of the stream that fails.
  for (const addr of [ended, there]) await assertRejects(() => pipe(addr, 1), MailboxClosedError);
});

Deno.test("piping into a remote actor rejects with the reason if there is no route or a message is refused", async () => {
  await using office = await Office.open();
  const client = await office.connect();
  for (const count of [1, 50]) {
    await assertRejects(() => pipe(client.remoteAddr("nobody", DeskProtocol), count), NoRouteError);
  }
  const broken = protocol<Note>({
    note: { name: "desk.Note", request: { encode: () => new Uint8Array([1]), decode: json<Note>().decode } },
  });
  const refused = ReadableStream.from(notes(1)).pipeTo(client.remoteAddr("desk", broken).writable());
  await assertRejects(() => refused, MessageRefusedError);
  await pipe(client.remoteAddr("desk", DeskProtocol));
  assertEquals(office.notes.length, 50);
});

Deno.test("closing a remote writable() resolves once the remote mailbox has accepted every chunk", async () => {
  await using office = await Office.open();
  const busy = office.addDesk("busy", { capacity: 1 });
  const client = await office.connect();
  const waiting = busy.send({ type: "wait", gate: "open" });
  let isClosed = false;
  const piped = pipe(client.remoteAddr("busy", DeskProtocol), 5).then(() => isClosed = true);
  await roundTrip(client);
  await roundTrip(client);
  assertEquals([isClosed, office.notes], [false, []]);
  office.gates.open("open");
  await Promise.all([waiting, piped]);
  await busy.send({ type: "echo", text: "" });
  assertEquals(office.notes, [0, 1, 2, 3, 4]);
});

Deno.test("a remote writable() fails if a disconnect loses its chunks, and a pending close can be aborted", async () => {
  const transport = new MemoryNetwork();
  await using office = await Office.open({ transport });
  const busy = office.addDesk("busy", { capacity: 1, stopTimeout: 0 });
  const client = await office.connect();
  const waiting = busy.send({ type: "wait", gate: "open" });
  const there = client.remoteAddr("busy", DeskProtocol);
  const stop = new AbortController();
  const aborted = ReadableStream.from(notes(5)).pipeTo(there.writable(), { signal: stop.signal });
  const lost = pipe(there, 5);
  await roundTrip(client);
  stop.abort(new Error("enough"));
  await assertRejects(() => aborted, Error, "enough");
  transport.reset();
  await assertRejects(() => lost, ConnectionLostError);
  office.gates.open("open");
  await waiting;
});
