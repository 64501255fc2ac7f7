/**
 * What a long transaction elsewhere in the database costs: one busy actor, first without one, then beside one that
 * keeps its snapshot, and again after it has ended. It prints changes per second, and their ratio to the first figure.
 *
 *     deno task bench long-transaction
 *
 * Every commit updates the row of its shard, and the server keeps all old versions of that row while an older
 * transaction is open. `pg_dump`, an export, and a query on a standby with `hot_standby_feedback` all count.
 * The figures are in `bench/figures/durable.md`.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { inStore, postgresJs } from "../../tests/postgres/clients.ts";
import { Counter, Counters } from "../../tests/postgres/counters.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";

/** Changes in one measurement. */
const CHANGES = 2_000;

/** After how many changes beside the transaction a figure is printed. */
const MARKS = [2_000, 10_000];

await using server = await PostgresServer.start();
await inStore(async ({ store, schema }) => {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store });
  entities.host(Counters, () => new Counter({ count: 0 }));
  const counter = entities.at(Counters, "busy");
  const changesPerSecond = async (): Promise<number> => {
    const startedAt = performance.now();
    for (let n = 0; n < CHANGES; n++) await counter.send({ type: "add" });
    return 1_000 * CHANGES / (performance.now() - startedAt);
  };
  await changesPerSecond();
  const floor = await changesPerSecond();
  const print = (when: string, rate: number) =>
    console.log(`${when}: ${rate.toFixed(0)}/s, ${(rate / floor).toFixed(2)}`);
  print("before", floor);

  await using other = postgresJs(server.url, { max: 1 });
  await other.run("begin isolation level repeatable read; select 1");
  for (let done = CHANGES; done <= MARKS.at(-1)!; done += CHANGES) {
    const rate = await changesPerSecond();
    if (MARKS.includes(done)) print(`up to ${done} changes beside the transaction`, rate);
  }
  await other.run("commit");
  print("after it", await changesPerSecond());
  await other.run(`vacuum "${schema}".shard, "${schema}".state`);
  print("after a vacuum", await changesPerSecond());
}, { url: server.url });
