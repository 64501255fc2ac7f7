/**
 * Starts, closes and ends the simulated nodes of a history.
 * @module
 */

import { ActorSystem } from "../../../mod.ts";
import { ClusterNode } from "../../../cluster/mod.ts";
import type { SimulatedProcess } from "../../../src/testing/mod.ts";
import { Entities, MemoryStore } from "../../../src/durable/mod.ts";
import { FRONT, type Incarnation, type Scene } from "./scene.ts";
import type { Workload } from "./workload.ts";

/** The id of the host through which all nodes join, in a history with a single seed node. */
export const SEED = "seed";

/** An incarnation and its resources. It has a system and entities once it is up. */
export interface FleetNode extends Incarnation {
  readonly process: SimulatedProcess;
  readonly node: ClusterNode;
  system?: ActorSystem;
  entities?: Entities;
}

/** All nodes that a history has started. */
export class Fleet {
  readonly all: FleetNode[] = [];
  readonly #scene: Scene;
  readonly #workload: Workload;
  readonly #store: MemoryStore | undefined;

  constructor(workload: Workload) {
    this.#scene = workload.scene;
    this.#workload = workload;
    this.#store = this.#scene.hasStore ? new MemoryStore({ shards: 8 }) : undefined;
  }

  get running(): FleetNode[] {
    return this.all.filter(({ stage }) => stage !== "ended");
  }

  get ids(): string[] {
    return this.running.map(({ id }) => id);
  }

  get up(): FleetNode[] {
    return this.all.filter(({ stage }) => stage === "up");
  }

  /** The hosts that can take the states of another. */
  get hosts(): FleetNode[] {
    return this.up.filter((member) => member.id !== FRONT && !this.#scene.apart.has(member));
  }

  /** Whether all running nodes are up, and each has exactly those as its living members. */
  get hasConverged(): boolean {
    return this.running.every(({ stage, node }) => {
      const living = node.members.filter(({ status }) => status === "up" || status === "suspect");
      return stage === "up" && `${living.map(({ id }) => id).sort()}` === `${this.ids.sort()}`;
    });
  }

  /** Starts a node, which joins in the background. */
  async start(id = `node-${this.all.length}`): Promise<void> {
    this.#scene.note(`${id} starts`);
    const seeds = this.#scene.hasSingleSeed ? [`${SEED}:7000`] : this.up.map(({ process }) => process.addr);
    await this.#scene.sim.start(id, (process) => {
      const node = new ClusterNode(id, process.addr, process);
      const sleep = (ms: number) => new Promise<void>((resolve) => process.clock.schedule(ms, resolve));
      const member: FleetNode = { id, process, node, sleep, stage: "joining", wasAway: false, wasApart: false };
      this.all.push(member);
      this.#watchMembers(member);
      this.#run(member, seeds);
    });
  }

  /** Shuts a node down in the order that the manual advises. */
  async close(member: FleetNode): Promise<void> {
    this.#scene.note(`${member.id} closes`);
    member.stage = "closing";
    await member.entities!.close().catch((error) => {
      if (!this.#scene.hasSplit) this.#scene.report(`The close of ${member.id} failed: ${error}`);
    });
    await member.node.leave();
    await member.system!.shutdown();
    this.end(member);
  }

  /** Ends a node's process. Unless the end `isFast`, its peers notice only its silence. */
  end(member: FleetNode, { isFast = true }: { isFast?: boolean } = {}): void {
    if (member.stage === "ended") return;
    this.#scene.note(`${member.id} ends while it is ${member.stage}`);
    this.#scene.sim.crash(member.id, { isFast });
    member.stage = "ended";
    member.endedAtMs = this.#scene.sim.now;
    this.#scene.endApart(member);
  }

  /** Records that the cluster may continue without a node, if that node still runs. */
  markAway(id: string, { isUnfenced = false }: { isUnfenced?: boolean } = {}): void {
    const member = this.running.find((member) => member.id === id);
    if (member === undefined) return;
    member.wasAway = true;
    member.wasUnfenced ||= isUnfenced;
    this.#scene.hasSplit = true;
  }

  async #run(member: FleetNode, seeds: string[]): Promise<void> {
    const { id, node, process } = member;
    try {
      await node.join(seeds);
      member.system = new ActorSystem(process);
      const store = this.#store && process.reach(this.#store);
      member.entities = await Entities.open(member.system, { node, ...store && { store } });
    } catch (error) {
      this.#scene.note(`${id} cannot join: ${error}`);
      return this.end(member);
    }
    const isApart = this.ids.includes(FRONT) && !knowsCluster(member);
    if (isApart) this.#scene.note(`${id} starts apart`);
    // A known limit: a lone seed can claim a moving shard in the store, which costs its states as a kill would.
    if (isApart && this.#store !== undefined) this.#workload.lives.recordKill();
    member.wasApart = isApart && this.#store === undefined;
    if (member.wasApart) this.#scene.apart.add(member);
    // A known limit: a node that joins the lone seed forms a second cluster with it, which is a split.
    if (member.wasApart && id !== SEED) this.markAway(id);
    if (id !== FRONT) this.#workload.host(member, member.entities);
    member.stage = "up";
    await Promise.all([this.#workload.send(member, member.entities), this.#workload.search(member, member.entities)]);
  }

  async #watchMembers(observer: FleetNode): Promise<void> {
    for await (const event of observer.node.events) {
      if (knowsCluster(observer)) this.#scene.endApart(observer);
      if (event.kind !== "down" || observer.stage === "ended") continue;
      this.#scene.note(`${observer.id} declares ${event.member.id} down`);
      // At the other levels, only dead nodes are declared down, which excuses nothing for a successor with the same id.
      if (this.#scene.level === "partitions") this.markAway(event.member.id);
    }
  }
}

/** The front node never ends, so it stands for the cluster. */
function knowsCluster({ node }: FleetNode): boolean {
  return node.members.some(({ id }) => id === FRONT);
}
