// What the options of compact() remove, and what they leave, on each database.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, type Message } from "../../../mod.ts";
import {
  Collection,
  type Compaction,
  type CompactOptions,
  DurableActor,
  type DurableContext,
  Entities,
  type Entity,
  entity,
  type Store,
} from "../../../src/durable/mod.ts";
import { Answers } from "../durable/feed/answers.ts";

/** A store that supports compaction: SQLite or PostgreSQL. */
export interface Database extends Store {
  compact(options?: CompactOptions): Promise<Compaction>;
}

interface Book extends Message<number> {
  type: "book";
  note: string;
  times: number;
}
interface Close extends Message {
  type: "close";
}

const Wallets: Entity<Book | Close> = entity<Book | Close>("wallet");
/** A second kind, whose name starts with "wallet", to catch accidental prefix matches. */
const Archived: Entity<Book | Close> = entity<Book | Close>("wallets");

class Ledger {
  count = 0;
  note = "";
  booked({ note }: { note: string }): void {
    this.count++;
    this.note = note;
  }
}

class Wallet extends DurableActor<Book | Close, Ledger> {
  readonly notes = new Collection<string, string>(this, "notes");

  book({ note, times }: Book): number {
    for (let n = 0; n < times; n++) this.persist({ type: "booked", note });
    this.notes.set(note, note);
    return this.state.count;
  }
  close(_: Close, ctx: DurableContext<Book | Close>): void {
    ctx.delete();
  }
}

/** Enough events for a snapshot. */
const MANY = 100;

async function serve(store: Store, act: (entities: Entities) => Promise<void>): Promise<void> {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store });
  for (const kind of [Wallets, Archived]) entities.host(kind, () => new Wallet(new Ledger()));
  entities.host(Answers, async (text, { step }) => {
    await step("say", ({ output }) => ReadableStream.from([text]).pipeTo(output));
    return text;
  }, { tags: (text) => ({ text }) });
  await act(entities);
}

function book(entities: Entities, key: string, times = MANY, kind = Wallets): Promise<number> {
  return entities.at(kind, key).send({ type: "book", note: `note of ${key}`, times });
}

function eventsOf(entities: Entities, key: string, kind = Wallets) {
  return Array.fromAsync(entities.inspect(kind, key).events());
}

function countsOf(entities: Entities, keys: string[], kind = Wallets): Promise<number[]> {
  return Promise.all(keys.map(async (key) => (await eventsOf(entities, key, kind)).length));
}

/** `stored` returns everything that the database has, as text. */
type Rule = (store: Database, stored: () => Promise<string>) => Promise<void>;

