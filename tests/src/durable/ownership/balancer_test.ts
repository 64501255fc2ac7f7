// What callers notice while shards move: nodes come, leave, are killed or fall silent. In virtual time.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { AskTimeoutError, type Message, MessageError } from "../../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  type DurableEvent,
  type Entities,
  type Entity,
  entity,
} from "../../../../src/durable/mod.ts";
import { LEASE_MS } from "../../../../src/keyed/limits.ts";
import { Nodes } from "../../sharding/nodes.ts";

interface Add extends Message<number> {
  readonly type: "add";
}
interface Note extends Message {
  readonly type: "note";
  readonly n: number;
}
interface Read extends Message<number[]> {
  readonly type: "read";
}
/** Adds one after so many ms. */
interface Later extends Message {
  readonly type: "later";
  readonly ms: number;
}
type CounterMessage = Add | Note | Read | Later;
const Counters: Entity<CounterMessage> = entity<CounterMessage>("counter");
class Counter extends DurableActor<CounterMessage, { notes: number[] }> {
  add(): number {
    return this.state.notes.push(-1);
  }
  note({ n }: Note): void {
    this.state.notes.push(n);
  }
  read(): number[] {
    return this.state.notes;
  }
  later({ ms }: Later, ctx: DurableContext<CounterMessage>): void {
    ctx.runLater(ms, { type: "add" });
  }
}
const host = (entities: Entities) => entities.host(Counters, () => new Counter({ notes: [] }));
const keys = Array.from({ length: 200 }, (_, n) => `key-${n}`);

/** Asks all the time, and knows how long each answer has taken and which failed. */
class Client {
  readonly tookMs: number[] = [];
  readonly failures: unknown[] = [];
  #isOver = false;
  readonly #nodes: Nodes;
  readonly #running: Promise<void>;

  constructor(nodes: Nodes, entities: Entities) {
    this.#nodes = nodes;
    this.#running = this.#run(entities);
  }

  async #run(entities: Entities): Promise<void> {
    const { clock } = this.#nodes;
    for (let n = 0; !this.#isOver; n++) {
      const startedAt = clock.now();
      try {
        await entities.at(Counters, keys[n % keys.length]!).send({ type: "add" }, { timeout: 30_000 });
        this.tookMs.push(clock.now() - startedAt);
      } catch (error) {
        this.failures.push(error);
      }
    }
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await this.#nodes.run(this.#running);
  }
}

/** How many shards each node has, by what its events say. */
function sharesOf(nodes: Nodes): Record<string, number> {
  return Object.fromEntries([...nodes.events].map(([id, events]) => {
    const count = (kind: DurableEvent["kind"]) => events.filter((event) => event.kind === kind).length;
    return [id, count("shard-taken") - count("shard-given-up") - count("shard-lost")];
  }));
}

Deno.test("a new node gets its share of shards gradually within 15 s, and no ask fails or waits long", async () => {
  await using nodes = new Nodes();
  const a = await nodes.start("a", host);
  const client = new Client(nodes, a);
  await nodes.clock.advance(6_000);
  assertEquals(sharesOf(nodes)["a"]! > 55, true, "one node has what was used so far");
  await nodes.start("b", host);
  await nodes.clock.advance(4_000);
  assertEquals(sharesOf(nodes)["b"], 0, "a node that has just come may go again");
  await nodes.clock.advance(11_000);
  await client.end();
  const { a: ofA, b: ofB } = sharesOf(nodes);
  assert(ofA! > 23 && ofB! > 23, `a has ${ofA}, b has ${ofB}`);
  assertEquals(client.failures, []);
  assert(Math.max(...client.tookMs) < 50, `the slowest ask took ${Math.max(...client.tookMs)} ms`);
});

Deno.test("a node that shuts down hands over first: no ask fails, and none waits for long", async () => {
  await using nodes = new Nodes();
  const [a, b] = [await nodes.start("a", host), await nodes.start("b", host)];
  await nodes.clock.advance(1_000);
  const client = new Client(nodes, a);
  await nodes.clock.advance(1_000);
  await nodes.run(b.close());
  await nodes.clock.advance(2_000);
  await client.end();
  assertEquals(client.failures, []);
  assert(Math.max(...client.tookMs) < 50, `the slowest ask took ${Math.max(...client.tookMs)} ms`);
  assertEquals(sharesOf(nodes)["b"], 0);
});

Deno.test("after the proven death of a node its actors answer at once; only asks under way may fail", async () => {
  await using nodes = new Nodes();
  const [a] = [await nodes.start("a", host), await nodes.start("b", host)];
  await nodes.clock.advance(1_000);
  const client = new Client(nodes, a);
  await nodes.clock.advance(1_000);
  nodes.network.kill("b", "ended");
  await nodes.clock.advance(3_000);
  await client.end();
  assert(client.failures.length <= 1, `${client.failures}`);
  for (const error of client.failures) assertEquals(error instanceof MessageError && error.outcome, "unknown");
  // 100 ms of them are the time until the lost connection is noticed.
  assert(Math.max(...client.tookMs) < 150, `the slowest ask took ${Math.max(...client.tookMs)} ms`);
});

