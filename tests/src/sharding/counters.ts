// Counters on many shards, hosted with any number of migrations.

import type { Message } from "../../../mod.ts";
import { DurableActor, type Entities, type Entity, entity } from "../../../src/durable/mod.ts";
import type { Nodes } from "./nodes.ts";

export type Add = Message<number> & { type: "add" };
export const Counters: Entity<Add> = entity<Add>("wallet");
export class Sum {
  total = 0;
  added(_: object): void {
    this.total++;
  }
}
export class Counter extends DurableActor<Add, Sum> {
  add(): number {
    this.persist({ type: "added" });
    return this.state.total;
  }
}
export const hosting = (version: number): (entities: Entities) => void => (entities) =>
  entities.host(Counters, () => new Counter(new Sum()), { migrations: new Array(version).fill({}) });
export const KEYS: string[] = Array.from({ length: 40 }, (_, n) => `key-${n}`);

export const addAll = (entities: Entities, keys: string[] = KEYS): Promise<number[]> =>
  Promise.all(keys.map((key) => entities.at(Counters, key).send({ type: "add" })));
export const count = (nodes: Nodes, id: string, kind: string): number =>
  nodes.events.get(id)!.filter((one) => one.kind === kind).length;
