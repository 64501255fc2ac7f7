// The changes of names that travel ahead of messages, in clusters with more names than a node remembers as news.

import { assertEquals, assertLess } from "@std/assert";
import { ANNOUNCED_NAMES_MAX } from "../../cluster/directory/limits.ts";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../src/testing/mod.ts";
import { ActorSystem, ask, MethodActor } from "../../mod.ts";
import { NoRouteError, protocol, type Transport } from "../../remote/mod.ts";
import { inProcess } from "../../remote/transport/transport.ts";
import { Entities, entity } from "../../src/durable/mod.ts";
import { heavyTest } from "../support/long.ts";
import { Seeded } from "../support/seeded.ts";
import "../support/quiet.ts";

/** Says where it runs, and runs tasks for other nodes. */
class Desk extends MethodActor {
  readonly #host: Host;
  constructor(host: Host) {
    super();
    this.#host = host;
  }
  where(): string {
    return this.#host.node.id;
  }
  async runTask(): Promise<void> {
    await this.#host.tasks.shift()!();
  }
}
const DeskProtocol = protocol(Desk, ["where", "runTask"]);

/** A node with a desk under its own id. */
class Host {
  readonly system: ActorSystem;
  readonly node: ClusterNode;
  readonly tasks: (() => unknown)[] = [];
  /** The bytes in both directions of the connections that this node has dialled. */
  bytes = 0;

  constructor(process: SimulatedProcess) {
    this.system = new ActorSystem(process);
    this.node = new ClusterNode(process.host, process.addr, {
      ...process,
      transport: this.#counted(process.transport),
    });
    this.register(process.host);
  }

  register(...names: string[]): void {
    for (const name of names) this.node.register(name, this.system.spawn(() => new Desk(this)), DeskProtocol);
  }

  unregister(...names: string[]): void {
    for (const name of names) this.node.unregisterActor(name);
  }

  where(name: string): Promise<string> {
    return ask(new ClusterClient(this.node).remoteAddr(name, DeskProtocol)).where();
  }

  runAt(other: Host, task: () => unknown): Promise<void> {
    other.tasks.push(task);
    return ask(new ClusterClient(this.node).remoteAddr(other.node.id, DeskProtocol)).runTask();
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.system.clock.schedule(ms, resolve));
  }

  #counted(transport: Transport): Transport {
    const count = <T extends Uint8Array | undefined>(chunk: T): T => {
      this.bytes += chunk?.length ?? 0;
      return chunk;
    };
    return inProcess({
      listen: transport.listen,
      async connect(address, options) {
        const inner = await transport.connect(address, options);
        const write = (chunk: Uint8Array) => inner.write(count(chunk));
        return { remote: inner.remote, read: () => inner.read().then(count), write, close: () => inner.close() };
      },
    });
  }
}

type Hosts = [Host, Host, Host, Host, Host, ...Host[]];

async function startCluster(size = 5): Promise<{ sim: Simulation; hosts: Hosts }> {
  const sim = new Simulation({ seed: 1 });
  const hosts: Host[] = [];
  for (const id of "abcdefgh".slice(0, size)) {
    const host = await sim.start(id, (process) => new Host(process));
    await sim.run(host.node.join(["a:7000"]));
    hosts.push(host);
  }
  await sim.advance(2_000);
  await askAllPairs(sim, hosts);
  return { sim, hosts: hosts as Hosts };
}

async function askAllPairs(sim: Simulation, hosts: Host[]): Promise<void> {
  await sim.run(Promise.all(hosts.flatMap((from) => hosts.map((to) => from.where(to.node.id)))));
}

function namesOf(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `${prefix}/${n}`);
}

/** Makes 100 asks between random nodes, and returns the mean bytes of one. `before` runs ahead of each ask. */
async function bytesPerAsk(
  sim: Simulation,
  hosts: Host[],
  before?: (from: Host, n: number) => unknown,
): Promise<number> {
  const random = new Seeded(1);
  for (const host of hosts) host.bytes = 0;
  for (let n = 0; n < 100; n++) {
    const from = random.pick(hosts);
    const to = random.pick(hosts.filter((host) => host !== from));
    await sim.run(Promise.all([before?.(from, n), from.where(to.node.id)]));
  }
  return hosts.reduce((sum, { bytes }) => sum + bytes, 0) / 100;
}

