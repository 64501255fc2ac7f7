// `node:crypto` and Web Crypto against each other. Node.js and Bun run this file too.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { EncryptedConnection } from "../../../remote/transport/encrypted.ts";
import { TrafficKey } from "../../../remote/transport/traffic_key.ts";
import { WireError } from "../../../remote/wire/wire_error.ts";
import { pipe } from "../../support/pipe.ts";
import "../../support/dirty_buffers.ts";

/** The `syncBytesMax` of each way to encrypt. */
const WAYS = { "node:crypto": Infinity, "Web Crypto": -1, "both ways by size": 4_096 };
const SIZES = [1, 15, 16, 17, 4_096, 4_097, 5_000, 9, 6_000, 262_144, 3, 7_000];
const CONTENTS = SIZES.map((size) => new Uint8Array(size).map((_, at) => at * 7 + size));
const NONE = new Uint8Array(0);

/** A connection that has received `rest`. It renews its keys after 12,800 bytes, which is twice within `CONTENTS`. */
async function endOf(syncBytesMax: number, rest: Uint8Array = NONE) {
  const keys = (number: number) => TrafficKey.import(new Uint8Array(32).fill(number), syncBytesMax);
  const records: Uint8Array[] = [];
  const below = pipe((record) => (records.push(record.slice()), []));
  const key = await keys(0);
  const options = { sendKey: key, receiveKey: key, next: { sendKeys: keys, receiveKeys: keys }, keyBlocksMax: 800 };
  const connection = new EncryptedConnection(below.client, { ...options, rest });
  connection.renewKeys();
  return { connection, records, key };
}

async function recordsOf(syncBytesMax: number): Promise<Uint8Array[]> {
  const { connection, records } = await endOf(syncBytesMax);
  for (const content of CONTENTS) await connection.write(content);
  return records;
}

async function expectContents(connection: EncryptedConnection, count: number): Promise<void> {
  for (const content of CONTENTS.slice(0, count)) assertEquals(Buffer.compare((await connection.read())!, content), 0);
}

for (const [way, syncBytesMax] of Object.entries(WAYS)) {
  Deno.test(`with ${way}, records equal those of Web Crypto, and open across renewals of the key`, async () => {
    const expected = Buffer.concat(await recordsOf(WAYS["Web Crypto"]));
    assert(expected.equals(Buffer.concat(await recordsOf(syncBytesMax))));
    await expectContents((await endOf(syncBytesMax, expected)).connection, CONTENTS.length);
  });

  Deno.test(`with ${way}, read() delivers the records before a damaged one, and then throws`, async () => {
    const records = await recordsOf(syncBytesMax);
    for (const [number, record] of records.entries()) {
      // These are in the length, the ciphertext and the tag.
      for (const at of [0, 4, -1]) {
        const damaged = records.with(number, record.with(at, record.at(at)! ^ 1));
        const { connection } = await endOf(syncBytesMax, Buffer.concat(damaged));
        await expectContents(connection, number);
        await assertRejects(() => connection.read(), WireError);
      }
    }
  });

  Deno.test(`with ${way}, open() rejects a shortened tag`, async () => {
    const { key } = await endOf(syncBytesMax);
    const iv = new Uint8Array(12);
    const tag = await key.seal(iv, NONE, NONE);
    assertEquals(await key.open(iv, NONE, tag.slice()), NONE);
    for (let length = 0; length < tag.length; length++) {
      await assertRejects(async () => await key.open(iv, NONE, tag.slice(0, length)));
    }
  });
}

Deno.test("read() decrypts the records that have arrived concurrently, up to a renewal of the key", async () => {
  const { connection, key } = await endOf(WAYS["Web Crypto"], Buffer.concat(await recordsOf(Infinity)));
  const open = key.open.bind(key);
  let opened = 0;
  key.open = (...parts) => {
    opened++;
    return open(...parts);
  };
  await connection.read();
  assertEquals(opened, SIZES.indexOf(5_000) + 1);
});
