/**
 * What a request to a group costs as the group grows, while other names of the cluster come and go. Run it with
 * `deno task bench groups`.
 *
 * @module
 */

import process from "node:process";
import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { MemoryNetwork, protocol } from "@cinema/cinema/remote";
import { times } from "../support/compare.ts";
import { medianPair, type Pair, ratioOf } from "../support/median_pair.ts";

const REQUESTS = times(1_000);
const WARM_UPS = 2;
const RUNS = 9;
const ROUTINGS = { "round-robin": "round-robin", "least-busy": "least-busy", "by key": { key: () => "ada" } } as const;

class Worker extends MethodActor {
  work(): void {}
}
const Working = protocol(Worker, ["work"]);

await using system = new ActorSystem();
await using node = new ClusterNode("one", "one:7000", { transport: new MemoryNetwork() });
await node.join([]);
for (const [group, members] of Object.entries({ small: 5, large: 500 })) {
  for (let n = 0; n < members; n++) node.register(group, system.spawn(() => new Worker()), Working, { group: true });
}

/** The CPU time in µs of a request, which registers a session, asks the group, and stops the session. */
async function microsOf(workers: { work(): Promise<void> }): Promise<number> {
  const before = process.cpuUsage();
  for (let request = 0; request < REQUESTS; request++) {
    const session = system.spawn(() => new Worker());
    node.register(`session-${request}`, session, Working);
    await workers.work();
    await system.stop(session);
  }
  const used = process.cpuUsage(before);
  return (used.user + used.system) / REQUESTS;
}

const client = new ClusterClient(node);
for (const [name, routing] of Object.entries(ROUTINGS)) {
  const small = ask(client.pool("small", Working, { routing }));
  const large = ask(client.pool("large", Working, { routing }));
  const pairs: Pair[] = [];
  for (let run = 0; run < WARM_UPS + RUNS; run++) pairs.push([await microsOf(small), await microsOf(large)]);
  const pair = medianPair(pairs.slice(WARM_UPS));
  const [few, many] = pair.map(Math.round);
  console.log(`${name}: ${few} µs with 5 members, ${many} µs with 500; ratio ${ratioOf(pair).toFixed(2)}`);
}
