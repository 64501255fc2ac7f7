/**
 * What pages do, and what happens to their links, as plain data.
 * @module
 */

import { type Dice, isDense } from "../runner/dice.ts";
import type { Fault } from "../world/faults.ts";
import { CHAOS_FROM_MS, CHAOS_TO_MS, drawFaults, drawMoment, drawSetup, type ReplicasSetup } from "../world/weather.ts";

export const ROOMS = ["a", "b"] as const;

/** A page opens a room. If `leavesAt` is null, it stays to the end. */
export interface Visit {
  readonly kind: "visit";
  readonly at: number;
  readonly who: string;
  readonly room: string;
  readonly transport: "socket" | "http";
  readonly latencyMs: number;
  readonly leavesAt: number | null;
  /** How many earlier lines it asks for, if not all. */
  readonly last: number | undefined;
  readonly firstRequest: Request;
}

/** One call of a page: `say` and `sayAsync` go to its room, and `send` and `ask` to its own workflow. */
export interface Request {
  readonly id: string;
  readonly method: "say" | "sayAsync" | "send" | "ask";
  readonly isRejected: boolean;
  /** A large line is sent in parts, and a flood of lines uses up the credit of each page. */
  readonly extra: "large" | "flood" | null;
  readonly timeout: number;
  readonly abortsAfterMs: number | null;
}

/** Calls that do not wait for each other. `page` chooses among the pages that are open. */
export interface Burst {
  readonly kind: "burst";
  readonly at: number;
  readonly page: number;
  readonly requests: readonly Request[];
}

/** A fault between a page and the load balancer. If `page` is null, it hits all pages. */
export type LinkFault =
  & { readonly at: number; readonly page: number | null; readonly ms: number }
  & (
    | { readonly kind: "page stalls" }
    | { readonly kind: "page goes silent"; readonly losesSent: boolean }
    // The page's connections break every `everyMs`. What it has sent is lost, or arrives `ms` late.
    | { readonly kind: "page is cut"; readonly everyMs: number; readonly losesSent: boolean }
  );

export type Step = Fault | LinkFault | Visit | Burst;

const BURSTS = 36;

export function draw(dice: Dice, seed: number): { setup: ReplicasSetup; steps: Step[] } {
  const setup = drawSetup(dice, seed);
  const faults = [...drawFaults(dice, setup), ...dice.times(dice.below(5), () => drawLinkFault(dice))];
  const visits = dice.times(5, (index) => drawVisit(dice, `p${index}`, index < 2 ? CHAOS_FROM_MS : drawTime(dice)));
  const bursts = dice.times(BURSTS, (index): Burst => {
    const requests = dice.times(dice.pick([1, 1, 3]), (number) => drawRequest(dice, `b${index}r${number}`));
    return { kind: "burst", at: drawMoment(dice, faults).at, page: dice.below(60), requests };
  });
  const cuts = dice.times(isDense(seed) ? 16 : 0, (index) => drawCutCalls(dice, `c${index}`)).flat();
  return { setup, steps: [...faults, ...visits, ...bursts, ...cuts].sort((a, b) => a.at - b.at) };
}

/** A burst without each of its requests. */
export function simplify(step: Step): Step[] {
  if (step.kind !== "burst" || step.requests.length === 1) return [];
  return step.requests.map((_, index) => ({ ...step, requests: step.requests.toSpliced(index, 1) }));
}

/** The links of all pages break briefly while calls are in flight, which then have little time for their repeats. */
function drawCutCalls(dice: Dice, name: string): Step[] {
  const at = drawTime(dice);
  const bursts = dice.times(4, (page): Burst => {
    const request = { ...drawRequest(dice, `${name}p${page}`), timeout: dice.pick([50, 150, 300, 30_000]) };
    return { kind: "burst", at: at - dice.below(dice.pick([10, 50, 200])), page, requests: [request] };
  });
  return [...bursts, { kind: "page is cut", at, page: null, ms: 30, everyMs: 30, losesSent: dice.chance(0.3) }];
}

function drawRequest(dice: Dice, id: string): Request {
  return {
    id,
    method: dice.chance(0.65) ? dice.pick(["say", "say", "sayAsync"]) : dice.pick(["send", "ask"]),
    isRejected: dice.chance(0.1),
    extra: dice.mostly(null, 0.1, ["large", "large", "large", "flood"]),
    timeout: dice.mostly(30_000, 0.15, [50, 300, 2_000]),
    abortsAfterMs: dice.mostly(null, 0.12, [0, 3, 30, 200, 1_500]),
  };
}

function drawTime(dice: Dice): number {
  return CHAOS_FROM_MS + dice.below(CHAOS_TO_MS - CHAOS_FROM_MS - 2_000);
}

function drawVisit(dice: Dice, who: string, at: number): Visit {
  return {
    kind: "visit",
    at,
    who,
    room: dice.pick(ROOMS),
    transport: dice.chance(0.3) ? "http" : "socket",
    latencyMs: dice.pick([2, 20, 120]),
    leavesAt: dice.chance(0.3) ? Math.min(CHAOS_TO_MS, at + dice.below(15_000)) : null,
    last: dice.pick([undefined, undefined, 2]),
    firstRequest: drawRequest(dice, `${who}first`),
  };
}

function drawLinkFault(dice: Dice): LinkFault {
  const kind = dice.pick(["page is cut", "page is cut", "page stalls", "page goes silent"]);
  const ms = dice.pick([30, 300, 1_500, 4_000, 7_000, 12_000, 18_000]);
  const fault = { at: drawTime(dice), page: dice.chance(0.3) ? null : dice.below(60), ms };
  if (kind === "page stalls") return { kind, ...fault };
  if (kind === "page goes silent") return { kind, ...fault, losesSent: dice.chance(0.5) };
  return { kind, ...fault, everyMs: 300 + dice.below(600), losesSent: dice.chance(0.5) };
}
