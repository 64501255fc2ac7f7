/**
 * The counters in Cinema, with default options: an actor for each key, or one actor with a name.
 *
 * @module
 */

import { type ActorRef, ActorSystem, ask, type MessagesOf, MethodActor, tell } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { Entities, entity } from "@cinema/cinema/keyed";
import { protocol } from "@cinema/cinema/remote";
import type { Counters, Role, Setup } from "./orders.ts";

export async function open({ role, ports, count }: Setup, contender: "named" | "keys"): Promise<Counters> {
  class Counter extends MethodActor {
    #total = 0;
    add({ n }: { n: number }): number {
      count();
      return this.#total += n;
    }
    where(): Role {
      return role;
    }
  }

  const system = new ActorSystem();
  // The failure detector of this preset tolerates a busy machine.
  const node = new ClusterNode(role, `127.0.0.1:${ports[role]}`, { preset: "wan" });
  await node.join(role === "owner" ? [] : [`127.0.0.1:${ports.owner}`]);
  let at: (key: string) => ActorRef<MessagesOf<Counter>>;
  if (contender === "keys") {
    const Keys = entity<Counter>("counter");
    const entities = await Entities.open(system, { node });
    entities.hostInMemory(Keys, () => new Counter(), { idleTimeout: Infinity });
    at = (key) => entities.at(Keys, key);
  } else {
    const CounterProtocol = protocol(Counter, ["add", "where"]);
    if (role === "owner") node.register("counter", system.spawn(() => new Counter()), CounterProtocol);
    await node.waitForActor("counter");
    const counter = new ClusterClient(node).remoteAddr("counter", CounterProtocol);
    at = () => counter;
  }
  return {
    ask: (key) => ask(at(key)).add({ n: 1 }),
    tell: (key) => tell(at(key)).add({ n: 1 }),
    where: (key) => ask(at(key)).where(),
  };
}
