import { assert, assertEquals, assertRejects } from "@std/assert";
import { ActorFailedError, ActorSystem } from "../../../../../mod.ts";
import { DueTimers } from "../../../../../src/durable/delivery/due_timers.ts";
import { TIMERS_PER_ACTOR_MAX } from "../../../../../src/durable/actor/limits.ts";
import { ActorTimers } from "../../../../../src/durable/actor/turn/timers.ts";
import { RETRIES_LENGTH_MAX } from "../../../../../src/durable/limits.ts";
import { ActorHeldError, Entities, type MemoryStore, type Migration } from "../../../../../src/durable/mod.ts";
import { Turn } from "../../../../../src/store/turn.ts";
import { interceptedStore } from "../../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../../support/audited.ts";
import { test } from "../../../../support/pure.ts";
import { engineOf, turn, Writer } from "../../engines.ts";
import { act, note, Process, Scripts } from "../../scripted.ts";
import { add, Kept, KeptAccount, live, Plain } from "../../accounts.ts";
import { hostLog, type Script } from "../scripted_log.ts";

const HOUR = 3_600_000;

Deno.test("timers of one type are told apart by their names, also after a restart", async () => {
  const store = new AuditedStore();
  {
    await using process = await Process.start(store);
    await process.act("a", (ctx) => {
      ctx.runLater(300, note("unnamed"));
      for (const name of ["x", "y", "z", ""]) ctx.runLater(100, note(name), { name });
      ctx.runLater(200, note("x again"), { name: "x" });
    });
  }
  await using process = await Process.start(store);
  await process.act("a", (ctx) => ["y", "", "unknown"].forEach((name) => ctx.cancelLater("note", name)));
  await process.clock.advance(1_000);
  assertEquals(await process.notes("a"), ["z", "x again", "unnamed"]);
});

Deno.test("an unnamed timer replaces only one with an equal message, also after a restart", async () => {
  const store = new AuditedStore();
  {
    await using process = await Process.start(store);
    await process.act("a", (ctx) => ["a", "b", "c", "b"].forEach((text) => ctx.runLater(100, note(text))));
  }
  await using process = await Process.start(store);
  await process.act("a", (ctx) => ctx.runLater(400, { text: "b", type: "note" }));
  await process.act("a", (ctx) => ctx.runLater(50, { text: "a", type: "note" }));
  await process.act("a", (ctx) => ctx.runLater(300, note("d")));
  await process.clock.advance(200);
  await process.act("a", (ctx) => ctx.runLater(500, note("d")));
  await process.clock.advance(1_000);
  assertEquals(await process.notes("a"), ["a", "c", "b", "d"]);
});

Deno.test("cancelLater() without a name cancels all unnamed timers of the type, and no named one", async () => {
  await using process = await Process.start(new AuditedStore());
  await process.act("a", (ctx) => {
    for (const text of ["a", "b", "c"]) ctx.runLater(100, note(text));
    ctx.runLater(100, note("named"), { name: "seat#2" });
  });
  await process.act("a", (ctx) => {
    ctx.runLater(100, note("d"));
    ctx.cancelLater("note");
    for (const text of ["b", "c", "b"]) ctx.runLater(text === "b" ? 200 : 300, note(text));
  });
  await process.clock.advance(1_000);
  assertEquals(await process.notes("a"), ["named", "b", "c"]);
});

Deno.test("runLater() with a negative delay fires immediately", async () => {
  await using process = await Process.start(new AuditedStore());
  await process.act("a", (ctx) => ctx.runLater(-HOUR, note("late")));
  await process.clock.advance(0);
  assertEquals(process.tried, ["late"]);
});

Deno.test("runLater() throws for invalid names, invalid limits and too many timers", async () => {
  await using process = await Process.start(new AuditedStore());
  const causeOf = async (run: Parameters<typeof act>[0]) =>
    `${(await assertRejects(() => process.act("a", run), ActorFailedError)).cause}`;
  for (const name of [7 as never, "\0", "x".repeat(201)]) {
    assert((await causeOf((ctx) => ctx.runLater(1, note(""), { name }))).startsWith("TypeError: Cannot name a timer"));
  }
  for (const tries of [0, 1.5, NaN]) {
    assert((await causeOf((ctx) => ctx.tell(Scripts, "b", note(""), { tries }))).includes("whole number >= 1"));
  }
  await process.act("a", (ctx) => {
    for (let n = 0; n < TIMERS_PER_ACTOR_MAX; n++) ctx.runLater(HOUR, note(""), { name: `${n}` });
  });
  assertEquals(
    await causeOf((ctx) => ctx.runLater(1, note(""))),
    "RangeError: Cannot have 10001 timers in one actor: the limit is 10000. " +
      "Keep the deadlines in a Collection, and set one timer for the earliest",
  );
});

