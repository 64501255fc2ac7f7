/**
 * Whether a message costs more with more keys in PostgreSQL, or with more nodes in a simulation. The floor is the same
 * work at the small size.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, MemoryStore, PostgresStore } from "@cinema/cinema/durable";
import { compare, expectHandled } from "../support/compare.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { postgresJs } from "../../tests/postgres/clients.ts";
import { Counter, Counters } from "../../tests/postgres/counters.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";

const MESSAGES = 1_000;
const CALLERS = 50;

/** Sends a message each to a thousand actors, spread over so many keys. Returns how many had counted before. */
async function addToEach(entities: Entities, keys: number): Promise<number> {
  const step = keys / MESSAGES;
  const offset = Math.floor(Math.random() * step);
  let known = 0;
  await Promise.all(Array.from({ length: CALLERS }, async (_, caller) => {
    for (let n = caller; n < MESSAGES; n += CALLERS) {
      if (await entities.at(Counters, `${n * step + offset}`).send({ type: "add" }) > 1) known++;
    }
  }));
  return known;
}

// The server ends with this process.
const { client, run } = postgresJs((await PostgresServer.start()).url);

/** Actors leave the memory at once, so each message reads one from the store and writes it. */
async function withKeys(keys: number): Promise<() => Promise<void>> {
  const schema = `keys_${keys}`;
  const store = await PostgresStore.open(client, { schema });
  await run(`insert into ${schema}.state select 'counter/' || n, 0, 0, '', '{"count":1}'
    from generate_series(0, ${keys - 1}) as n; analyze ${schema}.state`);
  const entities = await Entities.open(new ActorSystem(), { store });
  entities.host(Counters, () => new Counter({ count: 0 }), { idleTimeout: 1 });
  return async () => expectHandled(await addToEach(entities, keys), MESSAGES);
}

/** The time is the work of all nodes together. The sender hosts nothing, so each message crosses the network. */
async function withNodes(nodes: number): Promise<() => Promise<void>> {
  const sim = new Simulation({ seed: 1 });
  const store = new MemoryStore({ forgets: false });
  const start = (host: string, seeds: string[]) =>
    sim.start(host, async (process) => {
      const node = new ClusterNode(process.host, process.addr, process);
      await node.join(seeds);
      return await Entities.open(new ActorSystem(process), { store: process.reach(store), node });
    });
  const sender = await start("sender", []);
  for (let n = 0; n < nodes; n++) {
    (await start(`node-${n}`, ["sender:7000"])).host(Counters, () => new Counter({ count: 0 }));
  }
  await sim.advance(10_000);
  await sim.run(addToEach(sender, MESSAGES));
  return async () => expectHandled(await sim.run(addToEach(sender, MESSAGES)), MESSAGES);
}

compare({
  name: "growth: a message among 1,000,000 stored keys (floor: among 1,000)",
  operations: MESSAGES,
  unit: "messages",
  floor: await withKeys(1_000),
  cinema: await withKeys(1_000_000),
});
compare({
  name: "growth: a message among 30 simulated nodes (floor: among 3)",
  operations: MESSAGES,
  unit: "messages",
  floor: await withNodes(3),
  cinema: await withNodes(30),
});
