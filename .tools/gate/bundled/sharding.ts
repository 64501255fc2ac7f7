// Cluster sharding in memory: one node hosts a kind, and the other calls it.

import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, entity } from "@cinema/cinema/keyed";

class Counter extends MethodActor {
  #count = 0;
  add(): number {
    return ++this.#count;
  }
}
const Counters = entity<Counter>("counter");

await using system = new ActorSystem();
await using first = new ClusterNode("first", "127.0.0.1:0");
await first.join([]);
await using host = await Entities.open(system, { node: first });
host.hostInMemory(Counters, () => new Counter());
await ask(host.at(Counters, "ada")).add();

await using otherSystem = new ActorSystem();
await using second = new ClusterNode("second", "127.0.0.1:0");
await second.join([first.addr]);
await using caller = await Entities.open(otherSystem, { node: second });
console.log(await ask(caller.at(Counters, "ada")).add());
