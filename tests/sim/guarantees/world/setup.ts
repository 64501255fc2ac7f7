/**
 * What a fleet consists of before any fault, as plain data.
 * @module
 */

import type { BindOptions, ConnectOptions } from "@cinema/cinema/remote";

/** The hosts of a fleet, and what each of them runs. */
export interface FleetSetup {
  readonly hosts: readonly string[];
  /** The longest delay between two hosts. */
  readonly delayMs: number;
  /** With `"alone"`, the only host has a store to itself, and its entities use no cluster. */
  readonly entities: "none" | "without store" | "with store" | "alone";
  /** Whether each host also runs a server, and a client of every other host's server. */
  readonly hasServers: boolean;
  /** One of `hosts` whose process is never ended or paused, so that it can watch a whole history. Its links do fail. */
  readonly steadyHost?: string;
  /** With `"offset"`, the clocks are up to a day apart. With `"drifting"`, some also run too fast or too slowly. */
  readonly clocks?: "equal" | "offset" | "drifting";
  /** The hosts that a new node contacts. By default, these are all hosts that should be running. */
  readonly seeds?: readonly string[];
  /** After this time, a node that reaches no other starts a cluster of its own. By default, it keeps waiting. */
  readonly firstAfterMs?: number;
  readonly store?: StoreSetup;
  /** Lowered limits of every node, server and client, so that little traffic reaches them. */
  readonly limits?: Partial<ConnectOptions & BindOptions>;
}

/** The store that the hosts share. */
export interface StoreSetup {
  readonly shards: number;
  /** Whether actors are loaded again after each change. */
  readonly forgets: boolean;
  /** The longest delay between a host and the store. */
  readonly delayMs: number;
}

/** The name of the store's host, for partitions. */
export const STORE_HOST = "store";

/** The store's time when a simulation starts. */
export const STORE_EPOCH = 1_800_000_000_000;

/** The store of a setup, or a plain one if the setup does not describe it. */
export function storeSetupOf({ store, delayMs }: FleetSetup): StoreSetup {
  return store ?? { shards: 4, forgets: false, delayMs };
}
