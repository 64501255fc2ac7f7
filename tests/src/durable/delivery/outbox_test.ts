import { assert, assertEquals, assertRejects } from "@std/assert";
import { DELIVERIES_MAX, RETRIES_LENGTH_MAX } from "../../../../src/durable/limits.ts";
import { entity, NotStoredError, type Store } from "../../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { engineOf, onlyShared, sharedStoreOf } from "../engines.ts";
import { type Fault, FaultyStore } from "../faulty_store.ts";
import { act, note, Process, Scripted, type ScriptedMessage, Scripts } from "../scripted.ts";
import { Nodes } from "../../sharding/nodes.ts";

const HOUR = 3_600_000;
const Others = entity<ScriptedMessage>("other");
const numbers = (count: number, from = 0) => Array.from({ length: count }, (_, n) => `${from + n}`);

Deno.test("the tells of one sender keep their order, whichever commits fail", async () => {
  const faults: Fault[] = ["full", "full", "refused", "lost before", "lost after"];
  for (let seed = 1; seed <= 8; seed++) {
    const [clock, random] = [new ManualClock(1_000), new SeededRandom(seed)];
    const store = new FaultyStore(new AuditedStore(), clock, random);
    store.fault = ({ handled }) => handled.length > 0 ? faults[Math.floor(random.next() * 15)] : undefined;
    await using process = await Process.start(store, clock, { idleTimeout: seed % 2 === 0 ? 3 : 60_000 });
    for (const text of numbers(30)) {
      const send = () =>
        process.act("sender", (ctx) => ["a", "b"].forEach((key) => ctx.tell(Scripts, key, note(text))));
      while (await send().then(() => false, (error) => error instanceof NotStoredError));
    }
    await clock.advance(HOUR);
    assert(process.failures.length > 0);
    assertEquals([await process.notes("a"), await process.notes("b")], [numbers(30), numbers(30)], `seed ${seed}`);
  }
});

Deno.test("a tell that is still in the mailbox does not overtake one whose commit fails", async () => {
  const store = new FaultyStore(new AuditedStore());
  let failures = 1;
  store.fault = ({ handled }) => handled.length > 0 && failures-- > 0 ? "full" : undefined;
  await using process = await Process.start(store);
  // After the bug, the actor takes no message until the commit before it has ended.
  await process.act("sender", (ctx) => ["1", "bug", "2"].forEach((text) => ctx.tell(Scripts, "a", note(text))));
  await process.clock.advance(2_000);
  assertEquals(await process.notes("a"), ["1", "2"]);
});

Deno.test("tells keep their order across nodes, through failed commits and a move", async () => {
  const store = new AuditedStore({ shards: 4 });
  await using nodes = new Nodes(store);
  const start = (id: string) => nodes.start(id, (entities) => entities.host(Scripts, () => new Scripted()));
  const [a, b] = [await start("a"), await start("b")];
  await nodes.clock.advance(7_000);
  const keys = ["w", "x", "y", "z"];
  for (const text of numbers(20)) {
    const tell = act((ctx) => keys.forEach((key) => ctx.tell(Scripts, key, note(text))));
    await nodes.run(a.at(Scripts, "sender").send(tell));
    if (text === "10") b.close();
    if (!["3", "7", "10"].includes(text)) continue;
    store.failCommits(2);
    await nodes.clock.advance(100);
    store.failCommits(0);
  }
  await nodes.clock.advance(40_000);
  for (const key of keys) assertEquals(await nodes.run(a.at(Scripts, key).send({ type: "notes" })), numbers(20));
  await nodes.run(a.close());
});

Deno.test("a backlog of any length is delivered in order, while it grows", async () => {
  const clock = new ManualClock(1_000);
  await using process = await Process.start(new FaultyStore(new AuditedStore(), clock, new SeededRandom(1)), clock);
  const keys = numbers(50);
  for (let round = 0; round < 3; round++) {
    await process.act("sender", (ctx) => {
      for (const text of numbers(30, 30 * round)) for (const key of keys) ctx.tell(Scripts, key, note(text));
    });
  }
  await clock.advance(1_000);
  assert(process.tried.length === 4_500 && 4_500 > 4 * DELIVERIES_MAX);
  for (const key of keys) assertEquals(await process.notes(key), numbers(90));
});

Deno.test("tells to one actor that overflow the memory buffer keep their order and block no other actor", async () => {
  const store = new FaultyStore(new AuditedStore());
  store.fault = ({ actors }) => actors.has("script/stuck") ? "refused" : undefined;
  await using process = await Process.start(store);
  const padding = "x".repeat(RETRIES_LENGTH_MAX / 8);
  for (const text of numbers(10)) {
    await process.act("sender", (ctx) => ctx.tell(Scripts, "stuck", { ...note(text), padding } as never));
  }
  await process.act("sender", (ctx) => ctx.tell(Scripts, "free", note("hello")));
  assertEquals(await process.notes("free"), ["hello"]);
  store.fault = () => undefined;
  await process.clock.advance(2_000);
  await process.act("sender", (ctx) => ctx.tell(Scripts, "stuck", note("10")));
  await process.clock.advance(60_000);
  assertEquals(await process.notes("stuck"), numbers(11));
});

