// What works with an actor of another node as with one of this process.

import { assert, assertEquals, assertRejects } from "@std/assert";
import {
  Actor,
  ActorFailedError,
  type Context,
  MailboxFullError,
  type Message,
  Rejection,
  UnhandledMessageError,
} from "../../../../mod.ts";
import {
  DurableActor,
  Entities,
  type Entity,
  entity,
  NotStoredError,
  SqliteStore,
  type Workflow,
  workflow,
} from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { needs } from "../../../support/permissions.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { inFolder } from "../engines.ts";
import { Nodes } from "./nodes.ts";

needs("read", "write");

interface Add extends Message<number> {
  readonly type: "add";
  readonly n: number;
}
const Sums: Entity<Add> = entity<Add>("sum");
const add = (n: number): Add => ({ type: "add", n });

/** Each change is an event. */
class Total {
  sum = 0;
  added({ n }: { n: number }): void {
    this.sum += n;
  }
}
class Sum extends DurableActor<Add, Total> {
  add({ n }: Add): number {
    if (n === 13) throw new Rejection("Bad luck", { n });
    if (n === 666) throw new RangeError("A bug");
    this.persist({ type: "added", n });
    return this.state.sum;
  }
}
const host = (entities: Entities) => entities.host(Sums, () => new Sum(new Total()));

Deno.test("an actor on another node fails with the same errors as a local one", async () => {
  const store = new AuditedStore();
  await using nodes = new Nodes(store);
  const a = await nodes.start("a", () => {});
  await nodes.start("b", host);
  const sum = a.at(Sums, "ada");
  assertEquals(await nodes.run(sum.send(add(1))), 1);
  const { message, detail } = await nodes.run(assertRejects(() => sum.send(add(13)), Rejection<unknown>));
  assertEquals([message, detail], ["Bad luck", { n: 13 }]);
  const failed = await nodes.run(assertRejects(() => sum.send(add(666)), ActorFailedError));
  assertEquals([failed.target, `${failed.cause}`], ["/sum/ada", "RangeError: A bug"]);
  const unknown = { type: "multiply" } as unknown as Add;
  await nodes.run(assertRejects(() => sum.send(unknown), UnhandledMessageError, "no handler"));
  store.failCommits(1);
  const { outcome } = await nodes.run(assertRejects(() => sum.send(add(1)), NotStoredError));
  assertEquals(outcome, "not-delivered");
  assertEquals(await nodes.run(sum.send(add(1))), 2);
});

Deno.test("a message retried with its idempotency key is handled once, through whichever node", async () => {
  await using nodes = new Nodes();
  const [a, b] = [await nodes.start("a", host), await nodes.start("b", host)];
  const send = (entities: Entities) => entities.at(Sums, "ada", { idempotencyKey: "k" }).send(add(5));
  assertEquals(await nodes.run(Promise.all([send(a), send(b)])), [5, 5]);
  nodes.network.kill("b");
  nodes.stop("b");
  assertEquals(await nodes.run(send(a)), 5);
});

Deno.test("to an actor on another node, doSend() confirms delivery to the mailbox and trySend() only sending", async () => {
  await using nodes = new Nodes();
  const a = await nodes.start("a", () => {});
  await nodes.start("b", host);
  const sum = a.at(Sums, "ada");
  assertEquals(await nodes.run(sum.doSend(add(1))), "sent");
  assertEquals(sum.trySend(add(1)), "sent");
  assertEquals(await nodes.run(a.at(Sums, "ada").send(add(0))), 2);
  const nobody = a.at(entity<Add>("nobody"), "x");
  assertEquals(await nodes.run(nobody.doSend(add(1), { timeout: 500 })), "timeout");
  const stop = new AbortController();
  const waiting = nobody.doSend(add(1), { signal: stop.signal });
  stop.abort();
  assertEquals(await nodes.run(waiting), "aborted");
});

Deno.test("the shards of a kind are placed only on the nodes that host it", async () => {
  await using nodes = new Nodes();
  const Jobs = entity<Add>("job");
  const web = await nodes.start("web", host);
  const worker = await nodes.start("worker", (entities) => entities.host(Jobs, () => new Sum(new Total())));
  for (const key of ["a", "b", "c", "d", "e", "f"]) {
    assertEquals(await nodes.run(Promise.all([web.at(Jobs, key).send(add(1)), worker.at(Sums, key).send(add(1))])), [
      ...[1, 1],
    ]);
  }
  const taken = (id: string) =>
    new Set(nodes.events.get(id)!.flatMap((event) => event.kind === "shard-taken" ? [event.entity] : []));
  assertEquals([taken("web"), taken("worker")], [new Set(["sum"]), new Set(["job"])]);
});

