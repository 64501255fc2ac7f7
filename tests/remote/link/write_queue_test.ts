import { assertEquals } from "@std/assert";
import type { Connection } from "../../../remote/transport/transport.ts";
import { FrameWriter } from "../../../remote/wire/frame_writer.ts";
import { WriteQueue } from "../../../remote/link/write_queue.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { readFrames } from "../../support/frames.ts";
import { test } from "../../support/pure.ts";
import "../../support/dirty_buffers.ts";

const WRITE_MS = 10;

/** Schedules a write while the writer is empty, and reports when `drained()` resolves. Each batch gets one frame. */
async function drainWith(waitingFrames: number): Promise<{ atMs: number; framesWritten: number }> {
  const clock = new ManualClock();
  const written: Uint8Array[] = [];
  const connection: Connection = {
    remote: { hostname: "there", port: 1 },
    read: () => Promise.resolve(undefined),
    async write(bytes): Promise<void> {
      await new Promise<void>((resolve) => clock.schedule(WRITE_MS, resolve));
      written.push(bytes.slice());
    },
    close: () => {},
  };
  const writer = new FrameWriter();
  const queue = new WriteQueue(connection, writer, {
    now: () => clock.now(),
    fill(): void {
      if (waitingFrames === 0) return;
      waitingFrames--;
      writer.append({ messageType: "part" });
      // Streams do this too. It must not start a second write during the first.
      queue.schedule();
    },
    flushed: () => {},
    failed(error): void {
      throw error;
    },
  });
  const start = clock.now();
  queue.schedule();
  const drained = queue.drained().then(() => ({
    atMs: clock.now() - start,
    framesWritten: readFrames(written).length,
  }));
  await clock.advance(10 * WRITE_MS);
  return await drained;
}

test("drained() waits for the frames that a scheduled write has yet to append", async () => {
  assertEquals(await drainWith(2), { atMs: 2 * WRITE_MS, framesWritten: 2 });
});

test("drained() resolves without delay if a scheduled write finds no frames", async () => {
  assertEquals(await drainWith(0), { atMs: 0, framesWritten: 0 });
});
