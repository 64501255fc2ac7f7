// `pg_upgrade` under a store that is in the middle of its work. NEWER_POSTGRES names the folder with the programs of a
// later major version.

import { assertEquals } from "@std/assert";
import { type LogRecord, setLogger } from "@cinema/cinema";
import { ask, Caller, DurableMethodActor, Entities, entity, workflow } from "@cinema/cinema/durable";
import postgres from "postgres";
import { binariesFolder, succeed, whyNoServer } from "../../../.tools/postgres/binaries.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { assertSample, writeSample } from "../sample_store.ts";
import { retried } from "./retried.ts";

const newer = Deno.env.get("NEWER_POSTGRES");
const ignore = whyNoServer() !== undefined || !newer;

const KEYS = Array.from({ length: 20 }, (_, at) => `order-${at}`);
const CONCURRENCY = 3;

class Cart extends DurableMethodActor<{ customer: string; items: number }> {
  add(): number {
    return ++this.state.items;
  }
}
const Carts = entity<Cart>("cart");
const Orders = workflow<void, number>("order");

/** Hosts orders that add to their cart before and after `ship`, and returns the kinds of the events from now on. */
function hostShop(entities: Entities, ship: (signal: AbortSignal) => unknown): Set<string> {
  const events = new Set<string>();
  entities.events.pipeTo(new WritableStream({ write: ({ kind }) => void events.add(kind) }));
  entities.host(Carts, () => new Cart({ customer: "ada", items: 0 }), { indexes: { byItems: ["customer", "items"] } });
  entities.host(Orders, async (_, { key, step }) => {
    await step("before", ({ at }) => ask(at(Carts, key)).add());
    await step("ship", ({ signal }) => ship(signal));
    return await step("after", ({ at }) => ask(at(Carts, key)).add());
  }, { queue: { concurrency: CONCURRENCY } });
  return events;
}

/** Starts the orders, and resolves when the queue is full of steps that never end. */
async function fillQueue(entities: Entities): Promise<void> {
  for (const key of KEYS) await entities.at(Orders, key).start();
  await retried(async () => {
    assertEquals((await entities.queue(Orders)).waiting, KEYS.length - CONCURRENCY);
    assertEquals(await entities.count(Carts, { index: "byItems", prefix: ["ada", 1] }), CONCURRENCY);
  });
}

async function assertFinished(entities: Entities, keys: readonly string[]): Promise<void> {
  assertEquals(await Promise.all(keys.map((key) => entities.at(Orders, key).result())), keys.map(() => 2));
  assertEquals(await entities.count(Carts, { index: "byItems", prefix: ["ada", 2] }), keys.length);
  assertEquals(await entities.count(Orders, { status: "done" }), keys.length);
}

function untilAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
}

/** Stops a server, and starts the newer version with its data, on its port. */
async function upgrade(old: PostgresServer): Promise<PostgresServer> {
  const hasChecksums = await old.value("show data_checksums") === "on";
  await old.stop();
  return await old.copy(async (data, as) => {
    await succeed(`${newer}/initdb`, ["-D", data, "-U", "tests", "-A", "trust", "-E", "UTF8", "--no-locale", "-N"], as);
    const isSummed = /checksum version: +1/.test(await succeed(`${newer}/pg_controldata`, [data], as));
    if (isSummed !== hasChecksums) await succeed(`${newer}/pg_checksums`, [hasChecksums ? "-e" : "-d", "-N", data], as);
    const env = { ...as.env, PGPASSWORD: new URL(old.url).password };
    const from = ["-b", binariesFolder(), "-d", `${old.folder}/data`];
    await succeed(`${newer}/pg_upgrade`, [...from, "-D", data, "-U", "tests", "--no-sync"], { ...as, env });
  }, { bin: newer!, port: old.port });
}

Deno.test("After pg_upgrade, a store opens whole and without a warning, and its work goes on", { ignore }, async () => {
  await using old = await PostgresServer.start();
  await writeSample(old.url, { schema: "sample" });
  {
    await using entities = await Entities.open(old.url);
    hostShop(entities, untilAborted);
    await fillQueue(entities);
    await entities.close({ timeout: 0 });
    await using sql = postgres(old.url);
    await using caller = await Caller.open(sql);
    await caller.start(Orders, "in-the-inbox", undefined);
  }
  await using next = await upgrade(old);

  const logged: LogRecord[] = [];
  using stack = new DisposableStack();
  stack.defer(() => setLogger(undefined));
  setLogger((record) => logged.push(record));
  await assertSample(next.url, { schema: "sample" });
  await using entities = await Entities.open(next.url);
  const events = hostShop(entities, () => {});
  await retried(async () => assertEquals(await entities.count(Orders, { status: "done" }), KEYS.length + 1));
  await assertFinished(entities, [...KEYS, "in-the-inbox"]);
  // The servers of the tests do not wait for the disk, and the store says so.
  assertEquals(logged.filter(({ message }) => !message.includes("fsync")), []);
  assertEquals([...events].sort(), ["committed", "shard-taken"]);
});

Deno.test("A replica that runs through pg_upgrade goes on, and reports no lost changes", { ignore }, async () => {
  await using stack = new AsyncDisposableStack();
  const old = stack.use(await PostgresServer.start());
  await using entities = await Entities.open(old.url);
  let canShip = false;
  const events = hostShop(entities, (signal) => canShip ? undefined : untilAborted(signal));
  await fillQueue(entities);
  canShip = true; // for the attempts that follow
  stack.use(await upgrade(old));
  await assertFinished(entities, KEYS);
  assertEquals(events.has("changes-lost"), false);
});
