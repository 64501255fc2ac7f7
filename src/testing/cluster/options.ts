/**
 * The options and result types of the cluster simulator.
 * @module
 */

import type { MembershipConfig, Preset } from "../../../cluster/membership/config.ts";
import type { NodeStatus } from "../../../cluster/membership/member.ts";
import type { SimulatedNetworkOptions } from "./network.ts";

/** Options for a {@linkcode ClusterSimulator}. */
export interface ClusterSimulatorOptions {
  /** The initial number of nodes, which are named `node-1`, `node-2` and so on. */
  readonly nodes: number;
  /** The seed of all random choices. */
  readonly seed: number;
  /**
   * The preset of the membership settings.
   *
   * @default {"lan"}
   */
  readonly preset?: Preset;
  /**
   * Overrides individual settings of the preset.
   *
   * @default {none}
   */
  readonly tuning?: Partial<MembershipConfig>;
  /**
   * The delay, loss, duplication and reordering of packets.
   *
   * @default {a delay of 0.2 to 1 ms, and no faults}
   */
  readonly network?: Partial<SimulatedNetworkOptions>;
  /**
   * Whether the nodes know each other from the start. Otherwise all join through the first.
   *
   * @default {true}
   */
  readonly isFormed?: boolean;
  /**
   * The maximum number of trace lines to keep.
   *
   * @default {1000}
   */
  readonly traceMax?: number;
  /**
   * Whether a healthy member that is declared down is recorded in `falseDowns` instead of failing the simulation.
   *
   * @default {false}
   */
  readonly countsFalseDowns?: boolean;
  /**
   * How long after a fault the affected nodes may still be declared down, in milliseconds.
   *
   * @default {60_000}
   */
  readonly graceMs?: number;
}

/** Options for a simulated crash. */
export interface CrashOptions {
  /**
   * If true, only the process dies: its connections break and its port refuses new ones. If false, the host disappears
   * too, and peers get no response.
   *
   * @default {true}
   */
  readonly isFast: boolean;
}

/** Options for {@linkcode ClusterSimulator.start}. */
export interface StartOptions {
  /**
   * The name of the node.
   *
   * @default {the name of the host}
   */
  readonly id?: string;
  /**
   * The hosts through which the node joins.
   *
   * @default {["node-1"]}
   */
  readonly seeds: readonly string[];
}

/** Options for a partition. */
export interface PartitionOptions {
  /**
   * Whether the partition affects only the packets from the first group to the second.
   *
   * @default {false}
   */
  readonly isOneWay?: boolean;
}

/** Options for a simulated registration. */
export interface RegisterActorOptions {
  /**
   * A descriptive label for the type of the actor.
   *
   * @default {"actor"}
   */
  readonly actorType?: string;
  /**
   * Whether other actors may share the name.
   *
   * @default {false}
   */
  readonly group?: boolean;
}

/** A node's record of a member or of itself. */
export interface SimulatedMember {
  /** The name of the node. */
  readonly id: string;
  /** Identifies the run of the node. */
  readonly uid: number;
  /** The advertised address. */
  readonly addr: string;
  /** Rises each time the member refutes a report about itself. */
  readonly incarnation: number;
  /** The member's status. */
  readonly status: NodeStatus;
  /** The number of changes to the member's registered actors. */
  readonly version: number;
}

/** An entry in a simulated node's directory of actors. */
export interface SimulatedEntry {
  /** The name of the actor. */
  readonly name: string;
  /** The node that hosts it. */
  readonly node: string;
  /** Identifies the run of the node. */
  readonly uid: number;
  /** A descriptive label for the type of the actor. */
  readonly actorType: string;
  /** The highest value wins a name conflict. 0 for an actor of a group. */
  readonly entryUid: number;
}

/** A read-only view of a simulated node. */
export interface SimulatedNode {
  /** The node's own record. */
  readonly self: SimulatedMember;
  /** The node's records of all other members. */
  readonly members: readonly SimulatedMember[];
  /** The local health score: 0 is healthy. */
  readonly health: number;
  /** How many updates the node is still gossiping. */
  readonly newsSize: number;
  /** The node's record of one member. */
  member(id: string): SimulatedMember | undefined;
  /** Returns the entry to which this node would route a name and a key. */
  lookup(name: string, key: string): SimulatedEntry | undefined;
  /** All entries for a name. */
  hosts(name: string): SimulatedEntry[];
  /** All entries of its directory. */
  entries(): IterableIterator<SimulatedEntry>;
}

/** An event emitted by a node, other than a status change. */
export interface SimulatedEvent {
  /** The type of the event. */
  readonly kind: "appeared" | "gone" | "name-lost" | "conflict" | "refused" | "rejected";
  /** The name of the actor or of the node, or an address. */
  readonly about: string;
  /** The node of an actor that appeared or that won a name; otherwise the reason. */
  readonly detail: string;
}
