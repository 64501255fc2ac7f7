// What the engine relies on, for every store: the rules of `ExclusiveStore`.

import { assert, assertEquals } from "@std/assert";
import { PAGE_ROWS } from "../../../src/keyed/limits.ts";
import { PAGE_LENGTH } from "../../../src/store/limits.ts";
import type { PositionedEvent } from "../../../src/store/batch.ts";
import { type RunChange, type RunRange, STATUSES } from "../../../src/store/runs.ts";
import { type DueTimer, type ExclusiveStore, isLastPage } from "../../../src/store/store.ts";
import { DELETED, type IdempotencyRecord, type TellRow, type Turn } from "../../../src/store/turn.ts";
import { batch, event, state, turn, Writer } from "../durable/engines.ts";
import { JOB_RULES } from "./job_rules.ts";
import { ROW_RULES } from "./row_rules.ts";

/** The contract tests of `ExclusiveStore`: each rule and its check. */
export const STORE_RULES: [sentence: string, check: (engine: ExclusiveStore) => Promise<void>][] = [
  ...ROW_RULES,
  ...JOB_RULES,
];

function rule(...rule: typeof STORE_RULES[number]): void {
  STORE_RULES.push(rule);
}

const NOBODY = { state: undefined, snapshot: undefined, events: [], timers: [] };

const answer = (id: string, at: number, text = "1"): IdempotencyRecord => ({
  id,
  content: "c",
  answer: `{"reply":"${text}"}`,
  at,
  until: at + 100,
});

rule("ExclusiveStore.commit stores nothing for another epoch, claim id or position", async (engine) => {
  const old = await Writer.of(engine);
  assertEquals(await old.write(turn("k/a", { state: state("1") })), "stored");
  const { claim, write } = await Writer.of(engine).then((writer) => ({
    claim: writer.claim,
    write: writer.write.bind(writer),
  }));
  assertEquals([claim.epoch, claim.position], [old.claim.epoch + 1, 1]);
  const late = turn("k/a", { state: state("2"), events: [event(1)] });
  const claims = [old.claim, { ...claim, id: old.claim.id }, { ...claim, epoch: old.claim.epoch }];
  for (const wrong of [...claims, { ...claim, position: 0 }, { ...claim, position: 2 }]) {
    const { kind } = await engine.commit(wrong, batch(wrong, late));
    // Some stores distinguish a superseded claim from one that they never issued.
    assert(kind === "fenced" || kind === "went-back", kind);
  }
  assertEquals(await engine.load("k/a"), { ...NOBODY, state: state("1") });
  assertEquals(await write(late), "stored");
});

rule("ExclusiveStore.commit stores a whole batch, and the last write to each row wins", async (engine) => {
  const writer = await Writer.of(engine);
  const timer = (name: string, dueAt: number, text = "{}") => [name, { name, dueAt, text }] as const;
  await writer.write(
    turn("k/a", { state: state("1"), timers: new Map([timer("x", 5), timer("y", 6)]) }),
    turn("k/a", { state: state("2"), timers: new Map([["x", undefined], timer("y", 7)]) }),
    turn("k/b", { state: state("0"), events: [event(1), event(2)], snapshot: state("s1", 2) }),
    turn("k/b", { events: [event(3)], snapshot: state("s2", 3) }),
    turn("k/b", { events: [event(4)], tells: [{ target: "k/c", text: "t1" }, { target: "k/a", text: "t2" }] }),
  );
  assertEquals(await engine.load("k/a"), {
    ...NOBODY,
    state: state("2"),
    timers: [{ name: "y", dueAt: 7, text: "{}" }],
  });
  const loaded = await engine.load("k/b");
  assertEquals([loaded.state, loaded.snapshot], [state("0"), state("s2", 3)]);
  assertEquals(loaded.events.map(({ id: _, ...rest }) => rest), [event(4)]);
  assertEquals((await engine.eventsAfter("k/b", 1)).map(({ seq }) => seq), [2, 3, 4]);
  const position = 5;
  assertEquals(
    (await engine.tells(undefined)).map(({ position, n, target, text }) => ({ position, n, target, text })),
    [
      { position, n: 0, target: "k/c", text: "t1" },
      { position, n: 1, target: "k/a", text: "t2" },
    ],
  );
  assertEquals((await engine.tells({ position, n: 0 })).map(({ n }) => n), [1]);
  assertEquals(await engine.tells({ position, n: 1 }), []);
});

