// What a managed database does to its clients: standbys, failovers, connections that go silent, and long locks.

import { assert, assertEquals, assertLessOrEqual, assertRejects, assertStringIncludes } from "@std/assert";
import { StoreError } from "@cinema/cinema/durable";
import { state, turn, Writer } from "../../src/durable/engines.ts";
import { inStore, pgPool, postgresJs, serverUrl, type TestClient } from "../clients.ts";
import { engineIn } from "../engine_in.ts";
import { Relay } from "../../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { retried } from "./retried.ts";

/** The clients with their default settings. */
const DEFAULTS: Readonly<Record<string, (url: string) => TestClient>> = {
  "npm:postgres": (url) => postgresJs(url, { backoff: undefined as never }),
  "npm:pg": (url) => pgPool(url),
};

const POOL_SIZE = 10;
const WAITING = "from pg_stat_activity where wait_event = 'SyncRep'";

const change = (n: number) => turn("k/a", { state: state(`${n}`) });

/** Makes the program open every connection of its pool. */
async function fillPool({ run }: Pick<TestClient, "run">): Promise<void> {
  await Promise.allSettled(Array.from({ length: POOL_SIZE }, () => run("select pg_sleep(0.3)")));
}

/** Runs a test on a primary whose commits wait for a standby, which it reaches through `wal`. */
async function withStandby(act: (primary: PostgresServer, wal: Relay) => Promise<void>): Promise<void> {
  await using primary = await PostgresServer.start();
  await using wal = new Relay(primary.url);
  await using _standby = await primary.replica(wal.url);
  await primary.setSynchronous(true);
  await act(primary, wal);
}

for (const [name, client] of Object.entries(DEFAULTS)) {
  Deno.test(`A commit whose wait for the standby is cancelled counts only once the standby has it (${name})`, () =>
    withStandby((primary, wal) =>
      inStore(async ({ engine, run }) => {
        const shard = engine.shard("k", 0);
        const writer = await Writer.of(engineIn(engine));
        const cancel = () =>
          retried(async () => assert(await primary.value(`select pg_cancel_backend(pid) ${WAITING}`)));
        // Neither setting of the program keeps the store from waiting, or from hearing of the cancel.
        await run("set client_min_messages = error; set synchronous_commit = off");
        wal.silence();
        const written = writer.write(change(1));
        await cancel();
        assertEquals(await written, "unknown");
        let isSettled = false;
        const settled = shard.settle(writer.claim).finally(() => isSettled = true);
        await cancel();
        await cancel();
        assertEquals(isSettled, false);
        wal.disconnect();
        const { endedAt, next } = await settled;
        assertEquals([endedAt, next?.position], [1, 1]);
      }, { client, url: primary.url })
    ));

  Deno.test(`Statements that wait for a standby use few server connections, and the error names the standby (${name})`, () =>
    withStandby((primary, wal) =>
      inStore(async ({ engine }) => {
        const writer = await Writer.of(engineIn(engine));
        wal.silence();
        for (let n = 1; n <= 6; n++) {
          const calls = [writer.write(change(n)), engine.shard("k", n).take("a"), engine.renewLease("a")];
          await Promise.allSettled(calls);
        }
        assertLessOrEqual(Number(await primary.value(`select count(*) ${WAITING}`)), 4);
        const { message } = await assertRejects(() => engine.renewLease("a"), StoreError);
        assertStringIncludes(message, "waiting for a synchronous standby");
        wal.disconnect();
        await retried(() => engine.renewLease("a"));
      }, { client, url: primary.url, timeout: 800 })
    ));

  Deno.test(`The store replaces a pool full of unresponsive connections within one timeout (${name})`, async () => {
    await using relay = new Relay(serverUrl());
    await inStore(async (trial) => {
      await fillPool(trial);
      relay.silence();
      assertEquals((await trial.engine.renewLease("a")).nodes, ["a"]);
      relay.disconnect();
    }, { client, url: relay.url });
  });

  Deno.test(`The store recovers after connection attempts have hung (${name})`, async () => {
    await using relay = new Relay(serverUrl());
    await inStore(async ({ engine }) => {
      relay.hangsConnects = true;
      relay.disconnect();
      // Long enough to fill the pool.
      for (let n = 0; n < 4; n++) await assertRejects(() => engine.renewLease("a"), StoreError, "unavailable");
      relay.hangsConnects = false;
      await retried(() => engine.renewLease("a"));
      relay.disconnect();
    }, { client, url: relay.url, timeout: 1_000 });
  });

  Deno.test(`Connections that lead to a standby are closed, and nothing stale is read on them (${name})`, async () => {
    await using primary = await PostgresServer.start();
    await using standby = await primary.replica();
    await using address = new Relay(primary.url);
    await inStore(async (trial) => {
      const writer = await Writer.of(engineIn(trial.engine));
      await writer.write(change(1));
      await primary.replayedBy(standby);
      await standby.value("select pg_wal_replay_pause()");
      await writer.write(change(2));
      address.target = standby.url;
      address.disconnect();
      await retried(() => trial.run("select 1"));
      await fillPool(trial);
      address.target = primary.url;
      assertEquals((await writer.engine.load("k/a")).state?.text, "2");
      assertEquals(await writer.write(change(3)), "stored");
    }, { client, url: address.url });
  });
}

Deno.test("The client's query_timeout cancels no commit (npm:postgres)", () =>
  withStandby((primary, wal) =>
    inStore(async ({ engine }) => {
      const writer = await Writer.of(engineIn(engine));
      wal.silence();
      assertEquals(await writer.write(change(1)), "unknown");
      await primary.value("select pg_sleep(0.5)");
      assertEquals(Number(await primary.value(`select count(*) ${WAITING}`)), 1);
    }, { client: (url) => postgresJs(url, { "query_timeout": 2 }), url: primary.url })
  ));
