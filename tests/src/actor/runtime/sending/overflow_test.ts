// Cycles of tells within one thread. The first warning of an id is never grouped, so every test has names of its own.

import { assertEquals, assertLess, assertStringIncludes } from "@std/assert";
import { type Addr, pool, type SendOptions, type SendResult, SupervisorStrategy } from "../../../../../mod.ts";
import { OVERFLOW_MAX, WAITING_MAX } from "../../../../../src/base/limits.ts";
import { Overflow } from "../../../../../src/actor/runtime/sending/overflow.ts";
import { cellOf, offer } from "../../../../../src/actor/runtime/sending/sending.ts";
import { test } from "../../../../support/pure.ts";
import { recordLog } from "../../../../support/recorded_log.ts";
import { act, type Do, hang, Stage } from "../../../../support/scripted.ts";

const TINY = { capacity: 1, maxWaiting: 2 };
const nothing = act(() => {});

async function tellMany(to: Addr<Do>, count: number, message = nothing, options: SendOptions = {}) {
  const results: Partial<Record<SendResult, number>> = {};
  for (let n = 0; n < count; n++) {
    const result = await to.doSend(message, options);
    results[result] = (results[result] ?? 0) + 1;
  }
  return results;
}

for (const size of [1, 2]) {
  test(`a cycle of ${size} makes progress beside producers, which keep their backpressure`, async () => {
    using log = recordLog();
    await using stage = new Stage();
    const ring = await Promise.all(
      ["a", "b"].slice(0, size).map((name) => stage.spawn(name + size, {}, { capacity: 4 })),
    );
    let indexed = 0;
    let peak = 0;
    const index = act((ctx) => {
      indexed++;
      peak = Math.max(peak, -ctx.address.desiredSize!);
    });
    for (const [n, addr] of ring.entries()) {
      const save = act(() => ring[(n + 1) % size]!.doSend(index));
      for (let i = 0; i < 100; i++) addr.doSend(save);
      for (let producer = 0; producer < 500; producer++) tellMany(addr, 25);
    }
    await stage.clock.settle();
    assertEquals({ indexed, log: log.records }, { indexed: 100 * size, log: [] });
    assertLess(peak, 1_000);
  });
}

test("a feed in the background is held back at the end of the overflow, also beside a slow handler", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("feed", {}, { capacity: 4 });
  addr.doSend(act((ctx) => {
    tellMany(addr, 2 * WAITING_MAX);
    return ctx.sleep(20_000);
  }));
  await stage.clock.advance(19_000);
  assertLess(-addr.desiredSize!, WAITING_MAX + 20);
});

test("a cycle of two actors may overflow up to the ceiling, and then its further tells fail", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const boss = await stage.spawn("big-boss", {}, { capacity: 1 });
  const worker = await stage.spawn("big-worker", {}, { capacity: 1 });
  let results;
  boss.doSend(act(() =>
    worker.send(act(async () => results = await tellMany(boss, OVERFLOW_MAX + 4)), {
      timeout: Infinity,
    })
  ));
  await stage.clock.advance(30_000);
  assertEquals(results, { sent: OVERFLOW_MAX + 1, full: 3 });
  assertStringIncludes(log.records[0]!.message, "/big-worker -> /big-boss");
});

test("tells of an actor to itself fail at their own ceiling, with a dead letter that names the cycle", async () => {
  using _ = recordLog();
  await using stage = new Stage();
  const addr = await stage.spawn("narcissus", {}, { capacity: 1 });
  const errors: string[] = [];
  (async () => {
    for await (const event of stage.system.events) if (event.kind === "dead-letter") errors.push(String(event.error));
  })();
  let results;
  addr.doSend(act(async () => results = await tellMany(addr, WAITING_MAX + 2)));
  await stage.clock.advance(29_999);
  assertEquals(results, undefined);
  await stage.clock.advance(1);
  assertEquals(results, { sent: WAITING_MAX + 1, full: 1 });
  assertStringIncludes(errors[0]!, "/narcissus -> /narcissus");
});

test("after a cycle has lost a tell, its later handlers wait only a second for their result", async () => {
  using _ = recordLog();
  await using stage = new Stage();
  const addr = await stage.spawn("grower", {}, TINY);
  let pages = 0;
  const page: Do = act(() => ++pages <= 10 && tellMany(addr, 4, page));
  addr.doSend(page);
  await stage.clock.advance(40_000);
  assertLess(10, pages);
});

