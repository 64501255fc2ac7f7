/**
 * Draws faults, and around them the calls that change schedules, and the turns that start and cancel workflows.
 * @module
 */

import type { Dice } from "../runner/dice.ts";
import type { Fault } from "../world/faults.ts";
import { STORE_EPOCH } from "../world/setup.ts";
import { CHAOS_TO_MS, drawFaults, drawMoment, drawSetup, type Moment, type ReplicasSetup } from "../world/weather.ts";

/** When a schedule runs. The dates are in the store's time. */
export interface Timing {
  readonly everyMs: number;
  /** Whether the interval is written as a cron expression, which counts from 1970 whatever `from` is. */
  readonly isCron: boolean;
  readonly from?: number;
  readonly until?: number;
}

export interface Setup extends ReplicasSetup {
  /** The schedule that each replica sets when it starts. */
  readonly atEachStart: Timing;
  /** Whether the workflows that are cancelled have a queue, which delays their starts to keep them in order. */
  readonly hasQueue: boolean;
}

/** A call that changes the schedule `name`. It waits until the earlier calls for that name have been answered. */
export type Command =
  & { readonly kind: "command"; readonly at: number; readonly name: string }
  & ({ readonly method: "set"; readonly timing: Timing } | { readonly method: "pause" | "resume" | "delete" });

export type Verb = "start" | "cancel" | "reject";

/** The turns in which one actor starts and cancels one workflow. */
export interface Errand extends Moment {
  readonly kind: "errand";
  readonly id: string;
  readonly boss: string;
  /** Whether the workflow has a generated key, and replies to the actor. */
  readonly hasReply: boolean;
  /** Whether a client cancels the key some seconds before the first turn. */
  readonly isCancelledBefore: boolean;
  readonly turns: readonly { readonly afterMs: number; readonly verbs: readonly Verb[] }[];
}

export type Step = Fault | Command | Errand;

export const BOSSES = ["ada", "bob"] as const;

const HOUR_MS = 3_600_000;
const ERRANDS = 8;

export function draw(dice: Dice, seed: number): { setup: Setup; steps: Step[] } {
  const setup: Setup = { ...drawSetup(dice, seed), atEachStart: drawTiming(dice, 3_000), hasQueue: dice.chance(0.4) };
  const faults = drawFaults(dice, setup);
  const commands = ["p", "q", "r"].flatMap((name) => drawCommands(dice, name, faults));
  const errands = dice.times(ERRANDS, (index) => drawErrand(dice, `errand-${index}`, faults));
  return { setup, steps: [...faults, ...commands, ...errands] };
}

function drawCommands(dice: Dice, name: string, faults: readonly Fault[]): Command[] {
  const times = [2_000, ...dice.times(1 + dice.below(4), () => drawMoment(dice, faults).at)].sort((a, b) => a - b);
  let timing = drawTiming(dice, times[0]!);
  let method: Command["method"] | undefined;
  return times.map((at) => {
    if (method === undefined || method === "delete") method = "set";
    else method = dice.pick(method === "pause" ? ["resume", "resume", "set"] : ["set", "set", "pause", "delete"]);
    if (method !== "set") return { kind: "command", at, name, method };
    if (dice.chance(0.6)) timing = drawTiming(dice, at);
    return { kind: "command", at, name, method, timing };
  });
}

/** Draws a timing that is set at the time `at`. Its first date can be long ago, just past, or in the future. */
function drawTiming(dice: Dice, at: number): Timing {
  const isCron = dice.chance(0.3);
  const now = STORE_EPOCH + at;
  const from = dice.pick([undefined, now - HOUR_MS + 123, now - 300, now + 2_500]);
  const until = Math.max(from ?? 0, now + dice.pick([-1_000, 6_000, 12_000, CHAOS_TO_MS]));
  const hasEnd = !isCron || dice.chance(0.6);
  return { everyMs: dice.pick([2_000, 3_000, 5_000]), isCron, ...from && { from }, ...hasEnd && { until } };
}

function drawErrand(dice: Dice, id: string, faults: readonly Fault[]): Errand {
  const hasReply = dice.chance(0.25);
  const drawVerbs = (): Verb[] => [
    ...dice.pick([["start"], ["cancel"], ["cancel", "start"], ["cancel", "start"], ["start", "cancel"]]),
    ...dice.mostly([], 0.1, [["reject"]]),
  ];
  return {
    kind: "errand",
    ...drawMoment(dice, faults),
    id,
    boss: dice.pick(BOSSES),
    hasReply,
    isCancelledBefore: !hasReply && dice.chance(0.3),
    turns: dice.times(1 + dice.below(2), () => ({ afterMs: dice.pick([0, 0, 20, 300, 2_000]), verbs: drawVerbs() })),
  };
}
