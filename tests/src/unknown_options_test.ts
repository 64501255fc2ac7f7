import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ClusterNode, NoActorError } from "../../cluster/mod.ts";
import { Simulation } from "../../cluster/testing/mod.ts";
import { ActorSystem, type ContextOf, MethodActor, SupervisorStrategy } from "../../mod.ts";
import { ConnectionPool, LocalNode, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import { Cluster } from "../support/cluster_nodes.ts";
import { DeskProtocol } from "../support/desk.ts";
import { recordLog } from "../support/recorded_log.ts";

class Idle extends MethodActor {}

/** Registers a test that `run` causes exactly the warnings with these texts. */
function warns(name: string, texts: readonly string[], run: (cluster: Cluster) => unknown): void {
  Deno.test(name, { permissions: "none" }, async () => {
    using log = recordLog();
    await using cluster = new Cluster();
    await cluster.run(Promise.resolve(run(cluster)));
    assertEquals(log.records.map(({ code }) => code), texts.map(() => "unknown-option"));
    texts.forEach((text, i) => assertStringIncludes(log.records[i]!.message, text));
  });
}

warns(
  "spawn() warns once about each unknown option",
  ["{ strategy }", "{ capacity }", "{ name }", "use strategy"],
  ({ system }) => {
    const strategy = SupervisorStrategy.resume;
    const all = [{ strategy, capacity: 2 }, strategy, 10, "idle", { supervisor: strategy }];
    for (const options of [...all, ...all]) system.spawn(() => new Idle(), options as never);
  },
);

warns(
  "ActorSystem and shutdown() warn about unknown options",
  ["use askTimeout", '"graceful"'],
  () => new ActorSystem({ askTimeoutMs: 5 } as never).shutdown({ graceful: true } as never),
);

warns("addStream() without a handler logs a warning that names the fix", ["addStream(stream, { item"], ({ system }) => {
  class Reader extends MethodActor {
    override started(ctx: ContextOf<Reader>): void {
      ctx.addStream(new ReadableStream(), undefined as never);
    }
  }
  system.spawn(() => new Reader());
});

warns("server and client warn about an unknown option but accept each other's options", [
  'bind() has no option "secret": use key',
  'connect() has no option "secret": use key',
], async ({ clock, hosts }) => {
  const options = { clock, transport: hosts.of("a"), insecure: true, askTimeout: 5, maxConnections: 2, secret: "" };
  await using _server = await RemoteServer.bind("a:1", options);
  await using _client = await RemoteClient.connect("a:1", options);
  await using pool = new ConnectionPool(options);
  await pool.connect("a:1");
});

warns("bind() warns when given a handler instead of a router", ["route(protocol, handler)"], async (cluster) => {
  const handler = new LocalNode("a").handler(cluster.desk(), { name: "desk" });
  await assertRejects(
    () => RemoteServer.bind("a:1", { transport: cluster.hosts.of("a") }, handler as never),
    TypeError,
  );
});

warns(
  "ClusterNode and its methods warn about unknown options",
  ["use key", "join()", "use group", "AbortSignal.timeout"],
  async (cluster) => {
    const node = cluster.node("a", { secret: "" } as never);
    await node.join([], { timeout: 5 } as never);
    node.register("desk", cluster.desk(), DeskProtocol, { grouped: true } as never);
    await node.waitForActor("desk", { timeout: 5 } as never);
  },
);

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

Deno.test("passing a SimulatedProcess as options logs no unknown-option warning", { permissions: "none" }, async () => {
  using log = recordLog();
  await new Simulation({ seed: 1 }).start("a", async (process) => {
    await using _system = new ActorSystem(process);
    await using _node = new ClusterNode("a", process.addr, { ...process, preset: "local" });
    await using _server = await RemoteServer.bind("a:1", process);
    await using _client = await RemoteClient.connect("a:1", process);
  });
  assertEquals(log.records, []);
});
