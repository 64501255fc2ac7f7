// Checks the test vector in `proto/README.md`, which was computed from that page's formulas without the library.

import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import page from "../../../proto/README.md" with { type: "text" };
import { cinema } from "../../../proto/gen/envelope.js";
import { shakeHandsWithClient, shakeHandsWithServer } from "../../../remote/link/handshake.ts";
import { KeyRing } from "../../../remote/transport/keys.ts";
import { recordNonce } from "../../../remote/transport/encrypted.ts";
import { TrafficKey } from "../../../remote/transport/traffic_key.ts";
import { HEADER_BYTES } from "../../../remote/wire/frame.ts";
import { FrameWriter } from "../../../remote/wire/frame_writer.ts";
import { Agreement, type Effect } from "../../../remote/wire/handshake.ts";
import { type Challenge, decodeHandshake, type Hello } from "../../../remote/wire/handshake_codec.ts";
import type { Random } from "../../../src/actor/spi.ts";
import { pipe } from "../../support/pipe.ts";
import { test } from "../../support/pure.ts";
import "../../support/dirty_buffers.ts";

const SECRET = page.match(/The secret is the text `(.+?)`/)![1]!;

/** An entry of the vector, which may continue on indented lines. */
function hexOf(name: string): string {
  const rest = page.split(`\n${name}:`)[1]!;
  return rest.slice(0, rest.search(/\n\S/)).replace(/\s/g, "");
}

function bytesOf(name: string): Uint8Array<ArrayBuffer> {
  return new Uint8Array(Buffer.from(hexOf(name), "hex"));
}

function stepOf(frame: string): Uint8Array {
  return cinema.Envelope.decode(bytesOf(frame).subarray(HEADER_BYTES)).handshake!;
}

function repeating(byte: number): Random {
  return { next: () => 0, bytes: (length) => new Uint8Array(length).fill(byte) };
}

test("a connection with a key writes the bytes of the specification's test vector, also after a renewal", async () => {
  const written: string[] = [];
  const ends = pipe((bytes) => {
    written.push(bytes.toHex());
    return [bytes];
  });
  // By the page's formula, the first ask uses up the key exactly.
  const keyBlocksMax = Math.floor(bytesOf("ask frame").length / 16) + 2;
  const shared = { keys: await KeyRing.import(SECRET), signal: new AbortController().signal, keyBlocksMax };
  const [{ connection }] = await Promise.all([
    shakeHandsWithServer(ends.client, {
      ...shared,
      random: repeating(1),
      identity: { node: "client", uid: "c", epoch: 1, frameBytesMax: 65_536 },
      address: ends.client.remote,
    }),
    shakeHandsWithClient(ends.server, {
      ...shared,
      random: repeating(2),
      identity: { node: "server", uid: "s", frameBytesMax: 65_536, windowMessages: 32, windowBytes: 262_144 },
      admit: () => undefined,
    }),
  ]);
  const writer = new FrameWriter();
  writer.append({ targetActor: "calc", messageType: "add", payload: Buffer.from('{"n":2}'), correlationId: 1 });
  const ask = writer.take();
  await connection.write(ask);
  await connection.write(ask);

  const names = ["hello frame", "challenge frame", "proof frame", "welcome record", "ask record", "renewed record"];
  assertEquals(written, names.map(hexOf));
});

test("the key id and the transcript of the specification's test vector are those of the library", async () => {
  assertEquals((await KeyRing.import(SECRET)).ids, [bytesOf("key id")]);

  const hello = stepOf("hello frame");
  const { nonce } = decodeHandshake(hello) as Hello;
  const challenge = decodeHandshake(stepOf("challenge frame")) as Challenge;
  const { transcript } = new Agreement(0, nonce, hello, challenge).seal() as Effect & { kind: "seal" };
  assertEquals(createHash("sha256").update(transcript).digest("hex"), hexOf("SHA-256(T)"));
});

test("the keys of the specification's test vector encrypt its frames to its records", async () => {
  const records = [
    { key: "server key 0", number: 0, frame: "welcome frame", record: "welcome record" },
    { key: "client key 0", number: 0, frame: "ask frame", record: "ask record" },
    { key: "client key 1", number: 1, frame: "ask frame", record: "renewed record" },
  ];
  for (const { key, number, frame, record } of records) {
    const trafficKey = await TrafficKey.import(bytesOf(key));
    const sealed = await trafficKey.seal(recordNonce(number), bytesOf(record).slice(0, HEADER_BYTES), bytesOf(frame));
    assertEquals(sealed.toHex(), hexOf(record));
  }
});
