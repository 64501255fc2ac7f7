// What is asked of many shards at once travels in few statements, and no part of it harms the others.

import { assert, assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { systemClock } from "../../src/base/clock.ts";
import { CommitGate } from "../../src/durable/actor/gate.ts";
import { PAGE_LENGTH } from "../../src/store/limits.ts";
import type { SharedShard, SharedStore } from "../../src/store/shared_store.ts";
import type { Claim } from "../../src/store/store.ts";
import { batch, event, state, turn } from "../src/durable/engines.ts";
import { inStore, postgresJs, type Trial } from "./clients.ts";

/** Runs a test with a function that counts the statements of an action. */
function counting(check: (trial: Trial, count: (act: () => Promise<unknown>) => Promise<number>) => Promise<void>) {
  let statements = 0;
  const count = async (act: () => Promise<unknown>): Promise<number> => {
    statements = 0;
    await act();
    return statements;
  };
  return inStore((trial) => check(trial, count), { client: (url) => postgresJs(url, { debug: () => statements++ }) });
}

function taken(store: SharedStore, count: number): Promise<{ shard: SharedShard; claim: Claim; entityId: string }[]> {
  return Promise.all(Array.from({ length: count }, async (_, n) => {
    const shard = store.shard(`kind${n % 5}`, n);
    return { shard, claim: (await shard.take("a")).claim!, entityId: `kind${n % 5}/${n}` };
  }));
}

const answer = { id: "once", content: "", answer: "1", at: 1, until: 9 };

Deno.test("Shards of several kinds are taken, scanned and released in a few statements each time", () =>
  counting(async ({ engine }, count) => {
    let all: Awaited<ReturnType<typeof taken>> = [];
    assertEquals(await count(async () => all = await taken(engine, 100)), 1);
    const each = (act: (one: typeof all[number], n: number) => Promise<unknown>) =>
      count(() => Promise.all(all.map(act)));
    const written = await each(({ shard, claim, entityId }, n) => {
      const timers = new Map([["t", { name: "t", dueAt: n, text: "{}" }]]);
      const tells = [{ target: entityId, text: `${n}` }];
      return shard.commit(
        claim,
        batch(claim, turn(entityId, { state: state(`${n}`), events: [event(1)], timers, tells })),
      );
    });
    const read = await each(async ({ shard, entityId }, n) => {
      const [loaded, due, next, tells, cursor, { events }] = await Promise.all([
        shard.load(entityId),
        shard.dueTimers(n, undefined),
        shard.nextTimerAt(-1),
        shard.tells(undefined),
        shard.cursor("p"),
        shard.history(`kind${n % 5}`, 0),
      ]);
      assertEquals(
        [loaded.state?.text, due[0]?.stream, next, tells[0]?.text, cursor, events[0]?.stream],
        [`${n}`, entityId, n, `${n}`, 0, entityId],
      );
    });
    const moved = await each(({ shard, claim }) => shard.moveCursor("p", 1, claim));
    const released = await each(({ shard, claim }) => shard.release(claim));
    assertEquals([written, read, moved, released], [1, 1, 1, 1]);
  }));

Deno.test("A duplicate, a rejected row or a fenced shard in a batched commit costs the other shards no extra statement", () =>
  counting(async ({ engine }, count) => {
    const all = await taken(engine, 11);
    const [duplicate, handled, refused, fenced] = [all[0]!, all[3]!, all[4]!, all[10]!];
    await duplicate.shard.commit(
      duplicate.claim,
      batch(duplicate.claim, turn(duplicate.entityId, { answered: answer })),
    );
    duplicate.claim = { ...duplicate.claim, position: 1 };
    await fenced.shard.take("b");
    const extra = new Map<unknown, object>([
      [duplicate, { answered: answer }],
      [handled, { handled: { position: 7, n: 0 } }],
      [refused, { events: [event(1), event(1)] }],
    ]);
    const write = (one: typeof all[number], fields: object | undefined) =>
      one.shard.commit(one.claim, batch(one.claim, turn(one.entityId, { state: state("1"), ...fields })));
    let kinds: string[] = [];
    const statements = await count(async () => {
      kinds = (await Promise.all(all.map((one) => write(one, extra.get(one))))).map(({ kind }) => kind);
    });
    assertEquals(kinds, [
      "duplicate",
      "stored",
      "stored",
      "duplicate",
      "refused",
      ...Array(5).fill("stored"),
      "fenced",
    ]);
    // The second one finds out why the claim was lost.
    assertEquals(statements, 2);
    for (const [at, { shard, entityId }] of all.entries()) {
      assertEquals((await shard.load(entityId)).state !== undefined, kinds[at] === "stored");
    }
    for (const one of [duplicate, handled, refused]) assertEquals((await write(one, undefined)).kind, "stored");
  }));

Deno.test("A value that the server cannot read fails only the commit or read that has it", () =>
  inStore(async ({ engine }) => {
    const all = await taken(engine, 3);
    const entityIds = all.map(({ entityId }, n) => n === 1 ? `${entityId}\0` : entityId);
    const commits = all.map(({ shard, claim }, n) =>
      shard.commit(claim, batch(claim, turn(entityIds[n]!, { state: state("1") })))
    );
    assertEquals((await Promise.all(commits)).map(({ kind }) => kind), ["stored", "refused", "stored"]);
    const loads = await Promise.allSettled(all.map(({ shard }, n) => shard.load(entityIds[n]!)));
    assertEquals(loads.map(({ status }) => status), ["fulfilled", "rejected", "fulfilled"]);
  }));

Deno.test("Large actors that are read at once arrive in several bounded replies", () =>
  counting(async ({ engine, run, schema }, count) => {
    await run(`insert into "${schema}".state select 'k/' || n, n, 0, '', repeat('x', ${PAGE_LENGTH})
      from generate_series(0, 11) as n`);
    const shard = engine.shard("k", 0);
    const statements = await count(async () => {
      const loaded = await Promise.all(Array.from({ length: 14 }, (_, n) => shard.load(`k/${n}`)));
      assertEquals(loaded.map(({ state }) => state?.seq), [...Array(12).keys(), undefined, undefined]);
      assert(loaded.slice(0, 12).every(({ state }) => state!.text.length === PAGE_LENGTH));
    });
    assertLess(2, statements);
    assertLessOrEqual(statements, 4);
  }));

Deno.test("Every paged read returns long texts intact, and ends a page at its size limit", () =>
  inStore(async ({ engine, run, schema }) => {
    const lengths = [5, 2_000, PAGE_LENGTH / 2, 5, PAGE_LENGTH / 2];
    const name = 'a", \\b';
    const from = `from (select n, repeat('é', length) as text, '${name}' as name
      from unnest(array[${lengths}, 5]) with ordinality as l(length, n)) as l`;
    await run(`insert into "${schema}".event select 'k/0', n, 'k/' || name, n, 0, name, 0, text ${from};
      insert into "${schema}".timer select 'k/0', 'k/t' || n, name, n, text ${from};
      insert into "${schema}".tell select 'k/0', n, 0, name, text ${from};
      insert into "${schema}".run select 'k/' || name || n, 'k/0', 'k', 'held', '0', n, null, text ${from}`);
    const shard = engine.shard("k", 0);
    const pages = await Promise.all([
      shard.load(`k/${name}`).then(({ events }) => events),
      shard.eventsAfter(`k/${name}`, 0),
      shard.history("k", 0).then(({ events }) => events),
      shard.dueTimers(9, undefined),
      shard.tells(undefined),
      shard.runs("k", "held", undefined),
    ]);
    for (const page of pages) {
      assertEquals(page.map(({ text }) => text.length), lengths);
      assert(Object.values(page[0]!).some((field) => `${field}`.includes(name)));
    }
  }));

Deno.test("An idempotency key with half of a surrogate pair finds its answer", () =>
  inStore(async ({ engine }) => {
    const { shard, claim, entityId } = (await taken(engine, 1))[0]!;
    await shard.commit(claim, batch(claim, turn(entityId, { answered: { ...answer, id: "\ud800" } })));
    assertEquals((await shard.answered(entityId, "\ud800"))?.answer, "1");
  }));

Deno.test("A shard claim from another PostgreSQL timeline cannot commit, confirm ownership or move a cursor", () =>
  inStore(async ({ engine }) => {
    const { shard, claim, entityId } = (await taken(engine, 1))[0]!;
    const old = { ...claim, timeline: "earlier" };
    assertEquals((await shard.commit(old, batch(old, turn(entityId, { state: state("1") })))).kind, "went-back");
    assertEquals((await shard.commit(old, batch(old))).kind, "went-back");
    for (const wrong of [old, { ...claim, id: "other" }, { ...claim, position: 1 }]) {
      await shard.moveCursor("p", 5, wrong);
    }
    assertEquals([(await shard.load(entityId)).state, await shard.cursor("p")], [undefined, 0]);
    await shard.moveCursor("p", 5, claim);
    assertEquals(await shard.cursor("p"), 5);
  }));

Deno.test("Turns that arrive while a commit waits for its statement join it, and a refused one fails alone", () =>
  counting(async ({ engine }, count) => {
    const { shard, claim } = (await taken(engine, 1))[0]!;
    const gate = new CommitGate(shard, systemClock, claim, { committed() {}, failed() {}, closed() {} }, true);
    const push = (key: string, events = [event(1)]) =>
      new Promise((resolve) => gate.push(key, turn(`kind0/${key}`, { events }), ({ kind }) => resolve(kind)));
    const later = (...args: Parameters<typeof push>) => systemClock.yield().then(() => push(...args));
    assertEquals(await count(() => Promise.all([push("a"), later("b"), later("c")])), 1);
    assertEquals((await shard.load("kind0/c")).events.length, 1);
    const outcomes = await Promise.all([push("d"), later("e", [event(1), event(1)]), later("f")]);
    assertEquals([outcomes, gate.claim.position], [["stored", "refused", "stored"], 5]);
  }));

Deno.test("A used key keeps out only the shards with first turns, and a fenced one stays fenced", () =>
  counting(async ({ engine }) => {
    const all = await taken(engine, 4);
    const [used, fenced] = [all[1]!, all[3]!];
    await used.shard.commit(used.claim, batch(used.claim, turn(used.entityId, { state: state("0") })));
    used.claim = { ...used.claim, position: 1 };
    await fenced.shard.take("b");
    const commits = await Promise.all(
      all.map(({ shard, claim, entityId }, n) =>
        shard.commit(claim, batch(claim, turn(entityId, { state: state("1"), isFirst: n < 2 })))
      ),
    );
    assertEquals(commits.map(({ kind }) => kind), ["duplicate", "duplicate", "stored", "fenced"]);
    const loaded = await Promise.all(all.map(({ shard, entityId }) => shard.load(entityId)));
    assertEquals(loaded.map((one) => one.state?.text), [undefined, "0", "1", undefined]);
  }));
