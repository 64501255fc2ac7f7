// Shards that move, or are lost, while their actors have async handlers running and queued. In virtual time.

import { assert, assertEquals, assertRejects } from "@std/assert";
import type { Message } from "../../../../mod.ts";
import { DELIVERY_TIMEOUT_MS } from "../../../../src/durable/limits.ts";
import {
  DurableActor,
  type DurableContext,
  type Entities,
  entity,
  NotStoredError,
} from "../../../../src/durable/mod.ts";
import { MAILBOX_CAPACITY } from "../../../../src/base/limits.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { heavyTest } from "../../../support/long.ts";

interface Work extends Message<number> {
  readonly type: "work";
  readonly n: number;
  readonly ms: number;
  /** The key of a worker that it asks after that time. */
  readonly asks?: string;
}
interface Done extends Message<number[]> {
  readonly type: "done";
}
interface Spread extends Message {
  readonly type: "spread";
  readonly to: string;
  readonly count: number;
  readonly ms: number;
}
type WorkerMessage = Work | Done | Spread;
const Workers = entity<WorkerMessage>("worker");

const work = (n: number, ms: number, asks?: string): Work => ({ type: "work", n, ms, ...asks ? { asks } : {} });
const upTo = (count: number) => Array.from({ length: count }, (_, n) => n);
const NO_LIMIT = { timeout: Infinity };

/** Nodes that host workers. `runs` has an entry for each call of an async handler. */
class Cluster extends Nodes {
  readonly runs: { key: string; n: number; node: string; signal: AbortSignal }[] = [];

  constructor(shards: number) {
    super(new AuditedStore({ shards }));
  }

  host(node: string): Promise<Entities> {
    const { clock, runs } = this;
    return this.start(node, (entities) => {
      class Worker extends DurableActor<WorkerMessage, { done: number[] }> {
        async work({ n, ms, asks }: Work, { key, signal }: DurableContext<WorkerMessage>): Promise<number> {
          runs.push({ key, n, node, signal });
          await new Promise<void>((resolve) => void clock.schedule(ms, resolve));
          if (asks !== undefined) await entities.at(Workers, asks).send(work(runs.length, 1));
          this.state.done.push(n);
          return n;
        }
        done(): number[] {
          return this.state.done;
        }
        spread({ to, count, ms }: Spread, ctx: DurableContext<WorkerMessage>): void {
          for (const n of upTo(count)) ctx.tell(Workers, to, work(n, ms));
        }
      }
      entities.host(Workers, () => new Worker({ done: [] }));
    });
  }

  /** Starts "a", which has the only shard, and "b". */
  async hostTwo(): Promise<[Entities, Entities]> {
    const a = await this.host("a");
    await this.run(a.at(Workers, "ada").send({ type: "done" }));
    const b = await this.host("b");
    await this.clock.advance(100);
    return [a, b];
  }

  /** Like `run`, in larger steps. */
  async until<T>(promise: Promise<T>): Promise<T> {
    let isOver = false;
    promise.then(() => isOver = true, () => isOver = true);
    for (const end = this.clock.now() + 200_000; !isOver; await this.clock.advance(100)) assert(this.clock.now() < end);
    return await promise;
  }

  runsOf(key: string): number[] {
    return this.runs.filter((run) => run.key === key).map(({ n }) => n);
  }

  /** All that the nodes have reported, other than that shards have moved. */
  get trouble(): string[] {
    const kinds = [...this.events.values()].flat().map(({ kind }) => kind);
    return [
      ...kinds.filter((kind) => kind !== "shard-taken" && kind !== "shard-given-up"),
      ...this.failures.map(String),
    ];
  }
}

