import { assertEquals } from "@std/assert";
import { ManualClock } from "../../../src/testing/spi.ts";
import { Uplink } from "../../../src/web/uplink.ts";

const LIMITS = { frameBytes: 1_000, sockets: 1, calls: 1, subscriptions: 1, framesPerSecond: 10 };

/** A frame arrives between each two pauses. `frameMs` is the time for which the burst's first frame is in transit. */
const BURSTS = [
  { after: "its socket has opened", pausesMs: [], frames: 10 },
  { after: "a silence of 2 s", pausesMs: [2_000], frames: 30 },
  { after: "a silence of 20 s", pausesMs: [20_000], frames: 60 },
  { after: "a minute with one frame a second", pausesMs: Array<number>(60).fill(1_000), frames: 20 },
  { after: "a silence of 20 s and a frame that takes 1 s", pausesMs: [20_000], frameMs: 1_000, frames: 70 },
  { after: "a frame that takes a minute", pausesMs: [], frameMs: 60_000, frames: 310 },
];

for (const { after, pausesMs, frameMs, frames } of BURSTS) {
  Deno.test(`a limit of 10 frames a second admits a burst of ${frames} after ${after}`, async () => {
    const clock = new ManualClock(100_000);
    const uplink = new Uplink(LIMITS, clock);
    for (const [index, ms] of pausesMs.entries()) {
      if (index > 0) uplink.admit();
      await clock.advance(ms);
    }
    if (frameMs !== undefined) {
      uplink.addPart("");
      await clock.advance(frameMs);
    }
    let admitted = 0;
    while (uplink.admit()) admitted++;
    assertEquals(admitted, frames);
  });
}
