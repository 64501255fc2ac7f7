import { assertEquals, assertStrictEquals } from "@std/assert";
import { ClusterClient, type ClusterNode } from "../../cluster/mod.ts";
import { Actor, type ActorRef, type Addr, type Context, type Message, type Terminated } from "../../mod.ts";
import { SeededRandom } from "../../src/testing/seeded_random.ts";
import { Cluster } from "../support/cluster_nodes.ts";
import { DeskProtocol } from "../support/desk.ts";

interface Watch extends Message {
  readonly type: "watch" | "unwatch";
  readonly ref: ActorRef<never>;
}

/** Watches what it is told to, and keeps the notices. */
class Watcher extends Actor<Watch & { type: "watch" } | Watch & { type: "unwatch" }> {
  readonly #notices: Terminated[];

  constructor(notices: Terminated[]) {
    super();
    this.#notices = notices;
  }

  watch({ ref }: Watch, ctx: Context<never>): void {
    ctx.watch(ref);
  }

  unwatch({ ref }: Watch, ctx: Context<never>): void {
    ctx.unwatch(ref);
  }

  override terminated(notice: Terminated): void {
    this.#notices.push(notice);
  }
}

type WatcherAddr = Addr<Watch & { type: "watch" } | Watch & { type: "unwatch" }>;

/** Three nodes; the second has a desk that the others know, and somebody watches it from the first. */
async function stage(cluster: Cluster) {
  const [a, b, c] = await cluster.start("a", "b", "c") as [ClusterNode, ClusterNode, ClusterNode];
  const desk = cluster.desk({ stopTimeout: 0 });
  b.register("desk", desk, DeskProtocol);
  for (const node of [a, c]) await cluster.known(node, "desk");
  const notices: Terminated[] = [];
  const watcher: WatcherAddr = cluster.system.spawn(() => new Watcher(notices), { capacity: 1 });
  const ref = cluster.at(a, "desk");
  await watcher.send({ type: "watch", ref });
  const reasons = () => notices.map(({ reason }) => reason);
  return { a, b, c, desk, notices, watcher, ref, reasons };
}

Deno.test("a watcher gets one node-down notice with the watched address when the target's node dies", async () => {
  await using cluster = new Cluster();
  const { ref, notices, reasons } = await stage(cluster);
  cluster.hosts.kill("b");
  await cluster.until(() => notices.length > 0);
  await cluster.clock.advance(60_000);
  assertEquals(reasons(), ["node-down"]);
  assertStrictEquals<unknown>(notices[0]!.addr, ref);
});

Deno.test("a watcher gets one node-down notice for a hung node, even if that node recovers", async () => {
  await using cluster = new Cluster();
  const { reasons, b, a } = await stage(cluster);
  cluster.hosts.hang("b", ["a", "c"]);
  await cluster.until(() => reasons().length > 0, 120_000);
  cluster.hosts.resume("b", ["a", "c"]);
  await cluster.until(() => a.lookupActor("desk") !== undefined, 120_000);
  b.unregisterActor("desk");
  await cluster.clock.advance(60_000);
  assertEquals(reasons(), ["node-down"]);
});

Deno.test("a watcher gets one node-down notice when the target's node leaves", async () => {
  await using cluster = new Cluster();
  const { reasons, b } = await stage(cluster);
  await cluster.run(b.leave());
  await cluster.clock.advance(60_000);
  assertEquals(reasons(), ["node-down"]);
});

Deno.test("a cluster watch reports the actor's own stop reason and ignores later holders of the name", async () => {
  for (const reason of ["stopped", "failed"] as const) {
    await using cluster = new Cluster();
    const { desk, reasons, c, a } = await stage(cluster);
    if (reason === "stopped") await cluster.run(cluster.system.stop(desk));
    else desk.trySend({ type: "fail", how: "throw" });
    await cluster.until(() => reasons().length > 0);
    assertEquals(reasons(), [reason]);
    const later = cluster.desk();
    c.register("desk", later, DeskProtocol);
    await cluster.known(a, "desk");
    await cluster.run(cluster.system.stop(later));
    cluster.hosts.kill("c");
    await cluster.clock.advance(60_000);
    assertEquals(reasons(), [reason]);
  }
});

Deno.test("watching an unregistered name notifies immediately, and the name can be watched again", async () => {
  await using cluster = new Cluster();
  const { watcher, a, b, reasons } = await stage(cluster);
  await watcher.send({ type: "watch", ref: cluster.at(a, "nobody") });
  await cluster.clock.settle();
  assertEquals(reasons(), ["stopped"]);
  b.register("nobody", cluster.desk(), DeskProtocol);
  await cluster.known(a, "nobody");
  await watcher.send({ type: "watch", ref: cluster.at(a, "nobody") });
  b.unregisterActor("nobody");
  await cluster.until(() => reasons().length > 1);
  assertEquals(reasons(), ["stopped", "stopped"]);
});

