// The order of a close, in one process and on replicas: actors by key first, while durable actors still serve them.

import { assertEquals, assertLess, assertRejects } from "@std/assert";
import { ActorSystem, ask, type ContextOf, MailboxClosedError, MethodActor, tell } from "../../../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";

class Total extends DurableMethodActor<{ views: number }> {
  add({ views }: { views: number }): number {
    return this.state.views += views;
  }
}
const Totals = entity<Total>("total");

/** Passes its views to the key `next` when it stops, or else to the total. */
class Counter extends MethodActor {
  readonly #entities: Entities;
  #views = 0;
  #next: string | undefined;
  #saveMs = 0;
  constructor(entities: Entities) {
    super();
    this.#entities = entities;
  }
  view({ views = 1, next, saveMs = 0 }: { views?: number; next?: string; saveMs?: number }): void {
    this.#views += views;
    this.#next = next;
    this.#saveMs = saveMs;
  }
  async poll(_: object, ctx: ContextOf<Counter>): Promise<void> {
    for (;;) await ctx.sleep(200);
  }
  async repeat(_: object, ctx: ContextOf<Counter>): Promise<void> {
    await ctx.sleep(100);
    await tell(this.#entities.at(Counters, "page")).repeat();
  }
  fail(): void {
    throw new Error("A bad message");
  }
  async rest(_: object, ctx: ContextOf<Counter>): Promise<void> {
    await ctx.sleep(100);
  }
  override async stopped(): Promise<void> {
    const views = this.#views;
    await new Promise<void>((resolve) => this.#entities.system.clock.schedule(this.#saveMs, resolve));
    if (this.#next === undefined) await ask(this.#entities.at(Totals, "all")).add({ views });
    else await ask(this.#entities.at(Counters, this.#next)).view({ views });
  }
}
const Counters = entity<Counter>("counter");

function host(entities: Entities): void {
  entities.host(Totals, () => new Total({ views: 0 }));
  entities.hostInMemory(Counters, () => new Counter(entities), { capacity: 16 });
}

/** Runs `act`, closes all processes together, and returns the total that the next process finds. */
async function totalAfter(replicas: number, act: (entities: Entities, nodes: Nodes) => Promise<unknown>) {
  using _log = recordLog();
  await using nodes = new Nodes();
  const store = new MemoryStore();
  async function open(id: string): Promise<Entities> {
    if (replicas > 0) return await nodes.start(id, host);
    const entities = await Entities.open(new ActorSystem({ clock: nodes.clock }), { store });
    host(entities);
    return entities;
  }
  const all = [await open("a"), ...replicas === 2 ? [await open("b")] : []];
  await nodes.clock.advance(2_000);
  await nodes.run(act(all[0]!, nodes));
  await nodes.run(Promise.all(all.map((entities) => entities.close())));
  const next = await open("next");
  const total = await nodes.run(ask(next.at(Totals, "all")).add({ views: 0 }));
  await nodes.run(next.close());
  return total;
}

for (const [replicas, where] of ["in one process", "on the only replica", "on two replicas"].entries()) {
  Deno.test(`close() stores saves that take 4 s, ${where}`, async () => {
    const total = await totalAfter(replicas, async (entities) => {
      for (let key = 0; key < 10; key++) await ask(entities.at(Counters, `${key}`)).view({ saveMs: 4_000 });
    });
    assertEquals(total, 10);
  });
  if (replicas === 2) continue;

  Deno.test(`close() stores a save that goes through another key, ${where}`, async () => {
    const viewed = (entities: Entities) => ask(entities.at(Counters, "page")).view({ next: "site" });
    assertEquals(await totalAfter(replicas, viewed), 1);
  });

  Deno.test(`close() aborts an endless handler, and its actor still saves, ${where}`, async () => {
    const total = await totalAfter(replicas, async (entities) => {
      const counter = tell(entities.at(Counters, "page"));
      await counter.view({});
      await counter.poll();
      await counter.view({});
    });
    assertEquals(total, 1);
  });

  Deno.test(`close() waits for each actor that takes over a mailbox, and for waiting senders, ${where}`, async () => {
    const total = await totalAfter(replicas, async (entities) => {
      const counter = tell(entities.at(Counters, "page"));
      await counter.rest();
      for (let n = 0; n < 10; n++) {
        counter.view({ saveMs: 10 });
        counter.fail();
      }
    });
    assertEquals(total, 10);
  });

  Deno.test(`close() refuses a call by key from outside an actor, ${where}`, async () => {
    await totalAfter(replicas, async (entities, nodes) => {
      await ask(entities.at(Counters, "page")).view({ saveMs: 1_000 });
      entities.close();
      await new Promise<void>((resolve) => nodes.clock.schedule(100, resolve));
      await assertRejects(() => ask(entities.at(Counters, "other")).view({}), MailboxClosedError);
    });
  });
}

for (
  const { method, hasHandover, timeout, limitMs } of [
    { method: "repeat", hasHandover: false, timeout: undefined, limitMs: 11_000 },
    { method: "poll", hasHandover: true, timeout: undefined, limitMs: 11_000 },
  ] as const
) {
  Deno.test(`the last host closes within ${limitMs} ms despite ${method}(), with the timeout ${timeout}`, async () => {
    using _log = recordLog();
    await using nodes = new Nodes();
    const entities = await nodes.start("a", (entities) => {
      entities.host(Totals, () => new Total({ views: 0 }));
      const options = hasHandover ? { handover: () => 0 } : {};
      entities.hostInMemory(Counters, (_key, _state?: number) => new Counter(entities), options);
    });
    await nodes.run(tell(entities.at(Counters, "page"))[method]());
    const startedAt = nodes.clock.now();
    let closeMs = Infinity;
    entities.close({ timeout }).then(() => closeMs = nodes.clock.now() - startedAt);
    await nodes.clock.advance(45_000);
    assertLess(closeMs, limitMs);
  });
}

Deno.test("close() without a time limit waits for the backlog of an ordinary actor", async () => {
  await using nodes = new Nodes();
  const system = new ActorSystem({ clock: nodes.clock });
  const entities = await Entities.open(system, { store: new MemoryStore() });
  host(entities);
  const counter = system.spawn(() => new Counter(entities));
  for (let n = 0; n < 120; n++) await tell(counter).rest();
  let closeMs = Infinity;
  const startedAt = nodes.clock.now();
  entities.close({ timeout: Infinity }).then(() => closeMs = nodes.clock.now() - startedAt);
  await nodes.clock.advance(60_000);
  assertEquals(Math.round(closeMs / 1_000), 12);
});
