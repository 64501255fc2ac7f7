// A durable actor that adds numbers, and fails for some of them.

import { type Message, Rejection } from "../../../mod.ts";
import { DurableActor, type Entities, type Entity, entity } from "../../../src/durable/mod.ts";

export interface Add extends Message<number> {
  readonly type: "add";
  readonly n: number;
}
export const Sums: Entity<Add> = entity<Add>("sum");
export const add = (n: number): Add => ({ type: "add", n });

/** Each change is an event. */
export class Total {
  sum = 0;
  added({ n }: { n: number }): void {
    this.sum += n;
  }
}
export class Sum extends DurableActor<Add, Total> {
  add({ n }: Add): number {
    if (n === 13) throw new Rejection("Bad luck", { n });
    if (n === 666) throw new RangeError("A bug");
    this.persist({ type: "added", n });
    return this.state.sum;
  }
}
export const host = (entities: Entities): void => entities.host(Sums, () => new Sum(new Total()));