Deno.test("two addresses of one name share a watch, and unwatch() of either removes it", async () => {
  await using cluster = new Cluster();
  const { watcher, a, b, reasons } = await stage(cluster);
  await watcher.send({ type: "watch", ref: cluster.at(a, "desk") });
  b.register("other", cluster.desk(), DeskProtocol);
  await cluster.known(a, "other");
  await watcher.send({ type: "watch", ref: cluster.at(a, "other") });
  await watcher.send({ type: "unwatch", ref: cluster.at(a, "other") });
  cluster.hosts.kill("b");
  await cluster.until(() => reasons().length > 0);
  await cluster.clock.advance(10_000);
  assertEquals(reasons(), ["node-down"]);
});

Deno.test("every watcher gets node-down, even one with a full mailbox", async () => {
  await using cluster = new Cluster();
  const { a, ref, reasons, watcher } = await stage(cluster);
  const held = Promise.withResolvers<void>();
  const notices: string[] = [];
  class Busy extends Actor<Message & { type: "hold" }> {
    override started(ctx: Context<never>): void {
      ctx.watch(ref);
    }
    async hold(): Promise<void> {
      await held.promise;
    }
    override terminated({ reason }: Terminated): void {
      notices.push(reason);
    }
  }
  const busy = cluster.system.spawn(() => new Busy(), { capacity: 1 });
  await cluster.clock.settle();
  busy.trySend({ type: "hold" });
  await cluster.clock.settle();
  assertEquals([busy.trySend({ type: "hold" }), busy.trySend({ type: "hold" })], ["sent", "full"]);
  await watcher.send({ type: "watch", ref: cluster.at(a, "desk") });
  cluster.hosts.kill("b");
  await cluster.until(() => reasons().length > 0);
  held.resolve();
  await cluster.clock.settle();
  assertEquals([notices, reasons()], [["node-down"], ["node-down"]]);
});

Deno.test("an actor on the local node can be watched by its cluster name", async () => {
  await using cluster = new Cluster();
  const { watcher, a, reasons } = await stage(cluster);
  const own = cluster.desk();
  a.register("own", own, DeskProtocol);
  await watcher.send({ type: "watch", ref: cluster.at(a, "own") });
  a.registerActor("own", "Better described");
  await cluster.clock.settle();
  assertEquals(reasons(), []);
  await cluster.run(cluster.system.stop(own));
  await cluster.clock.settle();
  assertEquals(reasons(), ["stopped"]);
});

Deno.test("changing a remote actor's actorType does not notify its watchers", async () => {
  await using cluster = new Cluster();
  const { a, b, desk, reasons } = await stage(cluster);
  b.registerActor("desk", "Better described");
  await cluster.until(() => a.lookupActor("desk")?.actorType === "Better described");
  assertEquals(reasons(), []);
  await cluster.run(cluster.system.stop(desk));
  await cluster.until(() => reasons().length > 0);
  assertEquals(reasons(), ["stopped"]);
});

Deno.test("a fast node restart gives node-down even though the name is registered again", async () => {
  await using cluster = new Cluster();
  const { a, reasons } = await stage(cluster);
  cluster.hosts.kill("b");
  const again = cluster.node("b", { random: new SeededRandom(99) });
  again.register("desk", cluster.desk(), DeskProtocol);
  await cluster.run(again.join(["c:7000"]));
  await cluster.until(() => reasons().length > 0);
  await cluster.known(a, "desk");
  await cluster.clock.advance(60_000);
  assertEquals(reasons(), ["node-down"]);
});

Deno.test("a quickly replaced group member notifies its watchers, and its address does not reach the successor", async () => {
  await using cluster = new Cluster();
  const { watcher, a, b, notices, reasons } = await stage(cluster);
  const desks = [cluster.desk(), cluster.desk()];
  for (const desk of desks) b.register("desks", desk, DeskProtocol, { group: true });
  await cluster.run(a.waitForActor("desks", { count: 2 }));
  const refs = [a, b].flatMap((node) => new ClusterClient(node).remoteAddrs("desks", DeskProtocol));
  for (const ref of refs) await watcher.send({ type: "watch", ref });
  desks[0]!.trySend({ type: "fail", how: "throw" });
  await desks[0]!.closed;
  b.register("desks", cluster.desk(), DeskProtocol, { group: true });
  await cluster.clock.advance(5_000);
  assertEquals(notices.map(({ addr }) => refs.indexOf(addr as never)).sort(), [0, 2]);
  assertEquals(reasons(), ["failed", "failed"]);
  assertEquals(refs.map((ref) => ref.trySend({ type: "note", n: 1 })), ["closed", "sent", "closed", "sent"]);
});