heavyTest("shards that move with 40 s of backlog fail no message, keep the order, and report nothing", async () => {
  await using cluster = new Cluster(4);
  const [a, sender] = [await cluster.host("a"), await cluster.start("sender", () => {})];
  const keys = upTo(6).map((n) => `key ${n}`);
  const sent = keys.flatMap((key, at) => {
    const worker = (at % 2 === 0 ? a : sender).at(Workers, key);
    return upTo(40).map((n) => n % 2 === 0 ? worker.send(work(n, 1_000), NO_LIMIT) : worker.doSend(work(n, 1_000)));
  });
  await cluster.clock.advance(1_500);
  await cluster.host("b");
  await cluster.clock.advance(10_000);
  assert(cluster.runs.some(({ node }) => node === "b"));
  // The shards take new messages long before their backlogs are done.
  for (const from of [a, sender]) {
    await cluster.until(Promise.all(upTo(16).map((n) => from.at(Workers, `idle ${n}`).send({ type: "done" }))));
  }
  assertEquals(await cluster.until(Promise.all(sent)), keys.flatMap(() => upTo(40).map((n) => n % 2 ? "sent" : n)));
  for (const key of keys) {
    assertEquals(await cluster.until(a.at(Workers, key).send({ type: "done" })), upTo(40));
    assertEquals(cluster.runsOf(key), upTo(40));
  }
  assertEquals(cluster.trouble, []);
});

Deno.test("a message that is sent while forwarded ones are on their way does not overtake them", async () => {
  await using cluster = new Cluster(1);
  const [a, b] = await cluster.hostTwo();
  const worker = b.at(Workers, "ada");
  await cluster.run(Promise.all(upTo(5).map((n) => worker.doSend(work(n, 100)))));
  const closed = a.close();
  while (!cluster.events.get("b")!.some(({ kind }) => kind === "shard-taken")) await cluster.clock.advance(0.25);
  worker.trySend(work(5, 1));
  await cluster.until(closed);
  assertEquals(await cluster.until(worker.send({ type: "done" })), upTo(6));
  assertEquals(cluster.trouble, []);
});

Deno.test("messages keep their order when a shard moves to a node that ignores the notice of forwarding", async () => {
  await using cluster = new Cluster(1);
  const [a, b] = await cluster.hostTwo();
  cluster.network.intercept = (request) => request.type === "forwarding" ? { kind: "moved" } : undefined;
  const worker = b.at(Workers, "ada");
  const sent: Promise<unknown>[] = [];
  for (const n of upTo(100)) {
    sent.push(worker.doSend(work(n, 20)));
    if (n === 10) sent.push(a.close());
    await cluster.clock.advance(0.5);
  }
  await cluster.until(Promise.all(sent));
  assertEquals(await cluster.until(worker.send({ type: "done" })), upTo(100));
});

Deno.test("senders that wait for room in a mailbox follow its shard, and nothing is reported as dropped", async () => {
  await using cluster = new Cluster(1);
  const [a, b] = await cluster.hostTwo();
  const count = MAILBOX_CAPACITY + 20;
  const sent = upTo(count).map((n) => b.at(Workers, "ada").doSend(work(n, n < 2 ? 100 : 0)));
  await cluster.clock.advance(50);
  await cluster.until(Promise.all([a.close(), ...sent]));
  assertEquals(await cluster.until(b.at(Workers, "ada").send({ type: "done" })), upTo(count));
  assertEquals(cluster.trouble, []);
});

Deno.test("a long handler ends on the node that leaves, while its shard goes on serving", async () => {
  await using cluster = new Cluster(1);
  const [a, b] = await cluster.hostTwo();
  const sender = await cluster.start("sender", () => {});
  const long = [0, 1].map((n) => b.at(Workers, "ada").send(work(n, 20_000), NO_LIMIT));
  await cluster.clock.advance(100);
  const closed = a.close({ timeout: 60_000 });
  for (const n of upTo(30)) {
    assertEquals(await cluster.until((n % 2 === 0 ? b : sender).at(Workers, "bob").send(work(n, 900))), n);
  }
  assertEquals(await cluster.until(Promise.all([...long, closed])), [0, 1, undefined]);
  assertEquals(cluster.runs.filter(({ key }) => key === "ada").map(({ node }) => node), ["a", "b"]);
  assertEquals(cluster.trouble, []);
});

