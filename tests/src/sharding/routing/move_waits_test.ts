// Tells of in-memory actors whose shards are moving. In virtual time.

import { assertEquals, assertLess } from "@std/assert";
import { Actor, type Message, type SendResult } from "../../../../mod.ts";
import { type DurableEvent, type Entities, entity, type EntityRef } from "../../../../src/durable/mod.ts";
import { MoveWaits } from "../../../../src/sharding/routing/move_waits.ts";
import { InMemoryShard } from "../../../../src/sharding/in_memory/in_memory_shard.ts";
import { RELEASED_TELLS_MAX } from "../../../../src/sharding/limits.ts";
import type { Cell } from "../../../../src/actor/runtime/life/cell.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../nodes.ts";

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
  /** Whether it uses `trySend`. */
  readonly isTried?: boolean;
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
      async work({ ms, next, times = 1, nextMs = 0, thenMs, isTried }: Work): Promise<void> {
        if (id === "b") moved.push(this.kind);
        if (ms > 0) await sleep(ms);
        for (let n = 0; next !== undefined && n < times; n++) {
          const to = entities.at(entity<Work>(next), "key");
          const message = { type: "work", ms: nextMs } as const;
          const sent = isTried ? to.trySend(message) : to.doSend(message)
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

Deno.test("only the tell that closes a cycle of moving shards is released", async () => {
  const { results, moved } = await closeDuring([
    ["x", { ms: 100, next: "y" }],
    ["y", { ms: 200, next: "z" }],
    ["z", { ms: 1_100, next: "x" }],
    ["z", { ms: 1_000 }],
  ]);
  assertEquals(results, [["z", "sent", 1], ["y", "sent", 2], ["x", "sent", 2]]);
  assertEquals(moved, ["x", "y", "z"]);
});

Deno.test("a tell waits for a chain of moving shards that is no cycle", async () => {
  const work = [["z", { ms: 2_100 }], ["y", { ms: 100, next: "z" }], ["x", { ms: 200, next: "y" }]] as const;
  assertEquals((await closeDuring(work)).results, [["y", "sent", 2], ["x", "sent", 2]]);
});

Deno.test("the tells of an actor that does not await them make no cycle", async () => {
  const report = ["y", { ms: 10, next: "x", thenMs: 90 }] as const;
  const chatty = Array.from({ length: 21 }, () => report);
  const { results } = await closeDuring([...chatty, ["x", { ms: 350, next: "y" }]]);
  assertEquals(results.filter(([kind]) => kind === "x"), [["x", "sent", 2]]);
});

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
  assertEquals({
    ...outcome,
    failed: events.filter(({ kind }) => kind === "delivery-failed").length,
    logged: log.records.filter(({ code }) => code === "tells-dropped").length,
  }, { result: "sent", moved: 0, failed: 1, logged: 0 });
});

Deno.test("a message of trySend() makes no cycle, because its sender does not wait", async () => {
  const work = [["y", { ms: 10, next: "x", isTried: true, thenMs: 2_100 }], ["x", { ms: 350, next: "y" }]] as const;
  assertEquals((await closeDuring(work)).results, [["x", "sent", 2]]);
});

/** Waits among stand-ins for shards, one for each label. All but "open" are moving, and have no actor "stranger". */
function waitsOfStandIns(): MoveWaits {
  const shards = new Map<string, InMemoryShard>();
  return new MoveWaits((label) => {
    const actors = { isClosed: label !== "open", has: (_: string, addr: unknown) => addr !== "stranger" };
    if (!shards.has(label)) shards.set(label, Object.create(InMemoryShard.prototype, { actors: { value: actors } }));
    return shards.get(label);
  });
}

function cellOf(label: string, mailbox = { taken: 0 }, addr = "member"): Cell {
  return { label, mailbox, addr } as never;
}

Deno.test("a tell is no deadlock if its shard is open, or if its sender only shares the label of an actor there", () => {
  const waits = waitsOfStandIns();
  assertEquals({
    open: waits.addWait(cellOf("open"), "open"),
    stranger: waits.addWait(cellOf("room", { taken: 0 }, "stranger"), "room"),
    member: waits.addWait(cellOf("room"), "room"),
  }, { open: "waits", stranger: "waits", member: "deadlock" });
});

Deno.test("a sender that has gone on without its tell makes no cycle with its later tells", () => {
  const waits = waitsOfStandIns();
  const mailbox = { taken: 0 };
  const worker = cellOf("worker", mailbox);
  waits.addWait(worker, "boss");
  mailbox.taken++;
  waits.addWait(cellOf("boss"), "archive");
  waits.addWait(worker, "boss");
  assertEquals(waits.addWait(cellOf("boss"), "worker"), "waits");
});

Deno.test("the check for a cycle does not visit every sender, whether those still wait or not", () => {
  const waits = waitsOfStandIns();
  let turn = 0;
  let reads = 0;
  const mailbox = {
    get taken(): number {
      reads++;
      return turn;
    },
  };
  for (let n = 0; n < 1_000; n++) waits.addWait(cellOf("device", mailbox), "hub");
  const hub = cellOf("hub");
  for (turn = 0; turn < 2; turn++) for (let n = 0; n < 1_000; n++) waits.addWait(hub, "screen");
  assertLess(reads, 5_000);
});
