/**
 * A store with something in every table, and the check that a copy of it works.
 *
 * @module
 */

import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, PostgresStore, type PostgresStoreOptions, StoreError } from "@cinema/cinema/durable";
import { Account, Accounts, assertFormat3, Balance, writeFormat3 } from "../src/durable/fixtures/actors.ts";
import { postgresJs } from "./clients.ts";

async function withEntities(url: string, options: PostgresStoreOptions, act: (entities: Entities) => Promise<void>) {
  await using database = postgresJs(url);
  await using system = new ActorSystem();
  await using store = await PostgresStore.open(database.client, options);
  await using entities = await Entities.open(system, { store });
  entities.host(Accounts, () => new Account(new Balance()));
  await act(entities);
}

/** Stores events, an answer, a timer, the progress of a projection, collections, and workflows with tags. */
export function writeSample(url: string, options: PostgresStoreOptions = {}): Promise<void> {
  return withEntities(url, { shards: 4, ...options }, async (entities) => {
    await entities.at(Accounts, "ada", { idempotencyKey: "once" }).send({ type: "deposit", cents: 10 });
    await entities.at(Accounts, "ada").send({ type: "remind", ms: 3_600_000 });
    await entities.project("sums", Accounts, Balance, () => {}).caughtUp();
    await writeFormat3(entities);
  });
}

/** Checks that all of that is there, and that it can be changed and added to. */
export function assertSample(url: string, options: PostgresStoreOptions = {}): Promise<void> {
  return withEntities(url, options, async (entities) => {
    assertEquals(
      await entities.at(Accounts, "ada", { idempotencyKey: "once" }).send({ type: "deposit", cents: 10 }),
      10,
    );
    assertEquals(await entities.at(Accounts, "ada").send({ type: "deposit", cents: 1 }), 11);
    let delivered = 0;
    await entities.project("sums", Accounts, Balance, (events) => void (delivered += events.length)).caughtUp();
    assertEquals(delivered, 1);
    await assertFormat3(entities);
  });
}

/** Opens a store and its entities, one of which is refused, and returns the reason and the message. */
export async function refusalAt(url: string, options: PostgresStoreOptions = {}): Promise<string> {
  using _ = new Warnings();
  const error = await assertRejects(() => withEntities(url, options, () => Promise.resolve()), StoreError);
  return `${error.reason}: ${error.message}`;
}

/** Opens a store, and returns what that has printed as warnings. */
export async function warningsOf(...args: Parameters<typeof PostgresStore.open>): Promise<string> {
  using warnings = new Warnings();
  await (await PostgresStore.open(...args)).close();
  return warnings.texts.join("\n");
}

/** Collects what goes to `console.warn`. */
export class Warnings implements Disposable {
  readonly texts: string[] = [];
  readonly #warn = console.warn;

  constructor() {
    console.warn = (text) => void this.texts.push(text);
  }

  [Symbol.dispose](): void {
    console.warn = this.#warn;
  }
}