Deno.test("a failing timer is reported on each try, and dropped after its last", async () => {
  const store = new AuditedStore();
  await using process = await Process.start(store);
  await process.act("a", (ctx) => ctx.runLater(10, note("bug"), { tries: 3 }));
  await process.clock.advance(HOUR);
  assertEquals(process.failures, [
    '/script/a: The timer "note" failed on attempt 1, and will be retried: A bug',
    '/script/a: The timer "note" failed on attempt 2, and will be retried: A bug',
    '/script/a: The timer "note" failed, and will not be retried: A bug',
  ]);
  assertEquals([process.tried.length, (await engineOf(store).load("script/a")).timers], [3, []]);
});

Deno.test("failed commits do not use up the tries of a timer", async () => {
  const store = new AuditedStore();
  await using process = await Process.start(store);
  await process.act("a", (ctx) => ctx.runLater(10, note("once"), { tries: 1 }));
  store.failCommits(3);
  await process.clock.advance(HOUR);
  assertEquals([await process.notes("a"), process.failures.length], [["once"], 3]);
});

Deno.test("a rejected timer is reported once, also when it runs ahead of a message", async () => {
  const store = new AuditedStore();
  {
    await using process = await Process.start(store);
    for (const key of ["a", "b"]) await process.act(key, (ctx) => ctx.runLater(HOUR, note("no")));
  }
  await using process = await Process.start(store, new ManualClock(2 * HOUR));
  await process.notes("a");
  await process.clock.advance(HOUR);
  assertEquals(
    process.failures.toSorted(),
    ["a", "b"].map((key) => `/script/${key}: The timer "note" failed, and will not be retried: no`),
  );
});

Deno.test("timer failures go to a reader of entities.events and to onUnobservedFailure", async () => {
  await using process = await Process.start(new AuditedStore());
  const events = process.record();
  await process.act("a", (ctx) => ctx.runLater(10, note("bug")));
  await process.clock.advance(10);
  const about = { entity: "script", key: "a", source: "timer", messageType: "note", tries: 1, isRetried: true };
  const { error } = events[0] as { error: Error };
  assertEquals(events, [{ kind: "delivery-failed", ...about, error }] as never);
  assertEquals([error.constructor, error.message, error.cause, { ...error }], [Error, "A bug", undefined, {}]);
  assertEquals(process.failures.length, 1);
});

Deno.test("a failed store scan for timers or tells is reported and loses none", async () => {
  for (const broken of ["dueTimers", "nextTimerAt", "tells"]) {
    const store = new AuditedStore();
    const [first, second] = ["first", "second"].map((text) => JSON.stringify(note(text)));
    const timers = new Map([["note", { name: "note", dueAt: 9_000, text: second! }]]);
    await (await Writer.of(engineOf(store))).write(
      turn("script/a", { timers, tells: [{ target: "script/a", text: first! }] }),
    );
    let left = 2;
    await using process = await Process.start(interceptedStore(store, {
      call: (call, method) => method === broken && left-- > 0 ? Promise.reject(new Error("No disk")) : call(),
    }));
    await process.clock.advance(10_000);
    const what = broken === "tells" ? "tells" : "timers";
    assertEquals(process.failures, Array(2).fill(`/~store/${what}: The scan for ${what} failed: No disk`));
    assertEquals(process.tried, ["first", "second"]);
  }
});

Deno.test("any number of timers that fail or whose kind is not hosted keep their backoff and are not reread", async () => {
  const store = engineOf(new AuditedStore());
  // Few of these fill the room for retries.
  const text = JSON.stringify(note("x".repeat(RETRIES_LENGTH_MAX / 128)));
  const timer = (dueAt: number, text = "{}") => ({ name: "note", dueAt, text });
  const writer = await Writer.of(store);
  const entityIds = ["gone", "bad"].flatMap((kind) => Array.from({ length: 140 }, (_, n) => `${kind}/${n}`));
  await writer.write(...entityIds.map((entityId) => turn(entityId, { timers: new Map([["note", timer(1, text)]]) })));
  const clock = new ManualClock(1_000);
  const tries = new Map<string, number>();
  let rowsRead = 0;
  const timers = new DueTimers({
    ...{ clock, timers: clock, now: () => clock.now(), emit: () => {}, probe: undefined, isWaitedFor: () => true },
    store: {
      nextTimerAt: (now) => store.nextTimerAt(now),
      dueTimers: (now, after) => store.dueTimers(now, after).then((rows) => (rowsRead += rows.length, rows)),
    },
    isHosted: ({ stream: entityId }) => !entityId.startsWith("gone"),
    deliver: async ({ stream: entityId }) => {
      tries.set(entityId, (tries.get(entityId) ?? 0) + 1);
      if (entityId !== "good/a") throw new Error("A bug");
      const next = timer(clock.now() + 100);
      await writer.write(turn(entityId, { timers: new Map([["note", next]]) }));
      timers.add(entityId, next);
    },
  });
  await writer.write(turn("good/a", { timers: new Map([["note", timer(1_100)]]) }));
  timers.restart();
  await clock.advance(10_000);
  assertEquals([tries.get("good/a"), rowsRead], [100, entityIds.length + 100]);
  tries.delete("good/a");
  assertEquals([tries.size, new Set(tries.values())], [140, new Set([1, 4])]);
  await clock.advance(51_000);
  assertEquals(Math.min(...tries.values()), 2);
  timers.close();
});

