import { assert, assertEquals } from "@std/assert";
import { ask } from "../../../../mod.ts";
import type { Store } from "../../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { FaultyStore } from "../faulty_store.ts";
import { note, Process, Scripts } from "../scripted.ts";
import { upTo, Worker, Workers } from "../workers.ts";

async function start(begun: number[], store: Store = new AuditedStore()): Promise<Process> {
  const process = await Process.start(store);
  process.entities.host(Workers, () => new Worker(process.clock, begun));
  return process;
}

async function assertOthersGoOn(process: Process): Promise<void> {
  await process.clock.advance(1_000);
  await process.act("game", (ctx) => {
    ctx.tell(Scripts, "player", note("tell"));
    ctx.runLater(100, note("timer"));
  });
  await process.clock.advance(200);
  assertEquals(process.tried, ["tell", "timer"]);
}

Deno.test("tells to a slow actor wait in the store, delay nobody else, and are read about twice", async () => {
  const [begun, store] = [[] as number[], new FaultyStore(new AuditedStore())];
  let pages = 0;
  await using process = await start(begun, store);
  store.failsRead = (method) => (pages += Number(method === "tells"), false);
  await process.act("list", (ctx) => ctx.tell(Workers, "slow", { type: "work", id: -1, ms: 20_000 }));
  for (const round of upTo(12)) {
    await process.act("list", (ctx) => {
      for (const n of upTo(1_000)) ctx.tell(Workers, "slow", { type: "count", id: 1_000 * round + n });
    });
  }
  await assertOthersGoOn(process);
  await process.clock.advance(20_000);
  assertEquals(begun, [-1, ...upTo(12_000)]);
  assert(pages <= 26, `${pages} pages`);
});

Deno.test("actors that have fallen behind get their tells in order and before a later timer, despite faults", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const [clock, random] = [new ManualClock(1_000), new SeededRandom(seed)];
    const store = new FaultyStore(new AuditedStore(), clock, random);
    await using process = await Process.start(store, clock);
    const texts = upTo(1_800).map(String);
    await process.act("a", (ctx) => ctx.runLater(40, note("timer")));
    await process.act("list", (ctx) => {
      for (const text of texts) for (const key of ["a", "b"]) ctx.tell(Scripts, key, note(text));
    });
    store.fault = () => random.next() < 0.15 ? "full" : undefined;
    store.failsRead = (method) => method === "tells" && random.next() < 0.3;
    await clock.advance(random.next() * 50);
    // This begins another pass over all tells.
    process.entities.host(Workers, () => new Worker(clock, []));
    await clock.advance(600_000);
    assertEquals([await process.notes("a"), await process.notes("b")], [[...texts, "timer"], texts], `seed ${seed}`);
  }
});

Deno.test("the due timers of a slow actor delay no others", async () => {
  const begun: number[] = [];
  await using process = await start(begun);
  await ask(process.entities.at(Workers, "slow")).plan({ count: 2_500, ms: 20_000 });
  await assertOthersGoOn(process);
  await process.clock.advance(20_000);
  assertEquals(begun.toSorted((a, b) => a - b), upTo(2_500));
});

Deno.test("a loop of runLater(0) does not overtake waiting messages", async () => {
  await using process = await start([]);
  const job = ask(process.entities.at(Workers, "import"));
  await process.run(job.batch());
  const seen = await process.run(Promise.all(upTo(60).map((id) => job.work({ id, ms: 1 }))));
  assert(seen.every((batches) => batches <= 3), `${seen}`);
  await process.clock.advance(10_000);
  assertEquals(await process.run(job.work({ id: 0, ms: 1 })), 20);
});

Deno.test("tells to many slow actors wait in the store, delay no other kind, and arrive in order", async () => {
  const [begun, store] = [[] as number[], new FaultyStore(new AuditedStore())];
  let pages = 0;
  await using process = await start(begun, store);
  store.failsRead = (method) => (pages += Number(method === "tells"), false);
  for (const round of upTo(3)) {
    await process.act("list", (ctx) => {
      for (const n of upTo(1_100)) ctx.tell(Workers, `${n}`, { type: "work", id: 10 * n + round, ms: 20_000 });
    });
  }
  await assertOthersGoOn(process);
  const begunInWindow = begun.length;
  await process.clock.advance(200_000);
  const rounds = Map.groupBy(begun, (id) => Math.floor(id / 10)).values().map((ids) => ids.map((id) => id % 10).join());
  assertEquals(
    { begunInWindow, count: begun.length, orders: [...new Set(rounds)] },
    { begunInWindow: 1_000, count: 3_300, orders: ["0,1,2"] },
  );
  assert(pages <= 10, `${pages} pages`);
});

Deno.test("an overdue timer waits for an earlier tell that its kind's full window has left in the store", async () => {
  const begun: number[] = [];
  await using process = await start(begun);
  await ask(process.entities.at(Workers, "a")).plan({ count: 1, ms: 0 });
  await process.act("list", (ctx) => {
    for (const n of upTo(1_000)) ctx.tell(Workers, `${n}`, { type: "work", id: 2, ms: 5_000 });
    ctx.tell(Workers, "a", { type: "count", id: 1 });
  });
  await process.clock.advance(10_000);
  assertEquals(begun.filter((id) => id < 2), [1, 0]);
});
