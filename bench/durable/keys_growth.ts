/**
 * What listing in-memory actors costs as their number grows, and for how long it blocks the event loop. Run it with
 * `deno task bench keys`.
 *
 * @module
 */

import process from "node:process";
import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, entity } from "@cinema/cinema/durable";
import { MemoryNetwork } from "@cinema/cinema/remote";
import { expectHandled, times } from "../support/compare.ts";

class Session extends MethodActor {
  touch(): void {}
}
const Sessions = entity<Session>("session");

/** The CPU time of this thread, which other processes do not lengthen. */
function threadMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

/** Lists all keys, and describes the CPU time for each, and the most CPU time between two ticks of a timer. */
async function list(entities: Entities, count: number): Promise<string> {
  let tickedAt = threadMs();
  let pauseMs = 0;
  const tick = () => {
    pauseMs = Math.max(pauseMs, threadMs() - tickedAt);
    tickedAt = threadMs();
  };
  const timer = setInterval(tick, 1);
  const before = process.cpuUsage();
  const keys = await Array.fromAsync(entities.keys(Sessions));
  const { user, system } = process.cpuUsage(before);
  tick();
  clearInterval(timer);
  expectHandled(keys.length, count);
  return `${((user + system) / count).toFixed(1)} µs a key, longest pause ${Math.round(pauseMs)} ms`;
}

for (const isSharded of [false, true]) {
  for (const count of [times(20_000), times(200_000)]) {
    await using system = new ActorSystem();
    await using node = new ClusterNode("one", "one:7000", { transport: new MemoryNetwork() });
    await node.join([]);
    await using entities = await Entities.open(system, isSharded ? { node } : {});
    entities.hostInMemory(Sessions, () => new Session(), { idleTimeout: Infinity });
    for (let n = 0; n < count; n++) await ask(entities.at(Sessions, crypto.randomUUID())).touch();
    console.log(`${count} actors ${isSharded ? "in shards" : "without a cluster"}: ${await list(entities, count)}`);
  }
}
