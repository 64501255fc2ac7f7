/**
 * Draws faults, and the watched jobs and the streams that cross between processes around them.
 * @module
 */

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
  readonly workMs: number;
  readonly results: number;
  readonly awaitsResults: boolean;
  readonly resultBytes: number;
  /** How long the boss takes for each result. A slow one has a tiny mailbox. */
  readonly bossMs: number;
  readonly end: "stop" | "throw" | "drain";
}

/** A stream from or to a depot. */
export interface StreamPlan extends Call {
  readonly kind: "stream";
  readonly route: "download" | "reply stream" | "upload" | "told upload" | "round trip" | "third node";
  readonly third: string;
  readonly chunks: number;
  readonly bytes: number;
  readonly sourceMs: number;
  readonly readerMs: number;
  /** Whether the source fails after its last chunk. */
  readonly fails: boolean;
  readonly cancelAfter: number | null;
}

interface DepotRestart {
  readonly kind: "restart depot";
  readonly at: number;
  readonly host: string;
}

export type Step = Fault | DepotRestart | JobPlan | StreamPlan;

/** Messages by key take no streams. */
const DOWNLOADS = ["download", "reply stream", "third node"] as const;

export function draw(dice: Dice): { setup: FleetSetup; steps: Step[] } {
  const paths = dice.some(["name", "name", "client", "key"]);
  const setup: FleetSetup = {
    hosts: ["a", "b", "c", "d"].slice(0, dice.pick([3, 3, 4])),
    delayMs: dice.pick([1, 5, 30]),
    entities: paths.includes("key") ? dice.pick(["with store", "without store"]) : "none",
    hasServers: paths.includes("client"),
  };
  const { hosts } = setup;
  const kinds = dice.some([...FAULTS, "restart depot"]);
  const steps: Step[] = [];
  let at = 12_000;
  for (let left = 1 + dice.below(4); left > 0; left--) {
    at += dice.pick([20, 400, 3_000, 12_000]);
    const kind = dice.pick(kinds);
    const event = kind === "restart depot" ? { kind, at, host: dice.pick(hosts) } : drawFault(dice, kind, at, setup);
    steps.push(event);
    for (const call of drawCallsAround(dice, event, hosts, paths)) {
      steps.push(dice.chance(0.5) ? drawJob(dice, call) : drawStream(dice, call, hosts));
    }
  }
  return { setup, steps };
}

/** Most calls involve the event's host. Some come before the first fault, where the laws are strictest. */
function drawCallsAround(
  dice: Dice,
  event: Fault | DepotRestart,
  hosts: readonly string[],
  paths: readonly Call["path"][],
): Call[] {
  const endsAt = event.at + ("ms" in event ? event.ms ?? 0 : 0);
  const moments = [event.at, event.at, endsAt, event.at + dice.below(12_000), 9_000];
  return dice.times(12, () => {
    const other = "peer" in event ? event.peer : dice.pick(hosts);
    const [host, to] = dice.pick([[event.host, other], [other, event.host], [dice.pick(hosts), dice.pick(hosts)]]);
    const offset = dice.pick([-2_000, -500, -100, -20, -3, 3, 100, 1_000]);
    return { at: dice.pick(moments) + offset, host, to, path: dice.pick(paths) };
  });
}

function drawJob(dice: Dice, call: Call): JobPlan {
  return {
    kind: "job",
    ...call,
    watches: call.path === "client" ? "address" : dice.pick(["address", "address", "name"]),
    watchAfterMs: dice.pick([0, 0, 0, 30, 2_000]),
    workMs: dice.pick([0, 20, 500, 4_000, 30_000]),
    results: call.path === "client" ? 0 : dice.pick([0, 1, 5, 60]),
    awaitsResults: dice.chance(0.5),
    resultBytes: dice.mostly(0, 0.15, [70_000]),
    bossMs: dice.pick([0, 0, 10]),
    end: dice.pick(["stop", "throw", "drain"]),
  };
}

function drawStream(dice: Dice, call: Call, hosts: readonly string[]): StreamPlan {
  const [chunks, bytes] = dice.pick([[0, 1], [3, 10], [40, 10], [300, 10], [20, 30_000]]);
  return {
    kind: "stream",
    ...call,
    route: dice.pick(call.path === "key" ? DOWNLOADS : [...DOWNLOADS, "upload", "told upload", "round trip"]),
    third: dice.pick(hosts),
    chunks,
    bytes,
    sourceMs: chunks > 100 ? 0 : dice.pick([0, 10, 200]),
    readerMs: chunks > 100 ? 0 : dice.pick([0, 0, 100]),
    fails: dice.chance(0.15),
    cancelAfter: dice.chance(0.15) ? dice.below(chunks + 1) : null,
  };
}
