import {
  assert,
  assertEquals,
  assertInstanceOf,
  assertNotStrictEquals,
  assertRejects,
  assertStrictEquals,
} from "@std/assert";
import { ActorConnections, type Loss } from "../../../cluster/node/actor_connections.ts";
import { NodeDownError } from "../../../cluster/mod.ts";
import { ActorSystem } from "../../../mod.ts";
import {
  ConnectionLostError,
  LocalNode,
  MemoryNetwork,
  MessageRouter,
  type RemoteClient,
  RemoteServer,
} from "../../../remote/mod.ts";
import { Dialler, openClient } from "../../../remote/spi.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { Desk, DeskProtocol, Gates } from "../../support/desk.ts";
import { watch } from "../../support/signals.ts";

/** Connections to nodes of a network in memory; each node has a desk. */
class Stage implements AsyncDisposable {
  readonly clock = new ManualClock();
  readonly gates = new Gates();
  readonly lost: Loss[] = [];
  readonly connections: ActorConnections;
  opened = 0;
  hasLeft = false;
  readonly #system = new ActorSystem();
  readonly #network = new MemoryNetwork();
  readonly #servers: RemoteServer[] = [];

  constructor() {
    this.connections = new ActorConnections(this.clock, ({ id }) => {
      this.opened++;
      const options = { hostname: id, port: 1, transport: this.#network, clock: this.clock, node: new LocalNode("a") };
      return openClient(new Dialler(options, undefined), options, id);
    }, { lost: (event) => this.lost.push(event), hasLeft: () => this.hasLeft });
  }

  /** Starts a node with one desk, which is to be asked by way of the client. */
  async serve(id: string): Promise<void> {
    const desk = this.#system.spawn(() => new Desk([], this.gates));
    const router = new MessageRouter().route(DeskProtocol, new LocalNode(id).handler(desk, { name: "desk" }));
    this.#servers.push(await RemoteServer.bind({ hostname: id, port: 1 }, { transport: this.#network }, router));
  }

  /** The client of a node, once its connection has been made. */
  async reach(id: string, uid = 1): Promise<RemoteClient> {
    const client = this.connections.to(to(id, uid));
    await client.remoteAddr("desk", DeskProtocol).send({ type: "echo", text: "" });
    return client;
  }

  /** Breaks every connection. */
  cut(): void {
    this.#network.reset();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.gates.open("go");
    const closing = this.connections.close(0);
    await this.clock.advance(60_000);
    await closing;
    await Promise.all(this.#servers.map((server) => server.shutdown({ timeout: 0 })));
    await this.#system.shutdown({ timeout: 0 });
  }
}

/** An ask that waits for its gate. */
function ask(client: RemoteClient, gate: string): Promise<string> {
  return client.remoteAddr("desk", DeskProtocol).send({ type: "wait", gate }, { timeout: Infinity });
}

const to = (id: string, uid = 1) => ({ id, uid, addr: `${id}:1` });

Deno.test("actor connections are opened lazily, one per node", async () => {
  await using stage = new Stage();
  const { connections } = stage;
  assertEquals(stage.opened, 0);
  const one = connections.to(to("b"));
  assertStrictEquals(connections.to(to("b")), one);
  assertNotStrictEquals(connections.to(to("c")), one);
  assertEquals(stage.opened, 2);
});

Deno.test("a node's restart closes the old connection and fails its asks with NodeDownError", async () => {
  await using stage = new Stage();
  await stage.serve("b");
  const client = await stage.reach("b");
  const asked = ask(client, "never");
  await stage.clock.settle();
  assertNotStrictEquals(stage.connections.to(to("b", 2)), client);
  const error = await assertRejects(() => asked, ConnectionLostError);
  assertEquals(error.outcome, "unknown");
  assertInstanceOf(error.cause, NodeDownError);
  assertEquals([error.cause.node, error.cause.message], ["b", "The node b has restarted"]);
});

Deno.test("giveUp() on a node's connection fails in-flight and queued messages with their outcomes", async () => {
  await using stage = new Stage();
  await stage.serve("b");
  const asked = ask(await stage.reach("b"), "never");
  const unreachable = stage.connections.to(to("nowhere")).remoteAddr("desk", DeskProtocol);
  const waiting = unreachable.send({ type: "echo", text: "" }, { timeout: Infinity });
  const told = unreachable.doSend({ type: "note", n: 1 });
  await stage.clock.settle();
  stage.connections.giveUp("b", "It is down");
  stage.connections.giveUp("nowhere", "It is down");
  stage.connections.giveUp("unknown", "It is down");
  const outcomes = await Promise.all([asked, waiting].map(async (promise) => {
    const error = await assertRejects(() => promise, ConnectionLostError);
    assertInstanceOf(error.cause, NodeDownError);
    return error.outcome;
  }));
  assertEquals([outcomes, await told], [["unknown", "not-delivered"], "closed"]);
});

Deno.test("finish() lets a leaving node answer pending asks and refuses new ones", async () => {
  await using stage = new Stage();
  await stage.serve("b");
  const client = await stage.reach("b");
  const asked = ask(client, "go");
  stage.connections.finish("b");
  stage.connections.finish("b");
  await assertRejects(
    () => client.remoteAddr("desk", DeskProtocol).send({ type: "echo", text: "" }),
    ConnectionLostError,
  );
  assertNotStrictEquals(stage.connections.to(to("b")), client);
  stage.gates.open("go");
  assertEquals(await asked, "go");
  await client.closed;
});

Deno.test("after finish(), blocked senders keep waiting until the connection closes", async () => {
  await using stage = new Stage();
  await stage.serve("b");
  const client = await stage.reach("b");
  // More than may be on their way at a time.
  const asks = Array.from({ length: 1_000 }, () => ask(client, "never"));
  const outcomes = Promise.all(asks.map((asked) => asked.then(() => "handled", ({ outcome }) => outcome)));
  const state = watch(outcomes);
  stage.connections.finish("b");
  await stage.clock.settle();
  assertEquals(state.ended, "pending");
  stage.cut();
  await stage.clock.settle();
  assertNotStrictEquals(state.ended, "pending");
  assertEquals([...new Set(await outcomes)], ["unknown", "not-delivered"]);
});

Deno.test("cutOff() aborts draining connections, so that close() resolves", async () => {
  await using stage = new Stage();
  await stage.serve("b");
  await stage.serve("c");
  const slow = ask(await stage.reach("b"), "never");
  stage.connections.finish("b");
  const other = ask(await stage.reach("c"), "never");
  const closed = watch(stage.connections.close(60_000));
  await stage.clock.settle();
  assertEquals(closed.ended, "pending");
  stage.connections.cutOff("This node has left");
  for (const asked of [slow, other]) {
    const { cause } = await assertRejects(() => asked, ConnectionLostError);
    assertInstanceOf(cause, NodeDownError);
  }
  await stage.clock.settle();
  assertEquals(closed.ended, undefined);
});

Deno.test("closing actor connections waits for replies until its timeout, and reports every lost message", async () => {
  await using stage = new Stage();
  await stage.serve("b");
  const asked = ask(await stage.reach("b"), "never");
  const unreachable = stage.connections.to(to("nowhere")).remoteAddr("desk", DeskProtocol);
  const told = Array.from({ length: 200 }, (_, n) => unreachable.doSend({ type: "note", n }));
  await stage.clock.settle();
  const lost: number[] = [];
  const closed = stage.connections.close(1_000).then(() => lost.push(stage.lost.length));
  const refused = assertRejects(() => asked, ConnectionLostError);
  await stage.clock.advance(999);
  assertEquals(lost, []);
  await stage.clock.advance(1);
  await Promise.all([closed, refused]);
  assertEquals(lost, [200]);
  assert((await Promise.all(told)).every((result) => result === "closed"));
});

Deno.test("a mass loss of tells is counted in full, even if not each gets its own event", async () => {
  await using stage = new Stage();
  const unreachable = stage.connections.to(to("nowhere")).remoteAddr("desk", DeskProtocol);
  const told = Array.from({ length: 3_000 }, (_, n) => unreachable.doSend({ type: "note", n }));
  await stage.clock.settle();
  stage.connections.giveUp("nowhere", "It is down");
  await Promise.all(told);
  await stage.clock.settle();
  const count = stage.lost.reduce((sum, loss) => sum + (loss.kind === "missed" ? loss.count : 1), 0);
  assertEquals(count, 3_000);
});

Deno.test("a short timeout of a leaving node does not cut off answers that are still in flight", async () => {
  await using stage = new Stage();
  await stage.serve("b");
  const asked = ask(await stage.reach("b"), "go");
  stage.connections.finish("b");
  stage.connections.extend(to("b"), 50);
  await stage.clock.advance(1_000);
  stage.gates.open("go");
  assertEquals(await asked, "go");
});

Deno.test("a client that is opened after the close stays open while it is used, and then closes by itself", async () => {
  await using stage = new Stage();
  await stage.serve("b");
  await stage.connections.close(0);
  for (let sent = 0; sent < 3; sent++) {
    await stage.reach("b");
    await stage.clock.advance(900);
  }
  const asked = ask(await stage.reach("b"), "go");
  await stage.clock.advance(12_000);
  stage.connections.to(to("b"));
  stage.gates.open("go");
  assertEquals(await asked, "go");
  await stage.clock.advance(900);
  assertEquals([stage.opened, ...stage.connections.nodes], [1, "b"]);
  await stage.clock.advance(100);
  assertEquals([...stage.connections.nodes], []);
});

Deno.test("a message waits for a port that refuses, unless this node has left, which then keeps no timer", async () => {
  await using stage = new Stage();
  const early = ask(stage.connections.to(to("b")), "go");
  await stage.clock.advance(200);
  await stage.serve("b");
  stage.gates.open("go");
  await stage.clock.advance(500);
  assertEquals(await early, "go");
  stage.hasLeft = true;
  await stage.connections.close(1_000);
  const late = ask(stage.connections.to(to("c")), "go").catch(({ outcome }) => outcome);
  await stage.clock.settle();
  assertEquals(await late, "not-delivered");
  const failedAt = stage.clock.now();
  await stage.clock.runUntilIdle();
  assertEquals(stage.clock.now(), failedAt);
});