rule(
  "A store rejects a commit that handles the same tell a second time",
  async (engine) => {
    const writer = await Writer.of(engine);
    await writer.write(turn("k/a", { tells: [{ target: "k/b", text: "t" }] }));
    const [tell] = await engine.tells(undefined);
    const handled = { position: tell!.position, n: tell!.n };
    const other = turn("k/c", { state: state("c") });
    assertEquals(await writer.write(turn("k/b", { state: state("1"), handled })), "stored");
    assertEquals(await writer.write(other, turn("k/b", { state: state("2"), handled })), "duplicate");
    assertEquals([(await engine.load("k/b")).state, (await engine.load("k/c")).state], [state("1"), undefined]);
    assertEquals(await engine.tells(undefined), []);
    // Handle the same tell twice in one batch.
    await writer.write(turn("k/a", { tells: [{ target: "k/b", text: "t" }] }));
    const [next] = await engine.tells(undefined);
    const again = { handled: { position: next!.position, n: 0 } };
    assertEquals(await writer.write(turn("k/b", again), turn("k/b", again)), "duplicate");
    assertEquals((await engine.tells(undefined)).length, 1);
  },
);

rule(
  "A store keeps a reply until it expires, and rejects turns with the same idempotency key until then",
  async (engine) => {
    const writer = await Writer.of(engine);
    const add = (id: string, at: number, text: string): Turn =>
      turn("k/a", { state: state(text), answered: answer(id, at, text) });
    assertEquals(await writer.write(add("x", 1_000, "1")), "stored");
    assertEquals(await writer.write(add("x", 1_099, "2")), "duplicate");
    assertEquals(await engine.answered("k/a", "x"), answer("x", 1_000, "1"));
    assertEquals([await engine.answered("k/a", "y"), await engine.answered("k/b", "x")], [undefined, undefined]);
    assertEquals((await engine.load("k/a")).state, state("1"));
    assertEquals(await writer.write(add("x", 1_100, "3")), "stored");
    assertEquals(await engine.answered("k/a", "x"), answer("x", 1_100, "3"));
    await writer.write(add("y", 2_000, "4"));
    await engine.tidy(1_199);
    assertEquals((await engine.answered("k/a", "x"))?.at, 1_100);
    await engine.tidy(1_200);
    assertEquals([await engine.answered("k/a", "x"), (await engine.answered("k/a", "y"))?.at], [undefined, 2_000]);
  },
);

rule(
  "Deleting an actor removes its state and timers but keeps its replies and tells, and a later turn starts afresh",
  async (engine) => {
    const writer = await Writer.of(engine);
    const timers = new Map([["x", { name: "x", dueAt: 5, text: "{}" }]]);
    await writer.write(
      turn("k/a", { state: state("0"), events: [event(1)], snapshot: state("1", 1), timers, answered: answer("x", 0) }),
    );
    const gone = turn("k/a", {
      isDeleted: true,
      state: state("", 2),
      events: [event(2, "{}", DELETED)],
      tells: [{ target: "k/b", text: "t" }],
    });
    await writer.write(gone);
    assertEquals(await engine.load("k/a"), { ...NOBODY, state: state("", 2) });
    assertEquals([(await engine.tells(undefined)).length, (await engine.answered("k/a", "x"))?.at], [1, 0]);
    assertEquals(await engine.dueTimers(10, undefined), []);
    assertEquals(await engine.keys("k", { prefix: "", after: undefined, limit: 10 }), []);
    // Delete and recreate an actor in one commit.
    await writer.write(
      turn("k/c", { state: state("1"), timers }),
      turn("k/c", { isDeleted: true }),
      turn("k/c", { state: state("2") }),
    );
    assertEquals(await engine.load("k/c"), { ...NOBODY, state: state("2") });
    await writer.write(turn("k/c", { isDeleted: true }));
    assertEquals(await engine.load("k/c"), NOBODY);
  },
);

