// The way back from PostgreSQL, and its compaction.

import { assertEquals, assertLess, assertRejects } from "@std/assert";
import { systemClock } from "@cinema/cinema";
import { type Entities, PostgresStore, SqliteStore, type Store, StoreError } from "@cinema/cinema/durable";
import { PAGE_LENGTH } from "../../src/store/limits.ts";
import { add, Balance, Kept, live } from "../src/durable/accounts.ts";
import { batch, event, state, turn } from "../src/durable/engines.ts";
import { inFolder } from "../support/folder.ts";
import { CLIENTS, inStore, newSchema, type Trial } from "./clients.ts";

const clock = systemClock;

/** The lines of an export, apart from their order and the projections. */
async function contentOf(store: PostgresStore | SqliteStore): Promise<string[]> {
  const lines = (await new Response(store.export()).text()).trimEnd().split("\n");
  return lines.filter((line) => !/^\{"(projection|end)"/.test(line)).map((line) => line.replace(/,"order":\d+/, ""))
    .sort();
}

/** The amounts that a projection gets until it has caught up. */
async function project(entities: Entities, name: string): Promise<number[]> {
  const amounts: number[] = [];
  await using projection = entities.project(name, Kept, Balance, (events) => {
    for (const { event } of events) amounts.push("n" in event ? event.n : -1);
  });
  await projection.caughtUp();
  return amounts.sort((a, b) => a - b);
}

const inLife = <T>(store: Store, act: (entities: Entities) => Promise<T>): Promise<T> => live(store, act, clock);

const countOf = async ({ run, schema }: Trial, table: string): Promise<number> =>
  (await run(`select from "${schema}".${table}`) as unknown[]).length;

for (const [name, client] of Object.entries(CLIENTS)) {
  Deno.test(`An export of PostgreSQL imports into both stores, which then export the same (${name})`, () =>
    inFolder((folder) =>
      inStore(async ({ store, engine, client }) => {
        const shard = engine.shard("other", 0);
        const claim = (await shard.take("a")).claim!;
        const terms = { version: 2, tries: 3 };
        await shard.commit(
          claim,
          batch(
            claim,
            turn('other/"é🎬\\', {
              state: state(JSON.stringify({ x: "x".repeat(5_000) })),
              snapshot: { ...state("{}", 2), missing: '["a"]' },
              events: [event(1), event(2, JSON.stringify({ y: "y".repeat(5_000) }))],
              answered: { id: "once", content: "c", answer: '{"reply":"1"}', at: 1, until: 9e12 },
              timers: new Map([["t", { name: "t", dueAt: 5, text: '{"type":"t"}', ...terms }]]),
              tells: [{ target: "other/b", text: '{"type":"t"}', at: 4, ...terms }],
            }),
          ),
        );
        const content = await contentOf(store);
        assertEquals(content.length, 8);
        await using sqlite = await SqliteStore.open(`${folder}/copy.db`, { durability: "crash" });
        await using other = await PostgresStore.open(client, { schema: newSchema(), shards: 3 });
        for (const copy of [sqlite, other]) {
          await copy.import(store.export());
          assertEquals(await contentOf(copy), content);
        }
      }, { client })
    ));
}

Deno.test("Projections resume from their PostgreSQL cursors after an import into SQLite", () =>
  inFolder((folder) =>
    inStore(async ({ store }) => {
      await inLife(store, async (entities) => {
        for (const [round, name] of ["early", "late", undefined].entries()) {
          for (const key of [1, 2, 3]) await entities.at(Kept, `${key}`).send(add(100 * round + key));
          if (name !== undefined) await project(entities, name);
        }
      });
      await using copy = await SqliteStore.open(`${folder}/copy.db`, { durability: "crash" });
      await copy.import(store.export());
      await inLife(copy, async (entities) => {
        assertEquals(await project(entities, "early"), [101, 102, 103, 201, 202, 203]);
        assertEquals(await project(entities, "late"), [201, 202, 203]);
      });
    }, { shards: 4 })
  ));

Deno.test("export() streams a consistent snapshot in bounded chunks, and fails when the store closes", () =>
  inStore(async ({ store, run, schema }) => {
    await run(
      `insert into "${schema}".state select 'k/' || n, 0, 0, '', to_json(repeat('x', (n % 200 = 0)::int * 900000))
      from generate_series(1, 1200) as n`,
    );
    const reader = store.export().getReader();
    await reader.read();
    await run(`delete from "${schema}".state`);
    let text = "";
    for (let piece; (piece = (await reader.read()).value) !== undefined; text += new TextDecoder().decode(piece)) {
      assertLess(piece.length, 2 * PAGE_LENGTH);
    }
    assertEquals(text.trimEnd().split("\n").length, 1_201);
    await store.export().cancel();
    const unfinished = store.export().getReader();
    await unfinished.read();
    await store.close();
    for (const read of [() => unfinished.read(), () => store.export().getReader().read()]) {
      assertEquals((await assertRejects(read, StoreError)).reason, "closed");
    }
  }));

Deno.test("Compaction removes the events that a snapshot covers, once every projection has them", () =>
  inStore(async (trial) => {
    const { store } = trial;
    await inLife(store, async (entities) => {
      const ada = entities.at(Kept, "ada");
      await ada.send(add(1));
      await project(entities, "slow");
      await Promise.all(Array.from({ length: 119 }, () => ada.send(add(1))));
      const progress: number[] = [];
      assertEquals(
        (await store.compact({ onlyDeleted: false, onProgress: (actors) => progress.push(actors) })).heldBackBy,
        ["slow"],
      );
      assertEquals([progress, (await project(entities, "slow")).length], [[1], 119]);
      assertEquals((await store.compact({ onlyDeleted: false })).heldBackBy, []);
      assertLess(await countOf(trial, "event"), 21);
      await ada.send(add(1));
    });
    await inLife(store, async (entities) => assertEquals(await entities.at(Kept, "ada").send(add(1)), 122));
    await assertRejects(() => store.compact({ signal: AbortSignal.abort() }), DOMException);
  }, { shards: 2 }));

Deno.test("An imported projection starts over, and the events of a deleted actor are kept for it", () =>
  inStore(async (trial) => {
    const { store, client, engine } = trial;
    await using old = await PostgresStore.open(client, { schema: newSchema(), shards: 1 });
    await inLife(old, async (entities) => {
      await entities.at(Kept, "ada").send(add(1));
      await project(entities, "sums");
      await entities.at(Kept, "ada").send({ type: "close", to: "ada" });
    });
    const lines = (await new Response(old.export()).text()).replace(/\{"end".*/, "");
    const other = '{"kind":"other","key":"a"';
    const more = [
      `${other},"state":{},"seq":0,"version":0}`,
      `${other},"event":"e","seq":1,"at":0,"version":0,"data":{}}`,
    ];
    const edited = [
      lines.replace(/"version":\d+.*/, '"version":1}').replaceAll(/,"order":\d+/g, "").trimEnd(),
      ...more,
      '{"end":true}',
    ];
    await store.import(new Blob([edited.join("\n")]).stream());
    assertEquals((await store.compact({ onlyDeleted: false })).heldBackBy, ["sums"]);
    await inLife(store, async (entities) => {
      await entities.at(Kept, "ada").send(add(0));
      assertEquals((await project(entities, "sums")).slice(0, 2), [-1, 1]);
    });
    // It no longer holds back the kind that it does not follow.
    assertEquals([await countOf(trial, "cursor"), (await engine.projections()).length], [1, 1]);
  }, { shards: 1 }));