Deno.test("a shard moves although its long handlers overlap, and ask other actors of that shard", async () => {
  await using cluster = new Cluster(1);
  const [a, b] = await cluster.hostTwo();
  const sent: Promise<number>[] = [];
  for (const key of ["ada", "bob"]) {
    sent.push(...upTo(6).map((n) => b.at(Workers, key).send(work(n, 8_000, "cy"), NO_LIMIT)));
    await cluster.clock.advance(4_000);
  }
  const closed = a.close({ timeout: Infinity });
  assertEquals(await cluster.until(Promise.all(sent)), [...upTo(6), ...upTo(6)]);
  await cluster.until(closed);
  assertEquals([cluster.runs.length, cluster.runs.at(-1)!.node, cluster.trouble], [24, "b", []]);
});

Deno.test("the last node to close handles all its queued messages", async () => {
  await using cluster = new Cluster(1);
  const a = await cluster.host("a");
  const sent = upTo(5).map((n) => a.at(Workers, "ada").send(work(n, 100)));
  await cluster.clock.advance(50);
  assertEquals(await cluster.until(Promise.all([...sent, a.close()])), [...upTo(5), undefined]);
});

Deno.test("losing a shard fails the running turn without repeating it, and forwards the queued messages", async () => {
  await using cluster = new Cluster(1);
  const [a, b] = await cluster.hostTwo();
  const [running, ...queued] = upTo(4).map((n) => a.at(Workers, "ada").send(work(n, 20_000), NO_LIMIT));
  const failed = assertRejects(() => running!, NotStoredError);
  await cluster.clock.advance(100);
  cluster.link("a").isCut = true;
  await cluster.until(failed);
  assertEquals(await cluster.until(Promise.all(queued)), [1, 2, 3]);
  assertEquals(await cluster.until(b.at(Workers, "ada").send({ type: "done" })), [1, 2, 3]);
  assertEquals([cluster.runsOf("ada"), cluster.runs[0]!.signal.aborted], [upTo(4), true]);
  cluster.link("a").isCut = false;
});

for (const isOnly of [false, true]) {
  Deno.test(`a lost lease ${isOnly ? "spares the handler of the only node" : "aborts a running handler"}`, async () => {
    await using cluster = new Cluster(1);
    const a = isOnly ? await cluster.host("a") : (await cluster.hostTwo())[0];
    const reply = a.at(Workers, "ada").send(work(7, 20_000), NO_LIMIT).catch(({ name }) => name);
    await cluster.clock.advance(100);
    cluster.link("a").isCut = true;
    await cluster.clock.advance(14_000);
    assertEquals(cluster.runs[0]!.signal.aborted, !isOnly);
    cluster.link("a").isCut = false;
    assertEquals(await cluster.until(reply), isOnly ? 7 : "NotStoredError");
  });
}

Deno.test("a tell runs its async handler once, although its delivery times out and its shards move", async () => {
  await using cluster = new Cluster(4);
  const a = await cluster.host("a");
  const keys = upTo(4).map((n) => `key ${n}`);
  // The eighth is stored just after its delivery has timed out, and before the next one.
  const works = { count: 12, ms: DELIVERY_TIMEOUT_MS / 8 + 1 };
  for (const to of keys) await cluster.run(a.at(Workers, `from ${to}`).send({ type: "spread", to, ...works }));
  await cluster.clock.advance(DELIVERY_TIMEOUT_MS + 3_000);
  await cluster.host("b");
  await cluster.clock.advance(DELIVERY_TIMEOUT_MS);
  for (const key of keys) {
    assertEquals(await cluster.until(a.at(Workers, key).send({ type: "done" })), upTo(12));
    assertEquals(cluster.runsOf(key), upTo(12));
  }
});