rule(
  "A deleted actor's events are purged once every projection has read them, and sequence numbers continue",
  async (engine) => {
    const writer = await Writer.of(engine);
    await writer.write(turn("k/a", { state: state("0"), events: [event(1)] }));
    await writer.write(turn("k/a", { isDeleted: true, state: state("", 2), events: [event(2, "{}", DELETED)] }));
    await writer.write(turn("k/a", { state: state("0", 2), events: [event(3)] }));
    const { events, lastId } = await engine.history("k", 0);
    assertEquals(events.map(({ seq, name }) => [seq, name]), [[1, "added"], [2, DELETED], [3, "added"]]);
    await engine.moveCursor("p", events[0]!.id);
    await engine.tidy(0);
    assertEquals((await engine.eventsAfter("k/a", 0)).map(({ seq }) => seq).at(-1), 3);
    assertEquals((await engine.history("k", events[0]!.id)).events.length, 2);
    await engine.moveCursor("p", lastId);
    await engine.tidy(0);
    assertEquals((await engine.load("k/a")).events.map(({ seq }) => seq), [3]);
    assertEquals((await engine.load("k/a")).state, state("0", 2));
  },
);

rule(
  "A state can supersede all earlier events, which are purged once every projection has read them",
  async (engine) => {
    const writer = await Writer.of(engine);
    await writer.write(turn("k/a", { state: state("0"), events: [event(1), event(2)], snapshot: state("2", 2) }));
    await writer.write(
      turn("k/a", { events: [event(3)], snapshot: state("3", 3) }),
      turn("k/a", { events: [event(4)], state: state("4", 4), isCompacted: true }),
      turn("k/a", { events: [event(5)] }),
    );
    const check = async () => {
      const { events, ...loaded } = await engine.load("k/a");
      assertEquals(loaded, { state: state("4", 4), snapshot: undefined, timers: [] });
      assertEquals(events.map(({ seq }) => seq), [5]);
    };
    await check();
    const { events } = await engine.history("k", 0);
    assertEquals(events.map(({ seq }) => seq), [1, 2, 3, 4, 5]);
    await engine.moveCursor("p", events.at(-1)!.id);
    await engine.tidy(0);
    assertEquals((await engine.eventsAfter("k/a", 0)).map(({ seq }) => seq), [5]);
    await check();
  },
);

rule("A stored reply is deleted by the commit that marks it as spent, even another actor's", async (engine) => {
  const writer = await Writer.of(engine);
  await writer.write(turn("k/a", { answered: answer("x", 0) }), turn("k/b", { answered: answer("x", 0) }));
  const spent = [{ stream: "k/a", id: "x" }, { stream: "k/nobody", id: "x" }];
  assertEquals(await writer.write(turn("j/a", { state: state("1"), spent })), "stored");
  assertEquals([await engine.answered("k/a", "x"), (await engine.answered("k/b", "x"))?.at], [undefined, 0]);
});

rule(
  "ExclusiveStore.settle returns the final position of an epoch, and a new claim only to its current owner",
  async (engine) => {
    const first = await Writer.of(engine);
    await first.write(turn("k/a", { state: state("1") }));
    const { endedAt, next } = await engine.settle(first.claim);
    assertEquals([endedAt, next?.epoch, next?.position], [1, first.claim.epoch + 1, 1]);
    assertEquals(await first.write(turn("k/a", { state: state("2") })), "fenced");
    const second = await Writer.of(engine);
    await second.write(turn("k/a", { state: state("3") }));
    assertEquals(await engine.settle(next!), { endedAt: 1, next: undefined });
    assertEquals(await engine.settle(first.claim), { endedAt: 1, next: undefined });
    assertEquals(await second.write(turn("k/a", { state: state("4") })), "stored");
  },
);

