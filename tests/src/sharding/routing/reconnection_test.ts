// The order of one sender's messages to a key, while the connections between two nodes break.

import { assertEquals, assertLess } from "@std/assert";
import { type AddrOf, ask, MethodActor, tell } from "@cinema/cinema";
import { entity, MemoryStore } from "@cinema/cinema/durable";
import { heavyTest, isLong, longTest } from "../../../support/long.ts";
import {
  addPage,
  type BookId,
  hostBooks,
  KINDS,
  outOfOrder,
  pagesOf,
  WAYS,
} from "../../../support/numbered_messages.ts";
import { forSeeds } from "../../../support/seeded.ts";
import { range, type SenderAndHost, senderAndHost } from "./sender_and_host.ts";

const ATLAS: BookId = { kind: "in-memory", key: "atlas" };

/** Two nodes with one shard for each kind. The last connection that the sender has dialled is the one for messages. */
async function connected(book: BookId = ATLAS): Promise<SenderAndHost> {
  const nodes = await senderAndHost(new MemoryStore({ shards: 1 }));
  hostBooks(nodes.host);
  await nodes.sim.advance(2_000);
  await nodes.sim.run(pagesOf(nodes.sender, book));
  return nodes;
}

for (const kind of KINDS) {
  for (const way of WAYS) {
    for (const [size, bytes] of [["small", 20_000], ["large", 70_000]] as const) {
      heavyTest(`a reconnection keeps the order of each ${size} ${way} to one ${kind} actor`, async () => {
        const book = { kind, key: "atlas" };
        const { sim, sender } = await connected(book);
        const calls: Promise<string>[] = [];
        for (const n of range(30)) {
          // Some pages will be on the wire, some in the write buffer, and the rest will wait for credit.
          if (n === 2) sim.forgetConnections(["sender"], ["host"]);
          calls.push(addPage(sender, book, way, { n, text: "x".repeat(bytes) }));
          await sim.advance(50);
        }
        await sim.run(Promise.all(calls));
        const pages = await sim.run(pagesOf(sender, book));
        assertEquals(outOfOrder(pages), []);
        // Only the pages on the wire may be lost.
        assertEquals(pages.slice(-23), range(30).slice(-23));
        if (way === "idempotent ask") assertEquals(pages, range(30));
      });
    }
  }
}

heavyTest(
  "messages of mixed sizes keep their order while either connection breaks at random",
  () =>
    forSeeds(isLong ? 100 : 3, async (random) => {
      const { sim, sender, dialled } = await connected();
      const books = KINDS.flatMap((kind) => ["a", "b"].map((key) => ({ kind, key })));
      const calls: Promise<{ n: number; way: string; result: string }>[] = [];
      for (const n of range(400)) {
        const way = random.pick(WAYS);
        const text = "x".repeat(random.pick([0, 0, 0, 0, 0, 20_000, 20_000, 70_000]));
        calls.push(addPage(sender, random.pick(books), way, { n, text }).then((result) => ({ n, way, result })));
        if (random.below(40) === 0) random.pick(dialled.slice(-3)).close();
        if (random.below(10) === 0) await sim.advance(random.pick([0, 1, 3, 100]));
      }
      const results = await sim.run(Promise.all(calls));
      const lists = await sim.run(Promise.all(books.map((book) => pagesOf(sender, book))));
      // The guarantee leaves out a call that is retried, and one whose outcome is unknown.
      const isOrdered = (n: number) => results[n]!.way !== "idempotent ask" && results[n]!.result !== "unknown";
      for (const pages of lists) assertEquals(outOfOrder(pages.filter(isOrdered)), []);
      const handled = new Set(lists.flat());
      assertEquals(results.filter(({ n, result }) => result === "answered" && !handled.has(n)), []);
      assertEquals(results.filter(({ result }) => result === "not-delivered"), []);
    }),
);

longTest("a backlog that overflows the outbox keeps its order through a reconnection", async () => {
  const { sim, sender, dialled } = await connected();
  const books = range(5).map((n) => ({ ...ATLAS, key: `${n}` }));
  // The first calls are on the wire when it breaks, and are retried.
  const calls = range(30_000).map((n) => addPage(sender, books[n % 5]!, n < 500 ? "idempotent ask" : "tell", { n }));
  dialled.at(-1)!.close();
  await sim.run(Promise.all(calls));
  for (const book of books) {
    const pages = await sim.run(pagesOf(sender, book));
    assertEquals({ handled: pages.length, late: outOfOrder(pages) }, { handled: 6_000, late: [] });
  }
});

