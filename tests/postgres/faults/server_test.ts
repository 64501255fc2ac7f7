// What durable actors do while their server is killed, read-only, full or away, or has forgotten what it had confirmed.

import { assert, assertEquals, assertGreater, assertRejects, assertStringIncludes } from "@std/assert";
import { ask, MethodActor, systemClock } from "@cinema/cinema";
import { type DurableEvent, type Entities, entity, NotStoredError, type StoreError } from "@cinema/cinema/durable";
import { add, Kept, live } from "../../src/durable/accounts.ts";
import { hasOwnDisks } from "../../support/own_disk.ts";
import { CLIENTS, inStore, postgresJs, type Trial, type TrialOptions } from "../clients.ts";
import { PostgresServer, type ServerOptions } from "../../../.tools/postgres/server.ts";
import { retried } from "./retried.ts";

/** What a test has: a server, a store in it, and the actors of a process. */
interface Parts extends Trial {
  readonly server: PostgresServer;
  readonly entities: Entities;
  /** What operators were told so far. */
  readonly events: readonly DurableEvent[];
}

interface Options extends TrialOptions, ServerOptions {
  /** Statements that come before everything else. */
  readonly before?: string;
}

async function onServer(act: (parts: Parts) => Promise<void>, options: Options = {}): Promise<void> {
  const { before, settings: _settings, diskBytes: _diskBytes, port: _port, ...trialOptions } = options;
  await using server = await PostgresServer.start(options);
  if (before !== undefined) {
    await using client = postgresJs(server.url);
    for (const text of before.replaceAll("FOLDER", server.folder).split(";")) await client.run(text);
  }
  await inStore((trial) =>
    live(trial.store, async (entities) => {
      const events: DurableEvent[] = [];
      const listening = (async () => {
        for await (const event of entities.events) if (event.kind !== "missed") events.push(event);
      })();
      try {
        await act({ ...trial, server, entities, events });
      } finally {
        await entities.close();
        await listening;
      }
    }, systemClock), { ...trialOptions, url: server.url });
}

const CLIENTS_AT_A_TIME = 20;

for (const [name, client] of Object.entries(CLIENTS)) {
  for (const how of ["in order", "crash"] as const) {
    Deno.test(`Acknowledged changes are stored exactly once across a server restart: ${how} (${name})`, () =>
      onServer(async ({ server, entities, events }) => {
        const answered = Array.from({ length: CLIENTS_AT_A_TIME }, () => 0);
        const uncertain = answered.slice();
        let isOver = false;
        const work = answered.map(async (_, who) => {
          const account = entities.at(Kept, `${who}`);
          while (!isOver) {
            try {
              await account.send(add(1));
              answered[who]!++;
            } catch (error) {
              if ((error as NotStoredError).outcome !== "not-delivered") uncertain[who]!++;
            }
          }
        });
        try {
          await retried(() => assertGreater(Math.min(...answered), 2));
          await server.stop(how);
          await server.run();
          const before = answered.slice();
          await retried(() => assert(answered.every((count, who) => count > before[who]!)));
        } finally {
          isOver = true;
          await Promise.all(work);
        }
        for (const [who, count] of answered.entries()) {
          const total = (await entities.at(Kept, `${who}`).send({ type: "list" })).length;
          assert(total >= count && total <= count + uncertain[who]!, `${who}: ${count} answered, ${total} stored`);
        }
        await entities.close();
        assertEquals(events.filter(({ kind }) => kind === "changes-lost"), []);
      }, { client }));
  }
}

/** Checks that a change is refused for a reason, and that nothing of it has happened. */
async function assertRefused(entities: Entities, reason: string, text: string): Promise<void> {
  const account = entities.at(Kept, "ada");
  const before = (await account.send({ type: "list" })).length;
  const { cause } = await assertRejects(() => account.send(add(1)), NotStoredError);
  assertEquals((cause as StoreError).reason, reason);
  assertStringIncludes((cause as StoreError).message, text);
  assertEquals((await account.send({ type: "list" })).length, before);
}

