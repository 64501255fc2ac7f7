// Stored tells whose in-memory receivers take longer than a delivery waits.

import { assertEquals } from "@std/assert";
import { ask, type ContextOf, MethodActor } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, entity, MemoryStore } from "@cinema/cinema/durable";
import { recordLog } from "../../../support/recorded_log.ts";
import { range, senderAndHost } from "../sharding/routing/sender_and_host.ts";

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