/** Registers so many names that each node drops the earlier ones from its news. */
async function crowdOut(sim: Simulation, hosts: Host[]): Promise<void> {
  await bytesPerAsk(sim, hosts, (from, n) => from.register(...namesOf(`guest/${n}`, 5)));
  await sim.advance(3_000);
  await bytesPerAsk(sim, hosts);
}

heavyTest("old names stop travelling with messages", async () => {
  const { sim, hosts } = await startCluster(8);
  for (const host of hosts) host.register(...namesOf(host.node.id, 100));
  await sim.advance(3_000);
  // Each connection still carries the news once.
  for (let round = 0; round < 5; round++) await askAllPairs(sim, hosts);
  assertLess(await bytesPerAsk(sim, hosts), 500);
});

heavyTest("the move of an old name precedes a reply that comes through other nodes", async () => {
  const { sim, hosts } = await startCluster();
  const [caller, middleman, deputy, former, heir] = hosts;
  const waits = [0, 10, 100];
  former.register(...waits.map((ms) => `old/${ms}`));
  await crowdOut(sim, hosts);
  sim.setDelay([200, 200], [former.node.id, heir.node.id], [caller.node.id]);
  sim.setDelay([200, 200], [caller.node.id], [former.node.id, heir.node.id]);
  // After a wait, the nodes in between have fetched the change before they pass it on.
  for (const ms of waits) {
    const name = `old/${ms}`;
    const move = async () => {
      await deputy.runAt(former, () => former.unregister(name));
      await deputy.runAt(heir, () => heir.register(name));
      await deputy.sleep(ms);
    };
    const moved = caller.runAt(middleman, () => middleman.runAt(deputy, move));
    assertEquals(await sim.run(moved.then(() => caller.where(name))), heir.node.id);
    await sim.advance(3_000);
  }
});

heavyTest(
  "an old name of a node that has just left leads to its heir, before the caller learns of the leave",
  async () => {
    const { sim, hosts } = await startCluster();
    const [caller, middleman, heir, former] = hosts;
    former.register("ledger");
    await crowdOut(sim, hosts);
    sim.setDelay([200, 200], [former.node.id], [caller.node.id]);
    const inherit = async () => {
      await heir.runAt(former, () => {
        former.unregister("ledger");
        former.node.leave();
      });
      heir.register("ledger");
      await heir.sleep(5);
    };
    const moved = caller.runAt(middleman, () => middleman.runAt(heir, inherit));
    assertEquals(await sim.run(moved.then(() => caller.where("ledger"))), heir.node.id);
  },
);

heavyTest("after more names have moved than travel with a reply, a retry at NoRouteError reaches each", async () => {
  const { sim, hosts: [caller, former, heir] } = await startCluster();
  const names = namesOf("room", 4 * ANNOUNCED_NAMES_MAX);
  former.register(...names);
  await sim.advance(3_000);
  const moved = caller.runAt(heir, async () => {
    await heir.runAt(former, () => former.unregister(...names));
    heir.register(...names);
  });
  const outcomes = new Set<string>();
  const whereWithRetry = (name: string) =>
    caller.where(name).catch(async (error) => {
      if (!(error instanceof NoRouteError)) throw error;
      outcomes.add(error.outcome);
      await caller.sleep(1_000);
      return await caller.where(name);
    });
  const places = new Set(await sim.run(moved.then(() => Promise.all(names.map(whereWithRetry)))));
  assertEquals({ places, outcomes }, { places: new Set([heir.node.id]), outcomes: new Set(["not-delivered"]) });
});

heavyTest("new actors by key add no bytes to other messages, unlike new names", async () => {
  const { sim, hosts } = await startCluster();
  const Sessions = entity<Desk>("session");
  const entities = new Map<Host, Entities>();
  for (const host of hosts) {
    entities.set(host, await sim.run(Entities.open(host.system, { node: host.node })));
    entities.get(host)!.hostInMemory(Sessions, () => new Desk(host));
  }
  await sim.advance(3_000);
  await bytesPerAsk(sim, hosts);
  const withKeys = await bytesPerAsk(sim, hosts, (from, n) => ask(entities.get(from)!.at(Sessions, `${n}`)).where());
  const withNames = await bytesPerAsk(sim, hosts, (from, n) => from.register(`session/${n}`));
  assertLess(withKeys, withNames / 2);
});