rule(
  "dueTimers() returns timers in order and in pages, and nextTimerAt() returns the next due time",
  async (engine) => {
    const writer = await Writer.of(engine);
    const timer = (name: string, dueAt: number) => new Map([[name, { name, dueAt, text: "{}" }]]);
    await writer.write(
      turn("k/b", { timers: timer("y", 5) }),
      turn("k/b", { timers: timer("x", 5) }),
      turn("k/a", { timers: timer("z", 5) }),
      turn("k/c", { timers: timer("x", -7) }),
      turn("k/d", { timers: timer("x", 10) }),
      turn("k/e", { timers: timer("x", 30) }),
    );
    const due = await engine.dueTimers(10.5, undefined);
    const names = ["k/c x", "k/a z", "k/b x", "k/b y", "k/d x"];
    assertEquals(due.map(({ stream: entityId, name }) => `${entityId} ${name}`), names);
    for (const [at, timer] of due.entries()) {
      assertEquals((await engine.dueTimers(10.5, timer)).length, names.length - 1 - at);
    }
    assertEquals(
      [await engine.nextTimerAt(9), await engine.nextTimerAt(10), await engine.nextTimerAt(30)],
      [10, 30, undefined],
    );
  },
);

rule(
  "keys() lists in code point order, also beyond the BMP, by prefix and in pages",
  async (engine) => {
    const writer = await Writer.of(engine);
    // "｡" is before "😀" as a character, and after it in JavaScript's order.
    const keys = ["", "/", "A", "a", "a/b", "ab", "a\u{10ffff}", "b", "é", "\u{d7ff}", "\u{e000}", "｡", "😀", "😀a"];
    for (const key of keys.toReversed()) await writer.write(turn(`k/${key}`, { state: state("1") }));
    await writer.write(turn("k2/a", { state: state("1") }), turn("j/a", { state: state("1") }));
    const list = (prefix: string, after?: string, limit = 100) => engine.keys("k", { prefix, after, limit });
    assertEquals(await list(""), keys);
    assertEquals(await list("a"), ["a", "a/b", "ab", "a\u{10ffff}"]);
    assertEquals(await list("a\u{10ffff}"), ["a\u{10ffff}"]);
    assertEquals(await list("\u{d7ff}"), ["\u{d7ff}"]);
    assertEquals(await list("😀"), ["😀", "😀a"]);
    for (const [at, key] of keys.entries()) assertEquals(await list("", key, 2), keys.slice(at + 1, at + 3));
    assertEquals(await list("a", "a/b"), ["ab", "a\u{10ffff}"]);
    assertEquals(await list("a", "b"), []);
  },
);

rule("Texts come back as they were stored, whatever JSON escapes in them", async (engine) => {
  const writer = await Writer.of(engine);
  const text = JSON.stringify({
    half: "\ud800",
    zero: "\0",
    lines: "\n\r\u2028",
    quotes: "'\"`",
    face: "😀",
    __proto__: 1,
  });
  const key = 'k/it\'s "so"; drop table state\n--😀';
  await writer.write(turn(key, {
    state: state(text),
    events: [event(1, text)],
    answered: { ...answer("x", 0), answer: text },
    timers: new Map([["x y", { name: "x y", dueAt: 0, text }]]),
    tells: [{ target: key, text }],
  }));
  const { state: stored, events, timers } = await engine.load(key);
  const texts = [stored, events[0], timers[0], (await engine.tells(undefined))[0]].map((row) => row?.text);
  assertEquals([...texts, (await engine.answered(key, "x"))?.answer], [text, text, text, text, text]);
});

/** Reads pages to their end. */
async function pages<Row extends { readonly text: string }>(
  read: (after: Row | undefined) => Promise<readonly Row[]>,
): Promise<readonly Row[][]> {
  const all: Row[][] = [];
  for (;;) {
    const page = await read(all.at(-1)?.at(-1));
    all.push([...page]);
    if (isLastPage(page)) return all;
  }
}

async function checkPages(engine: ExclusiveStore, count: number): Promise<readonly number[]> {
  const seqs = Array.from({ length: count }, (_, at) => at + 1);
  const events = await pages((after: PositionedEvent | undefined) => engine.eventsAfter("k/a", after?.seq ?? 0));
  assertEquals(events.flat().map(({ seq }) => seq), seqs);
  assertEquals((await engine.load("k/a")).events.map(({ seq }) => seq), events[0]!.map(({ seq }) => seq));
  const tells = await pages((after: TellRow | undefined) => engine.tells(after));
  assertEquals(tells.flat().length, count);
  const due = await pages((after: DueTimer | undefined) => engine.dueTimers(0, after));
  assertEquals(new Set(due.flat().map(({ stream: entityId }) => entityId)).size, count);
  const told: number[] = [];
  for (let [afterId, isLast] = [0, false]; !isLast;) {
    const page = await engine.history("k", afterId);
    told.push(...page.events.map(({ seq }) => seq));
    assert(isLast = page.isLast || page.lastId > afterId);
    [afterId, isLast] = [page.lastId, page.isLast];
  }
  assertEquals(told, seqs);
  return events.map(({ length }) => length);
}

