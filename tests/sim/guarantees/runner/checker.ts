import type { Dice } from "./dice.ts";
import type { History } from "./history.ts";

/** All that a seed decides, as plain data. Shrinking removes and simplifies steps, and keeps the setup. */
export interface Plan<Setup = unknown, Step = unknown> {
  readonly seed: number;
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

/** A property test: it draws a plan from a seed, plays the plan, and judges what happens by its laws. */
export interface Checker<Setup = unknown, Step = unknown> {
  /** Its name on the command line and in the table of guarantees. */
  readonly name: string;
  /** What each law demands, by the law's name. */
  readonly laws: Readonly<Record<string, string>>;
  /** For each case that the laws let pass, the words or the link with which the page of guarantees excepts it. */
  readonly excuses: Readonly<Record<string, string>>;
  /** The kinds of faults in its plans. A history counts each one that happens as `fault KIND`. */
  readonly faults: readonly string[];
  /** The laws that have no case to judge in a history without faults. */
  readonly lawsOfFaults?: readonly string[];
  /** The public methods that change stored data, and that the gate's histories must report to `history.called`. */
  readonly calls?: readonly string[];
  readonly seeds: {
    /** The seeds that the gate plays. `README.md` says how to choose them. */
    readonly gate: readonly number[];
    /** The seeds that the gate plays without their faults, so that hardly any excuse applies. */
    readonly faultless?: readonly number[];
    /** `deno task test:slow guarantees` plays the seeds from 1 to this number. */
    readonly slow: number;
    /** The seeds that once found a fault, each with that fault. Both play them. */
    readonly found?: Readonly<Record<number, string>>;
  };
  draw(dice: Dice, seed: number): Omit<Plan<Setup, Step>, "seed">;
  /** Plays a plan in virtual time, and reports each broken law to `history`. */
  play(plan: Plan<Setup, Step>, history: History): Promise<void>;
  /** Simpler forms of a step, for shrinking. */
  simplify?(step: Step): Step[];
}

/** The laws that the runner adds to those of each checker. */
export const RUNNER_LAWS = {
  "the run ends": "Playing a plan throws no error.",
  "no unhandled rejection": "No promise rejects without a handler.",
} as const;

/** The seeds from 1 to `count`. */
export function firstSeeds(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}

/** The seeds that once found a fault, and then `others`. */
export function seedsOf({ seeds }: Checker, others: readonly number[]): number[] {
  return [...new Set([...Object.keys(seeds.found ?? {}).map(Number), ...others])];
}
