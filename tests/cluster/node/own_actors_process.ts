// Registers one actor on ten nodes that then leave, and prints how many of the nodes are still in memory.

import { delay } from "@std/async";
import { ClusterNode } from "../../../cluster/mod.ts";
import { ActorSystem } from "../../../mod.ts";
import { MemoryNetwork } from "../../../remote/mod.ts";
import { Desk, DeskProtocol, Gates } from "../../support/desk.ts";

await using system = new ActorSystem();
const desk = system.spawn(() => new Desk([], new Gates()));

/** Returns a reference to something that only the node holds. */
async function visit(): Promise<WeakRef<object>> {
  const transport = new MemoryNetwork();
  await using node = new ClusterNode("a", "a:1", { transport });
  node.register("desk", desk, DeskProtocol);
  node.register("desks", desk, DeskProtocol, { group: true });
  await node.join([]);
  return new WeakRef(transport);
}

const visits: WeakRef<object>[] = [];
for (let n = 0; n < 10; n++) visits.push(await visit());
await delay(0);
(globalThis as unknown as { gc(): void }).gc();
console.log(visits.filter((visit) => visit.deref() !== undefined).length);