rule("Paged reads of events, tells and timers return each row exactly once", async (engine) => {
  const writer = await Writer.of(engine);
  const count = 2 * PAGE_ROWS;
  const turns = Array.from({ length: count }, (_, at) => [
    turn("k/a", { events: [event(at + 1)], tells: [{ target: "k/b", text: "t" }] }),
    turn(`k/${at}`, { timers: new Map([["x", { name: "x", dueAt: 0, text: "{}" }]]) }),
  ]);
  await writer.write(...turns.flat());
  assertEquals(await checkPages(engine, count), [PAGE_ROWS, PAGE_ROWS, 0]);
});

rule("A store loads many large actors concurrently", async (engine) => {
  const writer = await Writer.of(engine);
  const texts = Array.from({ length: 12 }, (_, at) => JSON.stringify(`${at}`.repeat(PAGE_LENGTH / 4)));
  for (const [at, text] of texts.entries()) await writer.write(turn(`k/${at}`, { state: state(text) }));
  const loaded = await Promise.all(texts.map((_, at) => engine.load(`k/${at}`)));
  assertEquals(loaded.map(({ state }) => state!.text), texts);
});

rule("A page of large rows ends early, so that any number of them can be read", async (engine) => {
  const writer = await Writer.of(engine);
  const text = JSON.stringify("x".repeat(PAGE_LENGTH / 4));
  for (let at = 0; at < 9; at++) {
    await writer.write(
      turn("k/a", { events: [event(at + 1, text)], tells: [{ target: "k/b", text }] }),
      turn(`k/${at}`, { timers: new Map([["x", { name: "x", dueAt: 0, text }]]) }),
    );
  }
  assertEquals(await checkPages(engine, 9), [4, 4, 1]);
});

rule(
  "The history has the events of a kind in the order in which they were stored, and cursors are kept",
  async (engine) => {
    const writer = await Writer.of(engine);
    await writer.write(turn("k/a", { events: [event(1), event(2)] }), turn("kk/a", { events: [event(1)] }));
    await writer.write(turn("k/b", { events: [event(1)] }), turn("k/a", { events: [event(3)] }));
    const { events, lastId, isLast } = await engine.history("k", 0);
    assertEquals(events.map(({ stream: entityId, seq }) => `${entityId} ${seq}`), ["k/a 1", "k/a 2", "k/b 1", "k/a 3"]);
    assertEquals([events.at(-1)!.id, isLast], [lastId, true]);
    assertEquals(events.map(({ id }) => id), events.map(({ id }) => id).toSorted((a, b) => a - b));
    assertEquals((await engine.history("k", events[1]!.id)).events.map(({ seq }) => seq), [1, 3]);
    // A page without events of the kind still reports how far it scanned.
    assertEquals(await engine.history("j", 0), { events: [], lastId, isLast: true });
    assertEquals(await engine.history("k", lastId), { events: [], lastId, isLast: true });
    assertEquals(await engine.cursor("p"), 0);
    await engine.moveCursor("p", 7);
    await engine.moveCursor("q", 8);
    await engine.moveCursor("p", 9);
    assertEquals([await engine.cursor("p"), await engine.cursor("q")], [9, 8]);
    assertEquals((await engine.projections()).map(({ name }) => name), ["p", "q"]);
    await engine.forgetCursor("p");
    assertEquals([await engine.cursor("p"), await engine.projections()], [0, [{ name: "q", isHoldingBack: false }]]);
  },
);