Deno.test("calls that wait for credit do not overtake those that are retried after a reconnection", async () => {
  const book: BookId = { kind: "durable", key: "atlas" };
  const { sim, sender, dialled } = await connected(book);
  const calls = range(100).map((n) => addPage(sender, book, "idempotent ask", { n }));
  dialled.at(-1)!.close();
  await sim.run(Promise.all(calls));
  assertEquals(await sim.run(pagesOf(sender, book)), range(100));
});

Deno.test("the unsent part of a backlog follows its shard in order when the host crashes", async () => {
  const { sim, sender, start } = await connected();
  const heir = await start("heir");
  const calls = range(100).map((n) => addPage(sender, ATLAS, "idempotent ask", { n }));
  sim.crash("host");
  hostBooks(heir);
  const outcomes = await sim.run(Promise.all(calls));
  const inFlight = outcomes.indexOf("answered");
  assertEquals(outcomes, range(100).map((n) => n < inFlight ? "unknown" : "answered"));
  assertEquals(await sim.run(pagesOf(sender, ATLAS)), range(100).slice(inFlight));
});

Deno.test("tells that wait behind a retried call still arrive if their sender closes its entities", async () => {
  const { sim, sender, host, dialled } = await connected();
  addPage(sender, ATLAS, "idempotent ask", { n: -1 });
  for (const n of range(100)) addPage(sender, ATLAS, "tell", { n });
  const block = sim.blockConnections(["sender"], ["host"]);
  dialled.at(-1)!.close();
  await sim.advance(100);
  await sim.run(sender.close());
  block.heal();
  await sim.advance(20_000);
  assertEquals((await sim.run(pagesOf(host, ATLAS))).slice(-60), range(100).slice(-60));
});

Deno.test("a queued long poll does not hold up the message that ends it, and keeps its sent address", async () => {
  const opened = Promise.withResolvers<void>();
  class Door extends MethodActor {
    knock(): void {}
    open(): void {
      opened.resolve();
    }
    async poll({ next }: { next: AddrOf<Door> }): Promise<void> {
      await opened.promise;
      await ask(next).knock();
    }
  }
  const Doors = entity<Door>("door");
  const { sim, sender, host, dialled } = await connected();
  host.hostInMemory(Doors, () => new Door());
  sender.node!.expose(Door, ["knock"]);
  await sim.run(ask(sender.at(Doors, "front")).knock());

  const retried = ask(sender.at(Doors, "front", { idempotencyKey: "once" })).knock();
  for (const n of range(100)) tell(sender.at(Doors, n < 50 ? "front" : "back")).knock();
  const poll = ask(sender.at(Doors, "back")).poll({ next: sender.system.spawn(() => new Door()) });
  tell(sender.at(Doors, "front")).open();
  dialled.at(-1)!.close();
  const brokenAt = sim.now;
  await sim.run(Promise.all([retried, poll]));
  assertLess(sim.now - brokenAt, 1_000);
});

/** Sends two tells across a link that stalls, while their key moves. Returns what the next owner has handled. */
async function moveBehindStalledLink(
  { kind, hasStore, awaitsEach }: { kind: BookId["kind"]; hasStore: boolean; awaitsEach: boolean },
): Promise<number[]> {
  const book = { kind, key: "atlas" };
  const { sim, sender, host, start } = await senderAndHost(hasStore ? new MemoryStore({ shards: 1 }) : undefined);
  const heir = await start("heir");
  hostBooks(host, [kind]);
  await sim.run(pagesOf(sender, book));
  const cut = sim.partition(["sender"], ["host"]);
  const first = addPage(sender, book, "tell", { n: 1 });
  hostBooks(heir, [kind]);
  const closed = host.close();
  await sim.advance(3_000);
  const sendSecond = () => addPage(sender, book, "tell", { n: 2 });
  const second = awaitsEach ? first.then(sendSecond) : sendSecond();
  await sim.advance(3_000);
  cut.heal();
  await sim.run(Promise.all([first, second, closed]));
  return await sim.run(pagesOf(sender, book));
}

for (const [kind, hasStore] of [["in-memory", false], ["in-memory", true], ["durable", true]] as const) {
  const actor = `${kind} actor ${hasStore ? "with" : "without"} a store`;
  Deno.test(`awaited tells keep their order when their ${actor} moves behind a stalled link`, async () => {
    assertEquals(await moveBehindStalledLink({ kind, hasStore, awaitsEach: true }), [1, 2]);
    // This is a known limit: later messages wait only for a second, so that a hung node does not block the key.
    assertEquals(await moveBehindStalledLink({ kind, hasStore, awaitsEach: false }), [2, 1]);
  });
}
