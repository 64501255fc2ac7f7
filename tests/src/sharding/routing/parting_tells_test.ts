// Tells of in-memory actors whose shards are moving. In virtual time.

import { assertEquals } from "@std/assert";
import {
  Actor,
  ActorSystem,
  type ContextOf,
  type Message,
  MethodActor,
  type SendResult,
  tell,
} from "../../../../mod.ts";
import { type DurableEvent, Entities, entity, type EntityRef, MemoryStore } from "../../../../src/durable/mod.ts";
import { RELEASED_TELLS_MAX } from "../../../../src/sharding/limits.ts";
import { Delay } from "../../../../src/base/waiting/delay.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../nodes.ts";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";

interface Work extends Message {
  readonly type: "work";
  readonly ms: number;
  /** The kind that is told `times` times afterwards. */
  readonly next?: string;
  readonly times?: number;
  /** The `ms` of those tells. */
  readonly nextMs?: number;
  /** Set if the handler does not await its tell, but works on for this long. */
  readonly thenMs?: number;
}

/** Lets the node "a" close while it works. The log has each result with its second, and each kind that "b" runs. */
async function closeDuring(work: readonly (readonly [string, Omit<Work, "type">])[], { isLast = false } = {}) {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const results: [kind: string, result: SendResult, second: number][] = [];
  const moved: string[] = [];
  const sleep = (ms: number) => new Promise<void>((resolve) => void nodes.clock.schedule(ms, resolve));
  let start = 0;
  const host = (entities: Entities, id: string) => {
    class Worker extends Actor<Work> {
      readonly kind: string;
      constructor(kind: string) {
        super();
        this.kind = kind;
      }
      async work({ ms, next, times = 1, nextMs = 0, thenMs }: Work): Promise<void> {
        if (id === "b") moved.push(this.kind);
        if (ms > 0) await sleep(ms);
        for (let n = 0; next !== undefined && n < times; n++) {
          const to = entities.at(entity<Work>(next), "key");
          const message = { type: "work", ms: nextMs } as const;
          const sent = to.doSend(message)
            .then((result) => results.push([this.kind, result, Math.floor((nodes.clock.now() - start) / 1_000)]));
          await (thenMs === undefined ? sent : sleep(thenMs));
        }
      }
    }
    for (const kind of ["x", "y", "z"]) entities.hostInMemory(entity<Work>(kind), () => new Worker(kind));
  };
  const a = await nodes.start("a", host);
  for (const kind of ["x", "y", "z"]) await nodes.run(a.at(entity<Work>(kind), "key").send({ type: "work", ms: 0 }));
  if (!isLast) await nodes.start("b", host);
  await nodes.clock.advance(100);
  start = nodes.clock.now();
  for (const [kind, fields] of work) a.at(entity<Work>(kind), "key").trySend({ type: "work", ...fields });
  await nodes.run(a.close());
  await nodes.clock.advance(5_000);
  return { results, moved: moved.sort() };
}

Deno.test("a tell to the sender's own moving shard does not wait, and reaches the next owner", async () => {
  assertEquals(await closeDuring([["x", { ms: 100, next: "x" }]]), { results: [["x", "sent", 0]], moved: ["x"] });
});

Deno.test("no tell in a cycle of moving shards waits", async () => {
  const { results, moved } = await closeDuring([
    ["x", { ms: 100, next: "y" }],
    ["y", { ms: 200, next: "z" }],
    ["z", { ms: 1_100, next: "x" }],
    ["z", { ms: 1_000 }],
  ]);
  assertEquals(results, [["x", "sent", 0], ["y", "sent", 0], ["z", "sent", 1]]);
  assertEquals(moved, ["x", "y", "z"]);
});

