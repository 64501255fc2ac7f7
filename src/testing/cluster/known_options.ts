/**
 * The options of the calls of `Simulation` and `ClusterSimulator`.
 * @module
 */

import { type KnownOptions, optionNames } from "../../actor/spi.ts";
import type { SimulatedNetworkOptions } from "./network.ts";
import type { ClusterSimulatorOptions } from "./options.ts";

/** The options of `new ClusterSimulator()`. */
export const SIMULATOR_OPTIONS: KnownOptions = {
  call: "new ClusterSimulator()",
  names: optionNames<ClusterSimulatorOptions>()(
    "nodes",
    "seed",
    "preset",
    "tuning",
    "network",
    "isFormed",
    "traceMax",
    "countsFalseDowns",
    "graceMs",
  ),
};

/** The options of a simulator's network. */
export const NETWORK_OPTIONS: KnownOptions = {
  call: "A simulated network",
  names: optionNames<SimulatedNetworkOptions>()("delayMs", "loss", "duplicates", "reordered", "bytesMax"),
};

/** The options of `crash()`. */
export const CRASH_OPTIONS: KnownOptions = { call: "crash()", names: ["isFast"] };

/** The options of `partition()` and `clog()`. */
export const PARTITION_OPTIONS: KnownOptions = { call: "partition() or clog()", names: ["isOneWay"] };
