/**
 * How long callers wait while shards move: a node is killed, one comes, and shuts down: `deno task bench hand-over`.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities } from "@cinema/cinema/durable";
import { assignShards } from "../../src/sharding/placement/placement.ts";
import { shardOf } from "../../src/keyed/shard_of.ts";
import { Program } from "../../tests/support/program.ts";
import { inStore } from "../../tests/postgres/clients.ts";
import { Counters } from "../../tests/postgres/counters.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";

const CONFIG = ["--quiet", "--no-check", "--allow-all", "--config", "tests/postgres/deno.json"];
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** One ask: when it was sent, and how long its answer took. */
interface Asked {
  readonly shard: number;
  readonly at: number;
  readonly tookMs: number;
  readonly hasFailed: boolean;
}

const server = await PostgresServer.start();
await inStore(async ({ store, schema, engine }) => {
  await using system = new ActorSystem();
  await using node = new ClusterNode("client", "127.0.0.1:0");
  await node.join([]);
  await using entities = await Entities.open(system, { store, node });
  const asked: Asked[] = [];
  let isOver = false;
  const client = async (name: number) => {
    for (let n = name; !isOver; n += 8) {
      const at = performance.now();
      const key = `${n % 400}`;
      const ask = entities.at(Counters, key).send({ type: "add" }, { timeout: 20_000 });
      const hasFailed = await ask.then(() => false, () => true);
      asked.push({ shard: shardOf(key, engine.shards), at, tookMs: performance.now() - at, hasFailed });
    }
  };
  const show = (what: string, from: number, shards?: readonly number[]) => {
    const all = asked.filter(({ at, tookMs, shard }) => at + tookMs >= from && (shards?.includes(shard) ?? true));
    const times = all.filter(({ hasFailed }) => !hasFailed).map(({ tookMs }) => tookMs).sort((a, b) => a - b);
    const at = (part: number) => times[Math.min(times.length - 1, Math.floor(part * times.length))]!.toFixed(1);
    console.log(
      `${what.padEnd(34)} ${all.length} asks, ${all.length - times.length} failed, ` +
        `ms: median ${at(0.5)}, p99 ${at(0.99)}, slowest ${at(1)}`,
    );
  };
  const shardsOf = async (id: string) =>
    (await engine.owned(["counter"])).filter(({ owner }) => owner === id).map(({ index }) => index);
  const claims = async () => (await engine.owned(["counter"])).reduce((sum, { epoch }) => sum + epoch, 0);
  const start = async (id: string) => {
    const host = new Program(...CONFIG, "tests/postgres/cluster_process.ts", server.url, schema, id, node.addr);
    await host.until("127.0.0.1:");
    return host;
  };
  const [first, second] = await Promise.all([start("first"), start("second")]);
  // Until both are known as hosts, one of them would get all shards.
  await pause(1_500);
  const clients = Array.from({ length: 8 }, (_, name) => client(name));
  await pause(2_000);
  let from = performance.now();
  await pause(2_000);
  show("calm, two nodes", from);

  const orphans = await shardsOf("second");
  from = performance.now();
  const events = node.events.getReader();
  second.signal("SIGKILL");
  for (let next = await events.read(); !next.done; next = await events.read()) if (next.value.kind === "down") break;
  const detectedMs = performance.now() - from;
  await pause(1_000);
  show("one is killed", from, orphans);
  console.log(`  its death was known after ${detectedMs.toFixed(0)} ms`);

  const third = await start("third");
  const claimsBefore = await claims();
  const share = assignShards("counter", engine.shards, ["first", "third"]).filter((id) => id === "third").length;
  from = performance.now();
  while ((await shardsOf("third")).length === 0) await pause(100);
  const movingFrom = performance.now() - 200;
  while ((await shardsOf("third")).length < share) await pause(100);
  const seconds = ((performance.now() - from) / 1_000).toFixed(1);
  await pause(200);
  const moved = await shardsOf("third");
  show("half of the shards move to a third", movingFrom, moved);
  console.log(`  it had its ${share} shards after ${seconds} s and ${await claims() - claimsBefore} claims`);

  from = performance.now();
  await third.type("end");
  await third.ended();
  await pause(200);
  show("that one shuts down", from, moved);
  isOver = true;
  await Promise.all(clients);
  await first.type("end");
}, { url: server.url }).finally(() => server[Symbol.asyncDispose]());
Deno.exit();
