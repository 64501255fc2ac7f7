// The short way to a remote actor: a list of methods, `register`, and addresses as text.

import { assertEquals, assertRejects, assertStrictEquals, assertThrows } from "@std/assert";
import {
  ActorSystem,
  ask,
  CinemaError,
  type ContextOf,
  MessageRefusedError,
  MethodActor,
  pool,
  SupervisorStrategy,
  tell,
} from "../../../mod.ts";
import {
  BindError,
  ConnectError,
  ConnectionPool,
  json,
  LocalNode,
  MemoryNetwork,
  MessageRouter,
  NoRouteError,
  protocol,
  RemoteClient,
  RemoteServer,
} from "../../../remote/mod.ts";
import { endOf } from "../../../src/actor/spi.ts";
import { needs } from "../../support/permissions.ts";
import { watch } from "../../support/signals.ts";
import "../../support/dirty_buffers.ts";

needs("net");

class Counter extends MethodActor {
  #total = 0n;
  add({ n }: { n: bigint }): bigint {
    return this.#total += n;
  }
  clear(): void {
    this.#total = 0n;
  }
  sweep(): void {}
}
const Counting = protocol(Counter, ["add", "clear"]);

async function stage() {
  const stack = new AsyncDisposableStack();
  const transport = new MemoryNetwork();
  const system = stack.use(new ActorSystem());
  const server = stack.use(await RemoteServer.bind("server:7000", { transport }));
  const client = stack.use(await RemoteClient.connect("server:7000", { transport }));
  const local = system.spawn(() => new Counter());
  server.register("counter", local, Counting);
  return Object.assign(stack, { system, server, client, local, remote: client.remoteAddr("counter", Counting) });
}

Deno.test("the listed methods of a registered actor can be asked and told, and no others", async () => {
  await using scene = await stage();
  const { client, remote } = scene;
  assertEquals(await tell(remote).add({ n: 2n }), "sent");
  assertEquals(await ask(remote).add({ n: 3n }), 5n);
  assertEquals(await ask(remote).clear(), undefined);
  await assertRejects(() => remote.send({ type: "sweep" } as never), MessageRefusedError);
  await assertRejects(() => ask(client.remoteAddr("counter", protocol(Counter, ["sweep"]))).sweep(), NoRouteError);
  assertThrows(() => protocol(Counter as never), TypeError, "list the names of the methods");
});

Deno.test("a client can call a registered method through a codec table, without the actor's class", async () => {
  await using scene = await stage();
  const table: typeof Counting = protocol({
    add: { name: "add", request: json(), reply: json() },
    clear: { name: "clear", request: json() },
  });
  const counter = ask(scene.client.remoteAddr("counter", table));
  assertEquals([await counter.clear(), await counter.add({ n: 1n })], [undefined, 1n]);
});

Deno.test("a name registered on a server is freed for a successor when its actor stops", async () => {
  await using scene = await stage();
  const { system, server, local, remote } = scene;
  const successor = system.spawn(() => new Counter());
  server.register("counter", local, Counting);
  assertThrows(() => server.register("counter", successor, Counting), TypeError, "already has an actor");
  assertThrows(() => server.register("other", new Counter() as never, Counting), TypeError, "pass the address");
  assertEquals(await ask(remote).add({ n: 5n }), 5n);
  const stopped = system.stop(local);
  server.register("counter", successor, Counting);
  await stopped;
  assertEquals(await ask(remote).add({ n: 1n }), 1n);
  await system.stop(successor);
  await assertRejects(() => ask(remote).clear(), NoRouteError);
});

Deno.test("RemoteServer.closed resolves at shutdown, after which register() throws", async () => {
  await using scene = await stage();
  const { server, local, remote } = scene;
  const closed = watch(server.closed);
  await ask(remote).clear();
  assertEquals(closed.ended, "pending");
  await Promise.all([server.shutdown(), server.closed]);
  assertThrows(() => server.register("late", local, Counting), CinemaError, "shut down");
});

Deno.test("a server serves both routed and registered actors without modifying its router", async () => {
  await using system = new ActorSystem();
  const spawn = () => system.spawn(() => new Counter());
  const router = new MessageRouter().route(Counting, new LocalNode("a").handler(spawn(), { name: "routed" }));
  for (
    const bind of [() => RemoteServer.bind("127.0.0.1:0", router), () => RemoteServer.bind("127.0.0.1:0", {}, router)]
  ) {
    await using server = await bind();
    server.register("registered", spawn(), Counting);
    assertThrows(() => server.register("routed", spawn(), Counting), TypeError, "already has an actor");
    await using client = await RemoteClient.connect(server.address);
    for (const name of ["routed", "registered"]) await ask(client.remoteAddr(name, Counting)).clear();
  }
});