/** Stores a timer and a tell with the text `old`, which are due in an hour. */
async function storeWithPending(migrations: Migration[] = [], type = "note"): Promise<MemoryStore> {
  const store = new AuditedStore();
  await using process = await Process.start(store, undefined, { migrations });
  const message = { ...note("old"), type } as never;
  await process.act("timer", (ctx) => ctx.runLater(HOUR, message, { name: "n" }));
  process.entities.at(Scripts, "sender").trySend(act((ctx) => ctx.tell(Scripts, "tell", message)));
  await process.run(process.entities.close({ timeout: 0 }));
  return store;
}

const append = (suffix: string): Migration => ({ messages: { note: ({ text }) => note(text + suffix) } });

Deno.test("pending timers and tells pass each later migration once, in order", async () => {
  const store = await storeWithPending([append(" 1")]);
  const migrations = [append(" 1"), append(" 2"), {}, append(" 3")];
  for (const now of [2_000, 3_000, 2 * HOUR]) {
    await using process = await Process.start(store, new ManualClock(now), { migrations });
    await process.clock.advance(1);
    assertEquals(
      [await process.notes("tell"), await process.notes("timer")],
      [["old 2 3"], now > HOUR ? ["old 2 3"] : []],
    );
  }
});

Deno.test("a timer whose type a migration renames fires, and can be cancelled by its new type", async () => {
  const migrations: Migration[] = [{ messages: { memo: ({ text }) => note(text) } }];
  for (const isCancelled of [false, true]) {
    await using process = await Process.start(await storeWithPending([], "memo"), undefined, { migrations });
    if (isCancelled) await process.act("timer", (ctx) => ctx.cancelLater("note", "n"));
    await process.clock.advance(2 * HOUR);
    assertEquals([process.tried, process.failures], [isCancelled ? ["old"] : ["old", "old"], []]);
  }
});

Deno.test("unnamed timers are replaced and cancelled by their migrated messages", async () => {
  const migrations: Migration[] = [{ messages: { memo: ({ text }) => note(`${text}!`) } }];
  for (const isCancelled of [false, true]) {
    const store = new AuditedStore();
    {
      await using process = await Process.start(store);
      await process.act("a", (ctx) => {
        for (const text of ["a", "b", "c"]) ctx.runLater(HOUR, { type: "memo", text } as never);
      });
    }
    await using process = await Process.start(store, undefined, { migrations });
    await process.act("a", (ctx) => {
      if (isCancelled) ctx.cancelLater("note");
      ctx.runLater(100, note("b!"));
    });
    await process.clock.advance(2 * HOUR);
    assertEquals(await process.notes("a"), isCancelled ? ["b!"] : ["b!", "a!", "c!"]);
  }
});

Deno.test("a migration can drop pending messages", async () => {
  const store = await storeWithPending();
  await using process = await Process.start(store, undefined, {
    migrations: [{ messages: { note: () => undefined } }],
  });
  await process.clock.advance(2 * HOUR);
  const left = [await engineOf(store).tells(undefined), await engineOf(store).dueTimers(Infinity, undefined)];
  assertEquals([process.tried, process.failures, left], [[], [], [[], []]]);
});