/** The checks, by test name. */
export const COMPACTION_RULES: Readonly<Record<string, Rule>> = {
  "erasing one customer removes its state, events and rows, and leaves the events of the others": (store, stored) =>
    serve(store, async (entities) => {
      await Promise.all([book(entities, "ada"), book(entities, "erased-bob")]);
      await entities.at(Wallets, "erased-bob").send({ type: "close" });
      assert((await stored()).includes("erased-bob"));
      assertEquals((await store.compact()).heldBackBy, []);
      assert(!(await stored()).includes("erased-bob"));
      assertEquals(await countsOf(entities, ["ada"]), [MANY]);
      const reader = entities.follow(Wallets, "ada", Ledger).getReader();
      assertEquals((await reader.read()).value!.kind, "event");
      await reader.cancel();
    }),

  "erasing a workflow removes its input, steps, tags and output, and leaves the others": (store, stored) =>
    serve(store, async (entities) => {
      for (const key of ["a", "b"]) {
        await entities.at(Answers, key).start(`secret of ${key}`);
        await entities.at(Answers, key).result();
      }
      await entities.at(Answers, "b").delete();
      await store.compact({ onlyDeleted: true });
      assert(!(await stored()).includes("secret of b"));
      const output = await Array.fromAsync(entities.at(Answers, "a").output());
      assertEquals(output.map(({ type }) => type), ["begun", "wrote", "ended"]);
    }),

  "a lagging projection blocks erasure by compact(), which names the projection": (store, stored) =>
    serve(store, async (entities) => {
      const project = () => entities.project("sums", Wallets, Ledger, () => {});
      await book(entities, "erased-bob", 1);
      {
        await using projection = project();
        await projection.caughtUp();
      }
      await book(entities, "ada");
      await entities.at(Wallets, "erased-bob").send({ type: "close" });
      assertEquals((await store.compact({ onlyDeleted: true })).heldBackBy, ["sums"]);
      {
        await using projection = project();
        await projection.caughtUp();
      }
      assertEquals((await store.compact({ onlyDeleted: true })).heldBackBy, []);
      assert(!(await stored()).includes("erased-bob"));
      assertEquals(await countsOf(entities, ["ada"]), [MANY]);
    }),

  "compact() with a key or kind selects exactly those actors and keeps their states": async (store) => {
    const keys = ["", "a", "a\x01", "a/b", "ab", '%_"🎬'];
    await serve(store, async (entities) => {
      await Promise.all([...keys.map((key) => book(entities, key)), book(entities, "a", MANY, Archived)]);
      const left = keys.map(() => MANY);
      for (const key of ["a", "", keys.at(-1)!, "nobody"]) {
        await store.compact({ kind: Wallets, key, onlyDeleted: false });
        if (keys.includes(key)) left[keys.indexOf(key)] = 0;
        assertEquals(await countsOf(entities, keys), left);
      }
      await store.compact({ kind: Wallets });
      await store.compact({ before: new Date(8e15), onlyDeleted: true });
      assertEquals(await countsOf(entities, keys), left);
      const progress: number[] = [];
      await store.compact({ kind: Wallets, onlyDeleted: false, onProgress: (done) => progress.push(done) });
      assertEquals([await countsOf(entities, keys), progress], [keys.map(() => 0), [3]]);
      assertEquals(await countsOf(entities, ["a"], Archived), [MANY]);
    });
    await serve(store, async (entities) => assertEquals(await book(entities, "a", 1), MANY + 1));
  },

  "compact({ before }) keeps the events from that time on": async (store) => {
    await serve(store, async (entities) => {
      await Promise.all([book(entities, "idle"), book(entities, "busy"), book(entities, "idle", MANY, Archived)]);
      const lastAt = async (key: string, kind = Wallets) => (await eventsOf(entities, key, kind)).at(-1)!.at;
      await store.compact({ kind: Wallets, key: "idle", before: new Date(await lastAt("idle")) });
      assertEquals(await countsOf(entities, ["idle"]), [MANY]);
      const before = Math.max(await lastAt("idle"), await lastAt("busy"), await lastAt("idle", Archived)) + 1;
      do await book(entities, "busy"); while (await lastAt("busy") < before);
      await book(entities, "idle", 1);
      const [busy] = await countsOf(entities, ["busy"]);
      await store.compact({ kind: Wallets, before: new Date(before) });
      assertEquals(await countsOf(entities, ["idle", "busy"]), [1, busy]);
      assertEquals(await countsOf(entities, ["idle"], Archived), [MANY]);
      await store.compact({ before: new Date(before) });
      assertEquals(await countsOf(entities, ["idle"], Archived), [0]);
    });
    await serve(store, async (entities) => assertEquals(await book(entities, "idle", 1), MANY + 2));
  },

  "compact() with invalid or misspelled options removes no event of a live actor": (store) =>
    serve(store, async (entities) => {
      await book(entities, "ada");
      const wrong = [
        ...["ada", true, 30, [Wallets], new Date(), Promise.resolve({})],
        ...[undefined, null, "wallet", Wallet, {}, { name: "" }, [Wallets]].map((kind) => ({ kind })),
        ...[undefined, null, 7, ["ada"], "ada\0", "\ud800"].map((key) => ({ kind: Wallets, key })),
        ...[undefined, null, Date.now(), "2020-01-01", new Date(NaN)].map((before) => ({ before })),
        ...[undefined, null, 0, "true"].map((onlyDeleted) => ({ onlyDeleted })),
        ...[{ onlydeleted: true }, { keys: ["bob"] }, { olderThan: 1_000 }, Wallets],
        { key: "ada" },
        { kind: Wallets, keys: ["bob"] },
      ];
      for (const options of wrong) await assertRejects(() => store.compact(options as CompactOptions), TypeError);
      assertEquals(await countsOf(entities, ["ada"]), [MANY]);
    }),
};
