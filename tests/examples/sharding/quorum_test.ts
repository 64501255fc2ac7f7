import { assert, assertEquals, assertGreater, assertRejects } from "@std/assert";
import { ClusterNode, type MembershipConfig } from "../../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../../src/testing/mod.ts";
import { keepQuorum, QUORUM_TUNING, startVoter } from "../../../examples/sharding/quorum.ts";
import { ActorSystem, MethodActor } from "../../../mod.ts";
import { Entities, entity } from "../../../src/durable/mod.ts";
import { isLong } from "../../support/long.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { Firewall } from "./firewall.ts";

const SINGLETONS: readonly string[] = [..."stuvwxyz"];

class Poller extends MethodActor {
  readonly #onStop: () => void;
  constructor(onStop: () => void) {
    super();
    this.#onStop = onStop;
  }
  poll(): void {}
  override stopped(): void {
    this.#onStop();
  }
}

interface Member {
  readonly process: SimulatedProcess;
  readonly system: ActorSystem;
  readonly node: ClusterNode;
  entities?: Entities;
  checkQuorum?: () => void;
}

/** Nodes that keep a majority as their quorum, and run singletons. */
class QuorumCluster implements Disposable {
  readonly sim: Simulation;
  readonly hosts: readonly string[];
  readonly firewall: Firewall = new Firewall();
  readonly members: Map<string, Member> = new Map();
  readonly singletons: Set<{ readonly key: string; readonly host: string }> = new Set();
  readonly exited: string[] = [];
  /** How many singletons have started while another of their key was running. */
  overlaps = 0;
  tuning: Partial<MembershipConfig> = QUORUM_TUNING;
  readonly #log: Disposable = recordLog();

  constructor(size = 3, seed = 1) {
    this.sim = new Simulation({ seed, delayMs: seed % 2 === 0 ? [2, 40] : [0.2, 1] });
    this.hosts = [..."abcde"].slice(0, size);
  }

  /** The hosts, beginning with one that runs a singleton. */
  get hostsFromWorker(): string[] {
    return [...new Set([[...this.singletons][0]!.host, ...this.hosts])];
  }

  get summary(): { overlaps: number; singletons: number; exited: string[] } {
    return { overlaps: this.overlaps, singletons: this.singletons.size, exited: this.exited.toSorted() };
  }

  async start(hosts: readonly string[] = this.hosts): Promise<void> {
    const processes: SimulatedProcess[] = [];
    for (const host of hosts) processes.push(await this.sim.start(host, (process) => process));
    await this.sim.run(Promise.all(processes.map((process) => this.serve(process))));
    await this.sim.advance(2_000);
  }

  async serve(process: SimulatedProcess): Promise<void> {
    const { host, addr } = process;
    const system = new ActorSystem(process);
    const transport = this.firewall.transportOf(process);
    const node = new ClusterNode(host, addr, { ...process, transport, tuning: this.tuning });
    const member: Member = { process, system, node };
    this.members.set(host, member);
    startVoter(system, node);
    await node.join(this.hosts.map((seed) => `${seed}:7000`), { firstAfter: 2_000 });
    const exit = (): void => {
      this.exited.push(host);
      this.kill(host);
    };
    member.checkQuorum = await keepQuorum(system, node, { quorum: (this.hosts.length + 1) / 2, exit });
    member.entities = await Entities.open(system, { node });
    const options = { always: SINGLETONS };
    member.entities.hostInMemory(entity<Poller>("poller"), (key) => this.#createSingleton(key, host), options);
  }

  kill(host: string): void {
    this.sim.crash(host);
    for (const singleton of this.singletons) {
      if (singleton.host === host) this.singletons.delete(singleton);
    }
  }

  #createSingleton(key: string, host: string): Poller {
    const { singletons } = this;
    if (singletons.values().some((other) => other.key === key)) this.overlaps++;
    const singleton = { key, host };
    singletons.add(singleton);
    return new Poller(() => singletons.delete(singleton));
  }

  [Symbol.dispose](): void {
    for (const host of this.sim.running) this.sim.crash(host);
    this.#log[Symbol.dispose]();
  }
}

const HEALTHY = { overlaps: 0, singletons: SINGLETONS.length, exited: [] };

type Cut = (cluster: QuorumCluster, minority: string[], majority: string[]) => void;

