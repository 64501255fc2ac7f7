// Handovers of ordinary actors that take long to stop. In virtual time.

import { assertEquals, assertRejects } from "@std/assert";
import { Actor, type Context, HandlerAbandonedError, type Message } from "../../../../mod.ts";
import { DurableActor, type DurableContext, Entities, entity } from "../../../../src/durable/mod.ts";
import { LEASE_MS, TRY_SEND_BUFFER_MS } from "../../../../src/keyed/limits.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { Nodes } from "../nodes.ts";

interface Work extends Message<string> {
  readonly type: "work";
  readonly ms: number;
  /** The key that is asked afterwards. */
  readonly next?: string;
}
const Workers = entity<Work>("worker");

/** Starts the nodes "a", which has all shards, and "b". `running` has an entry such as "ada@a" for each actor. */
async function start(nodes: Nodes, stopTimeout: number): Promise<{ a: Entities; running: Set<string> }> {
  const running = new Set<string>();
  const host = (entities: Entities, id: string) =>
    entities.hostInMemory(Workers, (key) =>
      new class extends Actor<Work> {
        override started(): void {
          running.add(`${key}@${id}`);
        }
        override stopped(): void {
          running.delete(`${key}@${id}`);
        }
        async work({ ms, next }: Work): Promise<string> {
          await new Promise<void>((resolve) => void nodes.clock.schedule(ms, resolve));
          return next === undefined ? id : await entities.at(Workers, next).send({ type: "work", ms: 0 });
        }
      }(), { always: ["ada", "bob"], stopTimeout });
  const a = await nodes.start("a", host);
  await nodes.clock.advance(100);
  await nodes.start("b", host);
  await nodes.clock.advance(100);
  return { a, running };
}

Deno.test("a singleton does not start elsewhere while a closing node drains it for longer than the lease", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const { a, running } = await start(nodes, Infinity);
  a.at(Workers, "ada").trySend({ type: "work", ms: 2 * LEASE_MS });
  a.close();
  await nodes.clock.advance(1.5 * LEASE_MS);
  assertEquals(running, new Set(["ada@a"]));
  await nodes.clock.advance(LEASE_MS);
  assertEquals(running, new Set(["ada@b", "bob@b"]));
});

Deno.test("a closing node that loses the store stops the singletons that still wait for their handover", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 7 }));
  const { a, running } = await start(nodes, Infinity);
  a.at(Workers, "ada").trySend({ type: "work", ms: 2 * LEASE_MS });
  a.close();
  await nodes.clock.advance(100);
  assertEquals(running, new Set(["ada@a", "bob@a"]));
  nodes.link("a").isCut = true;
  await nodes.clock.advance(0.8 * LEASE_MS);
  assertEquals(running, new Set(["ada@a"]));
});

Deno.test("a handler that asks a key of its own shard holds up the handover for its stopTimeout at most", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const { a } = await start(nodes, 100);
  const stuck = a.at(Workers, "ada").send({ type: "work", ms: 10, next: "bob" });
  const queued = a.at(Workers, "ada").send({ type: "work", ms: 0 });
  await nodes.run(Promise.all([assertRejects(() => stuck, HandlerAbandonedError), a.close()]), 200);
  assertEquals(await nodes.run(queued), "b");
});

Deno.test("a message of trySend() outlasts a slow handover", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const { a, running } = await start(nodes, Infinity);
  const sender = await nodes.start("sender", () => {});
  a.at(Workers, "ada").trySend({ type: "work", ms: 2 * TRY_SEND_BUFFER_MS });
  a.close();
  await nodes.clock.advance(100);
  sender.at(Workers, "cy").trySend({ type: "work", ms: 0 });
  await nodes.clock.advance(3 * TRY_SEND_BUFFER_MS);
  assertEquals(running, new Set(["ada@b", "bob@b", "cy@b"]));
});

interface Count extends Message<number> {
  readonly type: "count";
}
const Totals = entity<Count>("total");

class Total extends DurableActor<Count, { n: number }> {
  count(): number {
    return ++this.state.n;
  }
}

/** Hosts the totals, and a singleton that counts once, 2 s into its `stopped` hook. `log` has its starts and saves. */
function hostSaver(entities: Entities, log: string[]): void {
  const total = entities.at(Totals, "all");
  entities.host(Totals, () => new Total({ n: 0 }));
  entities.hostInMemory(Workers, () =>
    new class extends Actor<Work> {
      override started(): void {
        log.push("started");
      }
      override async stopped(): Promise<void> {
        await new Promise<void>((resolve) => void entities.system.clock.schedule(2_000, resolve));
        log.push(await total.send({ type: "count" }).then(() => "saved", () => "refused"));
      }
      async work({ ms }: Work, ctx: Context<Work>): Promise<string> {
        for (;; await ctx.sleep(ms)) await total.send({ type: "count" });
      }
    }(), { always: ["ada"] });
}

Deno.test("a single process keeps its durable actors open for what an in-memory actor saves at the close", async () => {
  await using system = new VirtualSystem();
  const entities = await Entities.open(system, { store: new AuditedStore() });
  const log: string[] = [];
  hostSaver(entities, log);
  await system.clock.advance(100);
  await Promise.all([entities.close(), system.clock.advance(2_100)]);
  assertEquals(log, ["started", "saved"]);
});

Deno.test("the last replica keeps its durable actors open too, and starts no singleton meanwhile", async () => {
  await using nodes = new Nodes();
  const log: string[] = [];
  const last = await nodes.start("last", (entities) => hostSaver(entities, log));
  let pollers = 0;
  last.hostInMemory(entity<Count>("poller"), () =>
    new class extends Actor<Count> {
      readonly #number = ++pollers;
      count(): number {
        return this.#number;
      }
    }(), { always: ["mail"] });
  await nodes.clock.advance(100);
  await nodes.run(last.close(), 2_100);
  assertEquals([log, pollers], [["started", "saved"], 1]);
});

Deno.test("close() aborts an in-memory handler that asks in a loop, and its stopped hook saves", async () => {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store: new AuditedStore() });
  const log: string[] = [];
  hostSaver(entities, log);
  await entities.at(Workers, "ada").doSend({ type: "work", ms: 100 });
  await Promise.all([entities.close(), system.clock.advance(10_000)]);
  assertEquals(log, ["started", "saved"]);
});

interface Ring extends Message<void> {
  readonly type: "ring";
  readonly afterMs?: number;
}

Deno.test("the last replica runs timers while it waits for saves, also in a shard that opens meanwhile", async () => {
  await using nodes = new Nodes();
  const log: string[] = [];
  const Alarms = entity<Ring>("alarm");
  class Alarm extends DurableActor<Ring, object> {
    ring({ afterMs }: Ring, ctx: DurableContext<Ring>): void {
      if (afterMs === undefined) log.push("rang");
      else ctx.runLater(afterMs, { type: "ring" });
    }
  }
  const last = await nodes.start("last", (entities) => {
    hostSaver(entities, log);
    entities.host(Alarms, () => new Alarm({}));
  });
  await nodes.run(last.at(Alarms, "early").send({ type: "ring", afterMs: 1_000 }), 100);
  const closed = last.close();
  await nodes.run(last.at(Alarms, "late").send({ type: "ring", afterMs: 500 }), 100);
  await nodes.run(closed, 2_100);
  assertEquals(log, ["started", "rang", "rang", "saved"]);
});
