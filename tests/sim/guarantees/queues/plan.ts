/**
 * Draws a queue, the jobs of its tenants, an operator's changes to it, and the faults.
 * @module
 */

import type { QueueOverrides } from "@cinema/cinema/durable";
import type { Dice } from "../runner/dice.ts";
import type { Fault } from "../world/faults.ts";
import { drawFaults, drawMoment, drawSetup, type Moment, type ReplicasSetup } from "../world/weather.ts";

export const GROUPS = ["acme", "bakery", "cafe"] as const;

export type LimitName = keyof QueueOverrides;
export type Limits = { readonly [Name in LimitName]?: QueueOverrides[Name] | null };

export interface Setup extends ReplicasSetup {
  readonly hosted: QueueOverrides;
  readonly maxSteps: number | undefined;
  /** A period in which the service that the steps call replies to nothing, or refuses everything. */
  readonly outage: { readonly how: "hangs" | "fails"; readonly from: number; readonly to: number } | undefined;
}

/** A job runs its steps one after the other, and waits between them: for a sleep, or for a retry. */
export interface Job {
  readonly group: string;
  readonly steps: number;
  readonly workMs: number;
  readonly waitsFor: "sleep" | "retry";
}

/** Starts several equal jobs at once, so that they compete for slots. */
export interface Burst extends Moment {
  readonly kind: "burst";
  readonly keys: readonly string[];
  readonly job: Job;
}

/** A call of the operator. Without a `group`, it is about the whole queue. */
export type Change =
  & Moment
  & { readonly group?: string }
  & (
    | { readonly kind: "limitQueue"; readonly limits: Limits }
    // Without `forMs`, the pause has no end.
    | { readonly kind: "pauseQueue"; readonly forMs?: number | undefined }
    | { readonly kind: "resumeQueue" }
  );

export type Step = Fault | Burst | Change;

export const LIMIT_NAMES: readonly LimitName[] = [
  "concurrency",
  "limit",
  "rate",
  "groupConcurrency",
  "groupLimit",
  "groupRate",
];

export function draw(dice: Dice, seed: number): { setup: Setup; steps: Step[] } {
  // A history uses only some of the limits, because the lowest one hides the others.
  const names = dice.some(LIMIT_NAMES);
  const hosted = Object.fromEntries(names.filter(() => dice.chance(0.5)).map((name) => [name, drawLimit(dice, name)]));
  const setup = { ...drawSetup(dice, seed), hosted: dice.chance(0.4) ? { concurrency: 4, ...hosted } : hosted };
  const faults = drawFaults(dice, setup);
  const bursts = dice.times(7, (burst): Burst => ({
    kind: "burst",
    ...drawMoment(dice, faults),
    keys: dice.times(2 + dice.below(4), (index) => `job-${burst}-${index}`),
    job: {
      group: dice.pick(GROUPS),
      steps: dice.pick([1, 2]),
      workMs: dice.pick([20, 400, 1_200]),
      waitsFor: dice.pick(["sleep", "retry"]),
    },
  }));
  const changes = dice.times(4 + dice.below(8), () => drawChange(dice, names, drawMoment(dice, faults)));
  const from = drawMoment(dice, faults).at;
  const outage = dice.chance(0.6) ? { how: dice.pick(["hangs", "fails"]), from, to: from + 10_000 } : undefined;
  const maxSteps = dice.pick([undefined, undefined, 1, 2]);
  return { setup: { ...setup, maxSteps, outage }, steps: [...faults, ...bursts, ...changes] };
}

function drawChange(dice: Dice, names: readonly LimitName[], moment: Moment): Change {
  const scope = dice.chance(0.75) ? { group: dice.pick(GROUPS) } : {};
  const kind = dice.pick(["limitQueue", "limitQueue", "limitQueue", "pauseQueue", "resumeQueue"]);
  if (kind === "resumeQueue") return { kind, ...moment, ...scope };
  if (kind === "pauseQueue") return { kind, ...moment, ...scope, forMs: dice.pick([undefined, 5_000]) };
  const chosen = dice.some(names);
  const limits = Object.fromEntries(chosen.map((name) => {
    const special = name === "rate" || name === "groupRate" ? [null] : [null, null, Infinity];
    return [name, dice.mostly(drawLimit(dice, name), 0.25, special)];
  }));
  return { kind, ...moment, ...chosen.every((name) => name.startsWith("group")) && scope, limits };
}

function drawLimit(dice: Dice, name: LimitName): QueueOverrides[LimitName] {
  const count = dice.pick([1, 2, 3]);
  return name === "rate" || name === "groupRate" ? { count, per: dice.pick([3_000, 3_000, 5_000]) } : count;
}
