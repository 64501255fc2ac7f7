// Which restarts of the server a claim outlasts, and what that means for running steps.

import { assert, assertEquals } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, workflow } from "@cinema/cinema/durable";
import postgres from "postgres";
import { Relay } from "../../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import type { SharedStore } from "../../../src/durable/store/shared_store.ts";
import { state, turn, Writer } from "../../src/durable/engines.ts";
import { CLIENTS, inStore, type Trial, type TrialOptions } from "../clients.ts";
import { engineIn } from "../engine_in.ts";
import { retried } from "./retried.ts";

const change = (n: number) => turn("k/a", { state: state(`${n}`) });

interface Scene extends Trial {
  readonly server: PostgresServer;
  readonly address: Relay;
}

function test(name: string, act: (scene: Scene) => Promise<void>, options: TrialOptions = {}): void {
  Deno.test(name, async () => {
    await using server = await PostgresServer.start();
    await using address = new Relay(server.url);
    await inStore((trial) => act({ ...trial, server, address }), { ...options, url: address.url });
  });
}

async function restart(server: PostgresServer, meanwhile?: "keep" | "restore"): Promise<void> {
  await server.stop();
  if (meanwhile !== undefined) await server[meanwhile]();
  await server.run();
}

/** The node "a", with a lease, a shard and a commit. */
async function owner(engine: SharedStore, known: readonly string[] = []): Promise<Writer> {
  await engine.renewLease("a", () => known);
  const writer = await Writer.of(engineIn(engine));
  await writer.write(change(0));
  return writer;
}

/** Whether a claim still holds. The read finds the connections that are broken. */
async function holds(engine: SharedStore, writer: Writer): Promise<boolean> {
  await engine.owned([]);
  const result = await writer.write(change(1));
  assert(result === "stored" || result === "went-back", result);
  return result === "stored";
}

for (const [name, client] of Object.entries(CLIENTS)) {
  test(`A claim outlasts clean restarts, whichever statement finds them (${name})`, async ({ server, engine }) => {
    const writer = await owner(engine);
    const shard = engine.shard("k", 0);
    await restart(server);
    assertEquals((await engine.renewLease("a")).timeline, writer.claim.timeline);
    await restart(server);
    assertEquals(await writer.write(change(1)), "stored");
    assertEquals((await engine.renewLease("a")).nodes, ["a"]);
    await restart(server);
    await shard.moveCursor("p", 7, writer.claim);
    assertEquals(await writer.engine.cursor("p"), 7);
    assertEquals(await engine.lostChanges!(), []);
  }, { client });
}

test("A crash ends a claim, even if a clean restart follows", async ({ server, engine }) => {
  const writer = await owner(engine);
  await server.stop("crash");
  await server.run();
  await restart(server);
  assertEquals(await holds(engine, writer), false);
});

test("A promotion ends a claim, even if a clean restart follows", async ({ server, engine, address }) => {
  await using standby = await server.replica();
  const writer = await owner(engine);
  await server.replayedBy(standby);
  await standby.promote();
  await restart(standby);
  address.target = standby.url;
  await server.stop();
  assertEquals(await holds(engine, writer), false);
});

for (const hasBeat of [true, false]) {
  const run = `a run ${hasBeat ? "with" : "without"} a heartbeat`;
  test(`A copy from the shutdown before ${run} ends the timeline, and is reported`, async ({ server, engine }) => {
    const writer = await owner(engine);
    await restart(server, "keep");
    assert(await holds(engine, writer));
    if (hasBeat) await engine.renewLease("a");
    await restart(server, "restore");
    assert((await engine.renewLease("a")).timeline !== writer.claim.timeline);
    assertEquals(await engine.lostChanges!(), [{ kind: "k", index: 0 }]);
  });
}

test("Two nodes agree on a clean restart", ({ server, engine, schema }) =>
  inStore(async ({ engine: other }) => {
    await other.renewLease("b");
    const writer = await owner(engine);
    await other.renewLease("b");
    await restart(server);
    const [isHeld, { timeline }] = await Promise.all([holds(engine, writer), other.renewLease("b")]);
    assertEquals([isHeld, timeline], [true, writer.claim.timeline]);
  }, { url: server.url, schema }));

test("A claim ends if only another node has seen the run that was rolled back", ({ server, engine, schema }) =>
  inStore(async ({ engine: other }) => {
    await other.renewLease("b");
    const writer = await owner(engine);
    await restart(server, "keep");
    await other.renewLease("b");
    await restart(server, "restore");
    const [isHeld] = await Promise.all([holds(engine, writer), other.renewLease("b")]);
    assertEquals(isHeld, false);
  }, { url: server.url, schema }));

test("A claim ends if the server has never heard of a node that the cluster knows", async ({ server, engine }) => {
  const writer = await owner(engine, ["newcomer"]);
  await restart(server);
  assertEquals(await holds(engine, writer), false);
});

test("A server that withholds its statistics works, and its restart ends a claim", async ({ server, run }) => {
  await run(`create role app login password 'app'; grant create on database postgres to app;
    revoke select on pg_stat_archiver from public`);
  await inStore(async ({ engine }) => {
    const writer = await owner(engine);
    await restart(server);
    assertEquals(await holds(engine, writer), false);
  }, { url: Object.assign(new URL(server.url), { username: "app", password: "app" }).href });
});

/** Runs one step that adds a row and then waits, while `disturb` happens. Returns its attempts. */
async function attemptsThrough(
  { store, address }: Scene,
  sort: "step" | "transaction",
  disturb: (endStep: () => void) => Promise<void>,
) {
  await using sql = postgres(address.url, { backoff: () => 0.1, onnotice: () => {} });
  await sql`create table sale(id int primary key)`;
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  const [written, disturbed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let attempts = 0;
  const sell = async (client: Pick<typeof sql, "unsafe">) => {
    attempts++;
    await client.unsafe("insert into sale values (1) on conflict do nothing");
    written.resolve();
    await disturbed.promise;
  };
  const Sales = workflow(
    "sale",
    (_: void, { step, transaction }) =>
      sort === "step" ? step("sell", () => sell(sql)) : transaction("sell", sql, sell, { tries: 1 }),
  );
  entities.host(Sales);
  await entities.at(Sales, "1").start();
  await written.promise;
  await disturb(disturbed.resolve).finally(disturbed.resolve);
  await retried(() => entities.at(Sales, "1").result());
  assertEquals((await sql`select from sale`).length, 1);
  return attempts;
}

test("A step runs on through a clean restart", async (scene) => {
  assertEquals(await attemptsThrough(scene, "step", () => restart(scene.server)), 1);
});

test("A step runs again after a crash, which may have lost nothing but that step's own write", async (scene) => {
  const { server } = scene;
  const crash = async () => {
    // So it would be on a copy of the disk from just before the write.
    await server.value("delete from sale");
    await server.stop("crash");
    await server.run();
  };
  assertEquals(await attemptsThrough(scene, "step", crash), 2);
});

test("A transaction that a long restart has rolled back costs its step no try", async (scene) => {
  const { server, engine } = scene;
  const stayAway = async (endStep: () => void) => {
    await server.stop();
    endStep();
    for (let timeouts = 0; timeouts < 2; timeouts++) await Promise.allSettled([engine.owned([])]);
    await server.run();
  };
  assertEquals(await attemptsThrough(scene, "transaction", stayAway), 2);
}, { timeout: 2_000 });
