/**
 * The hosts of a simulation, and the processes that start on them.
 * @module
 */

import type { Random } from "../../actor/spi.ts";
import { NodeStateMachine } from "../../../cluster/node/core.ts";
import type { MembershipConfig } from "../../../cluster/membership/config.ts";
import { clusterTag } from "../../../cluster/membership/messages.ts";
import type { ClusterMessage } from "../../../cluster/wire/cluster_codec.ts";
import { SimulatedHost } from "./host.ts";

const CLUSTER = "simulated";
/** The cluster tag in each packet. */
export const CLUSTER_TAG: number = clusterTag(CLUSTER);
const UID_MAX = 2 ** 48;
const ENTRIES_MAX = 1_000_000;

/** Options of a {@linkcode Population}. */
export interface PopulationOptions {
  /** The membership settings. */
  readonly config: MembershipConfig;
  /** The source of randomness. */
  readonly random: Random;
  /** The clock. */
  readonly now: () => number;
}

/** Finds the hosts by name, and starts at most one process on each. */
export class Population {
  /** All hosts, by their names. */
  readonly hosts: Map<string, SimulatedHost> = new Map();
  readonly #options: PopulationOptions;

  constructor(options: PopulationOptions) {
    this.#options = options;
  }

  /** The host of a name. */
  host(name: string): SimulatedHost {
    const host = this.hosts.get(name);
    if (host === undefined) throw new TypeError(`Cannot find the host "${name}" in the simulation`);
    return host;
  }

  /** The hosts whose process is running. */
  running(): SimulatedHost[] {
    return [...this.hosts.values()].filter(({ state }) => state === "running");
  }

  /** Starts a process, on a new host or on one whose process has ended. */
  start(name: string, id: string): SimulatedHost {
    const known = this.hosts.get(name);
    if (known?.isThere === true) throw new TypeError(`Cannot start ${name}: it is already running`);
    const { config, random, now } = this.#options;
    const uid = 1 + Math.floor(random.next() * UID_MAX);
    const addr = addrOf(name);
    const options = {
      id,
      uid,
      addr,
      cluster: CLUSTER_TAG,
      clusterName: CLUSTER,
      config,
      random,
      entriesMax: ENTRIES_MAX,
    };
    const core = new NodeStateMachine(options, now() + (known?.clockMs ?? 0));
    const host = known ?? new SimulatedHost(name, this.hosts.size, addr, core);
    if (known === undefined) this.hosts.set(name, host);
    else known.replace(core);
    return host;
  }

  /** A state message with all records for each host, to form the cluster without joins. */
  introductions(): [SimulatedHost, ClusterMessage][] {
    const all = [...this.hosts.values()];
    const records = all.map(({ core }) => core.self);
    if (all.length === 1) return [];
    return all.map((host, i) => {
      const sender = records[(i + 1) % all.length]!;
      const body = { kind: "state", records, wantsReply: false } as const;
      return [host, { kind: "packet", packet: { cluster: CLUSTER_TAG, sender, body, updates: [] } }];
    });
  }
}

/** Where the process of a host listens. */
export function addrOf(host: string): string {
  return `${host}:7000`;
}
