/**
 * What the parts of one random history share: its settings, its clock, and its records.
 * @module
 */

import { Simulation } from "../../../src/testing/mod.ts";
import { SHARDS_IN_MEMORY } from "../../../src/sharding/limits.ts";
import { shardOf } from "../../../src/keyed/shard_of.ts";
import { Dice } from "../guarantees/runner/dice.ts";

/** The id of the one node that sends messages, but hosts nothing. */
export const FRONT = "front";

/** Each level adds faults to the one before it. `disturbances.ts` lists them. */
const LEVELS = ["planned", "kills", "partitions"] as const;

/**
 * A known limit: a node that was apart keeps its shards open until it has learned of their other owners. This is how
 * long that takes at most after the nodes have met, with the slowest hooks and links of a history.
 */
const MEETING_MS = 3_000;

/** One run of a node. A node that restarts under the same id gets a new incarnation. */
export interface Incarnation {
  readonly id: string;
  stage: "joining" | "up" | "closing" | "ended";
  /** Whether the node was declared down while it ran, or paused for longer than leases and stop timeouts last. */
  wasAway: boolean;
  /** Whether the node may have run on without knowing that it had lost its shards in the store. */
  wasUnfenced?: boolean;
  /** Whether the node has started apart from the cluster, as a single seed node does in a restart without a store. */
  wasApart: boolean;
  endedAtMs?: number;
  /** Waits on the node's own clock, which a pause or a kill stops. */
  sleep(ms: number): Promise<void>;
}

/** The settings and the records of the history that a seed stands for. */
export class Scene {
  readonly sim: Simulation;
  readonly random: Dice;
  readonly level: typeof LEVELS[number];
  readonly hasStore: boolean;
  readonly option: "handover" | "no option";
  /** Whether all nodes join through one host, which starts alone whenever it restarts. */
  readonly hasSingleSeed: boolean;
  /** Whether hundreds of keys get one message at the start. */
  readonly hasCrowd: boolean;
  readonly violations: string[] = [];
  readonly trace: string[] = [];
  /** Whether a running node has been away, or may have lost its lease. From then on, fewer guarantees hold. */
  hasSplit = false;
  /** The ids of the nodes that have been cut off from the store for long enough to lose their leases. */
  readonly cutFromStore: Set<string> = new Set();
  /** The nodes that have yet to find the cluster. */
  readonly apart: Set<Incarnation> = new Set();
  #metAtMs = -Infinity;
  /** The shards in which a node that was apart has started an actor, unaware of their other owner. */
  readonly #splitShards: Set<number> = new Set();

  constructor(seed: number) {
    this.sim = new Simulation({ seed });
    // The simulation draws from `seed` itself, so the history needs another sequence.
    this.random = new Dice(seed * 7_919 + 1);
    this.level = LEVELS[seed % LEVELS.length]!;
    this.hasStore = seed % 2 === 0;
    this.option = seed % 7 < 3 ? "no option" : "handover";
    this.hasSingleSeed = seed % 5 === 3;
    this.hasCrowd = seed % 6 === 0;
    this.note(`The level is "${this.level}", with ${this.option} and ${this.hasStore ? "a" : "no"} store`);
    if (this.hasSingleSeed) this.note("The cluster has a single seed node");
  }

  /** Records that a node has found the cluster, or has ended. */
  endApart(node: Incarnation): void {
    if (!this.apart.delete(node)) return;
    this.note(`${node.id} is no longer apart`);
    this.#metAtMs = this.sim.now;
  }

  /** Whether a shard may have been open on two nodes at any time since `sinceMs`, because one of them was apart. */
  wasDividedSince(sinceMs: number): boolean {
    return this.apart.size > 0 || sinceMs < this.#metAtMs + MEETING_MS;
  }

  /** Records that a node which was apart has used a key's shard. The keys of all other shards keep their guarantees. */
  splitShardOf(key: string): void {
    this.#splitShards.add(shardOf(key, SHARDS_IN_MEMORY));
  }

  isShardSplit(key: string): boolean {
    return this.#splitShards.has(shardOf(key, SHARDS_IN_MEMORY));
  }

  /** Whether a key has had a split, of the whole cluster or of its shard. */
  isSplit(key: string): boolean {
    return this.hasSplit || this.isShardSplit(key);
  }

  /** Adds a line to the trace. */
  note(text: string): void {
    this.trace.push(`${this.sim.now.toFixed(0)} ms: ${text}`);
  }

  /** Records a broken guarantee. It does not throw, because a supervisor would catch the error. */
  report(violation: string): void {
    this.note(`Violation: ${violation}`);
    this.violations.push(this.trace.at(-1)!);
  }
}