Deno.test("a projection gets the events of every shard on its owner node, and loses none", async () => {
  await using nodes = new Nodes();
  const told = new Map<number, string>();
  const into = (id: string) => (events: readonly { readonly id: number; readonly key: string }[]) => {
    for (const event of events) told.set(event.id, `${id} ${event.key}`);
  };
  const open = (entities: Entities, id: string) => {
    host(entities);
    entities.project("search", Sums, Total, into(id));
  };
  const [a] = [await nodes.start("a", open), await nodes.start("b", open)];
  await nodes.clock.advance(1_000);
  const keys = Array.from({ length: 50 }, (_, n) => `${n}`);
  const round = () => nodes.run(Promise.all(keys.map((key) => a.at(Sums, key).send(add(1)))));
  await round();
  await nodes.clock.advance(100);
  assertEquals(told.size, 50);
  assertEquals(new Set([...told.values()].map((text) => text[0])), new Set(["a", "b"]));
  nodes.network.kill("b");
  nodes.stop("b");
  await round();
  await nodes.clock.advance(2_000);
  assertEquals(told.size, 100);
});

const Trips: Workflow<string, string> = workflow<string, string>("trip");

Deno.test("a workflow runs on a hosting node, moves when that node closes, and is reachable from all nodes", async () => {
  await using nodes = new Nodes();
  const steps: string[] = [];
  const open = (entities: Entities, id: string) =>
    entities.host(Trips, async (name, { step, sleep }) => {
      await step("first", () => void steps.push(`${name} first ${id}`));
      await sleep(10_000);
      return await step("second", () => `${name} ended on ${id}`);
    });
  const web = await nodes.start("web", () => {});
  const [a] = [await nodes.start("a", open), await nodes.start("b", open)];
  const keys = Array.from({ length: 20 }, (_, n) => `trip ${n}`);
  await nodes.run(Promise.all(keys.map((key) => web.at(Trips, key).start(key))));
  const results = keys.map((key) => web.at(Trips, key).result());
  await nodes.clock.advance(1_000);
  assertEquals(steps.length, 20);
  assertEquals((await nodes.run(web.at(Trips, keys[0]!).status())).kind, "running");
  await nodes.run(a.close());
  assertEquals(await nodes.run(Promise.all(results)), keys.map((key) => `${key} ended on b`));
});

Deno.test("children run on other nodes, and each runs once when one of those is killed", async () => {
  await using nodes = new Nodes();
  const ended: string[] = [];
  const open = (entities: Entities) =>
    entities.host(Trips, async (name, { call, sleep, step }) => {
      await sleep(100);
      const parts = name.length === 3 ? [name] : [..."xyz"].map((leg) => call(Trips, name + leg, name + leg));
      const route = (await Promise.all(parts)).join();
      await step("end", ({ idempotencyKey }) => void ended.push(idempotencyKey));
      return route;
    });
  const a = await nodes.start("a", open);
  await nodes.start("b", open);
  await nodes.run(a.at(Trips, "t").start("t"));
  await nodes.clock.advance(210);
  // A kill may repeat a step that is in flight, so this one comes while the last children still sleep.
  assertEquals(ended, []);
  nodes.network.kill("b");
  nodes.stop("b");
  await nodes.clock.advance(20_000);
  assertEquals(await nodes.run(a.at(Trips, "t").result()), "txx,txy,txz,tyx,tyy,tyz,tzx,tzy,tzz");
  assertEquals({ attempts: ended.length, steps: new Set(ended).size }, { attempts: 13, steps: 13 });
});

Deno.test("a workflow that newer code has begun waits for a node with that code", async () => {
  await using nodes = new Nodes();
  const old = (entities: Entities) => entities.host(Trips, async (name, { step }) => await step("old", () => name));
  const newer = (entities: Entities) =>
    entities.host(Trips, async (name, { step, sleep }) => {
      await step("new", () => name);
      await sleep(5_000);
      return await step("newer", () => `${name}!`);
    }, { older: [async (name, { step }) => await step("old", () => name)] });
  const a = await nodes.start("a", newer);
  await nodes.run(a.at(Trips, "x").start("x"));
  const b = await nodes.start("b", old);
  // All shards go to the node with the older code.
  await nodes.run(a.close());
  await nodes.clock.advance(10_000);
  assertEquals((await nodes.run(b.at(Trips, "x").status())).kind, "held");
  const c = await nodes.start("c", newer);
  const closing = b.close();
  assertEquals(await nodes.run(c.at(Trips, "x").result()), "x!");
  await nodes.run(closing);
});