test("a sender that has left a cycle waits again, although its receiver is still in the same handler", async () => {
  await using stage = new Stage();
  const slow = await stage.spawn("dawdler", {}, { capacity: 1 });
  const quick = await stage.spawn("hurrier", {}, { capacity: 1 });
  slow.doSend(act((ctx) => tellMany(quick, 3).then(() => ctx.sleep(60_000))));
  quick.doSend(act(() => tellMany(slow, 3)));
  await stage.clock.advance(1);
  quick.doSend(act(() => tellMany(slow, 100)));
  await stage.clock.advance(1_000);
  assertLess(-slow.desiredSize!, 10);
});

test("large tells from another process reach the ceiling of an overflow sooner", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("porter", {}, { capacity: 1 });
  addr.doSend(act(hang));
  addr.doSend(nothing);
  await stage.clock.settle();
  const origin = { channel: {}, weight: OVERFLOW_MAX / 4, waits: () => {} };
  Overflow.of(cellOf(addr)!).release([], { sender: origin.channel, lastTurn: Infinity, left: Infinity });
  let sent = 0;
  for (let n = 0; n < 10; n++) offer(cellOf(addr)!, nothing, (result) => result === "sent" && sent++, origin);
  assertEquals(sent, 4);
});

test("the tells of a cycle do not overtake a tell that has waited before them", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("orderly", {}, { capacity: 1 });
  const seen: string[] = [];
  addr.doSend(act((ctx) => ctx.sleep(1).then(() => tellMany(addr, 2, act(() => seen.push("own"))))));
  tellMany(addr, 2, act(() => seen.push("outside")));
  await stage.clock.advance(1);
  assertEquals(seen, ["outside", "outside", "own", "own"]);
});

test("the deadlock of a boss with many workers is logged once", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const options = { capacity: 1, maxWaiting: 20 };
  const boss = await stage.spawn("manager", {}, options);
  const workers = await Promise.all([..."abcde"].map((name) => stage.spawn(`crawler-${name}`, {}, options)));
  const job = (n: number): Do => act((ctx) => ctx.sleep(100 * n).then(() => tellMany(boss, 50)));
  boss.doSend(act(() => Promise.allSettled(workers.map((worker, n) => worker.send(job(n), { timeout: Infinity })))));
  await stage.clock.advance(120_000);
  assertEquals(log.records.length, 1);
});

test("a cycle that maxWaiting keeps from being broken loses a tell after 30 s, and is logged once with its actors", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const ping = await stage.spawn("ping", {}, TINY);
  const pong = await stage.spawn("pong", {}, TINY);
  ping.doSend(act(() => tellMany(pong, 6)));
  pong.doSend(act(() => tellMany(ping, 6)));
  await stage.clock.advance(29_999);
  assertEquals(log.records, []);
  await stage.clock.advance(600_000);
  assertEquals(log.records.map(({ code }) => code), ["tells-stuck"]);
  for (const part of ["/ping -> /pong", "a second actor"]) assertStringIncludes(log.records[0]!.message, part);
  assertEquals([ping.desiredSize, pong.desiredSize], [1, 1]);
});

test("a later deadlock of the same actors is logged too", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const options = { ...TINY, handlerTimeout: 100_000, strategy: SupervisorStrategy.restart(9, 1_000) };
  const ping = await stage.spawn("ping-twice", {}, options);
  const pong = await stage.spawn("pong-twice", {}, options);
  for (let round = 0; round < 2; round++) {
    ping.doSend(act(() => tellMany(pong, 6)));
    pong.doSend(act(() => tellMany(ping, 6)));
    await stage.clock.advance(200_000);
  }
  assertEquals(log.records.filter(({ code }) => code === "tells-stuck").length, 2);
});

test("each of five unrelated deadlocks is named", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const names = ["orders", "export", "search", "billing", "mail"];
  for (const name of names) {
    const addr = await stage.spawn(name, {}, TINY);
    addr.doSend(act(() => tellMany(addr, 6)));
  }
  await stage.clock.advance(60_000);
  assertEquals(new Set(log.records.map(({ subject }) => subject)), new Set(names.map((name) => `/${name}`)));
});

