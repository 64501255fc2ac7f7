// What the tests of the `transaction` step share.

import { ActorSystem } from "@cinema/cinema";
import { Entities, type Store } from "@cinema/cinema/durable";
import { type Code, type Job, Jobs } from "../src/workflow/jobs.ts";
import { until } from "../support/patience.ts";
import { inStore, serverUrl, type Trial } from "./clients.ts";
import { type Drivers, driversFor } from "./databases.ts";

/** A store, and a table `ledger` in its schema. */
export interface Books extends Drivers, Pick<Trial, "store" | "schema"> {
  /** The statement that adds a row to the ledger. */
  insert(what: string): string;
  rows(): Promise<string[]>;
  /** The ids of the store's commit records and outcomes, without their UUIDs. */
  marks(): Promise<string[]>;
}

export function withBooks(act: (books: Books) => Promise<unknown>): Promise<void> {
  return inStore(async ({ store, schema, run }) => {
    await run(`create table "${schema}".ledger(what text)`);
    await using drivers = driversFor(serverUrl());
    const column = async (text: string) => (await drivers.sql.unsafe(`${text} order by 1`).values()).flat();
    await act({
      ...{ ...drivers, store, schema },
      insert: (what) => `insert into "${schema}".ledger values ('${what}')`,
      rows: () => column(`select what from "${schema}".ledger`),
      marks: () => column(`select left(id, -37) from "${schema}".answered where id like 'transaction %'`),
    });
  }, { shards: 1 });
}

type Act = (at: (key: string) => Job, warnings: string[]) => Promise<unknown>;

/** Hosts `code` as a strict kind, and collects its warnings. */
export async function hosting(store: Store, code: Code, act: Act): Promise<void> {
  const warnings: string[] = [];
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.events.pipeTo(
    new WritableStream({ write: (event) => void (event.kind === "warning" && warnings.push(event.text)) }),
  );
  entities.host(Jobs, code, { strict: true });
  await act((key) => entities.at(Jobs, key), warnings);
}

export async function resultOf(job: Job): Promise<unknown> {
  await job.start(1);
  return await job.result();
}

/** Starts a workflow, and waits until its status has an error. */
export async function errorOf(job: Job): Promise<string> {
  await job.start(1);
  return await until(async () => (await job.status()).error);
}
