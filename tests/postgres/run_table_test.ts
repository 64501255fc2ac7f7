// The rows of workflows are brought up to date after a node of format 1 has had their shards.

import { assertEquals } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, type Store } from "@cinema/cinema/durable";
import { durableStoresOf } from "../../src/entities/inspection/inspection.ts";
import { trip, Trips } from "../src/durable/fixtures/actors.ts";
import { until } from "../support/patience.ts";
import { inStore, pgPool } from "./clients.ts";

/** Hosts the trips until the process counts as many under way as expected. */
async function live(store: Store, underWay: number, act: (entities: Entities) => Promise<unknown>): Promise<void> {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store });
  entities.host(Trips, trip([]));
  await act(entities);
  await until(() => durableStoresOf(system).views[0]!.workflows(0).total === underWay);
}

Deno.test("The next shard owner repairs workflow index rows that a format 1 node left missing or stale", () =>
  inStore(async ({ store, run, schema }) => {
    const rowsOf = async (sql: string) => JSON.parse(JSON.stringify(await run(sql.replaceAll("$.", `"${schema}".`))));
    const runs = () => rowsOf("select * from $.run order by stream");
    await live(store, 6, async (entities) => {
      for (const city of "abcdefgh") await entities.at(Trips, city).start(city);
      for (const city of "ab") await entities.at(Trips, city).send({ type: "decide", isWanted: city === "a" });
      for (const city of "ab") await entities.at(Trips, city).result().catch((error) => error);
    });
    const before = await runs();
    assertEquals(before.length, 8);
    await rowsOf("update $.run set status = 'running', ended_at = null, error = '' where stream = 'trip/b'");
    await rowsOf("delete from $.run where stream in ('trip/a', 'trip/c', 'trip/d')");
    await rowsOf("update $.shard set indexed = 0");
    await live(
      store,
      6,
      () => until(async () => (await rowsOf("select from $.shard where indexed <> position")).length === 0),
    );
    assertEquals(await runs(), before);
  }, { shards: 4 }));

Deno.test("Workflows run on a server with array_nulls = off", () =>
  inStore(({ store }) => live(store, 1, (entities) => entities.at(Trips, "a").start("a")), {
    client: (url) => pgPool(url, { options: "-c array_nulls=off" }),
  }));
