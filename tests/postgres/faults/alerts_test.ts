// The gauges behind the alerts, on real databases. `test:slow alerts` runs the rules on them for hours.

import { assertEquals, assertRejects } from "@std/assert";
import postgres from "postgres";
import { Entities, workflow } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { get } from "../../support/observer.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { until } from "../../support/patience.ts";

const Jobs = workflow(
  "job",
  (_: void, { step }) => step("work", () => Promise.reject(new Error("Broken")), { backoff: () => 3_600_000 }),
);

async function gauge({ system }: Entities, series: string): Promise<number> {
  using page = observer(system, { history: false });
  const lines = (await (await get(page, "/metrics")).text()).split("\n");
  return Number(lines.find((line) => line.startsWith(`cinema_${series} `))?.split(" ")[1]);
}

Deno.test("the failing workflow gauge shows a job in a long backoff after a restart, on both databases", async () => {
  using _log = recordLog();
  await using server = await PostgresServer.start();
  const FAILING = 'failing_workflow_seconds{kind="job"}';
  for (const where of [server.url, `${server.folder}/jobs.db`]) {
    {
      await using first = await Entities.open(where);
      first.host(Jobs);
      await first.at(Jobs, "a").start();
      await until(async () => await first.count(Jobs, { isFailing: true }) === 1, "It has failed");
    }
    await using entities = await Entities.open(where);
    await until(async () => await gauge(entities, 'unserved_kinds{kind="job"}') === 1, "Nobody hosts it");
    entities.host(Jobs);
    await until(async () => await gauge(entities, FAILING) > 1, "The gauge rises");
    await entities.at(Jobs, "a").cancel();
    await until(async () => await gauge(entities, FAILING) === 0, "The gauge is clear");
  }
});

Deno.test("the store gauges show a full or stopped server until it recovers", async () => {
  using _log = recordLog();
  await using server = await PostgresServer.start();
  await using entities = await Entities.open(server.url);
  entities.host(Jobs);
  await server.value("create function no_room() returns trigger language plpgsql as 'begin raise disk_full; end'");
  await server.value("create trigger no_room before insert on cinema.run execute function no_room()");
  await assertRejects(() => entities.at(Jobs, "a").start());
  assertEquals(await gauge(entities, "durable_unwritable_stores"), 1);
  assertEquals(await gauge(entities, "durable_blocked_stores"), 0);
  await server.value("drop function no_room cascade");
  await entities.at(Jobs, "a").start();
  assertEquals(await gauge(entities, "durable_unwritable_stores"), 0);

  await server.stop();
  await until(async () => await gauge(entities, "durable_silent_stores") === 1, "It is silent");
  assertEquals(await gauge(entities, "durable_blocked_stores"), 0);
  await server.run();
  await until(async () => await gauge(entities, "durable_silent_stores") === 0, "It answers");
});

Deno.test("the blocked store gauge shows a locked table until the lock ends, although the lease is renewed", async () => {
  using _log = recordLog();
  await using server = await PostgresServer.start();
  await using entities = await Entities.open(server.url);
  entities.host(Jobs);
  await entities.at(Jobs, "a").start();
  assertEquals(await gauge(entities, "durable_blocked_stores"), 0);
  const sql = postgres(server.url, { max: 1 });
  await sql.unsafe("begin; lock table cinema.event");
  const started = entities.at(Jobs, "b").start(undefined, { timeout: 60_000 });
  await until(async () => await gauge(entities, "durable_blocked_stores") === 1, "It is blocked");
  assertEquals(await gauge(entities, "durable_silent_stores"), 0);
  await sql.end();
  await started;
  await until(async () => await gauge(entities, "durable_blocked_stores") === 0, "It works");
});
