// Workflows are found in the store, by status, tags and time.

import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ActorSystem, Rejection } from "../../../../mod.ts";
import { Entities, type ListOptions, SqliteStore, StoreError } from "../../../../src/durable/mod.ts";
import { LISTED_RUNS_MAX } from "../../../../src/workflow/limits.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { test } from "../../../support/pure.ts";
import { engineOf, onlyShared, sharedStoreOf, turn, Writer } from "../../durable/engines.ts";
import { at, type Code, Counters, Jobs, live, newWorld } from "../jobs.ts";

needs("read", "write");

const code: Code = async (way, { step, receive, tag }) => {
  tag({ way: `${way}`, ["__proto__"]: "all" });
  await step("first", ({ attempt }) => {
    if (way === "fails" && attempt < 10) throw new Error("Down");
  });
  if (way === "held") throw new TypeError("A bug");
  if (way === "undone") throw new Rejection("No money");
  if (way !== "done") await receive("note");
  tag({ way: undefined });
};
const WAYS = ["done", "held", "undone", "fails", "waits"];

async function fill(entities: Entities, clock: ManualClock): Promise<void> {
  for (const way of WAYS) await Promise.all([at(entities, way).start(way), clock.advance(100)]);
}

/** The keys for a filter, which must be as many as its count. */
async function keys(entities: Entities, options: ListOptions = {}): Promise<string> {
  const found = await Array.fromAsync(entities.list(Jobs, options), ({ key }) => key);
  assertEquals(await entities.count(Jobs, options), found.length);
  return found.join(" ");
}

for (const isShared of [false, true]) {
  test(`list() follows the status, tags, pauses and failures of workflows${isShared ? ", in all shards" : ""}`, async () => {
    const [clock, memory] = [new ManualClock(), new AuditedStore({ shards: 4 })];
    await live(code, async (_, clock, entities) => {
      await fill(entities, clock);
      const [waits, fails, undone, held] = await Array.fromAsync(entities.list(Jobs));
      const { startedAt, cursor } = undone!;
      assertEquals(undone, {
        ...{ key: "undone", status: "undone", startedAt, endedAt: undone!.endedAt ?? NaN, error: "No money", cursor },
        ...{ tags: { way: "undone", ["__proto__"]: "all" }, isPaused: false, isFailing: false },
      });
      assertEquals([waits!.error, fails!.isFailing, held!.error], [undefined, true, "its code has failed: A bug"]);
      assertMatch(fails!.error!, /Down/);
      assertEquals(await keys(entities), "waits fails undone held done");
      assertEquals(await keys(entities, { status: ["held", "running", "held"] }), "waits fails held");
      assertEquals(await keys(entities, { status: [] }), "");
      assertEquals(await keys(entities, { since: new Date(startedAt), until: waits!.startedAt }), "fails undone");
      assertEquals(await keys(entities, { tags: { ["__proto__"]: "all", way: "held" } }), "held");
      assertEquals(await keys(entities, { tags: { way: "done" } }), "");
      assertEquals(await keys(entities, { isFailing: true }), "fails");
      await at(entities, "waits").pause();
      assertEquals(await keys(entities, { isPaused: true }), "waits");
      assertEquals(await keys(entities, { isPaused: false, status: "running" }), "fails");
      await at(entities, "waits").resume();
      await at(entities, "undone").delete();
      await clock.advance(600_000);
      assertEquals([await keys(entities, { isPaused: true }), await keys(entities, { isFailing: true })], ["", ""]);
      assertEquals(await keys(entities, { tags: { ["__proto__"]: "all" } }), "waits fails held done");
    }, { clock, store: isShared ? onlyShared(sharedStoreOf(memory, clock)) : memory });
  });
}

test("list() returns each workflow once across pages, and scans by the rarest tag", async () => {
  const memory = new AuditedStore();
  const all = Array.from({ length: 2.5 * LISTED_RUNS_MAX }, (_, n) => `${`${n}`.padStart(3, "0")}\ufeff/?é😀>`);
  await (await Writer.of(engineOf(memory))).write(...all.map((key, n) => {
    const tags = JSON.stringify(['["all","yes"]', `["n","${n % 300}"]`]);
    return turn(`job/${key}`, {
      run: { status: "done", version: "0", startedAt: Math.floor(n / 100), endedAt: 9, text: "", added: 0, tags },
    });
  }));
  let reads = 0;
  const store = interceptedStore(memory, { call: (call, name) => (reads += Number(name === "findRuns"), call()) });
  await live(code, async (_, __, entities) => {
    assertEquals(await keys(entities), all.toReversed().join(" "));
    const paged: string[] = [];
    let after: string | undefined;
    while (paged.length < all.length) {
      const page = await Array.fromAsync(entities.list(Jobs, { after, limit: 70 }));
      paged.push(...page.map(({ key }) => key));
      after = page.at(-1)!.cursor;
      assertEquals(encodeURIComponent(after), after);
    }
    assertEquals(paged, all.toReversed());
    reads = 0;
    const rare = await Array.fromAsync(entities.list(Jobs, { tags: { all: "yes", n: "7" }, limit: 10 }));
    assertEquals([rare.map(({ key }) => key), reads], [[all[607], all[307], all[7]], 2]);
  }, { store });
});

