// The keys of another node, beside keys whose mailboxes are full.

import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { ask, type ContextOf, type MessageError, MethodActor, tell } from "@cinema/cinema";
import { entity } from "@cinema/cinema/durable";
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

const [HOT, NEIGHBOUR, ...OTHERS] = range(12).map(String) as [string, string, ...string[]];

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

Deno.test("a pipeline finishes although its last actor shares a node with its first, whose mailbox is full", async () => {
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

Deno.test("a key with a small mailbox never runs out of work while its backlog crosses a slow link", async () => {
  const { sim, sender } = await printers(1);
  sim.setDelay([40, 40]);
  const startedAt = sim.now;
  await sim.run(Promise.all(range(300).map(() => tell(sender.at(Printers, HOT)).print({ ms: 5 }))));
  assertLess(sim.now - startedAt, 300 * 5 + 200);
});

heavyTest("idle keys reply at once beside 300 full keys, whose waiting tells exceed maxAsks", async () => {
  const { sim, sender } = await printers();
  for (const key of range(300)) for (const _ of range(25)) tell(sender.at(Printers, `hot${key}`)).print({ ms: HOUR });
  await sim.advance(1_000);
  await sim.run(Promise.all(range(300).map((key) => ask(sender.at(Printers, `${key}`)).print({}, { timeout: 200 }))));
});

Deno.test("idle keys reply at once beside 20 full keys with large tells", async () => {
  const { sim, sender } = await printers();
  const job = { ms: HOUR, text: "x".repeat(16_000) };
  for (const key of range(20)) for (const _ of range(25)) tell(sender.at(Printers, `hot${key}`)).print(job);
  await sim.advance(1_000);
  await sim.run(ask(sender.at(Printers, NEIGHBOUR)).print({}, { timeout: 100 }));
});

Deno.test("long polls beside a full key delay no tell", async () => {
  const { sim, sender } = await withBacklog(HOUR);
  const polls = Promise.allSettled(OTHERS.map((key) => ask(sender.at(Printers, key)).print({ ms: HOUR })));
  assertEquals(await sim.run(tell(sender.at(Printers, NEIGHBOUR)).print({}, { timeout: 100 })), "sent");
  await sim.run(polls);
});

Deno.test("a large message waits only for the earlier ones to its own key", async () => {
  const { sim, sender } = await withBacklog(HOUR);
  const text = "x".repeat(100_000);
  tell(sender.at(Printers, HOT)).print({ text });
  for (const message of [{ text }, {}]) {
    await sim.run(ask(sender.at(Printers, NEIGHBOUR)).print(message, { timeout: 200 }));
  }
});

Deno.test("asks that time out at a full key do not make the node refuse asks to other keys", async () => {
  const { sim, sender } = await printers();
  const hot = ask(sender.at(Printers, HOT));
  const calls = Promise.allSettled(
    range(4_500).map((n) => hot.print({ ms: HOUR }, { timeout: n < 100 ? 500 : 1_000 })),
  );
  await sim.advance(600);
  await sim.run(ask(sender.at(Printers, NEIGHBOUR)).print({}, { timeout: 100 }));
  await sim.run(calls);
});

heavyTest("a backlog for more keys than a connection takes at once reaches each key in order", async () => {
  const { sim, sender, host } = await printers();
  const keys = range(2_200).map((key) => `many${key}`);
  await sim.run(Promise.all(range(2).flatMap((n) => keys.map((key) => tell(sender.at(Printers, key)).print({ n })))));
  const printed = await sim.run(Promise.all(keys.map((key) => ask(host.at(Printers, key)).printed())));
  assertEquals(new Set(printed.map(String)), new Set(["0,1"]));
});

for (const bytes of [0, 50_000]) {
  Deno.test(`stuck messages of ${bytes} bytes do not block the backlog of another key`, async () => {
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
  assertGreater(outcomes.filter((outcome) => outcome === "not-delivered").length, 150);
});

Deno.test("asks that time out behind a stuck tell keep later asks with their sender, until the key goes on", async () => {
  const { sim, sender } = await printers();
  const hot = sender.at(Printers, HOT);
  // One runs, four are in the mailbox, and one waits.
  for (const n of range(6)) tell(hot).print({ n, ms: n === 0 ? 60_000 : 0 });
  const outcomes: string[] = [];
  for (const _ of range(100)) {
    await sim.run(ask(hot).print({}, { timeout: 200 }).catch((error: MessageError) => outcomes.push(error.outcome)));
  }
  assertEquals(new Set(outcomes.slice(40)), new Set(["not-delivered"]));
  await sim.advance(40_000);
  assertEquals(await sim.run(ask(hot).printed()), range(6));
});

Deno.test("the places of asks that have timed out are free again once their key goes on", async () => {
  const { sim, sender } = await printers();
  const hot = sender.at(Printers, HOT);
  for (const n of range(6)) tell(hot).print({ ms: n === 0 ? 5_000 : 0 });
  await sim.advance(100);
  await sim.run(Promise.allSettled(range(31).map(() => ask(hot).print({}, { timeout: 200 }))));
  await sim.advance(6_000);
  sim.setDelay([20, 20]);
  await sim.run(Promise.all(range(30).map(() => ask(hot).print({}, { timeout: 60 }))));
});

Deno.test("large asks that have timed out at many stuck keys do not slow a healthy key", async () => {
  const { sim, sender } = await printers();
  for (const key of range(40)) {
    const stuck = sender.at(Printers, `stuck${key}`);
    for (const _ of range(6)) tell(stuck).print({ ms: HOUR });
    await sim.advance(100);
    await sim.run(Promise.allSettled([ask(stuck).print({ text: "x".repeat(60_000) }, { timeout: 100 })]));
  }
  await sim.advance(500);
  sim.setDelay([20, 20]);
  await sim.run(Promise.all(range(30).map(() => ask(sender.at(Printers, NEIGHBOUR)).print({}, { timeout: 60 }))));
});

Deno.test("asks that have timed out at many stuck keys do not slow a healthy key", async () => {
  const { sim, sender } = await printers();
  const stuck = range(40).map((key) => sender.at(Printers, `stuck${key}`));
  for (const printer of stuck) for (const _ of range(6)) tell(printer).print({ ms: HOUR });
  await sim.advance(500);
  for (const _ of range(32)) {
    await sim.run(Promise.allSettled(stuck.map((printer) => ask(printer).print({}, { timeout: 100 }))));
  }
  await sim.advance(500);
  sim.setDelay([20, 20]);
  await sim.run(Promise.all(range(30).map(() => ask(sender.at(Printers, NEIGHBOUR)).print({}, { timeout: 60 }))));
});

Deno.test("a large message does not wait for an ask that has timed out on a lost connection", async () => {
  const { sim, sender, dialled } = await printers();
  const printer = ask(sender.at(Printers, HOT));
  sim.setDelay([100, 100]);
  await sim.run(Promise.allSettled([printer.print({}, { timeout: 10 })]));
  for (const connection of dialled) connection.close();
  sim.setDelay([1, 1]);
  await sim.advance(2_000);
  await sim.run(printer.print({ text: "x".repeat(100_000) }));
});

heavyTest(
  "keys keep their order while they fill in turn, and connections break",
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
