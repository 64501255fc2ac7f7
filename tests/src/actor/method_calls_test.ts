// One class is called by its methods wherever its actor runs.

import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ActorSystem, ask, MethodActor, tell } from "@cinema/cinema";
import { ask as askFromPage, connect } from "@cinema/cinema/client";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "@cinema/cinema/durable";
import { LocalNode, MessageRouter, RemoteClient, RemoteServer } from "@cinema/cinema/remote";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { given } from "@cinema/cinema/testing";
import { Threads } from "@cinema/cinema/threads";
import { gateway, type StandardSchema } from "@cinema/cinema/web";
import { Adding, Counter, Counters } from "../../support/method_counter.ts";
import { needs } from "../../support/permissions.ts";
import { recordLog } from "../../support/recorded_log.ts";

needs("net", "read");

class Visits extends DurableMethodActor<{ total: number }> {
  add(amount: { n: number }) {
    return { total: this.state.total += amount.n, got: Object.keys(amount) };
  }
  later({ n }: { n: number }, ctx: DurableContextOf<Visits>): void {
    ctx.runLater(1_000, { type: "add", n });
    ctx.tell(Pages, ctx.key, { type: "add", n });
  }
}
const Pages = entity<Visits>("page");

Deno.test("ask() calls the methods that a protocol lists on remote and cluster addresses", async () => {
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Counter());
  const router = new MessageRouter().route(Adding, new LocalNode("server").handler(addr, { name: "counter" }));
  await using server = await RemoteServer.bind({ hostname: "127.0.0.1", port: 0 }, router);
  await using client = await RemoteClient.connect(server.address);
  const remote = ask(client.remoteAddr("counter", Adding));
  assertEquals(await remote.add({ n: 1 }), 1);
  // @ts-expect-error: The protocol does not list it.
  await assertRejects(() => remote.reset());
  await using a = new ClusterNode("a", "127.0.0.1:0");
  await using b = new ClusterNode("b", "127.0.0.1:0");
  a.register("counter", addr, Adding);
  await a.join([]);
  await b.join([a.addr]);
  assertEquals(await ask(new ClusterClient(b).remoteAddr("counter", Adding)).add({ n: 1 }), 2);
});

Deno.test("ask() calls the methods of an actor on another thread", async () => {
  await using threads = await Threads.start(Counters, { count: 1 });
  assertEquals(await ask(threads.client.pool("counters", Adding)).add({ n: 2 }), 2);
});

Deno.test("durable actor methods can be called with an idempotency key, by timers, tells, steps and given()", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  const Twice = workflow(
    "twice",
    (n: number, { step }) => step("add", ({ at }) => ask(at(Pages, "a")).add({ n: 2 * n })),
  );
  entities.host(Pages, () => new Visits({ total: 0 }));
  entities.host(Twice);
  const once = ask(entities.at(Pages, "a", { idempotencyKey: "click" }));
  assertEquals([(await once.add({ n: 1 })).total, (await once.add({ n: 1 })).total], [1, 1]);
  await ask(entities.at(Pages, "a")).later({ n: 10 });
  await clock.advance(1_000);
  await entities.at(Twice, "1").start(100);
  assertEquals(await entities.at(Twice, "1").result(), { total: 221, got: ["n"] });
  assertEquals(given(new Visits({ total: 1 })).when({ type: "add", n: 1 }).reply, { total: 2, got: ["n"] });
});

Deno.test("a page calls the methods that the gateway lists", async () => {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  entities.host(Pages, () => new Visits({ total: 0 }));
  const amount: StandardSchema<{ n: number }> = { "~standard": { validate: (v) => ({ value: { n: +Object(v).n } }) } };
  await using api = gateway(entities, {
    origins: [],
    authenticate: () => ({ id: "ada" }),
    kinds: ({ expose, accept }) => ({ page: expose(Pages, { allow: () => true, send: { add: accept(amount) } }) }),
  });
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => api.fetch(request));
  const client = connect<typeof api>(`http://127.0.0.1:${server.addr.port}/`, () => "token");
  try {
    const home = askFromPage(client.at("page", "home"));
    assertEquals((await home.add({ n: 3 })).total satisfies number, 3);
    // @ts-expect-error: The gateway does not list it.
    await assertRejects(() => home.later({ n: 1 }));
  } finally {
    client.close();
  }
});

class Idle extends MethodActor {}
class Room extends DurableMethodActor<object> {
  say(): void {}
}

Deno.test("ask() and tell() refuse options, but not the index from map()", async () => {
  await using system = new ActorSystem();
  const idle = system.spawn(() => new Idle());
  [idle, idle].map(ask);
  assertThrows(() => ask(idle, { timeout: 5 } as never), TypeError, "use ask(address).method(fields, { timeout })");
  const signal = AbortSignal.abort();
  assertThrows(() => tell(idle, { signal } as never), TypeError, "use tell(address).method(fields, { signal })");
});

Deno.test("calling a library operation as an actor method throws an error that names the right API", async () => {
  using _log = recordLog();
  await using system = new ActorSystem();
  await using entities = await Entities.open();
  const [Rooms, Orders] = [entity<Room>("room"), workflow("order", (_, { sleep }) => sleep(1))];
  entities.host(Rooms, () => new Room({}));
  entities.host(Orders);
  const [idle, room] = [system.spawn(() => new Idle()), entities.at(Rooms, "a")];
  await assertRejects(() => idle.send({ type: "stop" } as never), Error, "system.stop(address)");
  await assertRejects(() => room.send({ type: "subscribe" } as never), Error, "entities.subscribe(Kind, key)");
  await assertRejects(() => entities.at(Orders, "a").send("paid" as never), TypeError, '{ type: "paid", ...fields }');
});