for (const [seed, capacity, count, ms] of [[1, 256, 1_000, 2], [2, 16, 100, 20], [3, 16, 100, 20]] as const) {
  Deno.test(`cycles with full mailboxes lose no tell when two of three replicas close (seed ${seed})`, async () => {
    const sim = new Simulation({ seed });
    const store = new MemoryStore();
    let hops = 0;
    class Player extends MethodActor {
      entities!: Entities;
      async hop({ from, to, left }: { from: string; to: string; left: number }, ctx: ContextOf<Player>): Promise<void> {
        await new Promise<void>((resolve) => ctx.system.clock.schedule(ms, resolve));
        hops++;
        if (left > 1) await tell(this.entities.at(Players, to)).hop({ from: to, to: from, left: left - 1 });
      }
    }
    const Players = entity<Player>("player");
    const start = (name: string) =>
      sim.start(name, async (process) => {
        const node = new ClusterNode(name, process.addr, process);
        await node.join(name === "a" ? [] : ["a:7000"]);
        const entities = await Entities.open(new ActorSystem(process), { node, store: process.reach(store) });
        entities.hostInMemory(Players, () => Object.assign(new Player(), { entities }), { capacity });
        return { entities, node };
      });
    using _log = recordLog();
    const [a, b, c] = [await start("a"), await start("b"), await start("c")];
    await sim.advance(12_000);
    for (let pair = 0; pair < 4; pair++) {
      const item = { from: `x${pair}`, to: `y${pair}`, left: 4 };
      for (let n = 0; n < count; n++) tell(b.entities.at(Players, item.from)).hop(item);
    }
    await sim.advance(1_500);
    await sim.run(Promise.all([a.node.leave(), c.node.leave()]));
    await sim.advance(20_000);
    assertEquals(hops, 16 * count);
  });
}

Deno.test("close() waits for released tells while their receiver makes progress", async () => {
  const { moved } = await closeDuring([["x", { ms: 100, next: "x", times: 600, nextMs: 10 }]]);
  assertEquals(moved.length, 600);
});

Deno.test("close() does not wait for released tells whose receiver is stuck", async () => {
  const { moved } = await closeDuring([["x", { ms: 100, next: "x", times: 600, nextMs: 100_000 }]]);
  assertEquals(moved.length, 1);
});

Deno.test("an endless loop of tells to the own moving shard is stopped", async () => {
  const { results } = await closeDuring([["x", { ms: 100, next: "x", times: RELEASED_TELLS_MAX + 1 }]]);
  assertEquals(results.filter(([, , second]) => second === 0).length, RELEASED_TELLS_MAX);
});

Deno.test("the last node takes the tell of a closing key to itself", async () => {
  const { results } = await closeDuring([["x", { ms: 100, next: "x", thenMs: 1 }]], { isLast: true });
  assertEquals(results, [["x", "sent", 0]]);
});

const Workers = entity<Work>("worker");
const IDLE: Work = { type: "work", ms: 0 };

/**
 * Runs `act` in the handler of an actor whose shard is moving, and lets that handler go on for a second. Returns the
 * result of `act`, and how many messages the next owner has handled.
 */
async function inMovingShard(act: (own: EntityRef<Work>, nodes: Nodes) => unknown) {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const sleep = (ms: number) => new Promise<void>((resolve) => void nodes.clock.schedule(ms, resolve));
  const outcome = { result: "pending" as unknown, moved: 0 };
  const host = (entities: Entities, id: string) => {
    class Worker extends Actor<Work> {
      async work({ ms }: Work): Promise<void> {
        if (id === "b") outcome.moved++;
        if (ms === 0) return;
        await sleep(ms);
        let result: unknown = "pending";
        Promise.resolve(act(entities.at(Workers, "key"), nodes)).then((settled) => result = settled);
        await sleep(1_000);
        outcome.result = result;
      }
    }
    entities.hostInMemory(Workers, () => new Worker());
  };
  const a = await nodes.start("a", host);
  await nodes.run(a.at(Workers, "key").send(IDLE));
  await nodes.start("b", host);
  await nodes.clock.advance(100);
  a.at(Workers, "key").trySend({ type: "work", ms: 100 });
  await nodes.run(a.close());
  await nodes.clock.advance(1_000);
  return outcome;
}

Deno.test("a tell with a timeout, and an ask without one, wait for the sender's own moving shard", async () => {
  assertEquals(await inMovingShard((own) => own.doSend(IDLE, { timeout: 500 })), { result: "timeout", moved: 0 });
  assertEquals(await inMovingShard((own) => own.send(IDLE, { timeout: Infinity })), { result: "pending", moved: 1 });
});

Deno.test("a signal aborts a tell to the sender's own moving shard only before it is released", async () => {
  const before = await inMovingShard((own) => own.doSend(IDLE, { signal: AbortSignal.abort() }));
  const after = await inMovingShard(async (own) => {
    const controller = new AbortController();
    const result = await own.doSend(IDLE, { signal: controller.signal });
    controller.abort();
    return result;
  });
  assertEquals({ before, after }, { before: { result: "aborted", moved: 0 }, after: { result: "sent", moved: 1 } });
});