Deno.test("messages of newer code, or whose migration fails, are kept until the code can read them", async () => {
  const store = await storeWithPending([append(" 1")]);
  const asynchronous = { messages: { note: () => Promise.resolve(note("")) } } as never;
  for (const migrations of [[], [append(" 1"), asynchronous]]) {
    await using process = await Process.start(store, undefined, { migrations });
    await assertRejects(() => process.notes("timer"), ActorHeldError, "its timers");
    await process.clock.advance(10);
    assert(process.failures.some((text) => text.startsWith('/script/tell: The tell "note" failed on attempt 1')));
    assertEquals(process.tried, []);
  }
  await using process = await Process.start(store, undefined, { migrations: [append(" 1")] });
  await process.clock.advance(2 * HOUR);
  assertEquals(process.tried, ["old", "old"]);
});

Deno.test("of the overdue timers that run before a message, only a rejected one is reported", async () => {
  const store = new AuditedStore();
  {
    await using process = await Process.start(store);
    await process.act("a", (ctx) => {
      for (const [n, name] of ["first", "no", "last"].entries()) ctx.runLater(100 + n, note(name), { name });
    });
  }
  await using process = await Process.start(store, new ManualClock(HOUR));
  const events = process.record();
  assertEquals(await process.notes("a"), ["first", "last"]);
  assertEquals(events.map((event) => "error" in event && `${event.error}`), ["Rejection: no"]);
});

Deno.test("a removed timer leaves the index of numbered timers", () => {
  const timers = new ActorTimers();
  const text = '{"type":"note"}';
  timers.reset([{ name: "note#2", dueAt: 1, text }]);
  timers.apply(Object.assign(new Turn("script/a"), { timers: new Map([["note#2", undefined]]) }));
  assertEquals([[...timers.numbered!.namesOf("note")], timers.numbered!.find(text)], [[], undefined]);
});

Deno.test("a queued message keeps its noted time of arrival when further timers run before it", () => {
  const timers = new ActorTimers();
  const mailbox = (taken: number, queued: number) => ({ taken, queued }) as Parameters<ActorTimers["arrivalIn"]>[0];
  timers.recordArrivals(mailbox(1, 2), 100);
  timers.recordArrivals(mailbox(2, 5), 200);
  assertEquals(timers.arrivalIn(mailbox(3, 4))?.sentAt, 100);
  assertEquals(timers.arrivalIn(mailbox(4, 3)), undefined);
});

Deno.test("setting the wall clock back leaves timers unchanged, and setting it forward makes them due", async () => {
  const { now } = Date;
  const hours = (n: number) => n * 3_600_000;
  try {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store: new AuditedStore() });
    entities.host(Kept, () => new KeptAccount());
    const [ada, bob] = [entities.at(Kept, "ada"), entities.at(Kept, "bob")];
    await ada.send({ type: "later", ms: 30, n: 1 });
    await bob.send({ type: "later", ms: hours(1), n: 1 });
    for (const jump of [hours(-24), hours(24)]) {
      Date.now = () => now() + jump;
      const { length } = await ada.send({ type: "list" });
      await ada.send({ type: "later", ms: 30, n: 1 });
      while ((await ada.send({ type: "list" })).length === length) await system.clock.yield();
      assertEquals(await bob.send({ type: "list" }), jump < 0 ? [] : [1]);
    }
  } finally {
    Date.now = now;
  }
});

test("a timer whose handler fails is retried later and does not block other messages", async () => {
  const clock = new ManualClock();
  await live(new AuditedStore(), async (entities) => {
    for (const kind of [Plain, Kept]) {
      const ada = entities.at(kind, "ada");
      await ada.send({ type: "later", ms: 10, n: 666 });
      await clock.advance(5_000);
      assertEquals(await ada.send(add(1)), 1);
      await ada.send({ type: "cancel" });
      await clock.advance(100_000);
      assertEquals(await ada.send(add(1)), 2);
    }
  }, clock);
});

for (
  const [what, b, expected] of [
    ["cancels", (ctx) => ctx.cancelLater("c"), []],
    ["deletes", (ctx) => ctx.delete(), []],
    ["postpones", (ctx) => ctx.runLater(50, { type: "c" }), ["at 150"]],
  ] satisfies [string, Script, string[]][]
) {
  test(`an overdue timer does not fire if an earlier one ${what} it`, async () => {
    const [store, clock] = [new AuditedStore(), new ManualClock()];
    const a: Script = (ctx) => {
      ctx.runLater(10, { type: "b" });
      ctx.runLater(20, { type: "c" });
    };
    await live(store, (entities) => hostLog(entities, { a }).send({ type: "a" }), clock);
    await clock.advance(100);
    await live(store, async (entities) => {
      const log = hostLog(entities, { b, c: (ctx, write) => write(`at ${ctx.now}`) });
      assertEquals(await log.send({ type: "read" }), []);
      await clock.advance(100);
      assertEquals(await log.send({ type: "read" }), expected);
    }, clock);
  });
}