rule("a store lists the states that the actors of a kind had before their first events", async (engine) => {
  const writer = await Writer.of(engine);
  await writer.write(...["k/c", "k/", "l/a"].map((entityId) => turn(entityId, { state: state('{"n":1}') })));
  await writer.write(turn("k/b", { events: [event(1)], state: state("{}", 1), isCompacted: true }));
  const read = async (from: string) =>
    (await engine.firstStates("k", from, 4)).map(({ stream: entityId, text }) => entityId + text);
  assertEquals([await read("k/"), await read("k/b\x01")], [['k/{"n"', "k/b", 'k/c{"n"'], ['k/c{"n"']]);
});

rule(
  "a store reports which projections block event removal, and how many actors were compacted",
  async (engine) => {
    const writer = await Writer.of(engine);
    await writer.write(turn("k/a", { state: state("{}"), events: [event(1)] }), turn("k/b", { events: [event(1)] }));
    await writer.write(turn("k/a", { events: [event(2)], state: state("{}", 2), isCompacted: true }));
    await engine.moveCursor("fast", (await engine.history("k", 0)).lastId);
    await engine.moveCursor("slow", 0);
    await engine.tidy(0);
    const holding = (await engine.projections()).filter(({ isHoldingBack }) => isHoldingBack).map(({ name }) => name);
    assertEquals(await engine.compactedActors("k"), 0);
    await engine.forgetCursor("slow");
    await engine.tidy(0);
    const isRemoved = (await engine.history("k", 0)).events.length < 3;
    assertEquals([holding, await engine.compactedActors("k")], isRemoved ? [["slow"], 1] : [[], 0]);
    assertEquals(await engine.compactedActors("j"), 0);
  },
);

rule("timers and tells keep their version, their limit of tries and their time", async (engine) => {
  const writer = await Writer.of(engine);
  const timer = { name: "x/1", dueAt: 5, text: "{}", version: 2, tries: 3 };
  const tell = { target: "k/b", text: "{}", version: -1, tries: 4, at: 1e12 };
  await writer.write(turn("k/a", { timers: new Map([[timer.name, { ...timer, version: 1, tries: 0 }]]) }));
  await writer.write(turn("k/a", { timers: new Map([[timer.name, timer]]), tells: [tell] }));
  assertEquals((await engine.load("k/a")).timers, [timer]);
  assertEquals(await engine.dueTimers(5, undefined), [{ ...timer, stream: "k/a" }]);
  const [{ target, text, version, tries, at }] = await engine.tells(undefined) as [TellRow];
  assertEquals({ target, text, version, tries, at }, tell);
});

const run = (status: RunChange["status"], startedAt?: number, text = ""): RunChange => ({
  added: 0,
  status,
  version: "0",
  startedAt,
  endedAt: undefined,
  text,
});

rule("ShardStore counts and lists the unfinished workflows of a kind, by the last row of each", async (engine) => {
  const writer = await Writer.of(engine);
  const why = JSON.stringify('a "bug"\n\0');
  await writer.write(
    turn("k/a", { run: run("running", 30) }),
    turn("k/b", { run: run("running", 20) }),
    turn("k/c", { run: run("undoing", 10) }),
    turn("k/d", { run: run("running", 5) }),
    turn("k/d", { run: run("done", 5) }),
    turn("k/e", { run: run("running", 5) }),
    turn("kk/a", { run: run("held", 1, why) }),
    // Without a start time, the time of the workflow's first event is used.
    turn("k/old", { state: state("0"), events: [event(1), event(2)], run: run("held", undefined, why) }),
  );
  await writer.write(turn("k/a", { run: run("held", undefined, why) }), turn("k/e", { isDeleted: true }));
  assertEquals(await engine.countRuns("k"), { position: 10, isIndexed: true, unfinished: 4, held: 2 });
  const held = [{ stream: "k/a", startedAt: 30, text: why }, { stream: "k/old", startedAt: 1_001, text: why }];
  assertEquals(await engine.runs("k", "held", undefined), held);
  assertEquals(await engine.runs("k", "held", held[0]), held.slice(1));
  assertEquals(await engine.runs("k", "running", undefined), [{ stream: "k/b", startedAt: 20, text: "" }]);
});

