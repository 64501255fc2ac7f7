// Checks of indexes that run on both SQLite and PostgreSQL.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask } from "../../../../mod.ts";
import { Entities, type PostgresStore, type SqliteStore, type Store } from "../../../../src/durable/mod.ts";
import { type CartOptions, Carts, hostCarts, keysIn, set } from "./carts.ts";

/** Runs a process that hosts carts. */
export async function deploy<T>(
  store: Store,
  act: (entities: Entities) => T,
  options?: CartOptions,
): Promise<Awaited<T>> {
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  hostCarts(entities, options);
  return await act(entities);
}

/** What the last release without indexes has exported of `fixtures/indexed.sql`. */
export async function olderExport(): Promise<ReadableStream<Uint8Array>> {
  return new Blob([await Deno.readFile(new URL("fixtures/e1e60b14.jsonl", import.meta.url))]).stream();
}

export async function checkTransfer(store: SqliteStore | PostgresStore): Promise<void> {
  await deploy(store, (entities) => Promise.all([set(entities, "own", { customer: "bob" }), keysIn(entities)]));
  await store.import(await olderExport());
  assertEquals(await deploy(store, keysIn), ["nobody", "early", "late", "own", "😀"]);
  const text = await new Response(store.export()).text();
  assertEquals(text.includes("cinema.index"), false);
}

/** Checks that compaction erases obsolete index entries. `dump` returns all stored data that could contain one. */
export async function checkErasure(store: SqliteStore | PostgresStore, dump: () => Promise<string>): Promise<void> {
  const left = async (): Promise<string[]> => {
    await store.compact();
    const text = await dump();
    // In an index entry, a string value is prefixed with the type tag "s".
    return ["Lovelace", "Hopper"].filter((name) => text.includes(`s${name}`));
  };
  await deploy(store, async (entities) => {
    await Promise.all([set(entities, "a", { customer: "Lovelace" }), set(entities, "b", { customer: "Hopper" })]);
    await ask(entities.at(Carts, "a")).drop();
  });
  assertEquals(await left(), ["Hopper"]);
  await deploy(store, (entities) => ask(entities.at(Carts, "b")).read(), {});
  assertEquals(await left(), []);
}