Deno.test("the shards of an unresponsive node are taken over when its lease expires", async () => {
  await using nodes = new Nodes();
  const [a] = [await nodes.start("a", host), await nodes.start("b", host)];
  await nodes.clock.advance(1_000);
  for (const key of keys) await nodes.run(a.at(Counters, key).send({ type: "add" }));
  nodes.network.kill("b", "silent");
  nodes.stop("b");
  const startedAt = nodes.clock.now();
  const asks = keys.map((key) => a.at(Counters, key).send({ type: "add" }, { timeout: 30_000 }));
  assertEquals(await nodes.run(Promise.all(asks)), keys.map(() => 2));
  const tookMs = nodes.clock.now() - startedAt;
  assert(tookMs > LEASE_MS - 2_000 && tookMs < LEASE_MS + 1_500, `${tookMs} ms`);
});

Deno.test("messages of one sender keep their order while the shard moves", async () => {
  await using nodes = new Nodes();
  const a = await nodes.start("a", host);
  const sent: Promise<void>[] = [];
  const ids = keys.slice(0, 20);
  const send = async () => {
    for (let n = 0; n < 500; n++) {
      for (const key of ids) sent.push(a.at(Counters, key).send({ type: "note", n }, { timeout: 30_000 }));
      await new Promise<void>((resolve) => void nodes.clock.schedule(25, resolve));
    }
  };
  const sending = send();
  await nodes.start("b", host);
  await nodes.run(sending);
  await nodes.run(Promise.all(sent));
  assert(sharesOf(nodes)["b"]! > 1, "some have moved");
  const expected = Array.from({ length: 500 }, (_, n) => n);
  for (const key of ids) assertEquals(await nodes.run(a.at(Counters, key).send({ type: "read" })), expected, key);
});

Deno.test("timers fire on another node after their owner stops, without any message to the actor", async () => {
  for (const end of ["shut down", "killed"]) {
    await using nodes = new Nodes();
    const [a, b] = [await nodes.start("a", host), await nodes.start("b", host)];
    await nodes.clock.advance(1_000);
    const asks = keys.map((key) => b.at(Counters, key).send({ type: "later", ms: 5_000 }));
    await nodes.run(Promise.all(asks));
    if (end === "shut down") await nodes.run(b.close());
    else {
      nodes.network.kill("b");
      nodes.stop("b");
    }
    await nodes.clock.advance(7_000);
    for (const key of keys) {
      assertEquals(await nodes.run(a.at(Counters, key).send({ type: "read" })), [-1], `${key}, ${end}`);
    }
  }
});

Deno.test("a message waits for a node that hosts its kind, and its error says that there is none", async () => {
  await using nodes = new Nodes();
  const a = await nodes.start("a", () => {});
  const ask = a.at(Counters, "ada").send({ type: "add" }, { timeout: 3_000 });
  const error = await nodes.run(assertRejects(() => ask, AskTimeoutError));
  assertEquals([error.outcome, `${error.cause}`], ["not-delivered", 'Error: No node hosts "counter"']);
  const late = a.at(Counters, "ada").send({ type: "add" }, { timeout: 3_000 });
  await nodes.start("b", host);
  assertEquals(await nodes.run(late), 1);
});

Deno.test("an owner that some nodes do not reach keeps its shards, and their asks end with a reason", async () => {
  await using nodes = new Nodes();
  const [a, b] = [await nodes.start("a", host), await nodes.start("b", host)];
  await nodes.clock.advance(1_000);
  for (const key of keys) await nodes.run(b.at(Counters, key).send({ type: "add" }));
  nodes.network.cut("a", "b", true);
  const asks = keys.map((key) => a.at(Counters, key).send({ type: "add" }, { timeout: 3_000 }));
  const results = await nodes.run(Promise.allSettled(asks));
  const refused = results.filter((result) => result.status === "rejected");
  assert(refused.length > 50 && refused.length < 150, `${refused.length} of ${keys.length}`);
  for (const { reason } of refused) {
    assertEquals(
      [reason.outcome, `${reason.cause}`],
      ["not-delivered", "Error: The actor is on the node b, which this node cannot reach"],
    );
  }
  nodes.network.cut("a", "b", false);
  for (const [at, key] of keys.entries()) {
    const expected = results[at]!.status === "fulfilled" ? 3 : 2;
    assertEquals(await nodes.run(a.at(Counters, key).send({ type: "add" })), expected, key);
  }
});
