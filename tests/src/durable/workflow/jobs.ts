// A kind of workflow that runs any code in virtual time.

import { ActorSystem, type Message } from "../../../../mod.ts";
import {
  DurableActor,
  Entities,
  type Entity,
  entity,
  MemoryStore,
  type Store,
  type Workflow,
  workflow,
  type WorkflowCode,
  type WorkflowOptions,
  type WorkflowRef,
} from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";

export interface Note extends Message {
  readonly type: "note";
  readonly text: string;
}
interface Add extends Message<number> {
  readonly type: "add";
  readonly n: number;
}
export const Jobs: Workflow<unknown, unknown, Note> = workflow<unknown, unknown, Note>("job" as never);
export type Code = WorkflowCode<unknown, unknown, Note>;
export const Counters: Entity<Add> = entity<Add>("counter");
class Counter extends DurableActor<Add, { total: number }> {
  add({ n }: Add): number {
    return this.state.total += n;
  }
}

interface World {
  readonly store?: Store;
  readonly clock?: ManualClock;
  readonly options?: WorkflowOptions<unknown, unknown, Note>;
}

/** One life of a process that runs this code; `act` gets the workflow "a". */
export async function live<T>(
  code: Code,
  act: (job: ReturnType<typeof at>, clock: ManualClock, entities: Entities) => Promise<T>,
  { store = new MemoryStore(), clock = new ManualClock(), options = {} }: World = {},
): Promise<T> {
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Counters, () => new Counter({ total: 0 }));
  entities.host(Jobs, code, options);
  return await act(at(entities), clock, entities);
}
export const at = (entities: Entities, key = "a"): WorkflowRef<unknown, unknown, Note> => entities.at(Jobs, key);
export const test = (name: string, fn: () => Promise<void>): void => Deno.test({ name, permissions: "none", fn });
export const hang = (): Promise<never> => new Promise<never>(() => {});
