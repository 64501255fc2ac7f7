import { assert, assertEquals, assertRejects } from "@std/assert";
import { Broadcast } from "../../../src/observer/broadcast.ts";
import { STREAMS_MAX, STUCK_MS } from "../../../src/observer/limits.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { test } from "../../support/pure.ts";

/** A broadcast of numbers in virtual time, and when somebody looked. */
function make(next?: (n: number) => string) {
  const clock = new ManualClock();
  const watched: boolean[] = [];
  let made = 0;
  const broadcast = new Broadcast({
    clock,
    next: () => next?.(++made) ?? `${++made}`,
    watched: (isWatched) => watched.push(isWatched),
  });
  return { broadcast, clock, watched, made: () => made };
}

/** Reads one chunk as text; undefined at the end. */
async function read(reader: ReadableStreamDefaultReader<Uint8Array>): Promise<string | undefined> {
  const { done, value } = await reader.read();
  return done ? undefined : new TextDecoder().decode(value);
}

const state = (n: number | string) => `event: state\ndata: ${n}\n\n`;

test("Broadcast sends a state immediately and then every second, computed once for all readers", async () => {
  const { broadcast, clock, watched, made } = make();
  assertEquals(broadcast.latest, undefined);
  const [one, two] = [broadcast.open()!.getReader(), broadcast.open()!.getReader()];
  const first = `retry: 2000\n${state(1)}`;
  assertEquals([await read(one), await read(two), broadcast.latest], [first, first, "1"]);
  const waiting = [read(one), read(two)];
  await clock.advance(999);
  assertEquals(made(), 1);
  await clock.advance(1);
  assertEquals([await Promise.all(waiting), broadcast.latest], [[state(2), state(2)], "2"]);
  await one.cancel();
  await clock.advance(1_000);
  assertEquals([await read(two), watched], [state(3), [true]]);
  await two.cancel();
});

test("Broadcast computes no state and holds no timer without readers", async () => {
  const { broadcast, clock, watched, made } = make();
  await clock.advance(10_000);
  const reader = broadcast.open()!.getReader();
  await reader.cancel();
  await clock.advance(10_000);
  assertEquals([watched, made(), broadcast.latest], [[true, false], 1, undefined]);
  const next = broadcast.open()!.getReader();
  assertEquals([await read(next), watched], [`retry: 2000\n${state(2)}`, [true, false, true]]);
  await next.cancel();
});

test("Broadcast skips to the newest state for a slow reader", async () => {
  const { broadcast, clock } = make();
  const [slow, fast] = [broadcast.open()!.getReader(), broadcast.open()!.getReader()];
  const first = `retry: 2000\n${state(1)}`;
  assertEquals({ slow: await read(slow), fast: await read(fast) }, { slow: first, fast: first });
  for (let n = 2; n <= 20; n++) {
    await clock.advance(1_000);
    assertEquals(await read(fast), state(n));
  }
  const waiting = [await read(slow), read(slow)];
  await clock.advance(1_000);
  assertEquals(await Promise.all(waiting), [state(20), state(21)]);
  await slow.cancel();
  await fast.cancel();
});

test("Broadcast drops a stalled reader and keeps a slow one", async () => {
  const { broadcast, clock, watched } = make();
  const gone = broadcast.open()!;
  const slow = broadcast.open()!.getReader();
  for (let ms = 0; ms < STUCK_MS; ms += 10_000) {
    await clock.advance(10_000);
    await read(slow);
  }
  await clock.advance(1_000);
  // What it had not read is there still, and then the end.
  const reader = gone.getReader();
  assert((await read(reader))?.startsWith("event: state"));
  assertEquals([await read(reader), watched], [undefined, [true]]);
  await slow.cancel();
  assertEquals(watched, [true, false]);
});

test("Broadcast stops after dropping its only reader, and tolerates a late cancel", async () => {
  const { broadcast, clock, watched, made } = make();
  const gone = broadcast.open()!;
  await clock.advance(STUCK_MS + 10_000);
  const before = made();
  // What it had not read is there still, so the stream was not over.
  await gone.cancel();
  await clock.advance(10_000);
  assertEquals([watched, made(), before], [[true, false], before, STUCK_MS / 1_000]);
});

test("Broadcast allows at most STREAMS_MAX streams, and a cancel frees a slot", async () => {
  const { broadcast } = make();
  const streams = Array.from({ length: STREAMS_MAX }, () => broadcast.open()!);
  assertEquals(broadcast.open(), undefined);
  await streams.pop()!.cancel();
  streams.push(broadcast.open()!);
  assertEquals(broadcast.open(), undefined);
  for (const stream of streams) await stream.cancel();
});

test("Broadcast.end sends the final state and the reason to every reader, then closes the streams", async () => {
  const { broadcast, clock, watched } = make();
  const [slow, fast] = [broadcast.open()!.getReader(), broadcast.open()!.getReader()];
  await read(fast);
  const waiting = read(fast);
  broadcast.end("why");
  broadcast.end("again");
  const last = `${state(2)}event: end\ndata: why\n\n`;
  assertEquals([await waiting, await read(fast)], [last, undefined]);
  assertEquals([await read(slow), await read(slow), await read(slow)], [`retry: 2000\n${state(1)}`, last, undefined]);
  await clock.advance(5_000);
  assertEquals([watched, broadcast.latest], [[true, false], undefined]);
});

test(
  "Broadcast errors its streams if computing the state throws, and new streams still work",
  async () => {
    const { broadcast, clock, watched } = make((n) => {
      if (n === 2) throw new Error("boom");
      return `${n}`;
    });
    const reader = broadcast.open()!.getReader();
    await read(reader);
    const waiting = assertRejects(() => read(reader), Error, "boom");
    await clock.advance(1_000);
    await waiting;
    assertEquals(watched, [true, false]);
    const next = broadcast.open()!.getReader();
    assertEquals(await read(next), `retry: 2000\n${state(3)}`);
    await next.cancel();
  },
);

test(
  "a full Broadcast evicts its oldest stream for a new one once that is old enough",
  async () => {
    const { broadcast, clock } = make();
    // As a connection does it: everything is taken at once, and nobody knows whether somebody is there.
    const ended: number[] = [];
    const take = async (n: number) => {
      for await (const _ of broadcast.open()!);
      ended.push(n);
    };
    const viewers = Array.from({ length: STREAMS_MAX }, (_, n) => take(n));
    await clock.advance(STUCK_MS - 1);
    assertEquals(broadcast.open(), undefined);
    await clock.advance(1);
    viewers.push(take(STREAMS_MAX), take(STREAMS_MAX + 1));
    await clock.advance(0);
    assertEquals(ended, [0, 1]);
    // While there is room, everybody stays.
    await clock.advance(10 * STUCK_MS);
    assertEquals(ended, [0, 1]);
    broadcast.end("why");
    await Promise.all(viewers);
  },
);
