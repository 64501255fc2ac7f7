import { assert, assertEquals } from "@std/assert";
import { ClusterClient, type ClusterNode } from "../../cluster/mod.ts";
import { Actor, type ActorRef, type Context, type Message, type Terminated } from "../../mod.ts";
import { json, protocol, type Transport } from "../../remote/mod.ts";
import { inProcess } from "../../remote/transport/transport.ts";
import { SeededRandom } from "../../src/testing/seeded_random.ts";
import { Cluster, isUp } from "../support/cluster_nodes.ts";
import { DeskProtocol } from "../support/desk.ts";
import { isLong } from "../support/long.ts";

type Run = Message<number> & { type: "run"; task: number };
const RunProtocol = protocol<Run>({ run: { name: "Run", request: json(), reply: json() } });

/** One actor under the name. */
interface Registration {
  readonly node: ClusterNode;
  readonly desk: ReturnType<Cluster["desk"]>;
  readonly notes: number[];
  hasEnded: boolean;
  isWatched: boolean;
  notices: number;
}

type Order = Message & { type: "order"; act: (ctx: Context<never>) => void };

/** A transport on which some connections are slow, so that messages overtake gossip and fetches, or the reverse. */
function uneven(transport: Transport, cluster: Cluster, pick: <T>(...choices: T[]) => T): Transport {
  return inProcess({
    listen: (at, options) => transport.listen(at, options),
    async connect(address, options) {
      const connection = await transport.connect(address, options);
      const read = connection.read.bind(connection);
      const delayMs = pick(0, 0, 10, 60);
      connection.read = async () => {
        const bytes = (await read())?.slice();
        if (delayMs > 0 && bytes) await new Promise<void>((resolve) => cluster.clock.schedule(delayMs, resolve));
        return bytes;
      };
      return connection;
    },
  });
}

/** Passes a name from actor to actor. Whatever the watcher's node knows of that, it knows from replies. */
async function trial(seed: number): Promise<void> {
  await using cluster = new Cluster();
  const random = new SeededRandom(seed);
  const pick = <T>(...choices: T[]) => choices[Math.floor(random.next() * choices.length)]!;
  const tasks: (() => unknown)[] = [];
  class Runner extends Actor<Run> {
    async run({ task }: Run): Promise<number> {
      await tasks[task]!();
      return task;
    }
  }
  const nodes = ["home", "a", "b"].map((id) => cluster.node(id, { through: (net) => uneven(net, cluster, pick) }));
  const home = nodes[0]!;
  for (const node of nodes) {
    node.register(node.id, cluster.system.spawn(() => new Runner()), RunProtocol);
    await cluster.run(node.join(["home:7000"]));
  }
  await cluster.until(() => nodes.every((node) => node.members.filter(isUp).length === 3 && node.actors.length === 3));
  const call = (from: ClusterNode, to: ClusterNode, task: () => unknown) =>
    new ClusterClient(from).remoteAddr(to.id, RunProtocol).send({ type: "run", task: tasks.push(task) - 1 });
  const runAt = (node: ClusterNode, task: () => unknown) => {
    const relay = pick(...nodes);
    return cluster.run(call(home, relay, relay === node ? task : () => call(relay, node, task)));
  };

  const watched = new Map<ActorRef<never>, Registration>();
  let early = 0;
  class Room extends Actor<Order> {
    order({ act }: Order, ctx: Context<never>): void {
      act(ctx);
    }
    override terminated({ addr }: Terminated): void {
      const registration = watched.get(addr)!;
      registration.notices++;
      if (!registration.hasEnded) early++;
    }
  }
  const room = cluster.system.spawn(() => new Room());
  const group = pick(false, true);
  const all: Registration[] = [];
  const use = async (registration: Registration) => {
    const addr = cluster.at(home, "player");
    const action = pick("watch", "watch", "tell", "pause", "nothing");
    if (action === "watch") {
      watched.set(addr, registration);
      registration.isWatched = true;
      await room.send({ type: "order", act: (ctx) => ctx.watch(addr) });
    } else if (action === "tell") {
      const before = registration.notes.length;
      const told = addr.doSend({ type: "note", n: 1 });
      await cluster.run(Promise.all([told, addr.send({ type: "note", n: 2 })]));
      assertEquals(registration.notes.slice(before), [1, 2]);
    } else if (action === "pause") await cluster.clock.advance(pick(10, 50, 500));
  };
  for (let round = 0; round < 8; round++) {
    const notes: number[] = [];
    const [node, desk] = [pick(...nodes), cluster.desk({}, notes)];
    const registration = { node, desk, notes, hasEnded: false, isWatched: false, notices: 0 };
    all.push(registration);
    await runAt(node, () => node.register("player", desk, DeskProtocol, { group }));
    for (let uses = pick(1, 1, 2, 3); uses > 0; uses--) await use(registration);
    await runAt(node, () => {
      registration.hasEnded = true;
      return pick(true, false) ? cluster.system.stop(desk) : node.unregisterActor("player");
    });
    await cluster.clock.advance(pick(0, 0, 0, 30, 500));
  }
  await cluster.clock.advance(3_000);
  assertEquals(early, 0, "no notice comes before the end");
  assertEquals(all.map(({ notices }) => notices), all.map(({ isWatched }) => Number(isWatched)));
  assert(nodes.every(({ id }) => cluster.eventsOf(id, "name-lost").length === 0), "a transfer is no conflict");
}

