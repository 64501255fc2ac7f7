/**
 * An actor that needs a round trip to the store for each tell, and actors that store a backlog of tells for it.
 *
 * @module
 */

import { ask, type MessagesOf } from "@cinema/cinema";
import {
  Collection,
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  type Entity,
  entity,
} from "@cinema/cinema/durable";

/** Gives each entry that it has handled the next rank. It reads the entry's row first. */
export class Ledger extends DurableMethodActor<{ total: number }> {
  readonly #ranks = new Collection<number, number[]>(this, "ranks");

  fill({ from, count }: { from: number; count: number }): void {
    for (let id = from; id < from + count; id++) this.#ranks.set(id, []);
  }

  add({ id }: { id: number }): void {
    this.#ranks.set(id, [...this.#ranks.get(id)!, this.state.total++]);
  }

  /** For each entry, a rank for each time that it has counted. */
  ranks({ count }: { count: number }): number[][] {
    return this.#ranks.range({ limit: count }).map(([, ranks]) => ranks);
  }
}

/** Stores tells for the ledger. */
export class Clerk extends DurableMethodActor<object> {
  send({ from, count }: { from: number; count: number }, ctx: DurableContextOf<Clerk>): void {
    for (let id = from; id < from + count; id++) ctx.tell(Ledgers, "main", { type: "add", id });
  }
}

export const Ledgers: Entity<MessagesOf<Ledger>> = entity<Ledger>("ledger");
export const Clerks: Entity<MessagesOf<Clerk>> = entity<Clerk>("clerk");

/** Stores `each` tells from each of `clerks` actors, in the order of their ids. None of them is delivered yet. */
export async function storeBacklog(url: string, { clerks, each }: { clerks: number; each: number }): Promise<void> {
  const batches = Array.from({ length: clerks }, (_, n) => ({ from: n * each, count: each }));
  const patient = { timeout: 60_000 };
  {
    await using entities = await Entities.open(url);
    entities.host(Ledgers, () => new Ledger({ total: 0 }));
    await Promise.all(batches.map((batch) => ask(entities.at(Ledgers, "main")).fill(batch, patient)));
  }
  await using entities = await Entities.open(url);
  entities.host(Clerks, () => new Clerk({}));
  await Promise.all(batches.map((batch) => ask(entities.at(Clerks, `${batch.from}`)).send(batch, patient)));
}
