import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ClusterNode, NoActorError } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, MethodActor, SupervisorStrategy } from "../../../mod.ts";
import { ConnectionPool, LocalNode, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { Cluster } from "../../support/cluster_nodes.ts";
import { DeskProtocol } from "../../support/desk.ts";
import { recordLog } from "../../support/recorded_log.ts";

class Idle extends MethodActor {}

Deno.test("a call refuses an unknown option, and names the remedy", { permissions: "none" }, async () => {
  await using cluster = new Cluster();
  const { system, clock, hosts } = cluster;
  const spawn = (options: unknown) => () => system.spawn(() => new Idle(), options as never);
  const endpoint = { clock, transport: hosts.of("a"), insecure: true, askTimeout: 5, maxConnections: 2 };
  const handler = new LocalNode("a").handler(cluster.desk(), { name: "desk" });
  const node = cluster.node("a");
  const calls: [remedy: string, call: () => unknown][] = [
    ["{ strategy }", spawn(SupervisorStrategy.resume)],
    ["{ capacity }", spawn(10)],
    ["{ name }", spawn("idle")],
    ["use strategy", spawn({ supervisor: SupervisorStrategy.resume })],
    ["use askTimeout", () => new ActorSystem({ askTimeoutMs: 5 } as never)],
    ['"graceful"', () => system.shutdown({ graceful: true } as never)],
    ["use key", () => RemoteServer.bind("a:1", { ...endpoint, secret: "" } as never)],
    ["use key", () => RemoteClient.connect("a:1", { ...endpoint, secret: "" } as never)],
    ["route(protocol, handler)", () => RemoteServer.bind("a:1", endpoint, handler as never)],
    ["use key", () => cluster.node("b", { secret: "" } as never)],
    ["AbortSignal.timeout", () => node.join([], { timeout: 5 } as never)],
    ["use group", () => node.register("desk", cluster.desk(), DeskProtocol, { grouped: true } as never)],
    ["AbortSignal.timeout", () => node.waitForActor("desk", { timeout: 5 } as never)],
  ];
  for (const [remedy, call] of calls) await assertRejects(() => Promise.try(call), TypeError, remedy);
});

Deno.test("a server and a client accept each other's options", { permissions: "none" }, async () => {
  await using cluster = new Cluster();
  const { clock, hosts } = cluster;
  const options = { clock, transport: hosts.of("a"), insecure: true, askTimeout: 5, maxConnections: 2 };
  await cluster.run(Promise.try(async () => {
    await using _server = await RemoteServer.bind("a:1", options);
    await using pool = new ConnectionPool(options);
    await pool.connect("a:1");
  }));
});

Deno.test(
  "the errors for lookup() without a class and for a send to an unknown name suggest the fix",
  { permissions: "none" },
  async () => {
    await using cluster = new Cluster();
    const { system } = cluster;
    assertEquals(system.lookup("desk", undefined as never), undefined);
    system.register("desk", cluster.desk());
    assertThrows(() => system.lookup("desk", undefined as never), TypeError, 'lookup("desk", MyActor)');
    const [node] = await cluster.start("a");
    await assertRejects(
      () => cluster.run(cluster.at(node!, "desk").send({ type: "note", n: 1 })),
      NoActorError,
      "waitForActor",
    );
  },
);

Deno.test("passing a SimulatedProcess as options is accepted", { permissions: "none" }, async () => {
  using log = recordLog();
  await new Simulation({ seed: 1 }).start("a", async (process) => {
    await using _system = new ActorSystem(process);
    await using _node = new ClusterNode("a", process.addr, { ...process, preset: "local" });
    await using _server = await RemoteServer.bind("a:1", process);
    await using _client = await RemoteClient.connect("a:1", process);
  });
  assertEquals(log.records, []);
});
