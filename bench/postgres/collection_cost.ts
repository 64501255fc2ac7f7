/**
 * What a collection costs at 1,000 and at 1,000,000 rows, on SQLite and on PostgreSQL. The larger actor has 1 GB, and
 * `deno task bench collections` runs all of it under a heap of 256 MB.
 *
 * @module
 */

import { ActorSystem, type Message } from "@cinema/cinema";
import {
  Collection,
  DurableActor,
  type DurableContext,
  Entities,
  entity,
  SqliteStore,
  type Store,
} from "@cinema/cinema/durable";
import { expectHandled, times } from "../support/compare.ts";
import { inStore } from "../../tests/postgres/clients.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { median } from "../support/median.ts";

const SIZES = [1_000, times(1_000_000, 2_000)];
const TEXT_LENGTH = 1_000;
const ROWS_PER_FILL = 1_000;
const ROUNDS = times(500, 2);
const LATEST = 50;

interface Fill extends Message<number> {
  readonly type: "fill";
}
interface Like extends Message<number> {
  readonly type: "like";
  readonly id: number;
}
interface Latest extends Message<string[]> {
  readonly type: "latest";
}
interface Close extends Message {
  readonly type: "close";
}
type RoomMessage = Fill | Like | Latest | Close;
const Rooms = entity<RoomMessage>("room");

/** Text that a database cannot compress. */
const noise = crypto.getRandomValues(new Uint8Array(65_536)).toBase64();

class Room extends DurableActor<RoomMessage, { last: number }> {
  readonly #lines = new Collection<number, { text: string; likes: number }>(this, "lines");

  fill(): number {
    for (let n = 0; n < ROWS_PER_FILL; n++) {
      const at = (++this.state.last * 7_919) % (noise.length - TEXT_LENGTH);
      this.#lines.set(this.state.last, { text: noise.slice(at, at + TEXT_LENGTH), likes: 0 });
    }
    return this.state.last;
  }
  like({ id }: Like): number {
    return ++this.#lines.get(id)!.likes;
  }
  latest(): string[] {
    return this.#lines.range({ reverse: true, limit: LATEST }).map(([, { text }]) => text);
  }
  close(_: Close, ctx: DurableContext<RoomMessage>): void {
    ctx.delete();
  }
}

/** Runs `act` on rooms that keep no rows in memory, so that a small one has no advantage from its cache. */
async function withRooms<T>(store: Store, idleTimeout: number, act: (entities: Entities) => Promise<T>): Promise<T> {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store, cacheSize: 0 });
  entities.host(Rooms, () => new Room({ last: 0 }), { idleTimeout });
  return await act(entities);
}

/** Prints the median ms of an operation at each size. The sizes take turns, with a pause before each operation. */
async function compareSizes(name: string, pauseMs: number, act: (size: number) => Promise<void>): Promise<void> {
  const samples = SIZES.map((): number[] => []);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [at, size] of SIZES.entries()) {
      if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs));
      const startedAt = performance.now();
      await act(size);
      samples[at]!.push(performance.now() - startedAt);
    }
  }
  const [small, large] = samples.map(median) as [number, number];
  console.log(`| ${name} | ${small.toFixed(2)} | ${large.toFixed(2)} | ${(large / small).toFixed(2)} |`);
}

async function measure(name: string, store: Store): Promise<void> {
  const roomOf = (entities: Entities, size: number) => entities.at(Rooms, `${size}`);
  await withRooms(store, Infinity, async (entities) => {
    for (const size of SIZES) while (await roomOf(entities, size).send({ type: "fill" }, { timeout: 60_000 }) < size);
    await compareSizes(`${name}: change a random row`, 0, async (size) => {
      await roomOf(entities, size).send({ type: "like", id: 1 + Math.floor(Math.random() * size) });
    });
  });
  await withRooms(store, 1, async (entities) => {
    await compareSizes(`${name}: load the actor, and its latest ${LATEST} rows`, 8, async (size) => {
      expectHandled((await roomOf(entities, size).send({ type: "latest" })).length, LATEST);
    });
    const deletions: string[] = [];
    for (const size of SIZES) {
      const startedAt = performance.now();
      await roomOf(entities, size).send({ type: "close" });
      deletions.push((performance.now() - startedAt).toFixed(2));
    }
    console.log(`| ${name}: delete the actor, once | ${deletions.join(" | ")} | |`);
  });
}

console.log(`| median ms | ${SIZES.map((size) => `${size.toLocaleString("en")} rows`).join(" | ")} | ratio |`);
const folder = await Deno.makeTempDir({ prefix: "cinema-" });
try {
  await using store = await SqliteStore.open(`${folder}/store.db`);
  await measure("SQLite", store);
} finally {
  await Deno.remove(folder, { recursive: true });
}
await using server = await PostgresServer.start();
await inStore(({ store }) => measure("PostgreSQL", store), { url: server.url });
