import { assert, assertEquals, assertFalse, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { ActorSystem, type Message, MethodActor } from "../../../mod.ts";
import { json, MemoryNetwork, protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { EncryptedConnection } from "../../../remote/transport/encrypted.ts";
import { TrafficKey } from "../../../remote/transport/traffic_key.ts";
import { borrowBytes, keepBytes, releaseBytes } from "../../../remote/wire/buffer_pool.ts";
import { FrameWriter } from "../../../remote/wire/frame_writer.ts";
import { asRaw, RawWriter } from "../../../remote/wire/raw_payload.ts";
import { DIRTY_BYTE } from "../../support/dirty_buffers.ts";
import { framesOf, readFrames } from "../../support/frames.ts";
import { test } from "../../support/pure.ts";

test("borrowBytes() reuses a released buffer once, and never one that was not borrowed", () => {
  const first = borrowBytes(1_000_000);
  const foreign = new Uint8Array(first.buffer.byteLength);
  for (const bytes of [first, first, foreign]) releaseBytes(bytes);
  assert(borrowBytes(1_000_001, 3).buffer === first.buffer);
  assertFalse([first.buffer, foreign.buffer].includes(borrowBytes(1_000_000).buffer));
});

test("releaseBytes() keeps at most 8 MiB", () => {
  const borrowAll = () => Array.from({ length: 20 }, () => borrowBytes(2 ** 20));
  const first = borrowAll();
  first.forEach(releaseBytes);
  assertEquals(borrowAll().filter(({ buffer }) => first.some((bytes) => bytes.buffer === buffer)).length, 8);
});

test("releaseBytes() keeps at most 256 buffers", () => {
  const borrowAll = () => Array.from({ length: 300 }, () => borrowBytes(4_096));
  const first = borrowAll();
  first.forEach(releaseBytes);
  assertEquals(borrowAll().filter(({ buffer }) => first.some((bytes) => bytes.buffer === buffer)).length, 256);
});

const isDirty = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === DIRTY_BYTE);
const borrowOnes = (): Uint8Array => borrowBytes(5_000).fill(1);

test("in tests, a buffer is dirty when borrowed and when released, and a write after its release throws", () => {
  const bytes = borrowBytes(5_000);
  assert(isDirty(bytes));
  releaseBytes(bytes.fill(1));
  assert(isDirty(bytes));
  bytes[100] = 1;
  assertThrows(() => borrowBytes(5_000), Error, "after its release");
});

test("a FrameWriter releases a raw payload with its last frame, and no other payload", () => {
  const writer = new FrameWriter();
  function releases(append: (payload: Uint8Array) => void, payload: Uint8Array = asRaw(borrowOnes())): boolean {
    append(payload);
    return isDirty(payload);
  }
  const reply = (payload: Uint8Array) => writer.appendReply(1, payload);
  assertEquals(
    {
      reply: releases(reply),
      chunk: releases((payload) => writer.appendPiece("value", 1, payload)),
      partOfReply: releases((payload) => writer.append({ control: "part", payload })),
      partOfChunk: releases((payload) => writer.appendPiece("part", 1, payload)),
      notRaw: releases(reply, borrowOnes()),
      kept: releases(reply, keepBytes(asRaw(borrowOnes()))),
    },
    { reply: true, chunk: true, partOfReply: false, partOfChunk: false, notRaw: false, kept: false },
  );
});

test("a RawWriter borrows its buffer, and releases one that it has outgrown", () => {
  function payloadOf(...lengths: number[]): Uint8Array {
    const writer = new RawWriter();
    for (const length of lengths) writer.takeBytes("Uint8Array", new Uint8Array(length));
    return writer.finish("");
  }
  const first = payloadOf(5_000);
  releaseBytes(first);
  payloadOf(5_000, 50_000);
  assert(payloadOf(5_000).buffer === first.buffer);
});

test("the large fields of a frame survive the next read, and only a raw payload borrows its buffer", () => {
  const chunk = framesOf({ payload: asRaw(borrowOnes()) }, { payload: borrowOnes(), handshake: borrowOnes() });
  const [raw, plain] = readFrames([chunk]);
  const firstBytes = () => ({ raw: raw!.payload[0], plain: plain!.payload[0], handshake: plain!.handshake![0] });
  chunk.fill(0);
  assertEquals(firstBytes(), { raw: 1, plain: 1, handshake: 1 });
  for (const field of [raw!.payload, plain!.payload, plain!.handshake!]) releaseBytes(field);
  assertEquals(firstBytes(), { raw: DIRTY_BYTE, plain: 1, handshake: 1 });
});

interface Echoed extends Message<{ bytes: Uint8Array }> {
  type: "echo";
  bytes: Uint8Array;
}

for (const options of [{}, { key: "0123456789abcdef".repeat(4) }]) {
  test(`later messages do not overwrite received bytes, ${"key" in options ? "with" : "without"} a key`, async () => {
    const kept: Uint8Array[] = [];
    class Keeper extends MethodActor {
      echo({ bytes }: { bytes: Uint8Array }): { bytes: Uint8Array } {
        kept.push(bytes);
        return { bytes };
      }
    }
    const endpoint = { transport: new MemoryNetwork(), ...options };
    await using system = new ActorSystem();
    await using server = await RemoteServer.bind("127.0.0.1:1", endpoint);
    await using client = await RemoteClient.connect("127.0.0.1:1", { ...endpoint, askTimeout: Infinity });
    // This codec hands the program a view of the frame's own buffer.
    const viewing = { encode: ({ bytes }: { bytes: Uint8Array }) => bytes, decode: (bytes: Uint8Array) => ({ bytes }) };
    const addrs = [
      protocol<Echoed>({ echo: { name: "Echo", request: viewing, reply: viewing } }),
      protocol<Echoed>({ echo: { name: "Echo", request: json(), reply: json() } }),
    ].map((table, n) => {
      server.register(`keeper-${n}`, system.spawn(() => new Keeper()), table);
      return client.remoteAddr(`keeper-${n}`, table);
    });
    // The length of an array determines its contents.
    const filled = (length: number) => new Uint8Array(length).fill(length % 251);
    await Promise.all(Array.from({ length: 36 }, async (_, n) => {
      const bytes = filled([5_000, 20_000, 40_000, 200_000, 600_000][n % 5]! + n);
      kept.push((await addrs[n % 2]!.send({ type: "echo", bytes })).bytes);
    }));
    assertEquals(kept.map((bytes) => Buffer.compare(bytes, filled(bytes.length))), Array(72).fill(0));
  });
}

test("a transport may keep the encrypted records that it was given", async () => {
  const key = await TrafficKey.import(new Uint8Array(32));
  const records: Uint8Array[] = [];
  const inner = {
    remote: { hostname: "peer", port: 1 },
    read: () => Promise.resolve(records.shift()),
    write: (record: Uint8Array) => Promise.resolve(void records.push(record)),
    close() {},
  };
  const connection = new EncryptedConnection(inner, { sendKey: key, receiveKey: key, rest: new Uint8Array(0) });
  for (const mark of [1, 2]) await connection.write(new Uint8Array(40_000).fill(mark));
  for (const mark of [1, 2]) assertEquals((await connection.read())![0], mark);
});
