import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { PIECE_BYTES_MAX } from "../../../remote/streams/pieces.ts";
import { StreamSender } from "../../../remote/streams/sender.ts";
import { FrameWriter } from "../../../remote/wire/frame_writer.ts";
import { test } from "../../support/pure.ts";
import "../../support/dirty_buffers.ts";

test("StreamSender.fill() appends only a few pieces for each write, even if the credit covers a large chunk", () => {
  const writer = new FrameWriter();
  const bytes = new Uint8Array(32 * PIECE_BYTES_MAX);
  const sender = new StreamSender(writer, { wantFlush() {}, counted() {} }, bytes.length);
  const stream = sender.open(2 * bytes.length, { resume() {}, stop() {} });
  sender.send(stream, { kind: "bytes", bytes });
  while (stream.queued > 0) {
    sender.fill();
    const { length } = writer.take();
    assertGreater(length, 0);
    assertLess(length, 4 * PIECE_BYTES_MAX, "a message would wait behind all of these bytes");
  }
  assertEquals(writer.frames, 32);
});
