// Stored tells whose in-memory receivers take longer than a delivery waits.

import { assertEquals } from "@std/assert";
import { ask, type ContextOf, MethodActor, tell } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, entity, MemoryStore } from "@cinema/cinema/durable";
import { recordLog } from "../../../support/recorded_log.ts";
import { range, senderAndHost } from "../../sharding/routing/sender_and_host.ts";

class Printer extends MethodActor {
  readonly pages: number[] = [];
  failures = 0;

  async print({ n, ms }: { n: number; ms: number }, ctx: ContextOf<Printer>): Promise<void> {
    this.pages.push(n);
    await ctx.sleep(ms);
    if (this.failures-- > 0) throw new Error("Paper jam");
  }
}
const Printers = entity<Printer>("printer");

class Office extends DurableMethodActor<object> {
  order({ count, ms }: { count: number; ms: number }, ctx: DurableContextOf<Office>): void {
    for (const n of range(count)) ctx.tell(Printers, "a", { type: "print", n, ms });
  }
}
const Offices = entity<Office>("office");

/** The pages that a printer has begun after five minutes, for a printer on the office's node and on another. */
async function pagesAfter(order: { count: number; ms: number }, failures = 0) {
  using _log = recordLog();
  const pages: Record<string, number[]> = {};
  for (const node of ["sender", "host"] as const) {
    const nodes = await senderAndHost(new MemoryStore());
    const printer = Object.assign(new Printer(), { failures });
    nodes.sender.host(Offices, () => new Office({}));
    nodes[node].hostInMemory(Printers, () => printer);
    await nodes.sim.run(ask(nodes.sender.at(Offices, "a")).order(order));
    await nodes.sim.advance(300_000);
    pages[node] = printer.pages;
  }
  return pages;
}

Deno.test("a stored tell is handled once if its handler outlasts several deliveries", async () => {
  assertEquals(await pagesAfter({ count: 1, ms: 70_000 }), { sender: [0], host: [0] });
});

Deno.test("a backlog of stored tells is handled once and in order if it outlasts their deliveries", async () => {
  assertEquals(await pagesAfter({ count: 80, ms: 1_300 }), { sender: range(80), host: range(80) });
});

Deno.test("a stored tell is retried if its handler fails after its delivery has timed out", async () => {
  assertEquals(await pagesAfter({ count: 1, ms: 40_000 }, 1), { sender: [0, 0], host: [0, 0] });
});

Deno.test("a stored tell keeps its place in a mailbox that always takes longer than a delivery waits", async () => {
  using _log = recordLog();
  for (const node of ["sender", "host"] as const) {
    const nodes = await senderAndHost(new MemoryStore());
    const printer = new Printer();
    nodes.sender.host(Offices, () => new Office({}));
    nodes[node].hostInMemory(Printers, () => printer);
    for (const _ of range(800)) tell(nodes[node].at(Printers, "a")).print({ n: -1, ms: 200 });
    await nodes.sim.advance(2_000);
    await nodes.sim.run(ask(nodes.sender.at(Offices, "a")).order({ count: 3, ms: 1 }));
    await nodes.sim.advance(1_000);
    tell(nodes[node].at(Printers, "a")).print({ n: 3, ms: 1 });
    await nodes.sim.advance(300_000);
    assertEquals(printer.pages.filter((n) => n >= 0), range(4), node);
  }
});

Deno.test("a move leaves the queued stored tells whose deliveries have timed out to the next host", async () => {
  using _log = recordLog();
  // The deliveries time out before the close, or during its drain.
  for (const closeAfterMs of [30_500, 25_000]) {
    const { sim, sender, host } = await senderAndHost(new MemoryStore());
    const printer = new Printer();
    sender.host(Offices, () => new Office({}));
    host.hostInMemory(Printers, () => printer);
    await sim.advance(2_000);
    for (const _ of range(40)) await sim.run(tell(host.at(Printers, "a")).print({ n: -1, ms: 1_000 }));
    await sim.run(ask(sender.at(Offices, "a")).order({ count: 3, ms: 1 }));
    await sim.advance(closeAfterMs);
    const closed = host.close();
    sender.hostInMemory(Printers, () => printer);
    await sim.run(closed);
    await sim.advance(120_000);
    assertEquals(printer.pages.filter((n) => n >= 0), range(3), `${closeAfterMs} ms`);
  }
});