Deno.test("bind() and connect() accept a host:port string with options, and explain a malformed one", async () => {
  const key = crypto.getRandomValues(new Uint8Array(32));
  await using server = await RemoteServer.bind("127.0.0.1:0", { key });
  const address = `127.0.0.1:${server.address.port}`;
  await assertRejects(() => RemoteServer.bind(address), BindError);
  await assertRejects(() => RemoteClient.connect(address), ConnectError);
  await using _client = await RemoteClient.connect(address, { key });
  await using pool = new ConnectionPool({ key });
  assertStrictEquals(await pool.connect(address), await pool.connect(server.address));
  await assertRejects(() => RemoteServer.bind("127.0.0.1"), TypeError, "it has no port");
  await assertRejects(() => RemoteClient.connect(`tcp://${address}`), TypeError, "omit the scheme");
  await assertRejects(() => pool.connect(""), TypeError, "it is empty");
});

Deno.test("a successor gets the name of a pool on a server once its last worker stops", async () => {
  await using scene = await stage();
  const { system, server, client } = scene;
  const spawn = () => system.spawn(() => new Counter());
  const remote = ask(client.remoteAddr("pool", Counting));
  const workers = [spawn(), spawn()];
  server.register("pool", pool(workers), Counting);
  await system.stop(workers[0]!);
  const successor = spawn();
  assertThrows(() => server.register("pool", pool([successor]), Counting), TypeError, "already has an actor");
  const stopped = system.stop(workers[1]!);
  server.register("pool", pool([successor]), Counting);
  await stopped;
  assertEquals(await remote.add({ n: 1n }), 1n);
});

Deno.test("an actor's protocol is replaced by that of its next instance, but not by a second one of its own", async () => {
  await using scene = await stage();
  const { system, server, client } = scene;
  class Growing extends Counter {
    override started(ctx: ContextOf<Counter>): void {
      server.register("growing", ctx.address, protocol(Counter, ctx.restarts === 0 ? ["sweep"] : ["sweep", "add"]));
      assertThrows(() => server.register("growing", ctx.address, Counting), TypeError, "already has an actor");
    }
    override sweep(): void {
      throw new Error("Planned");
    }
  }
  const local = system.spawn(() => new Growing(), { strategy: SupervisorStrategy.restart(1, 1_000) });
  const remote = ask(client.remoteAddr("growing", Counting));
  await assertRejects(() => remote.add({ n: 1n }), NoRouteError);
  await assertRejects(() => ask(local).sweep());
  await ask(local).clear();
  assertEquals(await remote.add({ n: 1n }), 1n);
  await system.stop(local);
  await assertRejects(() => remote.add({ n: 1n }), NoRouteError);
});

Deno.test("a server refuses another protocol for a name that a living instance has registered again", async () => {
  await using scene = await stage();
  const { system, server } = scene;
  let refusals = 0;
  class Repeating extends Counter {
    override started(ctx: ContextOf<Counter>): void {
      server.register("repeating", ctx.address, Counting);
      try {
        server.register("repeating", ctx.address, protocol(Counter, ["sweep"]));
      } catch {
        refusals++;
      }
    }
    override sweep(): void {
      throw new Error("Planned");
    }
  }
  const local = ask(system.spawn(() => new Repeating(), { strategy: SupervisorStrategy.restart(1, 1_000) }));
  await assertRejects(() => local.sweep());
  await local.clear();
  assertEquals(refusals, 2);
});

Deno.test("a server keeps one callback for the end of an actor that registers a new protocol at each start", async () => {
  await using scene = await stage();
  const { system, server } = scene;
  class Renewing extends Counter {
    override started(ctx: ContextOf<Counter>): void {
      server.register("renewing", ctx.address, protocol(Counter, ["sweep"]));
    }
    override sweep(): void {
      throw new Error("Planned");
    }
  }
  const addr = system.spawn(() => new Renewing(), { strategy: SupervisorStrategy.restart(2, 60_000) });
  const end = endOf(addr)!;
  const then = end.then.bind(end);
  let callbacks = 0;
  end.then = (...args) => {
    callbacks++;
    return then(...args);
  };
  for (const _ of [1, 2]) await assertRejects(() => ask(addr).sweep());
  await ask(addr).clear();
  assertEquals(callbacks, 1);
});
