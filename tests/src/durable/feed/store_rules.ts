// What followers get from a real database when its history changes beneath them.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, type Store } from "../../../../src/durable/mod.ts";
import { Answers, Page } from "./answers.ts";
import { hostRooms, numbers, Rooms, say, Tab } from "./rooms.ts";

/** A store that supports compaction: SQLite or PostgreSQL. */
export interface Database extends Store {
  compact(options: { onlyDeleted: boolean }): Promise<unknown>;
}

const STEPS = numbers(1, 60);

/** Runs a process on a store. */
export async function serve<T>(store: Store, act: (entities: Entities) => Promise<T>): Promise<T> {
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  hostRooms(entities);
  entities.host(Answers, async (text, { step, key }) => {
    const write = (name: string, chunks: string[]) =>
      step(name, ({ output }) => ReadableStream.from(chunks).pipeTo(output));
    if (key !== "long") return (await write("ask", [...text]), text);
    await Promise.all(STEPS.map((name) => write(name, [name.repeat(20)])));
    return "done";
  });
  return await act(entities);
}

/** Runs the workflow "long", whose output has enough events for a snapshot, and returns each step's text. */
export async function writeLongOutput(entities: Entities): Promise<Record<string, string>> {
  await entities.at(Answers, "long").start("");
  await entities.at(Answers, "long").result();
  return Object.fromEntries(STEPS.map((name) => [name, name.repeat(20)]));
}

/** The checks, by test name. */
export const RULES: Readonly<Record<string, (store: Database) => Promise<void>>> = {
  "a long history is read in pages, and a compaction resets only the readers who have missed events": (store) =>
    serve(store, async (entities) => {
      await say(entities, "a", ...numbers(1, 1_000));
      await say(entities, "a", ...numbers(1_001, 2_000));
      await say(entities, "a", "x".repeat(1_100_000), "2002");
      const live = new Tab(entities, "a");
      assertEquals((await live.until("2002")).length, 2_002);
      assertEquals(await new Tab(entities, "a", { after: live.cursors[2_000] }).until("2002"), ["2002"]);
      await say(entities, "a", "2003");
      await live.until("2003");
      await store.compact({ onlyDeleted: false });
      await say(entities, "a", "2004");
      assertEquals(await live.until("2004"), live.shown);
      const starts = [{ after: live.cursors[5] }, {}, { last: 5 }, { last: 4 }, { after: live.cursors[5], last: 4 }];
      const tabs = starts.map((options) => new Tab(entities, "a", options));
      const seen = await Promise.all(tabs.map((tab) => tab.until("2004")));
      // The snapshot is that of event 2,000.
      const kept = live.seen.slice(2_000);
      assertEquals(seen, [...Array(3).fill(["truncated", ...kept]), kept, ["reset", ...kept]]);
    }),

  "readers of many actors at once miss nothing that is sent right after follow()": (store) =>
    serve(store, async (entities) => {
      const seen = await Promise.all(
        numbers(1, 100).map(async (key) => {
          await say(entities, key, "old");
          const tab = new Tab(entities, key, { last: 0 });
          await say(entities, key, "first");
          await say(entities, key, "last");
          return (await tab.until("last")).join();
        }),
      );
      assertEquals(new Set(seen), new Set(["first,last"]));
    }),

  "a reader misses no event of an actor that is recreated after deletion and compaction": (store) =>
    serve(store, async (entities) => {
      await say(entities, "a", "old");
      await entities.at(Rooms, "a").send({ type: "close" });
      await store.compact({ onlyDeleted: false });
      const tab = new Tab(entities, "a", { last: 0 });
      await say(entities, "a", "new");
      assertEquals(await tab.until("new"), ["new"]);
    }),

  "a follower does not mistake a recreated actor's renumbered events for the old ones": async (store) => {
    const after = await serve(store, async (entities) => {
      await say(entities, "a", "1", "2");
      const tab = new Tab(entities, "a");
      await tab.until("2");
      await entities.at(Rooms, "a").send({ type: "close" });
      await tab.until("~deleted");
      await store.compact({ onlyDeleted: false });
      // A handler that fails has its actor loaded again, now without a trace of its earlier events.
      await assertRejects(() => say(entities, "a", null as never));
      await say(entities, "a", "new 1", "new 2", "new 3", "new 4");
      await tab.until("new 4");
      assertEquals(tab.shown, ["new 1", "new 2", "new 3", "new 4"]);
      return tab.cursors[1];
    });
    await serve(store, async (entities) => {
      assertEquals(await new Tab(entities, "a", { after }).until("new 4"), [
        "reset",
        "new 1",
        "new 2",
        "new 3",
        "new 4",
      ]);
    });
  },

  "compact() keeps a workflow's output intact and still compacts the remaining actors": (store) =>
    serve(store, async (entities) => {
      const text = await writeLongOutput(entities);
      await say(entities, "a", ...numbers(1, 100));
      await say(entities, "a", "101");
      await store.compact({ onlyDeleted: false });
      const page = new Page(entities, "long");
      assertEquals([await page.ended, page.texts, page.end], [undefined, text, "done"]);
      assertEquals(await new Tab(entities, "a").until("101"), ["truncated", "101"]);
    }),

  "the output of a workflow is read after a restart": async (store) => {
    await serve(store, async (entities) => {
      await entities.at(Answers, "a").start("\0 \ud800 🎬");
      await entities.at(Answers, "a").result();
    });
    await serve(store, async (entities) => {
      const page = new Page(entities, "a");
      assertEquals([await page.ended, page.texts, page.end], [undefined, { ask: "\0 \ud800 🎬" }, "\0 \ud800 🎬"]);
    });
  },
};
