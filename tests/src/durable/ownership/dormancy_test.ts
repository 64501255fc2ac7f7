// Work that must wake a dormant shard, or keep a shard from becoming dormant. In virtual time.

import { assertEquals, assertRejects } from "@std/assert";
import { ask } from "../../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  type Entities,
  entity,
  workflow,
} from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "../../sharding/nodes.ts";

/** Long enough for an idle shard to become dormant. */
const IDLE_MS = 100_000;

class Alarm extends DurableMethodActor<{ rings: number }> {
  readonly #onRing: () => unknown;

  constructor(onRing: () => unknown) {
    super({ rings: 0 });
    this.#onRing = onRing;
  }
  set({ delayMs }: { delayMs: number }, ctx: DurableContextOf<Alarm>): void {
    ctx.runLater(delayMs, { type: "ring" });
  }
  async ring(): Promise<number> {
    await this.#onRing();
    return ++this.state.rings;
  }
}
const Alarms = entity<Alarm>("alarm");
const alarmOf = (entities: Entities) => ask(entities.at(Alarms, "a"));

function start(nodes: Nodes, id: string, onRing: () => unknown = () => {}, options = {}): Promise<Entities> {
  return nodes.start(id, (node) => node.host(Alarms, () => new Alarm(onRing), { idleTimeout: 1_000, ...options }));
}

Deno.test("a call succeeds if it arrives while its idle shard is checking the store for work", async () => {
  let readsResume = Promise.resolve();
  const store = interceptedStore(new AuditedStore({ shards: 1 }), {
    async call(call, method) {
      if (method === "nextTimerAt") await readsResume;
      return await call();
    },
  });
  await using nodes = new Nodes(store);
  const delay = (ms: number) => new Promise<void>((resolve) => nodes.clock.schedule(ms, resolve));
  let handled = 0;
  const alarm = alarmOf(await start(nodes, "a", () => (handled++, delay(200))));
  await nodes.run(alarm.ring());
  readsResume = delay(IDLE_MS + 100);
  await nodes.clock.advance(IDLE_MS);
  assertEquals([await nodes.run(alarm.ring()), handled], [2, 2]);
});

Deno.test("an overdue timer fires as soon as a node has taken its shard", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const first = await start(nodes, "first");
  await nodes.run(alarmOf(first).set({ delayMs: 10_000 }));
  await nodes.run(first.close());
  await nodes.clock.advance(20_000);
  let rings = 0;
  await start(nodes, "second", () => rings++);
  const isTaken = () => nodes.events.get("second")!.some(({ kind }) => kind === "shard-taken");
  for (let tries = 0; tries < 500 && !isTaken(); tries++) await nodes.clock.advance(10);
  await nodes.clock.advance(50);
  assertEquals(rings, 1);
});

Deno.test("a shard without unfinished workflows rebuilds an outdated index of its workflows", async () => {
  const Jobs = workflow("job", () => Promise.resolve());
  // A memory store is always indexed, so this one imitates a database after an import.
  let isIndexed = true;
  const store = interceptedStore(new AuditedStore({ shards: 1 }), {
    async call(call, method) {
      const result = await call();
      if (method === "markIndexed") isIndexed = true;
      return method === "countRuns" ? { ...result, isIndexed } : result;
    },
  });
  await using nodes = new Nodes(store);
  const first = await nodes.start("first", (entities) => entities.host(Jobs));
  await nodes.run(first.at(Jobs, "a").start().then(() => first.at(Jobs, "a").result()));
  await nodes.run(first.close());
  isIndexed = false;
  await nodes.start("second", (entities) => entities.host(Jobs));
  await nodes.clock.advance(5_000);
  assertEquals(isIndexed, true);
});

Deno.test("troubles() keeps listing a held actor while its shard is idle", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const first = await start(nodes, "first");
  await nodes.run(alarmOf(first).ring());
  await nodes.run(first.close());
  const migrate = () => {
    throw new Error("The migration has a bug");
  };
  const second = await start(nodes, "second", undefined, { migrations: [{ state: migrate }] });
  await assertRejects(() => nodes.run(alarmOf(second).ring()));
  await nodes.clock.advance(IDLE_MS);
  assertEquals([...second.troubles()].map(({ key, source }) => [key, source]), [["a", "state"]]);
});
