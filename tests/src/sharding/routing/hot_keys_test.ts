// Keys that share a lane between two nodes with a key whose mailbox is full.

import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { ask, type ContextOf, type MessageError, MethodActor, tell } from "@cinema/cinema";
import { entity } from "@cinema/cinema/durable";
import { fnv1a } from "../../../../src/base/data/fnv1a.ts";
import { heavyTest, sampleOf } from "../../../support/long.ts";
import { outOfOrder } from "../../../support/numbered_messages.ts";
import { forSeeds } from "../../../support/seeded.ts";
import { range, type SenderAndHost, senderAndHost } from "./sender_and_host.ts";

const HOUR = 3_600_000;

class Printer extends MethodActor {
  readonly #printed: number[] = [];
  async print({ n = 0, ms = 0 }: { n?: number; ms?: number; text?: string }, ctx: ContextOf<Printer>): Promise<void> {
    if (ms > 0) await ctx.sleep(ms);
    this.#printed.push(n);
  }
  printed(): number[] {
    return this.#printed;
  }
}
const Printers = entity<Printer>("printer");

/** Keys of one lane. */
const [HOT, NEIGHBOUR, ...OTHERS] = range(2_000).map(String)
  .filter((key) => fnv1a(`printer/${key}`) % 64 === 0).slice(0, 12) as [string, string, ...string[]];

async function printers(capacity = 4): Promise<SenderAndHost> {
  const nodes = await senderAndHost();
  nodes.host.hostInMemory(Printers, () => new Printer(), { capacity });
  await nodes.sim.run(
    Promise.all([HOT, NEIGHBOUR, ...OTHERS].map((key) => ask(nodes.sender.at(Printers, key)).printed())),
  );
  return nodes;
}

/** Two nodes, of which one has a backlog of 200 tells for the hot key. Each takes `ms` to handle. */
async function withBacklog(ms: number, capacity?: number): Promise<SenderAndHost> {
  const nodes = await printers(capacity);
  for (const n of range(200)) tell(nodes.sender.at(Printers, HOT)).print({ n, ms });
  await nodes.sim.advance(100);
  return nodes;
}

for (const [state, ms] of [["slow", 100], ["stuck", HOUR]] as const) {
  Deno.test(`asks and tells to other keys pass the backlog of a ${state} key, in their own order`, async () => {
    const { sim, sender } = await withBacklog(ms, 16);
    const neighbour = sender.at(Printers, NEIGHBOUR);
    const startedAt = sim.now;
    await sim.run(Promise.all(range(100).map((n) => (n % 2 === 0 ? ask(neighbour) : tell(neighbour)).print({ n }))));
    assertLess(sim.now - startedAt, 100);
    assertEquals(await sim.run(ask(neighbour).printed()), range(100));
  });
}

Deno.test("other keys pass after one burst has filled a large mailbox", async () => {
  const { sim, sender } = await printers(256);
  const hot = tell(sender.at(Printers, HOT));
  await sim.run(hot.print({ ms: HOUR }));
  await sim.advance(1_000);
  for (const n of range(500)) hot.print({ n });
  await sim.advance(500);
  await sim.run(ask(sender.at(Printers, NEIGHBOUR)).print({}, { timeout: 100 }));
});

Deno.test("a single tell that waits for a stuck key does not use up the credit of other keys", async () => {
  const { sim, sender } = await printers();
  // One runs, four are in the mailbox, and one waits.
  for (const n of range(6)) tell(sender.at(Printers, HOT)).print({ n, ms: HOUR });
  for (const n of range(100)) await sim.run(ask(sender.at(Printers, NEIGHBOUR)).print({ n }, { timeout: 100 }));
});

Deno.test("a pipeline finishes although its last actor shares a lane with its first, whose mailbox is full", async () => {
  const { sim, sender, host } = await senderAndHost();
  let finished = 0;
  class Stage extends MethodActor {
    async order(): Promise<void> {
      await tell(host.at(Workers, "one")).work();
    }
    async work(_: object, ctx: ContextOf<Stage>): Promise<void> {
      await ctx.sleep(5);
      await tell(sender.at(Ends, NEIGHBOUR)).finish();
    }
    finish(): void {
      finished++;
    }
  }
  const Ends = entity<Stage>("printer");
  const Workers = entity<Stage>("worker");
  host.hostInMemory(Ends, () => new Stage(), { capacity: 4 });
  sender.hostInMemory(Workers, () => new Stage(), { capacity: 4 });
  for (let n = 0; n < 100; n++) tell(sender.at(Ends, HOT)).order();
  await sim.until(() => finished === 100);
});

