/**
 * Draws faults, and the watched jobs and the streams that cross between processes around them.
 * @module
 */

import { placesAround } from "../messages/plan.ts";
import type { Dice } from "../runner/dice.ts";
import { drawFault, type Fault, FAULTS } from "../world/faults.ts";
import type { FleetSetup } from "../world/setup.ts";

/** `host` calls the depot of `to`. */
export interface Call {
  readonly at: number;
  readonly host: string;
  readonly to: string;
  readonly path: "name" | "client" | "key";
}

/** A boss hires a worker, and watches it send its results and end. A server cannot send results to its client. */
export interface JobPlan extends Call {
  readonly kind: "job";
  readonly watches: "address" | "name";
  readonly watchAfterMs: number;
  /** Whether the process also awaits `closed` of the same address. */
  readonly awaitsClosed: boolean;
  readonly workMs: number;
  readonly results: number;
  readonly sendsTo: "address" | "name";
  readonly awaitsResults: boolean;
  readonly resultBytes: number;
  /** How long the boss takes for each result. A slow one has a tiny mailbox. */
  readonly bossMs: number;
  readonly end: "stop" | "throw" | "drain";
}

/** A stream from or to a depot. */
export interface StreamPlan extends Call {
  readonly kind: "stream";
  readonly route: typeof DOWNLOADS[number] | "upload" | "told upload" | "round trip";
  readonly third: string;
  readonly chunks: number;
  readonly bytes: number;
  readonly isBinary: boolean;
  readonly sourceMs: number;
  readonly readerMs: number;
  /** Whether the source fails after its last chunk. */
  readonly fails: boolean;
  readonly cancelAfter: number | null;
}

type DepotRestart = { readonly kind: "restart depot"; readonly at: number; readonly host: string };

export type Step = Fault | DepotRestart | JobPlan | StreamPlan;

/** Messages by key take no streams. */
const DOWNLOADS = ["download", "reply stream", "large reply", "third node"] as const;

export function draw(dice: Dice): { setup: FleetSetup; steps: Step[] } {
  const paths = dice.some(["name", "name", "client", "key"]);
  const setup: FleetSetup = {
    hosts: ["a", "b", "c", "d"].slice(0, dice.pick([3, 3, 4])),
    delayMs: dice.pick([1, 5, 30]),
    entities: paths.includes("key") ? dice.pick(["with store", "without store"]) : "none",
    hasServers: paths.includes("client"),
    limits: dice.mostly({}, 0.25, [{ maxStreams: 2 }, { serverReceiveBytesMax: 300_000 }]),
  };
  const { hosts, delayMs } = setup;
  const kinds = dice.some([...FAULTS, "restart depot"]);
  const steps: Step[] = [];
  let at = 12_000;
  for (let left = 1 + dice.below(4); left > 0; left--) {
    at += dice.pick([20, 400, 3_000, 12_000]);
    const kind = dice.pick(kinds);
    const event = kind === "restart depot" ? { kind, at, host: dice.pick(hosts) } : drawFault(dice, kind, at, setup);
    // A job is still running at the event. Some calls come before the first fault, where the laws are strictest.
    const running = { at: at - 500, host: dice.pick(hosts), to: event.host, path: dice.pick(paths) };
    steps.push(event, { ...drawJob(dice, running), workMs: 4_000 });
    for (const place of dice.times(12, placesAround(dice, event, hosts))) {
      const call = { ...place, at: dice.mostly(place.at, 0.2, [7_000, 9_000]), path: dice.pick(paths) };
      const step = dice.chance(0.5) ? drawJob(dice, call) : drawStream(dice, call, hosts);
      // Those that run side by side share the connection's buffers, its limits and its flushes.
      steps.push(...dice.times(dice.mostly(1, 0.15, [4]), (index) => ({ ...step, at: step.at + delayMs * index })));
    }
  }
  return { setup, steps };
}

function drawJob(dice: Dice, call: Call): JobPlan {
  return {
    kind: "job",
    ...call,
    watches: call.path === "client" ? "address" : dice.pick(["address", "address", "name"]),
    watchAfterMs: dice.pick([0, 0, 0, 30, 2_000]),
    awaitsClosed: dice.chance(0.3),
    workMs: dice.pick([0, 20, 200, 500, 4_000, 30_000]),
    results: call.path === "client" ? 0 : dice.pick([0, 5, 60, 60, 150]),
    sendsTo: dice.pick(["address", "name"]),
    awaitsResults: dice.chance(0.3),
    resultBytes: dice.mostly(0, 0.3, [70_000]),
    bossMs: dice.pick([0, 10]),
    end: dice.pick(["stop", "throw", "drain"]),
  };
}

function drawStream(dice: Dice, call: Call, hosts: readonly string[]): StreamPlan {
  const [chunks, bytes] = dice.pick([[0, 1], [3, 10], [40, 10], [300, 10], [20, 30_000], [4, 200_000]]);
  return {
    kind: "stream",
    ...call,
    route: dice.pick(call.path === "key" ? DOWNLOADS : [...DOWNLOADS, "upload", "told upload", "round trip"]),
    third: dice.pick(hosts),
    chunks,
    bytes,
    isBinary: dice.chance(0.5),
    sourceMs: chunks > 100 ? 0 : dice.pick([0, 10, 200]),
    readerMs: chunks > 100 ? 0 : dice.pick([0, 0, 100]),
    fails: dice.chance(0.15),
    cancelAfter: dice.chance(0.15) ? dice.below(chunks + 1) : null,
  };
}
