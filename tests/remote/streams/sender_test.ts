import { assertEquals, assertGreater, assertLess, assertThrows } from "@std/assert";
import { PIECE_BYTES_MAX } from "../../../remote/streams/pieces.ts";
import { StreamSender } from "../../../remote/streams/sender.ts";
import { FrameWriter } from "../../../remote/wire/frame_writer.ts";
import { test } from "../../support/pure.ts";
import "../../support/dirty_buffers.ts";

test("StreamSender.fill() appends only a few pieces for each write, even if the credit covers a large chunk", () => {
  const writer = new FrameWriter();
  const bytes = new Uint8Array(32 * PIECE_BYTES_MAX);
  const sender = new StreamSender(writer, { wantFlush() {}, counted() {} }, { frameBytesMax: bytes.length });
  const stream = sender.open(2 * bytes.length, { resume() {}, stop() {} }, "get");
  sender.send(stream, { kind: "bytes", bytes });
  while (stream.queued > 0) {
    sender.fill();
    const { length } = writer.take();
    assertGreater(length, 0);
    assertLess(length, 4 * PIECE_BYTES_MAX, "a message would wait behind all of these bytes");
  }
  assertEquals(writer.frames, 32);
});

test("StreamSender.send() throws for a large chunk, but takes a small one, once 512 MiB wait for a server's client", () => {
  const options = { frameBytesMax: 2 ** 24, waitingBytesMax: 2 ** 24 };
  const sender = new StreamSender(new FrameWriter(), { wantFlush() {}, counted() {} }, options);
  const stream = sender.open(0, { resume() {}, stop() {} }, "get");
  // A value is not copied, so all chunks share their memory.
  const large = { kind: "value", bytes: new Uint8Array(2 ** 24) } as const;
  for (let n = 0; n < 32; n++) sender.send(stream, large);
  assertThrows(() => sender.send(stream, large), RangeError, "sendBytesMax");
  sender.send(stream, { kind: "value", bytes: new Uint8Array(100) });
});
