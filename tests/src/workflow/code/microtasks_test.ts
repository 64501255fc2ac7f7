// Stored workflows depend on the number of microtasks that each command takes; see `../fixtures/microtasks.ts`.

import { assert, assertEquals } from "@std/assert";
import { ActorSystem, Rejection } from "../../../../mod.ts";
import { type Database, Entities, MemoryStore, SqliteStore, workflow } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import {
  Children,
  childrenOf,
  CountingClock,
  ENDED,
  host,
  Lenient,
  play,
  Strict,
  WAITING,
} from "../fixtures/microtasks.ts";

needs("read", "write");

type Action<T> = (entities: Entities, clock: CountingClock) => Promise<T>;

async function withHosted<T>(store: MemoryStore | SqliteStore, clock: CountingClock, act: Action<T>): Promise<T> {
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store });
  host(entities, clock);
  return await act(entities, clock);
}

function withFixture<T>(act: Action<T>): Promise<T> {
  return inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await store.import((await Deno.open(new URL("../fixtures/microtasks.jsonl", import.meta.url))).readable);
    return await withHosted(store, new CountingClock(100_000), act);
  });
}

function waitingIn(entities: Entities) {
  return [Strict, Lenient].flatMap((kind) => WAITING.map((input) => entities.at(kind, `${kind.name} ${input}`)));
}

/** The names of the steps, which contain the counts, and of the children that were started before each ending. */
async function countsIn(entities: Entities): Promise<string[]> {
  const counts: string[] = [];
  for (const address of waitingIn(entities)) {
    const history = await address.history({ limit: 1_000 });
    counts.push(...history!.entries.map(({ name }) => name));
  }
  for (const key of ENDED.flatMap(childrenOf)) {
    counts.push(`${key}: ${(await entities.at(Children, key).status()).kind}`);
  }
  return counts;
}

Deno.test("each command of the context takes as many microtasks as in the stored histories", async () => {
  const counts = await withHosted(new MemoryStore(), new CountingClock(), async (entities, clock) => {
    await play(entities, clock);
    return await countsIn(entities);
  });
  assertEquals(counts, await withFixture(countsIn));
});

Deno.test("stored workflows that depend on the number of microtasks continue without being held", () =>
  withFixture(async (entities, clock) => {
    for (const address of waitingIn(entities)) {
      await address.send({ type: "go" });
      await clock.advance(1_000);
      const { kind, error } = await address.status();
      assert(kind === "done" || kind === "undone", `A workflow is ${kind}: ${error}`);
    }
  }));

// The stored histories have no transaction, because a SQLite store cannot run one.
Deno.test("a transaction takes as many microtasks as a step", () =>
  withHosted(new MemoryStore(), new CountingClock(), async (entities, clock) => {
    const database: Database<undefined> = (run) => run(undefined);
    const count = () => clock.microtasks;
    const refuse = () => Promise.reject(new Rejection("Refused"));
    const Counts = workflow("counts", async (_: undefined, { step, transaction }) => ({
      step: [await step("a", () => 1).then(count), await step("b", refuse).catch(count)],
      transaction: [
        await transaction("c", database, () => 1).then(count),
        await transaction("d", database, refuse).catch(count),
      ],
    }));
    entities.host(Counts);
    await entities.at(Counts, "a").start(undefined);
    const counts = await entities.at(Counts, "a").result();
    assertEquals(counts.transaction, counts.step);
  }));