for (const end of ["are answered", "time out", "are aborted"] as const) {
  Deno.test(`a tell waits behind eight open asks that have passed, until those ${end}`, async () => {
    const { sim, sender } = await withBacklog(HOUR);
    const controller = new AbortController();
    const options = { timeout: end === "time out" ? 1_000 : HOUR, signal: controller.signal };
    const ms = end === "are answered" ? 1_000 : HOUR;
    const polls = Promise.allSettled(
      OTHERS.slice(0, 8).map((key) => ask(sender.at(Printers, key)).print({ ms }, options)),
    );
    let isSent = false;
    tell(sender.at(Printers, NEIGHBOUR)).print({}).then(() => isSent = true);
    await sim.advance(900);
    assertEquals(isSent, false);
    if (end === "are aborted") controller.abort();
    await sim.run(polls);
    await sim.until(() => isSent, 100);
  });
}

Deno.test("a queued ask stays unsent if it times out together with the asks that it waits behind", async () => {
  const { sim, sender } = await withBacklog(HOUR);
  const calls = OTHERS.slice(0, 9).map((key) =>
    ask(sender.at(Printers, key)).print({ ms: HOUR }).catch((error: MessageError) => error.outcome)
  );
  assertEquals((await sim.run(Promise.all(calls))).at(-1), "not-delivered");
});

Deno.test("the open asks that have passed a full key total at most 128 KiB", async () => {
  const { sim, sender } = await withBacklog(HOUR);
  const job = { ms: HOUR, text: "x".repeat(50_000) };
  const calls = OTHERS.slice(0, 3).map((key) =>
    ask(sender.at(Printers, key)).print(job).catch((error: MessageError) => error.outcome)
  );
  assertEquals(await sim.run(Promise.all(calls)), ["unknown", "unknown", "not-delivered"]);
});

for (const bytes of [0, 50_000]) {
  Deno.test(`messages of ${bytes} bytes that pass and get stuck do not block the backlog that they overtook`, async () => {
    const { sim, sender, host } = await withBacklog(10, 8);
    for (const n of range(60)) {
      tell(sender.at(Printers, OTHERS[n % 2]!)).print({ ms: HOUR, text: "x".repeat(bytes) });
      await sim.advance(5);
    }
    await sim.advance(5_000);
    assertEquals(await sim.run(ask(host.at(Printers, HOT)).printed()), range(200));
  });
}

Deno.test('the backlog of a full key stays with its sender, and fails as "not-delivered"', async () => {
  const { sim, sender } = await printers();
  const hot = ask(sender.at(Printers, HOT));
  const calls = range(200).map(() => hot.print({ ms: HOUR }).catch((error: MessageError) => error.outcome));
  for (const n of range(100)) await sim.run(ask(sender.at(Printers, NEIGHBOUR)).print({ n }));
  const outcomes = await sim.run(Promise.all(calls));
  assertGreater(outcomes.filter((outcome) => outcome === "not-delivered").length, 100);
});

heavyTest(
  "the keys of one lane keep their order while they fill in turn, and connections break",
  () =>
    forSeeds(sampleOf(20), async (random) => {
      const { sim, sender, dialled } = await printers();
      const keys = [HOT, NEIGHBOUR, OTHERS[0]!];
      const tells: Promise<unknown>[] = [];
      for (const n of range(600)) {
        const slowKey = keys[Math.floor(n / 200)]!;
        const key = random.pick([slowKey, ...keys]);
        const text = random.below(150) === 0 ? "x".repeat(70_000) : "";
        tells.push(tell(sender.at(Printers, key)).print({ n, ms: key === slowKey ? 10 : 0, text }));
        if (random.below(300) === 0) random.pick(dialled.slice(-2)).close();
        if (random.below(20) === 0) await sim.advance(random.pick([1, 50]));
      }
      await sim.run(Promise.all(tells));
      for (const key of keys) assertEquals(outOfOrder(await sim.run(ask(sender.at(Printers, key)).printed())), []);
    }),
);
