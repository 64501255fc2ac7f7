// What the guards rely on in protobufjs and its generated code. `deno task test:slow protobufjs` runs the tests of the
// wire with the newest version that users may get.

import { assert, assertEquals, assertInstanceOf, assertNotStrictEquals, assertThrows } from "@std/assert";
import protobuf from "protobufjs/minimal.js";
import { cinema as cluster } from "../../../proto/gen/cluster.js";
import { cinema } from "../../../proto/gen/envelope.js";
import { FIELDS_MAX, ProtobufReader, ProtobufWriter } from "../../../remote/wire/protobuf.ts";
import { WireError } from "../../../remote/wire/wire_error.ts";
import { fromHex, toHex } from "../../support/frames.ts";
import "../../support/dirty_buffers.ts";

const permissions = "none";
const encode = (fields: cinema.IEnvelope) => cinema.Envelope.encode(fields, new ProtobufWriter()).finish();
const decode = (bytes: Uint8Array) => new ProtobufReader(bytes).read(cinema.Envelope);

Deno.test("64-bit integers are exact, even if the program disables protobufjs's Long", { permissions }, () => {
  const { Long } = protobuf.util;
  const use = (long: unknown) => {
    protobuf.util.Long = long as typeof Long;
    protobuf.configure();
  };
  using _ = { [Symbol.dispose]: () => use(Long) };
  for (const long of [Long, null]) {
    use(long);
    for (const correlationId of [0, 1, 2 ** 32, 2 ** 53 - 1, 2n ** 53n, 2n ** 53n + 1n, 2n ** 64n - 1n]) {
      assertEquals(decode(encode({ correlationId })).correlationId, correlationId);
    }
  }
  assertThrows(() => decode(fromHex("18 ffffffffffffffffff02")), WireError, "more than 64 bits");
});

Deno.test("unknown envelope fields are dropped even if the program disables protobufjs's discardUnknown", {
  permissions,
}, () => {
  using _ = { [Symbol.dispose]: () => void (protobuf.Reader.discardUnknown = true) };
  protobuf.Reader.discardUnknown = false;
  assertEquals(Reflect.ownKeys(decode(fromHex("7801"))), []);
});

Deno.test("half a surrogate pair arrives as the replacement character", { permissions }, () => {
  for (const before of ["", "x".repeat(200)]) {
    assertEquals(decode(encode({ key: `${before}\uD83D` })).key, `${before}\uFFFD`);
  }
});

Deno.test("ProtobufWriter never uses a pooled buffer, and finish() returns a copy", { permissions }, () => {
  const writer = new ProtobufWriter();
  for (const size of [1, 1_000, 100_000]) {
    const { buf } = writer.bytes(new Uint8Array(size));
    assertEquals(buf.buffer.byteLength, buf.length);
    assertNotStrictEquals(writer.finish().buffer, buf.buffer);
  }
  assertEquals(toHex(encode({ isResponse: true })), "3001");
});

Deno.test("a message of too many fields is refused before the rest is read", { permissions }, () => {
  const fields = (count: number) => new Uint8Array(2 * count).fill(0x30);
  assert(decode(fields(FIELDS_MAX)).isResponse);
  const reader = new ProtobufReader(fields(2 * FIELDS_MAX));
  assertThrows(() => reader.read(cinema.Envelope), WireError, "more than 2000000 fields");
  assertEquals(reader.pos, 2 * FIELDS_MAX);
});

Deno.test("an error of protobufjs is the cause of a WireError", { permissions }, () => {
  const error = assertThrows(() => decode(fromHex("0a05 61")), WireError, "Cannot decode an envelope: ");
  assertInstanceOf(error.cause, RangeError);
});

Deno.test("the protobuf schemas share no root with each other or with the program", { permissions }, () => {
  assertNotStrictEquals<unknown>(cinema, cluster);
  assertEquals(protobuf.roots["cinema"], undefined);
});