Deno.test("during name transfers, messages reach the current holder and each watched holder's end is reported", async () => {
  for (let seed = 1; seed <= (isLong ? 300 : 12); seed++) {
    await trial(seed).catch((cause) => Promise.reject(new Error(`Seed ${seed} has failed`, { cause })));
  }
});

/** Two nodes, and a room on the first whose notices are kept. A reply tells the first what was done on the second. */
async function stage(cluster: Cluster) {
  const [home, away] = await cluster.start("home", "away") as [ClusterNode, ClusterNode];
  away.register("echo", cluster.desk(), DeskProtocol);
  const reasons: string[] = [];
  class Room extends Actor<Order> {
    order({ act }: Order, ctx: Context<never>): void {
      act(ctx);
    }
    override terminated({ reason }: Terminated): void {
      reasons.push(reason);
    }
  }
  const room = cluster.system.spawn(() => new Room());
  const inRoom = (act: Order["act"]) => room.send({ type: "order", act });
  const hear = () => cluster.at(home, "echo").send({ type: "echo", text: "" });
  return { home, away, reasons, inRoom, hear };
}

Deno.test("watching a group key again targets the replacement member, and each notice has its own reason", async () => {
  await using cluster = new Cluster();
  const { home, away, reasons, inRoom, hear } = await stage(cluster);
  const join = () => {
    const notes: number[] = [];
    const desk = cluster.desk({}, notes);
    away.register("desks", desk, DeskProtocol, { group: true });
    return { desk, notes };
  };
  const members = [join(), join(), join()];
  await cluster.clock.advance(2_000);
  for (const key of ["a", "b", "c", "d", "e"]) {
    const addr = cluster.at(home, "desks", key);
    await addr.send({ type: "note", n: 1 });
    const at = members.findIndex(({ notes }) => notes.splice(0).length > 0);
    await inRoom((ctx) => ctx.watch(addr));
    members[at]!.desk.trySend({ type: "fail", how: "throw" });
    await members[at]!.desk.closed;
    members[at] = join();
    await hear();
    await inRoom((ctx) => [ctx.watch(addr), ctx.watch(addr)]);
    await cluster.clock.advance(2_000);
    assertEquals(reasons.splice(0), ["failed"]);
    await cluster.system.stop(members[at]!.desk);
    members[at] = join();
    await cluster.clock.advance(2_000);
    assertEquals(reasons.splice(0), ["stopped"]);
  }
});

Deno.test("unwatch() removes the watches on all holders of a name, even one that is not resolved yet", async () => {
  await using cluster = new Cluster();
  const { home, away, reasons, inRoom, hear } = await stage(cluster);
  away.register("desk", cluster.desk(), DeskProtocol);
  await cluster.clock.advance(2_000);
  const addr = cluster.at(home, "desk");
  await inRoom((ctx) => ctx.watch(addr));
  away.unregisterActor("desk");
  away.register("desk", cluster.desk(), DeskProtocol);
  await hear();
  await inRoom((ctx) => [ctx.watch(addr), ctx.unwatch(addr)]);
  await cluster.clock.advance(2_000);
  away.unregisterActor("desk");
  await cluster.clock.advance(2_000);
  assertEquals(reasons, []);
});

Deno.test("a repeated watch() adds no termination notice if the name has no successor or the node leaves", async () => {
  await using cluster = new Cluster();
  const { home, away, reasons, inRoom, hear } = await stage(cluster);
  for (const name of ["ends", "stays"]) away.register(name, cluster.desk(), DeskProtocol);
  await cluster.clock.advance(2_000);
  const [ends, stays] = [cluster.at(home, "ends"), cluster.at(home, "stays")];
  await inRoom((ctx) => [ctx.watch(ends), ctx.watch(stays)]);
  away.unregisterActor("ends");
  await hear();
  await inRoom((ctx) => ctx.watch(ends));
  await cluster.clock.advance(2_000);
  assertEquals(reasons, ["stopped"]);
  away.register("news", cluster.desk(), DeskProtocol);
  await hear();
  cluster.hosts.hang("away", ["home"]);
  await inRoom((ctx) => ctx.watch(stays));
  await cluster.run(home.leave({ timeout: 0 }));
  await cluster.clock.settle();
  assertEquals(reasons, ["stopped"]);
});
