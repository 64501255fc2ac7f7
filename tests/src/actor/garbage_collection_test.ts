// Needs its own isolate: it waits for garbage collection.

import { assertEquals, assertLess } from "@std/assert";
import {
  Actor,
  ActorSystem,
  type Addr,
  type AnyAddr,
  ask,
  type Context,
  type Message,
  MethodActor,
} from "../../../mod.ts";
import { Directory } from "../../../cluster/directory/directory.ts";
import { protocol } from "../../../remote/mod.ts";
import { serve, Source } from "../../remote/stage.ts";
import { DurableActor, type DurableContext, Entities, entity, MemoryStore } from "../../../src/durable/mod.ts";
import { pageOf, present, removed } from "../../support/cluster_records.ts";
import { collect, leftOf } from "../../support/garbage.ts";
import { until } from "../../support/patience.ts";

interface Ping extends Message<string> {
  type: "ping";
}

class Idle extends Actor<Ping> {
  readonly #kept: Uint8Array = new Uint8Array(10_000);

  ping(): string {
    return `${this.#kept.length}`;
  }
}

/** A system that nobody shuts down, whose actors have all had messages; all that is left of them. */
async function forgotten(): Promise<WeakRef<object>[]> {
  const system = new ActorSystem();
  const addrs = Array.from({ length: 1_000 }, () => system.spawn(() => new Idle()));
  // Often enough for each to have made everything that an actor ever has.
  for (let round = 0; round < 20; round++) await Promise.all(addrs.map((addr) => addr.send({ type: "ping" })));
  return [new WeakRef(system), ...addrs.map((addr) => new WeakRef(addr))];
}

Deno.test("unreferenced idle actors are garbage-collected with their system, without a shutdown", async () => {
  const refs = await forgotten();
  assertEquals(await leftOf(refs), 0);
});

Deno.test("the address of an ended actor does not retain its own or its parent's objects", async () => {
  await using system = new ActorSystem();
  const refs: WeakRef<object>[] = [];
  /** Something that must go; `use` keeps it as long as its closure lives. */
  const held = () => {
    const body = new Uint8Array(10_000);
    refs.push(new WeakRef(body));
    return () => body.length;
  };
  class Child extends Idle {
    readonly use = held();
    override stopped = () => void this.use();
  }
  class Parent extends Actor<Ping> {
    readonly use = held();
    ping(_: Ping, ctx: Context<Ping>): string {
      const size = held();
      const inFactory = held();
      const factory = () => (inFactory(), new Child());
      kept.push(ctx.spawnChild(factory, { name: "child", mailbox: { highWaterMark: 1e9, size } }));
      kept.at(-1)!.closed.then(() => {});
      return "done";
    }
  }
  const kept: AnyAddr[] = [];
  const run = async () => {
    const inFactory = held();
    const parent = system.spawn(() => (inFactory(), new Parent()));
    for (const drain of [false, true]) {
      await parent.send({ type: "ping" });
      const child = kept.at(-1)! as Addr<Ping>;
      await child.send({ type: "ping" });
      child.trySend({ type: "ping" });
      await system.stop(child, { drain });
    }
    await system.stop(parent);
  };
  await run();
  assertEquals([refs.length, await leftOf(refs)], [8, 0]);
  assertEquals(kept.map(({ id, isAlive }) => [id, isAlive]), Array(2).fill(["/Parent-1/child", false]));
});

Deno.test("the state of a deleted durable actor is garbage-collected", async () => {
  type Command = Message<void> & { type: "renew" } | Message<void> & { type: "drop" };
  const refs: WeakRef<object>[] = [];
  class List extends DurableActor<Command, { items: object[] }> {
    renew() {
      // The state stays equal to the initial one, whose text all actors of the kind share.
      this.state.items = [];
      refs.push(new WeakRef(this.state.items));
    }
    drop(_: Command, ctx: DurableContext<Command>) {
      ctx.delete();
    }
  }
  const Lists = entity<Command>("list");
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
  entities.host(Lists, () => new List({ items: [] }));
  await entities.at(Lists, "a").send({ type: "renew" });
  await entities.at(Lists, "a").send({ type: "drop" });
  assertEquals([refs.length, await leftOf(refs)], [1, 0]);
});

Deno.test("a received stream that the program drops is collected, which cancels its source", async () => {
  const source = new Source(() => "line");
  class Log extends MethodActor {
    tail(): ReadableStream<string> {
      return source.stream;
    }
  }
  const Logs = protocol(Log, ["tail"]);
  const { sim, client } = await serve(() => new Log(), Logs);
  const dropped = await sim.run(ask(client.remoteAddr("main", Logs)).tail().then((stream) => new WeakRef(stream)));
  await sim.advance(10_000);
  assertEquals(await leftOf([dropped]), 0);
  // The runtime calls finalizers in a later task.
  for (let round = 0; round < 100 && !source.isCancelled; round++) {
    await new Promise((resolve) => setTimeout(resolve, 10));
    await sim.advance(10);
  }
  assertEquals(source.isCancelled, true);
});

Deno.test("dropping a local stream of an ask with a signal cancels a read source, and the abort an unread one", async () => {
  const sources = { listed: new Source(() => "line"), read: new Source(() => "line") };
  class Logs extends MethodActor {
    list() {
      return { listed: sources.listed.stream, read: sources.read.stream };
    }
  }
  await using system = new ActorSystem();
  const stop = new AbortController();
  const dropped = await ask(system.spawn(() => new Logs())).list({}, { signal: stop.signal }).then(async (reply) => {
    await reply.read.getReader().read();
    return [new WeakRef(reply.listed), new WeakRef(reply.read)];
  });
  assertEquals(await leftOf(dropped), 0);
  await until(() => sources.read.isCancelled);
  assertEquals(sources.listed.stream.locked, false);
  stop.abort();
  await until(() => sources.listed.isCancelled);
});

Deno.test("a signal that lives long does not keep the source of an unread reply", async () => {
  const sources: WeakRef<ReadableStream>[] = [];
  class Logs extends MethodActor {
    open(): ReadableStream {
      const source = new ReadableStream();
      sources.push(new WeakRef(source));
      return source;
    }
  }
  await using system = new ActorSystem();
  const stop = new AbortController();
  await ask(system.spawn(() => new Logs())).open({}, { signal: stop.signal }).then(() => {});
  assertEquals(await leftOf(sources), 0);
  stop.abort();
});

/** How many bytes of heap each of `count` calls leaves behind, after as many calls to warm up. */
function bytesKeptPerCall(count: number, call: (n: number) => void): number {
  const heapAfterCalls = (first: number) => {
    for (let n = first; n < first + count; n++) call(n);
    collect();
    return Deno.memoryUsage().heapUsed;
  };
  const before = heapAfterCalls(0);
  return (heapAfterCalls(count) - before) / count;
}

Deno.test("a cluster's directory keeps no memory for names that were removed", () => {
  const directory = new Directory(100);
  const bytes = bytesKeptPerCall(10_000, (n) => {
    const name = `${n}`.padStart(200, "x");
    directory.take("b", pageOf({ since: n, version: n + 1, changes: [present(name), removed(name)] }));
  });
  assertLess(bytes, 100);
  assertEquals(directory.versionOf("b", 1), 20_000);
});
