// A kind of workflow that runs any code in virtual time.

import { ActorSystem, type Message, type UnobservedFailure } from "../../../mod.ts";
import {
  DurableActor,
  type DurableEvent,
  Entities,
  type Entity,
  entity,
  type MemoryStore,
  type Store,
  type Workflow,
  workflow,
  type WorkflowCode,
  type WorkflowOptions,
  type WorkflowRef,
} from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";

export interface Note extends Message {
  readonly type: "note";
  readonly text: string;
}
interface Add extends Message<number> {
  readonly type: "add";
  readonly n: number;
}
interface Read extends Message<number> {
  readonly type: "read";
}
type Mail = Note | Add;
export const Jobs: Workflow<unknown, unknown, Mail> = workflow<unknown, unknown, Mail>("job" as never);
export type Code = WorkflowCode<unknown, unknown, Mail>;
export type Job = WorkflowRef<unknown, unknown, Mail>;
export const Counters: Entity<Add | Read> = entity<Add | Read>("counter");
class Counter extends DurableActor<Add | Read, { total: number }> {
  read(): number {
    return this.state.total;
  }
  add({ n }: Add): number {
    return this.state.total += n;
  }
}

export const hostCounters = (entities: Entities): void => entities.host(Counters, () => new Counter({ total: 0 }));

interface World {
  readonly store?: Store;
  readonly clock?: ManualClock;
  readonly options?: WorkflowOptions<unknown, unknown, Mail>;
  /** Receives what goes to `onUnobservedFailure`. */
  readonly failures?: UnobservedFailure[];
}

/** Simulates one process lifetime that hosts `code`. `act` receives the workflow with the key "a". */
export async function live<T>(
  code: Code,
  act: (job: ReturnType<typeof at>, clock: ManualClock, entities: Entities) => Promise<T>,
  { store = new AuditedStore(), clock = new ManualClock(), options = {}, failures = [] }: World = {},
): Promise<T> {
  await using system = new ActorSystem({ clock, onUnobservedFailure: (failure) => void failures.push(failure) });
  await using entities = await Entities.open(system, { store });
  entities.host(Counters, () => new Counter({ total: 0 }));
  entities.host(Jobs, code, options);
  return await act(at(entities), clock, entities);
}

/** Like `live`, but the process never closes: the next one takes the store from it, as after a crash. */
export async function liveAndDie(
  code: Code,
  act: (job: Job, clock: ManualClock, entities: Entities) => Promise<unknown>,
  { store, clock, options = {} }: World & { clock: ManualClock },
): Promise<void> {
  // The process gets a separate clock, so that none of its timers fires after the simulated crash.
  const own = new ManualClock(clock.now());
  const entities = await Entities.open(new ActorSystem({ clock: own, onUnobservedFailure: () => {} }), { store });
  entities.host(Counters, () => new Counter({ total: 0 }));
  entities.host(Jobs, code, options);
  await act(at(entities), own, entities);
  await clock.advance(own.now() - clock.now());
}

/** A workflow's outcome after an hour, both on a store that forces a replay after each turn and on a normal one. */
export async function outcomeOf(code: Code, before: () => void = () => {}): Promise<string> {
  const outcomes = new Set<string>();
  for (const forgets of [true, false]) {
    before();
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(3_600_000);
      const { kind, error } = await job.status();
      outcomes.add(`${kind}: ${kind === "done" ? JSON.stringify(await job.result()) : error}`);
    }, { store: new AuditedStore({ forgets }) });
  }
  return [...outcomes].join(" or ");
}

export const newWorld = (): { store: MemoryStore; clock: ManualClock } => ({
  store: new AuditedStore(),
  clock: new ManualClock(),
});
export const delay = (clock: ManualClock, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.schedule(ms, resolve));
export const at = (entities: Entities, key = "a"): Job => entities.at(Jobs, key);
export const hang = (): Promise<never> => new Promise<never>(() => {});

export const statuses = async (job: Job): Promise<string[]> =>
  (await job.history())!.entries.map(({ name, status }) => `${name}: ${status}`);

/** The repairs that are reported from now on. */
export function repairsOf(entities: Entities): string[] {
  const repairs: string[] = [];
  (async () => {
    for await (const event of entities.events as ReadableStream<DurableEvent>) {
      if (event.kind === "repaired") repairs.push([event.action, event.key, ...Object.values(event.details)].join(" "));
    }
  })();
  return repairs;
}

/** How a workflow of this code ends, or why it is held. */
export async function endOf(code: Code, forgets = true): Promise<string> {
  return await live(code, async (job, clock) => {
    await job.start(1);
    for (let minute = 0; minute < 10; minute++) {
      await clock.advance(60_000);
      await new Promise((resolve) => setTimeout(resolve, 1)); // for code that waits for real time, which it may not
    }
    const { kind, error } = await job.status();
    if (kind === "held") return `held: ${error}`;
    if (kind !== "done") return `${kind}: ${error}`;
    return `done: ${JSON.stringify(await job.result())}`;
  }, { store: new AuditedStore({ forgets }) });
}