Deno.test("a released tell that is lost is reported as a failed delivery, and not also logged", async () => {
  using log = recordLog();
  let events: readonly DurableEvent[] = [];
  const outcome = await inMovingShard(async (own, nodes) => {
    events = nodes.events.get("a")!;
    const result = await own.doSend(IDLE);
    nodes.network.cut("a", "b", true);
    return result;
  });
  assertEquals(
    {
      ...outcome,
      failed: events.filter(({ kind }) => kind === "delivery-failed").length,
      logged: log.records.filter(({ code }) => code === "tells-dropped").length,
    },
    { result: "sent", moved: 0, failed: 1, logged: 0 },
  );
});

/** Takes the time that its message says, and then tells the key of another kind. */
function relayOf(nodes: Nodes, entities: Entities, handled: string[] = []) {
  return class Relay extends Actor<Work & { readonly name?: string }> {
    async work({ ms, next, times = 1, nextMs = 0, name = "" }: Work & { readonly name?: string }): Promise<void> {
      if (ms > 0) await new Delay(nodes.clock, ms).over;
      if (next === undefined) return void handled.push(name);
      const to = entities.at(entity<Work & { readonly name: string }>(next), "key");
      for (let n = 0; n < times; n++) await to.doSend({ type: "work", ms: nextMs, name });
    }
  };
}

Deno.test("the tells of a key's next actor come after those that its predecessor has sent in the move", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const handled: string[] = [];
  const Senders = entity<Work & { readonly name?: string }>("sender");
  const host = (kind: typeof Senders) => (entities: Entities) =>
    entities.hostInMemory(kind, () => new (relayOf(nodes, entities, handled))(), { capacity: 1 });
  const a = await nodes.start("a", host(Senders));
  await nodes.start("sink", host(entity("sink")));
  await nodes.run(a.at(Senders, "key").send({ type: "work", ms: 0, next: "sink", name: "first" }));
  const b = await nodes.start("b", host(Senders));
  await nodes.clock.advance(100);
  a.at(Senders, "key").trySend({ type: "work", ms: 100, next: "sink", times: 20, name: "old" });
  const closed = a.close();
  await nodes.clock.advance(50);
  b.at(Senders, "key").trySend({ type: "work", ms: 0, next: "sink", name: "new" });
  await nodes.clock.advance(49);
  // Only the tells of the predecessor are slow.
  nodes.network.latencyMs = 300;
  await nodes.clock.advance(1);
  nodes.network.latencyMs = 2;
  await nodes.run(closed);
  await nodes.clock.advance(5_000);
  assertEquals(handled, ["first", ...Array(20).fill("old"), "new"]);
});

Deno.test("a key's next actor waits for as long as a slow receiver takes the tells of its predecessor", async () => {
  using _log = recordLog();
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const handled: string[] = [];
  const Senders = entity<Work & { readonly name?: string }>("sender");
  const host = (kind: typeof Senders) => (entities: Entities) =>
    entities.hostInMemory(kind, () => new (relayOf(nodes, entities, handled))());
  const a = await nodes.start("a", host(Senders));
  await nodes.start("sink", host(entity("sink")));
  await nodes.run(a.at(Senders, "key").send({ type: "work", ms: 0, next: "sink", name: "first" }));
  const b = await nodes.start("b", host(Senders));
  await nodes.clock.advance(100);
  a.at(Senders, "key").trySend({ type: "work", ms: 100, next: "sink", times: 700, nextMs: 10, name: "old" });
  const closed = a.close();
  await nodes.clock.advance(50);
  b.at(Senders, "key").doSend({ type: "work", ms: 0, next: "sink", name: "new" });
  await nodes.run(closed);
  await nodes.clock.advance(10_000);
  assertEquals(handled.indexOf("new"), 701);
});

Deno.test("a tell that has waited for its shard is released if it closes a cycle of full mailboxes", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const handled: string[] = [];
  const [X, Y] = [entity<Work>("x"), entity<Work>("y")];
  const a = await nodes.start("a", () => {});
  const Relay = relayOf(nodes, a, handled);
  a.hostInMemory(X, () => new Relay(), { capacity: 1 });
  await nodes.run(a.at(X, "key").send(IDLE));
  for (const [kind, next] of [[Y, "x"], [X, "y"]] as const) {
    a.at(kind, "key").doSend({ ...IDLE, next });
    a.at(kind, "key").doSend(IDLE);
  }
  await nodes.clock.advance(100);
  a.hostInMemory(Y, () => new Relay(), { capacity: 1 });
  await nodes.clock.advance(10_000);
  assertEquals(handled.length, 5);
});
