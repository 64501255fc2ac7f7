// Whole clusters of durable actors in virtual time: nodes that are killed, cut off or slow, and a store that loses
// answers. The history of their clients is checked for linearizability and balance.

import { ActorSystem } from "../../mod.ts";
import { Entities } from "../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../src/testing/mod.ts";
import { AuditedStore } from "../support/audited.ts";
import { FaultyLink } from "../src/durable/sharding/faulty_shared_store.ts";
import { Network } from "../src/durable/sharding/network.ts";
import { check } from "../support/consistency/checker.ts";
import { hostRowRegisters } from "../support/consistency/row_register.ts";
import {
  ASK_MS,
  type Contents,
  hostWorkload,
  type Operation,
  perform,
  pick,
  randomRequest,
  send,
  TARGETS,
} from "../support/consistency/workload.ts";
import { sharedStoreOf } from "../src/durable/engines.ts";

interface Node {
  readonly entities: Entities;
  readonly link: FaultyLink;
}

const REQUESTS_PER_SECOND = 20;
const CHAOS_MS = 40_000;

/** Time for the last faults to heal, and for the last transfers to arrive. */
const SETTLE_MS = 80_000;

/** One world from a seed; returns what was wrong with it. */
export async function play(seed: number, isFenced = true): Promise<string[]> {
  const random = new SeededRandom(seed);
  const clock = new ManualClock(1_000);
  const network = new Network(clock, random);
  const shared = sharedStoreOf(new AuditedStore({ forgets: seed % 4 === 0, shards: 8 }), clock);
  const systems: ActorSystem[] = [];
  const nodes = new Map<string, Node>();
  const problems: string[] = [];
  const end = clock.now() + CHAOS_MS;
  const sleep = (ms: number) => new Promise<void>((resolve) => void clock.schedule(ms, resolve));

  const start = async (id: string): Promise<void> => {
    const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
    systems.push(system);
    const link = new FaultyLink(shared, clock, random, isFenced);
    const entities = await Entities.open(system, { store: link, node: network.node(id) });
    hostWorkload(entities, seed % 2 === 0 ? { hostRegisters: hostRowRegisters, pause: () => sleep(5) } : undefined);
    nodes.set(id, { entities, link });
  };

  const chaos = async (): Promise<void> => {
    for (let born = 3; clock.now() < end;) {
      await sleep(300 + random.next() * 2_500);
      const id = pick(random, nodes.keys());
      const { link } = nodes.get(id)!;
      const others = [...nodes.keys()].filter((other) => other !== id);
      const what = random.next();
      // Some faults end before the lease of 10 s does, and some after.
      const forMs = random.next() * 15_000;
      if (what < 0.1) {
        // The others take its shards at once, while it goes on serving its own clients.
        network.kill(id, "ended");
        sleep(forMs).then(() => link.link.isDead || network.revive(id));
      } else if (what < 0.2) {
        // From everybody and from the store, as where a switch fails.
        for (const other of others) network.cut(id, other, true);
        link.link.isCut = true;
        sleep(forMs).then(() => {
          for (const other of others) network.cut(id, other, false);
          link.link.isCut = false;
        });
      } else if (what < 0.3) {
        const other = pick(random, others);
        network.cut(id, other, true);
        sleep(forMs).then(() => network.cut(id, other, false));
      } else if (what < 0.45) {
        link.link.isCut = true;
        sleep(forMs).then(() => link.link.isCut = false);
      } else if (what < 0.6) {
        link.link.slowMs = random.next() * 1_000;
        sleep(2_000).then(() => link.link.slowMs = 0);
      } else if (what < 0.75 && nodes.size > 2) {
        nodes.delete(id);
        link.link.isDead = true;
        network.kill(id, random.next() < 0.5 ? "ended" : "silent");
      } else if (what < 0.85 && nodes.size > 2) {
        const { entities } = nodes.get(id)!;
        nodes.delete(id);
        entities.close();
      } else if (nodes.size < 5) await start(`n${++born}`);
    }
  };

  const anyNode = () => pick(random, nodes.values()).entities;
  // Requests do not wait for each other, so faults do not lessen the load.
  const clients = async (): Promise<Operation[]> => {
    const operations: Promise<Operation>[] = [];
    while (clock.now() < end) {
      // They come in bursts, so that they overlap in calm times, too.
      if (operations.length % 5 === 0) await sleep(random.next() * 10_000 / REQUESTS_PER_SECOND);
      const request = randomRequest(random, operations.length + 1);
      const operation = perform(request, () => clock.now(), async () => {
        const startedAt = clock.now();
        const result = await send(anyNode(), request);
        const tookMs = clock.now() - startedAt;
        if (tookMs > ASK_MS + 1_000) problems.push(`an ask took ${tookMs} ms`);
        return result;
      });
      operations.push(operation);
    }
    return await Promise.all(operations);
  };

  const setUp = Promise.all(["n1", "n2", "n3"].map(start));
  await clock.advance(100);
  await setUp;
  const running = Promise.all([clients(), chaos()]);
  let isOver = false;
  running.then(() => isOver = true);
  for (let steps = 0; !isOver && steps < 200; steps++) await clock.advance(1_000);
  if (!isOver) return [...problems, "the clients do not come to their end"];
  await clock.advance(SETTLE_MS);

  const finals = Promise.all(TARGETS.map(async (target) => {
    return { ...target, contents: await send<Contents>(anyNode(), { ...target, message: { type: "dump" } }) };
  }));
  await clock.advance(ASK_MS + 1_000);
  const [history] = await running;
  if (history.every(({ result }) => typeof result === "string")) problems.push("no request was answered");
  problems.push(...check(history, await finals));
  const down = Promise.all(systems.map((system) => system.shutdown({ timeout: 100 })));
  await clock.advance(30_000);
  await down;
  return problems;
}
