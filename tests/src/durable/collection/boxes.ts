// An actor whose handler is whatever function a test gives it.

import { ActorSystem, type Message } from "../../../../mod.ts";
import {
  Collection,
  type CollectionKey,
  DurableActor,
  type DurableContext,
  type DurableEvent,
  Entities,
  type EntitiesOptions,
  type Entity,
  entity,
  type HostOptions,
  type Store,
} from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";

// deno-lint-ignore no-explicit-any -- Each test stores what it likes.
type Any = any;

export interface Do extends Message<Any> {
  type: "do";
  id: number;
  data?: Any;
}
export const Boxes: Entity<Do> = entity<Do>("box");

export class Contents {
  n = 0;
  list: Any[] = [];
  counted(): void {
    this.n++;
  }
  listed({ item }: { item: Any }): void {
    this.list.push(item);
  }
  emptied(): void {
    this.list = [];
  }
}

/** What a handler of a test can use. */
export interface Inside {
  rows: Collection<CollectionKey, Any>;
  state: Contents;
  persist(event: Any): void;
  ctx: DurableContext<Do>;
  data: Any;
}

const handlers: ((inside: Inside) => unknown)[] = [];

/** A message that is handled by `handler`. */
export const doing = (handler: (inside: Inside) => unknown, data?: unknown): Do => ({
  type: "do",
  id: handlers.push(handler) - 1,
  data,
});

export class Box extends DurableActor<Do, Contents> {
  readonly rows: Collection<CollectionKey, Any>;

  constructor(name = "rows", initial: unknown = undefined) {
    super(new Contents());
    this.rows = new Collection<CollectionKey, Any>(this, name as never, initial);
  }

  do({ id, data }: Do, ctx: DurableContext<Do>): unknown {
    const state = this.state as unknown as Contents;
    return handlers[id]!({ rows: this.rows, state, persist: (event) => this.persist(event), ctx, data });
  }
}

export interface Opened extends AsyncDisposable {
  entities: Entities;
  clock: ManualClock;
  /** All events except `"committed"`. */
  events: DurableEvent[];
  run(handler: (inside: Inside) => unknown, key?: string): Promise<Any>;
}

/** Simulates the start of a process that hosts `Box` actors. */
export async function open(
  store: Store,
  options: HostOptions & EntitiesOptions & { name?: string; initial?: unknown; clock?: ManualClock } = {},
): Promise<Opened> {
  const { clock = new ManualClock(1_000), name, initial, cacheSize, ...hostOptions } = options;
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store, cacheSize });
  const events: DurableEvent[] = [];
  const write = (event: Any) => void (event.kind !== "committed" && events.push(event));
  const recorded = entities.events.pipeTo(new WritableStream({ write }));
  entities.host(Boxes, () => new Box(name, initial), hostOptions);
  return {
    entities,
    clock,
    events,
    run: (handler, key = "a") => entities.at(Boxes, key).send(doing(handler)),
    async [Symbol.asyncDispose]() {
      await entities.close();
      await system.shutdown();
      await recorded;
    },
  };
}

/** A handler that sets the keys from 0 to `count` - 1. */
export function fill(count: number, value: (n: number) => unknown = (n) => ({ n })): (inside: Inside) => void {
  return ({ rows }) => {
    for (let n = 0; n < count; n++) rows.set(n, value(n));
  };
}