Deno.test("a tell that fails or is rejected is reported and holds up no other; its tries can be limited", async () => {
  const store = new AuditedStore();
  await using process = await Process.start(store);
  await process.act("sender", (ctx) => {
    for (const text of ["1", "bug", "no", "2"]) ctx.tell(Scripts, "a", note(text), { tries: 2 });
  });
  assertEquals(await process.notes("a"), ["1", "2"]);
  await process.clock.advance(HOUR);
  assertEquals(process.failures, [
    '/script/a: The tell "note" failed on attempt 1, and will be retried: A bug',
    '/script/a: The tell "note" failed, and will not be retried: no',
    '/script/a: The tell "note" failed, and will not be retried: A bug',
  ]);
  assertEquals([process.tried, await engineOf(store).tells(undefined)], [["1", "bug", "no", "2", "bug"], []]);
});

Deno.test("tells to a kind that is not hosted are reported once, and delivered as sent when it is", async () => {
  await using process = await Process.start(new AuditedStore());
  for (const text of numbers(3)) await process.act("sender", (ctx) => ctx.tell(Others, "a", note(text)));
  await process.clock.advance(HOUR);
  assertEquals(process.failures, [
    '/other/a: The tell "note" failed on attempt 1, and will be retried: "other" is not hosted by this process or a node of its cluster, so its tells stay in the store until it is',
  ]);
  process.entities.host(Others, () => new Scripted(), { migrations: [{ messages: { note: () => note("migrated") } }] });
  await process.clock.advance(1);
  assertEquals(await process.entities.at(Others, "a").send({ type: "notes" }), numbers(3));
});

Deno.test("in a cluster, tells to a kind without a host are reported, hold up no others, and wait for one", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 2 }));
  const a = await nodes.start("a", (entities) => entities.host(Scripts, () => new Scripted()));
  await nodes.run(
    a.at(Scripts, "sender").send(act((ctx) => {
      for (const key of numbers(DELIVERIES_MAX + 1)) ctx.tell(Others, `${Number(key) % 50}`, note(key));
      ctx.tell(Scripts, "free", note("hello"));
    })),
  );
  await nodes.clock.advance(6_000);
  assertEquals(await nodes.run(a.at(Scripts, "free").send({ type: "notes" })), ["hello"]);
  const failed = nodes.events.get("a")!.filter((event) => event.kind === "delivery-failed");
  assertEquals(failed.map(({ entity, source }) => [entity, source]), [["other", "tell"]]);
  const b = await nodes.start("b", (entities) => entities.host(Others, () => new Scripted()));
  await nodes.clock.advance(3_000);
  assertEquals(await nodes.run(b.at(Others, "0").send({ type: "notes" })), numbers(21).map((n) => `${50 * Number(n)}`));
  await nodes.run(Promise.all([a.close(), b.close()]));
});

Deno.test("a tell to a kind that is hosted a moment later is not reported as failed", async () => {
  await using process = await Process.start(new AuditedStore());
  await process.act("sender", (ctx) => ctx.tell(Others, "a", note("1")));
  await process.clock.advance(1_000);
  process.entities.host(Others, () => new Scripted());
  await process.clock.advance(HOUR);
  assertEquals(process.failures, []);
});

Deno.test("a doSend or trySend that is lost is reported, and a send only to its caller", async () => {
  const store = new AuditedStore();
  await using process = await Process.start(store);
  const a = process.entities.at(Scripts, "a");
  const sends = [() => a.doSend(note("1")), () => a.trySend(note("2")), () => assertRejects(() => a.send(note("3")))];
  for (const send of sends) {
    store.failCommits(1);
    await send();
    await process.clock.settle();
  }
  await a.doSend({ type: "unknown" } as never);
  await a.doSend(note("no"));
  await process.clock.settle();
  assertEquals(
    process.failures.map((text) => /"(\w+)" failed, and will not be retried: (\w+ ?\w*)/.exec(text)?.slice(1)),
    [
      ["note", "Cannot store"],
      ["note", "Cannot store"],
      ["unknown", "Cannot handle"],
      ["note", "no"],
    ],
  );
});

const STORES: [string, (clock: ManualClock) => Store][] = [
  ["a store for one process", () => new AuditedStore()],
  ["a shared store", (clock) => onlyShared(sharedStoreOf(new AuditedStore({ shards: 8 }), clock))],
];

for (const [name, newStore] of STORES) {
  Deno.test(`after a restart, tells, overdue timers and new messages come in the order of their times: ${name}`, async () => {
    for (let seed = 1; seed <= 6; seed++) {
      const clock = new ManualClock(1_000);
      const store = new FaultyStore(newStore(clock), clock, new SeededRandom(seed));
      store.fault = ({ handled }) => handled.length > 0 ? "full" : undefined;
      {
        await using process = await Process.start(store, clock);
        await process.act("order", (ctx) => ctx.runLater(3_000, note("timer")));
        await process.act(`early ${seed}`, (ctx) => ctx.tell(Scripts, "order", note("early")));
        await clock.advance(4_000);
        await process.act(`late ${seed}`, (ctx) => ctx.tell(Scripts, "order", note("late")));
      }
      await clock.advance(20_000);
      let failures = seed > 4 ? 1 : 0;
      store.fault = ({ handled }) => handled.length > 0 && failures-- > 0 ? "full" : undefined;
      await using process = await Process.start(store, clock);
      if (seed % 2 === 0 && seed <= 4) {
        for (const text of ["x", "y"]) process.entities.at(Scripts, "order").trySend(note(text));
      }
      await clock.advance(10_000);
      const notes = await process.notes("order");
      assertEquals(notes.slice(0, 2), ["early", "timer"], `seed ${seed}`);
      assertEquals(notes.slice(2).filter((text) => text !== "late"), seed === 2 || seed === 4 ? ["x", "y"] : []);
      assert(notes.includes("late"));
    }
  });
}