rule(
  "ShardStore.journals lists the keys of a kind, and whether their rows say that they have ended",
  async (engine) => {
    const writer = await Writer.of(engine);
    await writer.write(
      turn("k/", { state: state("0") }),
      turn("k/a", { state: state("0"), run: run("undone", 1) }),
      turn("k/a b", { state: state("0"), run: run("held", 1) }),
      turn("kk/a", { state: state("0") }),
    );
    const all = [{ key: "", hasEnded: false }, { key: "a", hasEnded: true }, { key: "a b", hasEnded: false }];
    assertEquals([await engine.journals("k", undefined), await engine.journals("k", "a")], [all, all.slice(2)]);
  },
);

rule("RunStore finds and counts workflows by status, tag and time, newest first", async (engine) => {
  const writer = await Writer.of(engine);
  const tag = JSON.stringify(["it's", '"\\é😀\0']);
  const tagged = (status: RunChange["status"], at: number, ...tags: string[]) => ({
    run: { ...run(status, at), tags: JSON.stringify(tags) },
  });
  await writer.write(
    turn("k/a", tagged("running", 10, tag, "old")),
    turn("k/B", tagged("held", 20, tag)),
    turn("k/c", tagged("running", 20)),
    turn("k/d", tagged("running", 30, tag)),
    turn("k/gone", tagged("running", 40, tag)),
    turn("kk/a", tagged("running", 10, tag)),
  );
  await writer.write(
    turn("k/a", tagged("running", 10, tag, "new")),
    turn("k/d", { run: { ...tagged("undone", 30, tag).run, endedAt: 31, text: '"why"' } }),
    turn("k/gone", { isDeleted: true }),
  );
  const all: RunRange = { kind: "k", tag: undefined, since: 0, before: { startedAt: 99, stream: "" }, limit: 9 };
  const keys = async (range: Partial<RunRange>, statuses = STATUSES) =>
    (await engine.findRuns({ ...all, ...range }, statuses)).map(({ stream: entityId }) => entityId.slice(2)).join("");
  assertEquals([await keys({}), await keys({ limit: 2 }), await keys({ since: 20 })], ["dcBa", "dc", "dcB"]);
  assertEquals([await keys({ tag }), await keys({ tag: "old" }), await keys({ tag: "new" })], ["dBa", "", "a"]);
  assertEquals([await keys({}, ["running"]), await keys({ tag }, ["running", "held"])], ["ca", "Ba"]);
  const before = { startedAt: 20, stream: "k/c" };
  assertEquals([await keys({ before }), await keys({ tag, before, limit: 1 }), await keys({}, [])], ["Ba", "B", ""]);
  const [row] = await engine.findRuns({ ...all, tag }, ["undone"]);
  const fields = { version: "0", startedAt: 30, endedAt: 31, text: '"why"', tags: JSON.stringify([tag]) };
  assertEquals(row, { stream: "k/d", status: "undone", ...fields });
  assertEquals(await engine.tallyRuns(all, "running"), { count: 2, last: undefined });
  assertEquals(await engine.tallyRuns({ ...all, limit: 1 }, "running"), { count: 1, last: before });
  assertEquals(await engine.tallyRuns({ ...all, tag }, "running"), { count: 1, last: undefined });
  assertEquals(await engine.tallyRuns({ ...all, tag }, "done"), { count: 0, last: undefined });
  assertEquals(await engine.isIndexed("k"), true);
  assertEquals((await engine.unfinishedKinds()).toSorted(), ["k", "kk"]);

  const ended = (status: "done" | "undone", endedAt: number) => ({ run: { ...tagged(status, 1).run, endedAt } });
  await writer.write(
    turn("k/x", ended("undone", 50)),
    turn("k/Y", ended("undone", 50)),
    turn("k/z", ended("done", 50)),
    turn("kk/x", ended("undone", 50)),
  );
  const undone = async (endedAt: number, stream: string, limit: number) =>
    (await engine.findUndone({ kind: "k", before: { endedAt, stream }, limit })).map((row) => row.stream);
  assertEquals(await undone(Number.MAX_SAFE_INTEGER, "", 9), ["k/x", "k/Y", "k/d"]);
  assertEquals(await undone(50, "k/x", 1), ["k/Y"]);
  assertEquals(await engine.findUndone({ kind: "k", before: { endedAt: 50, stream: "" }, limit: 9 }), [row!]);
});
