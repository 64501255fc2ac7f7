// A program that outgrows its SQLite file takes what it has along to PostgreSQL.

import { assertEquals, assertRejects } from "@std/assert";
import { systemClock } from "@cinema/cinema";
import { PostgresStore, SqliteStore, StoreError } from "@cinema/cinema/durable";
import type { PostgresJsClient } from "../../src/store/postgres/client.ts";
import { add, Kept, live, Plain } from "../src/durable/accounts.ts";
import { assertMergesReleases, assertRefusesDamage, formsOfSample } from "../src/store/exports.ts";
import { inFolder } from "../support/folder.ts";
import { inStore } from "./clients.ts";

const clock = systemClock;

const streamOf = (lines: readonly string[]): ReadableStream<Uint8Array> => new Blob([lines.join("\n")]).stream();

Deno.test("PostgresStore.import() takes what SqliteStore.export() has written, and the actors go on with it", () =>
  inFolder((folder) =>
    inStore(async ({ store }) => {
      await using old = await SqliteStore.open(`${folder}/old.db`, { durability: "crash" });
      await live(old, async (entities) => {
        for (const kind of [Plain, Kept]) {
          for (let n = 0; n < 30; n++) await entities.at(kind, `${n}`).send(add(n + 100));
          for (let n = 0; n < 120; n++) await entities.at(kind, "many").send(add(1));
          await entities.at(kind, "gone").send(add(1));
          await entities.at(kind, "gone").send({ type: "close", to: "heir" });
          assertEquals(await entities.at(kind, "once", { idempotencyKey: "k" }).send(add(7)), 7);
          await entities.at(kind, "later").send({ type: "later", ms: 300, n: 5 });
        }
      }, clock);
      await store.import(old.export());
      await live(store, async (entities) => {
        for (const kind of [Plain, Kept]) {
          for (let n = 0; n < 30; n++) assertEquals(await entities.at(kind, `${n}`).send(add(1)), n + 101);
          assertEquals(await entities.at(kind, "many").send(add(1)), 121);
          assertEquals(await entities.at(kind, "gone").send(add(0)), 0);
          assertEquals(await entities.at(kind, "once", { idempotencyKey: "k" }).send(add(7)), 7);
          while (await entities.at(kind, "heir").send(add(0)) !== 1) await clock.yield();
          while (await entities.at(kind, "later").send(add(0)) !== 5) await clock.yield();
        }
      }, clock);
    })
  ));

const START = '{"format":"cinema-durable","version":1}';
const ADA = '{"kind":"kept","key":"ada"';
const STATE = `${ADA},"state":{"total":1},"seq":0,"version":0}`;
const event = (seq: number): string => `${ADA},"event":"added","seq":${seq},"at":0,"version":0,"data":{"n":1}}`;
const END = '{"end":true}';

Deno.test("PostgresStore.import() stores nothing if a line is invalid, and names the line", () =>
  inStore(async ({ store, engine, run, schema }) => {
    await live(store, (entities) => entities.at(Kept, "known").send(add(3)), clock);
    await assertRefusesDamage(store);
    const known = streamOf([START, STATE.replace("ada", "known"), END]);
    const error = await assertRejects(() => store.import(known), StoreError, "Line 2: the store already has data of");
    assertEquals(error.reason, "exists");
    assertEquals(await engine.keys("kept", { prefix: "", after: undefined, limit: 10 }), ["known"]);
    await assertRejects(
      () => store.import(streamOf([START, STATE, END]), { signal: AbortSignal.abort() }),
      DOMException,
    );
    const lines = Array.from({ length: 2_500 }, (_, n) => event(n + 1));
    await store.import(streamOf([START, STATE, ...lines, END]));
    await live(store, async (entities) => assertEquals(await entities.at(Kept, "ada").send(add(1)), 2_502), clock);
    await run(`do $$ begin assert not exists (select from "${schema}".incoming); end $$`);
  }));

Deno.test("PostgresStore.import() takes a compressed export, with the versions and tries of its messages", () =>
  inStore(async ({ store, run, schema }) => {
    await store.import(new Blob([(await formsOfSample())["UTF-16 and gzip"]!]).stream());
    await run(`do $$ begin
      assert (select text from "${schema}".state) = '{"name":"Zoë 😀"}';
      assert (select (version, tries) = (2, 3) from "${schema}".timer);
      assert (select (version, tries, at) = (-1, 4, 5) from "${schema}".tell);
    end $$`);
  }));

Deno.test("PostgresStore.import() keeps the order of a kind's releases", () =>
  inStore(({ store, engine }) => assertMergesReleases(store, engine)));

Deno.test("PostgresStore.import() is refused while a process uses the store", () =>
  inStore(({ store }) =>
    live(store, async () => {
      const { reason } = await assertRejects(() => store.import(streamOf([START, STATE, END])), StoreError);
      assertEquals(reason, "locked");
    }, clock)
  ));

Deno.test("PostgresStore.import() fails if a server crash loses its staged lines, but not if only a reply is lost", () =>
  inStore(async ({ client, engine, run, schema }) => {
    /** Imports Ada. `finish` stands in for the statement that moves the lines into the tables. */
    const importWith = async (finish: (send: () => Promise<readonly unknown[]>) => Promise<readonly unknown[]>) => {
      const unsafe: PostgresJsClient["unsafe"] = (text, ...rest) => {
        const send = async () => await (client as PostgresJsClient).unsafe(text, ...rest).values();
        return { values: () => text.includes("take_in") ? finish(send) : send() };
      };
      await using store = await PostgresStore.open({ unsafe }, { schema });
      await store.import(streamOf([START, STATE, END]));
    };
    // A server that recovers from a crash empties its unlogged tables.
    const crash = () => run(`truncate "${schema}".incoming`);
    const cut = () => Promise.reject(new Error("The connection has ended"));
    await assertRejects(() => importWith((send) => crash().then(send)), StoreError, "Nothing was imported");
    await assertRejects(() => importWith(() => crash().then(cut)), StoreError, "may have been stored");
    await assertRejects(() => importWith(cut), StoreError, "The connection has ended");
    await importWith((send) => send().then(cut));
    assertEquals(await engine.keys("kept", { prefix: "", after: undefined, limit: 10 }), ["ada"]);
  }));