test("a cycle is logged only when its youngest tell has waited 30 s", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const early = await stage.spawn("early", {}, TINY);
  const late = await stage.spawn("late", {}, TINY);
  // The overflow of `late` is used up from the start, so that the tell of `early` stays the same one.
  late.doSend(act((ctx) => tellMany(late, 3).then(() => ctx.sleep(19_000)).then(() => tellMany(early, 6))));
  await stage.clock.settle();
  early.doSend(act(() => tellMany(late, 6)));
  await stage.clock.advance(48_999);
  assertEquals(log.records, []);
  await stage.clock.advance(6_000);
  assertEquals(log.records.length, 1);
});

test("a cycle of a tell and an ask without a timeout is logged", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const asker = await stage.spawn("asker", {}, TINY);
  const teller = await stage.spawn("teller");
  asker.doSend(act(() => teller.send(act(() => tellMany(asker, 6)), { timeout: Infinity })));
  await stage.clock.advance(60_000);
  assertEquals(log.records.map(({ code }) => code), ["tells-stuck"]);
});

test("neither a stalled pipeline nor a cycle of tells with timeouts is logged", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const sink = await stage.spawn("sink", {}, TINY);
  const source = await stage.spawn("source");
  const timed = await stage.spawn("timed", {}, TINY);
  sink.doSend(act(hang));
  source.doSend(act(() => tellMany(sink, 6)));
  timed.doSend(act(() => tellMany(timed, 6, nothing, { timeout: 60_000 })));
  await stage.clock.advance(600_000);
  assertEquals(log.records, []);
});

test("a cycle of asks is not logged as one of tells, although an ask waits for room", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const left = await stage.spawn("left");
  const right = await stage.spawn("right", {}, TINY);
  const forever = { timeout: Infinity };
  const archive = await stage.spawn("archive", {}, TINY);
  archive.doSend(act(hang));
  archive.doSend(nothing);
  left.doSend(act(() => Promise.allSettled([right.send(nothing, forever), archive.send(nothing, forever)])));
  right.doSend(act(() => Promise.allSettled([left.send(nothing, forever)])));
  await stage.clock.advance(60_000);
  assertEquals(log.records, []);
});

test("a cycle of asks is not logged as one of tells, although a feed of an idle actor was blocked before", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const feeder = await stage.spawn("feeder");
  const partner = await stage.spawn("partner");
  const forever = { timeout: Infinity };
  const stalled = await stage.spawn("stalled", {}, TINY);
  stalled.doSend(act(hang));
  feeder.doSend(act(() => void tellMany(stalled, 6)));
  await stage.clock.advance(10_000);
  feeder.doSend(act(() => Promise.allSettled([partner.send(nothing, forever)])));
  partner.doSend(act(() => Promise.allSettled([feeder.send(nothing, forever)])));
  await stage.clock.advance(60_000);
  assertEquals(log.records, []);
});

for (const stages of [1, 3]) {
  test(`an importer keeps its backpressure while the last of ${stages} stages reports progress to it`, async () => {
    await using stage = new Stage();
    const ring = await Promise.all(Array.from({ length: stages + 1 }, (_, n) => stage.spawn(`import-${stages}-${n}`)));
    const chunks = { written: 0, mostInMemory: 0 };
    const write = act(async (ctx) => {
      await tellMany(ring[0]!, 2);
      if (++chunks.written % 100 === 0) await ctx.sleep(1);
    });
    const chunkFor = (n: number): Do => n === stages ? write : act(() => ring[n + 1]!.doSend(chunkFor(n + 1)));
    ring[0]!.doSend(act(async () => {
      for (let read = 1; read <= 10_000; read++) {
        chunks.mostInMemory = Math.max(chunks.mostInMemory, read - chunks.written);
        await ring[1]!.doSend(chunkFor(1));
      }
    }));
    await stage.clock.advance(1_000);
    assertEquals(chunks.written, 10_000);
    assertLess(chunks.mostInMemory, 300 * (stages + 2));
  });
}

