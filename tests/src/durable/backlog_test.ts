// How messages between actors and due timers are worked off: whatever comes while the store is read.

import { assert, assertEquals } from "@std/assert";
import { Backlog } from "../../../src/durable/host/backlog.ts";
import { DELIVERIES_MAX, PAGE_ROWS } from "../../../src/durable/limits.ts";
import { ManualClock } from "../../../src/testing/mod.ts";

interface Row {
  readonly n: number;
  readonly text: string;
}

/** A store with rows, whose answers take 5 ms, and what is done with them. */
class Desk {
  readonly clock: ManualClock = new ManualClock();
  readonly rows: Row[] = [];
  readonly delivered: number[] = [];
  pages = 0;
  readonly backlog: Backlog<Row> = new Backlog<Row>({
    clock: this.clock,
    read: async (after) => {
      this.pages++;
      const page = this.rows.filter(({ n }) => n > (after?.n ?? -1)).slice(0, PAGE_ROWS);
      await this.#pass(5);
      return page;
    },
    idOf: ({ n }) => `${n}`,
    isOurs: () => true,
    deliver: async (row) => {
      await this.#pass(1);
      // As the gate does where the row has gone.
      if (!this.rows.includes(row)) return;
      this.delivered.push(row.n);
      this.rows.splice(this.rows.indexOf(row), 1);
    },
  });

  /** Stores rows, of which the backlog hears then. */
  store(count: number): void {
    const from = (this.rows.at(-1)?.n ?? this.delivered.at(-1) ?? -1) + 1;
    const rows = Array.from({ length: count }, (_, at) => ({ n: from + at, text: "" }));
    this.rows.push(...rows);
    this.backlog.add(rows);
  }

  #pass(ms: number): Promise<void> {
    return new Promise((done) => void this.clock.schedule(ms, done));
  }
}

Deno.test("what is stored while a backlog is read is not forgotten", async () => {
  const desk = new Desk();
  desk.backlog.restart();
  await desk.clock.advance(2);
  desk.store(3);
  await desk.clock.advance(100);
  assertEquals(desk.delivered, [0, 1, 2]);
});

Deno.test("a backlog of any length is read once, in its order, while it grows", async () => {
  const desk = new Desk();
  const count = 20 * PAGE_ROWS;
  desk.rows.push(...Array.from({ length: count }, (_, n) => ({ n, text: "" })));
  desk.backlog.restart();
  let most = 0;
  for (let ms = 0; ms < 1_000; ms++) {
    if (ms < 100) desk.store(10);
    if (ms < 100 && ms % 10 === 0) desk.backlog.restart();
    await desk.clock.advance(1);
    most = Math.max(most, desk.backlog.size);
  }
  assertEquals(desk.delivered, Array.from({ length: count + 1_000 }, (_, n) => n));
  assert(most <= DELIVERIES_MAX + PAGE_ROWS, `${most} at a time`);
  assertEquals([desk.backlog.size, desk.rows.length], [0, 0]);
  // A second time it finds nothing.
  assert(desk.pages < 30, `${desk.pages} pages`);
});
