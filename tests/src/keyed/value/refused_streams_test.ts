import { assertThrows } from "@std/assert";
import { encode } from "../../../../src/keyed/value/storable.ts";
import { test } from "../../../support/pure.ts";

test("encode() names the path of a message's stream in its advice", () => {
  const body = new ReadableStream();
  assertThrows(() => encode({ files: [{ body }] }, "the message"), TypeError, "If files[0].body is a stream");
  assertThrows(() => encode(body, "the message"), TypeError, "If it is a stream");
});