for (
  const [routing, capacity, batch, readMs] of [
    ["round-robin", 256, 500, 0],
    ["round-robin", 8, 400, 0],
    ["least-busy", 8, 4_000, 0],
    ["least-busy", 256, 4_000, 50],
  ] as const
) {
  test(`all workers of a ${routing} pool stay busy while they report batches of ${batch} to their boss`, async () => {
    await using stage = new Stage();
    const name = `${routing}-${capacity}`;
    const boss = await stage.spawn(name, {}, { capacity });
    const spawned = await Promise.all([..."abcdefgh"].map((n) => stage.spawn(`${name}-${n}`, {}, { capacity })));
    const workers = pool(spawned, { routing });
    let done = 0;
    const row = act(async (ctx) => {
      await ctx.sleep(20);
      done++;
      await boss.doSend(nothing);
    });
    const handOut = act(async (ctx) => {
      for (let n = 0; n < batch; n++) {
        if (readMs > 0 && n % 100 === 0) await ctx.sleep(readMs);
        await workers.doSend(row);
      }
    });
    tellMany(boss, 4_000 / batch, handOut);
    // Eight workers need 10 s.
    await stage.clock.advance(13_000);
    assertEquals(done, 4_000);
  });
}

test("all workers of a pool stay busy while their boss awaits each batch as a whole", async () => {
  await using stage = new Stage();
  const boss = await stage.spawn("whole");
  const workers = pool(await Promise.all([..."abcdefgh"].map((n) => stage.spawn(`whole-${n}`))));
  let done = 0;
  const row = act(async (ctx) => {
    await ctx.sleep(20);
    done++;
    await boss.doSend(nothing);
  });
  tellMany(boss, 16, act(() => Promise.all(Array.from({ length: 500 }, () => workers.doSend(row)))));
  // Eight workers need 20 s.
  await stage.clock.advance(24_000);
  assertEquals(done, 8_000);
});

test("an actor that was in a cycle with a producer waits again after its backlog", async () => {
  await using stage = new Stage();
  const [importer, relay] = [await stage.spawn("held-importer"), await stage.spawn("former-partner")];
  const stalled = await stage.spawn("stalled-sink");
  const report = act(() => importer.doSend(nothing));
  stalled.doSend(act(hang));
  importer.doSend(act(() => tellMany(relay, 2_000, report).then(() => tellMany(stalled, 1_000))));
  await stage.clock.settle();
  tellMany(relay, 5_000, report);
  await stage.clock.settle();
  assertLess(-importer.desiredSize!, 2_000 + 600);
});

test("a stage that is fed from outside keeps pace with a slow stage that sends it several reports", async () => {
  await using stage = new Stage();
  const parser = await stage.spawn("fed-parser", {}, { capacity: 16 });
  const writer = await stage.spawn("fed-writer", {}, { capacity: 16 });
  const chunks = { written: 0, mostWaiting: 0 };
  const write = act(async (ctx) => {
    chunks.mostWaiting = Math.max(chunks.mostWaiting, -writer.desiredSize!);
    await tellMany(parser, 10);
    await ctx.sleep(1);
    chunks.written++;
  });
  tellMany(parser, 1_000, act(() => writer.doSend(write)));
  await stage.clock.advance(2_000);
  assertEquals(chunks.written, 1_000);
  assertLess(chunks.mostWaiting, 50);
});

test("two producers that tell each other both finish", async () => {
  await using stage = new Stage();
  const peers = [await stage.spawn("peer-a"), await stage.spawn("peer-b")];
  const results = peers.map((peer, n) => peer.send(act(() => tellMany(peers[1 - n]!, 5_000))));
  await stage.clock.settle();
  assertEquals(await Promise.all(results), [{ sent: 5_000 }, { sent: 5_000 }]);
});

test("the results of a batch of jobs need no further search while that batch waits", async () => {
  await using stage = new Stage();
  const boss = await stage.spawn("batch-boss");
  const [parser, writer] = [await stage.spawn("batch-parser"), await stage.spawn("batch-writer")];
  const overflow = Overflow.of(cellOf(boss)!);
  const release = overflow.release.bind(overflow);
  const counts = { results: 0, searches: 0 };
  overflow.release = (tells, pass) => (counts.searches++, release(tells, pass));
  const write = act(() => boss.doSend(act(() => counts.results++)));
  const job = act(() => writer.doSend(write));
  boss.doSend(act(() => Promise.all(Array.from({ length: 8_000 }, () => parser.doSend(job)))));
  await stage.clock.settle();
  assertEquals(counts, { results: 8_000, searches: 1 });
});