Deno.test("Changes fail with a clear error while the server is read-only, and succeed afterwards", () =>
  onServer(async ({ entities, events, run }) => {
    await entities.at(Kept, "ada").send(add(1));
    const setReadOnly = async (value: string): Promise<void> => {
      await run(`alter system set default_transaction_read_only = ${value}`);
      await run("select pg_reload_conf()");
    };
    await setReadOnly("on");
    await retried(() => assertRejects(() => entities.at(Kept, "bob").send(add(1))));
    await assertRefused(entities, "read-only", "the server is read-only");
    assert(events.some((event) => event.kind === "not-stored" && !event.isRetried));
    await setReadOnly("off");
    await retried(() => entities.at(Kept, "ada").send(add(1)));
  }));

Deno.test("A long server outage is reported, and actors resume when it ends", () =>
  onServer(async ({ server, entities, events }) => {
    const account = entities.at(Kept, "ada");
    await account.send(add(1));
    await server.stop();
    await assertRejects(() => account.send(add(1)));
    await retried(() => assert(events.some(({ kind }) => kind === "store-silent")));
    await assertRejects(
      () => entities.at(Kept, "bob").send(add(1), { timeout: 50 }),
      Error,
      "PostgreSQL postgres.test_",
    );
    await server.run();
    await retried(() => assert(events.some(({ kind }) => kind === "store-answers")));
    const total = await retried(() => account.send(add(1)));
    assertEquals((await account.send({ type: "list" })).length, total);
  }, { timeout: 1_000 }));

Deno.test("A server that lost acknowledged commits causes a changes-lost event, and no shard gets two writers", () =>
  onServer(async ({ server, entities, events }) => {
    const account = entities.at(Kept, "ada");
    await account.send(add(1));
    await server.stop();
    await server.keep();
    await server.run();
    await retried(() => account.send(add(1)));
    await account.send(add(1));
    await server.stop("crash");
    // As a replica that was behind, and has taken the place of its primary.
    await server.restore();
    await server.run();
    await retried(() => account.send(add(0)));
    await retried(() => assertEquals(events.filter(({ kind }) => kind === "changes-lost").length, 1));
    const before = await account.send(add(0));
    assertEquals([await account.send(add(1)), (await account.send({ type: "list" })).length], [before + 1, before + 1]);
  }));

Deno.test({
  name: "Changes fail with a clear error while the disk is full, and succeed once space is freed",
  ignore: !hasOwnDisks,
  fn: () =>
    onServer(async ({ entities, run }) => {
      await entities.at(Kept, "ada").send(add(1));
      await run("create table filler(text text)");
      for (const length of [100_000, 1_000, 1]) {
        const row =
          `insert into filler select string_agg(random()::text, '') from generate_series(1, ${length} / 17 + 1)`;
        await assertRejects(
          () => run(`do $$ begin for i in 1..99999 loop ${row}; commit; end loop; end $$`),
          "No space",
        );
      }
      // What there is on pages that are begun is used up first.
      await retried(() => assertRejects(() => entities.at(Kept, "bob").send(add(1))));
      await assertRefused(entities, "full", "the server's disk is full");
      await run("drop table filler");
      await retried(() => entities.at(Kept, "ada").send(add(1)));
    }, {
      diskBytes: 16_000_000,
      before: "create tablespace small location 'FOLDER/small'; alter database postgres set default_tablespace = small",
    }),
});

Deno.test("Actors by key keep their state while the server is down for longer than the lease", () =>
  onServer(async ({ server, entities }) => {
    class Counter extends MethodActor {
      #count = 0;
      next(): number {
        return ++this.#count;
      }
    }
    const Counters = entity<Counter>("counter");
    entities.hostInMemory(Counters, () => new Counter());
    const next = () => ask(entities.at(Counters, "one")).next({}, { timeout: 30_000 });
    await next();
    await server.stop("crash");
    await new Promise<void>((resolve) => systemClock.schedule(12_000, resolve));
    const count = next();
    await server.run();
    assertEquals(await count, 2);
  }));