test("list() rejects an invalid filter instead of matching too many workflows", () =>
  live(code, async (_, __, entities) => {
    const wrong: Record<string, unknown> = {
      'has no option "tag"': { tag: { way: "done" } },
      "the filter must be an object": "held",
      'status must be one of running, undoing, held, done, undone, but is "failed"': { status: "failed" },
      'the tag "way" must be a string, but is undefined': { tags: { way: undefined } },
      "tags must be a plain object": { tags: new Map([["way", "done"]]) },
      'since must be a valid Date or ms since 1970, but is "2026"': { since: "2026" },
      "until must be a valid Date": { until: new Date(NaN) },
      "isPaused must be true or false": { isPaused: "false" },
    };
    for (const [text, options] of Object.entries(wrong)) {
      await assertRejects(() => entities.list(Jobs, options as never).next(), TypeError, text);
      await assertRejects(() => entities.count(Jobs, options as never), TypeError, text);
    }
    for (const after of ["", "a", "1.A", "1.AA", "1._w", "1e3.YQ"]) {
      await assertRejects(() => entities.list(Jobs, { after }).next(), TypeError, "after must be the cursor");
    }
    await assertRejects(() => entities.list(Jobs, { limit: -1 }).next(), RangeError);
    await assertRejects(() => entities.count(Counters), TypeError, "use keys()");
  }));

Deno.test("After an import, list() waits until a host has indexed the workflows, with their tags", () =>
  inFolder(async (folder) => {
    await using first = await SqliteStore.open(`${folder}/first.db`, { durability: "crash" });
    const before = await live(code, async (_, clock, entities) => {
      await fill(entities, clock);
      await at(entities, "waits").pause();
      return await Array.fromAsync(entities.list(Jobs));
    }, { store: first });
    await using store = await SqliteStore.open(`${folder}/second.db`, { durability: "crash" });
    await store.import(first.export());
    const clock = new ManualClock();
    await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system, { store });
    assertEquals((await assertRejects(() => entities.count(Jobs, { timeout: 0 }), StoreError)).reason, "unindexed");
    assertEquals(await keys(entities, { partial: true }), "");
    const listed = Array.fromAsync(entities.list(Jobs));
    await clock.advance(1);
    entities.host(Jobs, code);
    await clock.advance(100);
    assertEquals(await listed, before);
  }));

Deno.test("on a real clock, the since filter rejects a duration or Unix seconds", async () => {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  entities.host(Jobs, () => Promise.resolve());
  for (const since of [3_600_000, -3_600_000, 1_798_241_604]) {
    await assertRejects(() => entities.count(Jobs, { since }), TypeError, "not seconds or an age");
  }
  assertEquals(await entities.count(Jobs, { since: 0 }), 0);
});

test("The tags option sets tags at the start, and holds the workflow while its function fails", async () => {
  const code: Code = async (_, { receive, tag }) => {
    await receive("note");
    tag({ way: undefined, stage: "end" });
  };
  const wrong = [() => JSON.parse(""), () => Promise.reject(), () => ({ way: 1 }), () => undefined];
  for (const [n, tags] of wrong.entries()) {
    const [world, queue] = [newWorld(), n % 2 === 0 ? undefined : { limit: 1 }];
    await live(code, async (job, clock) => {
      await Promise.all([job.start("x"), clock.advance(100)]);
      assertMatch(`${(await job.status()).kind} ${(await job.status()).error}`, /^held the tags function .* failed/);
    }, { ...world, options: { tags: tags as never, queue } });
    await live(code, async (job, clock, entities) => {
      await at(entities, "b").cancel("No", { early: true });
      await Promise.all([at(entities, "b").start("x"), clock.advance(1_000)]);
      assertEquals(await keys(entities, { tags: { way: "x" } }), "b a");
      await job.send({ type: "note", text: "" });
      await clock.advance(100);
      assertEquals([(await job.status()).kind, (await job.status()).tags], ["done", { stage: "end" }]);
    }, { ...world, options: { tags: (way) => ({ way: `${way}`, none: undefined }), queue } });
  }
  await assertRejects(() => live(code, async () => {}, { options: { tags: {} as never } }), TypeError, "a function");
});

test("status().error shows only the error-related fields of a thrown plain object", async () => {
  const loop: Record<string, unknown> = {};
  loop["error"] = loop;
  const thrown = new Map<unknown, string>([
    [{ status: 401, error: "invalid_grant", token: "s3cret" }, "status: 401, error: invalid_grant"],
    [new Error("Bad", { cause: { password: "s3cret" } }), "Bad: an object with the fields password"],
    [{ errors: [{ message: "No" }, { code: 7, card: "s3cret" }] }, "errors: No; code: 7"],
    [Object.assign(Object.create(null), { error: { code: "Full" } }), "error: code: Full"],
    [new Response(null, { status: 503 }), "status: 503"],
    [loop, `${"error: ".repeat(4)}[object Object]`],
  ]);
  for (const [error, text] of thrown) {
    await live((_, { step }) => step("s", () => Promise.reject(error)), async (job, clock) => {
      await Promise.all([job.start(1), clock.advance(1)]);
      assertEquals((await job.status()).error, text);
    });
  }
});
