// What becomes of what was stored when the code changes.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, type Message } from "../../../../../mod.ts";
import {
  ActorHeldError,
  DurableActor,
  Entities,
  type Entity,
  entity,
  type HostOptions,
  MemoryStore,
} from "../../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../../support/audited.ts";
import { test } from "../../../../support/pure.ts";

interface Add extends Message<number> {
  readonly type: "add";
  readonly n: number;
}
const Counters: Entity<Add> = entity<Add>("counter");
const add = (n: number): Add => ({ type: "add", n });
type Make = Parameters<typeof Entities.prototype.host<Add>>[1];

/** One life of a process with this code; returns the answers to what is added. */
async function live(
  store: MemoryStore,
  make: Make,
  adding: readonly number[],
  options?: HostOptions,
): Promise<number[]> {
  await using system = new ActorSystem({ clock: new ManualClock(), onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Counters, make, options);
  const answers: number[] = [];
  for (const n of adding) answers.push(await entities.at(Counters, "a").send(add(n)));
  return answers;
}

class Plain extends DurableActor<Add, { n: number }> {
  add({ n }: Add): number {
    return this.state.n += n;
  }
}
class Total {
  n: number;
  constructor(n = 0) {
    this.n = n;
  }
  added({ n }: { n: number }): void {
    this.n += n;
  }
}
class Kept extends DurableActor<Add, Total> {
  add({ n }: Add): number {
    this.persist({ type: "added", n });
    return this.state.n;
  }
}

test("a new field has its initial value, and one that was deleted does not come back", async () => {
  const store = new AuditedStore();
  class Old extends DurableActor<Add, { n?: number; deep: { x?: number } }> {
    add({ n }: Add): number {
      delete this.state.n;
      delete this.state.deep.x;
      return n;
    }
  }
  await live(store, () => new Old({ n: 5, deep: { x: 5 } }), [1]);
  class New extends DurableActor<Add, { n?: number; deep: { x?: number; y: number } }> {
    add(): number {
      return (this.state.n ?? 0) + (this.state.deep.x ?? 0) + this.state.deep.y;
    }
  }
  assertEquals(await live(store, () => new New({ n: 5, deep: { x: 5, y: 7 } }), [1]), [7]);
});

test("a renamed field is migrated, once for each state", async () => {
  const store = new AuditedStore();
  await live(store, () => new Plain({ n: 0 }), [5]);
  class Renamed extends DurableActor<Add, { cents: number }> {
    add({ n }: Add): number {
      return this.state.cents += n;
    }
  }
  const migrations = [{ state: ({ n, ...rest }: { n?: number }) => ({ ...rest, cents: n! * 100 }) }];
  for (const expected of [501, 502]) {
    assertEquals(await live(store, () => new Renamed({ cents: 0 }), [1], { migrations }), [expected]);
  }
});

test("events that a migration renames or splits replay to the same state", async () => {
  const store = new AuditedStore();
  await live(store, () => new Kept(new Total()), [5, 7]);
  class Steps extends Total {
    counted({ times }: { times: number }): void {
      this.n += times;
    }
  }
  class Counted extends DurableActor<Add, Steps> {
    add({ n }: Add): number {
      this.persist({ type: "counted", times: n });
      return this.state.n;
    }
  }
  const renamed = { events: { added: ({ n }: { n?: number }) => ({ type: "counted", times: n }) } };
  assertEquals(await live(store, () => new Counted(new Steps()), [1], { migrations: [renamed] }), [13]);
  const split = {
    events: {
      counted: (
        { times }: { times?: number },
      ) => [{ type: "counted", times: times! - 1 }, { type: "counted", times: 1 }],
    },
  };
  assertEquals(await live(store, () => new Counted(new Steps()), [1], { migrations: [renamed, split] }), [14]);
});

test("a plain state can switch to event sourcing, and is unaffected by a changed initial state", async () => {
  const store = new MemoryStore({ forgets: false });
  await live(store, () => new Plain({ n: 0 }), [5]);
  const many = await live(store, () => new Kept(new Total(100)), Array.from({ length: 2_500 }, () => 1));
  assertEquals(many.at(-1), 2_505);
  assertEquals(await live(store, () => new Kept(new Total(3)), [1]), [2_506]);
});

test("an unreadable event holds the actor and is named in the error, until compatible code is deployed", async () => {
  const store = new AuditedStore();
  await live(store, () => new Kept(new Total()), [5]);
  const error = await assertRejects(() => live(store, () => new Plain({ n: 0 }), [1]), ActorHeldError);
  assertEquals(error.outcome, "not-delivered");
  assertEquals(
    error.message,
    'Cannot handle "add": /counter/a is held, because event 1 ("added") cannot be read: ' +
      'The state has no method for the event "added"',
  );
  assertEquals(await live(store, () => new Kept(new Total()), [1]), [6]);
});

test("older code throws ActorHeldError for state that newer code has written", async () => {
  const store = new AuditedStore();
  await live(store, () => new Plain({ n: 0 }), [5], { migrations: [{}] });
  const error = await assertRejects(() => live(store, () => new Plain({ n: 0 }), [1]), ActorHeldError);
  assert(error.message.includes("newer code"), error.message);
  assertEquals(await live(store, () => new Plain({ n: 0 }), [1], { migrations: [{}] }), [6]);
});

test("an unreadable snapshot is skipped, and the state is replayed from its events", async () => {
  const store = new MemoryStore({ forgets: false });
  await live(store, () => new Kept(new Total()), Array.from({ length: 150 }, () => 1));
  const migrations = [{
    state: (state: { n?: number }) => {
      if (state.n! > 0) throw new Error("I know nothing of this");
      return state;
    },
  }];
  assertEquals(await live(store, () => new Kept(new Total()), [1], { migrations }), [151]);
});