const refuse: Cut = ({ sim, firewall }, minority, majority) => {
  sim.partition(minority, majority);
  firewall.isolate(minority);
};
const CUTS: Record<string, Cut> = {
  "in a partition": ({ sim }, minority, majority) => sim.partition(minority, majority),
  "if it cannot send": ({ sim }, minority, majority) => sim.partition(minority, majority, { isOneWay: true }),
  "if it cannot receive": ({ sim }, minority, majority) => sim.partition(majority, minority, { isOneWay: true }),
  "behind a refusing firewall": refuse,
};

for (const size of [3, 5]) {
  for (const [when, cut] of Object.entries(CUTS)) {
    test(`keepQuorum() ends the minority of ${size} nodes before its singletons start elsewhere, ${when}`, async () => {
      for (let seed = 1; seed <= (isLong ? 12 : 1); seed++) {
        using cluster = new QuorumCluster(size, seed);
        await cluster.start();
        await cluster.sim.advance(seed * 883 % 2_500);
        const majority = cluster.hostsFromWorker;
        const minority = majority.splice(0, (size - 1) / 2).sort();
        cut(cluster, minority, majority);
        await cluster.sim.advance(40_000);
        assertEquals(cluster.summary, { ...HEALTHY, exited: minority }, `seed ${seed}`);
      }
    });
  }
}

test("keepQuorum() is too late behind a refusing firewall without portClosedMs", async () => {
  using cluster = new QuorumCluster();
  cluster.tuning = { ...QUORUM_TUNING, portClosedMs: 0 };
  await cluster.start();
  const [worker, ...others] = cluster.hostsFromWorker;
  refuse(cluster, [worker!], others);
  await cluster.sim.advance(10_000);
  assertGreater(cluster.overlaps, 0);
});

test("keepQuorum() makes a majority that restarts during a partition wait for the minority's exit", async () => {
  using cluster = new QuorumCluster();
  await cluster.start();
  const [worker, ...others] = cluster.hostsFromWorker;
  cluster.sim.partition([worker!], others);
  for (const host of others) cluster.kill(host);
  await cluster.start(others);
  assertEquals(cluster.summary, { ...HEALTHY, exited: [worker!] });
});

test("keepQuorum() ends no node in an outage of 3 s, a pause of 3 s, or a rolling deployment", async () => {
  using cluster = new QuorumCluster();
  const { sim } = cluster;
  await cluster.start();
  const cuts = [sim.partition(["a"], ["b", "c"]), sim.partition(["b"], ["c"])];
  await sim.advance(3_000);
  for (const cut of cuts) cut.heal();
  await sim.advance(5_000);
  sim.pause("a", 3_000);
  await sim.advance(8_000);
  for (const host of cluster.hosts) {
    const { entities, node } = cluster.members.get(host)!;
    await sim.run(entities!.close().then(() => node.leave()));
    await sim.advance(8_000); // a slow drain after the leave
    cluster.kill(host);
    await cluster.start([host]);
  }
  assertEquals(cluster.summary, HEALTHY);
});

test("keepQuorum() returns a check that exits after a pause, before an overdue timer can act", async () => {
  using cluster = new QuorumCluster();
  await cluster.start();
  const { process, checkQuorum } = cluster.members.get("a")!;
  let exitedAtEffect: string[] = [];
  process.clock.schedule(1, () => {
    checkQuorum!();
    exitedAtEffect = [...cluster.exited];
  });
  checkQuorum!();
  assertEquals(cluster.exited, []);
  cluster.sim.pause("a", 8_000);
  await cluster.sim.advance(9_000);
  assertEquals(exitedAtEffect, ["a"]);
});

test("keepQuorum() waits while its node is alone, even with two voters, and rejects when the node leaves", async () => {
  using cluster = new QuorumCluster();
  const { sim } = cluster;
  const process = await sim.start("a", (process) => process);
  const rejected = assertRejects(() => cluster.serve(process), Error, "the node a has left");
  const member = cluster.members.get("a")!;
  startVoter(member.system, member.node);
  await sim.advance(30_000);
  assert(member.entities === undefined);
  await sim.run(Promise.all([member.node.leave(), rejected]));
  assertEquals(cluster.exited, []);
});

test("keepQuorum() rejects a quorum that is no positive integer", async () => {
  using cluster = new QuorumCluster(1);
  await cluster.start();
  const { system, node } = cluster.members.get("a")!;
  for (const quorum of [0, 1.5, NaN]) {
    await assertRejects(() => keepQuorum(system, node, { quorum, exit(): void {} }), RangeError);
  }
});