Deno.test("Entities.open() rejects a single-process store with a cluster node, and names the alternative", () =>
  inFolder(async (folder) => {
    await using system = new VirtualSystem();
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    const node = new Nodes().network.node("a");
    await assertRejects(() => Entities.open(system, { store, node }), TypeError, "use a PostgresStore");
  }));

/** Says where it runs. */
interface Where extends Message<string> {
  readonly type: "where";
}
const Rooms: Entity<Where> = entity<Where>("room");
class Room extends Actor<Where> {
  readonly #id: string;
  readonly #log: string[];
  constructor(id: string, log: string[] = []) {
    super();
    this.#id = id;
    this.#log = log;
  }
  override started(_: Context<Where>): void {
    this.#log.push(`+${this.#id}`);
  }
  override stopped(): void {
    this.#log.push(`-${this.#id}`);
  }
  where(): string {
    return this.#id;
  }
}

Deno.test("without a store ordinary actors are reached by key from all nodes, each on one of them", async () => {
  await using nodes = new Nodes(null);
  const open = (entities: Entities, id: string) => entities.hostInMemory(Rooms, () => new Room(id));
  const all = [await nodes.start("a", open), await nodes.start("b", open), await nodes.start("c", open)];
  await nodes.clock.advance(100);
  const places = new Set<string>();
  for (const key of ["1", "2", "3", "4", "5", "6", "7", "8"]) {
    const where = await nodes.run(Promise.all(all.map((one) => one.at(Rooms, key).send({ type: "where" }))));
    assertEquals(new Set(where).size, 1, key);
    places.add(where[0]!);
  }
  assertEquals(places.size, 3);
  nodes.network.kill("c");
  for (const key of ["1", "2", "3", "4", "5", "6", "7", "8"]) {
    assert(await nodes.run(all[0]!.at(Rooms, key).send({ type: "where" })) !== "c");
  }
});

Deno.test("an actor listed in `always` runs on one node, and moves as soon as that node dies", async () => {
  for (const store of [null, new AuditedStore()]) {
    await using nodes = new Nodes(store);
    const log: string[] = [];
    const open = (entities: Entities, id: string) =>
      entities.hostInMemory(Rooms, () => new Room(id, log), { always: ["poller"] });
    for (const id of ["a", "b", "c"]) await nodes.start(id, open);
    await nodes.clock.advance(20_000);
    const running = () => log.filter((one) => one[0] === "+" && !log.includes(`-${one[1]}`)).map((one) => one[1]!);
    assertEquals(running().length, 1, `${log}`);
    const [first] = running();
    log.push(`-${first}`);
    nodes.network.kill(first!);
    if (store !== null) nodes.stop(first!);
    await nodes.clock.advance(1_100);
    assertEquals(running().length, 1, `${log}`);
  }
});

Deno.test("an actor listed in `always` stops on a node that loses the store before another node starts it", async () => {
  await using nodes = new Nodes();
  const log: string[] = [];
  const open = (entities: Entities, id: string) =>
    entities.hostInMemory(Rooms, () => new Room(id, log), { always: ["poller"] });
  for (const id of ["a", "b"]) await nodes.start(id, open);
  await nodes.clock.advance(20_000);
  const first = log.at(-1)!.slice(1);
  const other = first === "a" ? "b" : "a";
  nodes.network.cut("a", "b", true);
  nodes.link(first).isCut = true;
  await nodes.clock.advance(20_000);
  assertEquals(log.slice(-2), [`-${first}`, `+${other}`]);
});

Deno.test("a full mailbox on another node blocks senders, and rejects the excess with MailboxFullError", async () => {
  await using nodes = new Nodes(null);
  const gate = Promise.withResolvers<void>();
  class Slow extends Actor<Where> {
    async where(): Promise<string> {
      await gate.promise;
      return "there";
    }
  }
  const a = await nodes.start("a", () => {});
  await nodes.start("b", (entities) => entities.hostInMemory(Rooms, () => new Slow(), { capacity: 2, maxWaiting: 3 }));
  const room = a.at(Rooms, "x");
  const asks = Array.from({ length: 8 }, () => room.send({ type: "where" }, { timeout: 10_000 }));
  const results = Promise.allSettled(asks);
  await nodes.clock.advance(100);
  gate.resolve();
  const refused = (await nodes.run(results)).filter((result) => result.status === "rejected");
  assertEquals(refused.length, 2);
  for (const { reason } of refused) assert(reason instanceof MailboxFullError, `${reason}`);
});
