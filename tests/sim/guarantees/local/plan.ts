/**
 * Draws a random supervision tree, the messages that its actors get and send, and the stops that meet them.
 * @module
 */

import { type ActorSystemOptions, type SpawnOptions, SupervisorStrategy } from "@cinema/cinema";
import type { Dice } from "../runner/dice.ts";

/** How a handler or a hook spends its time, and how it ends. */
export interface Work {
  readonly ms: number;
  /** Whether the work ignores `ctx.signal`. */
  readonly isDeaf: boolean;
  readonly end?: "throw" | "reject" | "stop" | "late" | "never replies" | "hang" | undefined;
}

const WATCHES = ["watch", "watch", "unwatch"] as const;
const SOURCES = ["timer", "interval", "pipe", "attach", "attach short", "reply stream"] as const;
const ACTS = ["stop", "stop child", "spawn child", "spawn root"] as const;

/** What a handler does with its context before it works. */
export type Deed = (typeof WATCHES | typeof SOURCES | typeof ACTS)[number];

/** A message. Its handler does a deed, works, sends further messages, and ends. */
export interface Job {
  /** The index of the receiver's blueprint. */
  readonly to: number;
  readonly way: "ask" | "tell" | "trySend" | "write";
  /** Whether it goes through a pool whose only worker is the receiver. */
  readonly isPooled: boolean;
  readonly isAwaited: boolean;
  readonly timeout?: number | undefined;
  /** When its signal aborts. At 0, that has happened before the message is sent. */
  readonly abortMs?: number | undefined;
  readonly deed?: Deed | undefined;
  /** The index of the blueprint that the deed concerns. It also scales the deed's delay. */
  readonly other: number;
  readonly work: Work;
  readonly next: readonly Job[];
}

export type Options = SpawnOptions<{ type: string; id?: number }>;

/** One place in the tree. Each instance of the parent spawns a new actor there. */
export interface Blueprint {
  readonly parent: number | undefined;
  readonly strategy: Strategy;
  readonly options: Options;
  /** Whether its messages have different sizes. */
  readonly isWeighted: boolean;
  readonly started: Work;
  readonly stopped: Work;
  readonly terminated: Work;
  /** The work for each message of a timer, a pipe or an attached stream. */
  readonly tick: Work;
  /** The blueprint whose actor it watches in `started`. */
  readonly watches: number | undefined;
  /** What it tries to do in `stopped`, and what it sends there. */
  readonly lastDeed: Deed | undefined;
  readonly farewells: readonly Job[];
}

export interface Setup {
  readonly actors: readonly Blueprint[];
  readonly system: Pick<ActorSystemOptions, "askTimeout" | "stopOrder">;
  /** If the clock has ticks, as the real one does, the system shares its timers and rounds its deadlines. */
  readonly tickMs: number;
  readonly shutdown: { readonly afterMs: number; readonly drain: boolean; readonly timeout: number };
}

export interface Stop {
  readonly stop: number;
  readonly drain: boolean;
  readonly timeout?: number | undefined;
}

export type Step = { readonly afterMs: number } & ({ readonly job: Job } | Stop);

type Strategy = "stop" | "resume" | "escalate" | "restart" | "backOff" | "giveUp";

const STRATEGIES: Record<Strategy, SupervisorStrategy> = {
  stop: SupervisorStrategy.stop,
  resume: SupervisorStrategy.resume,
  escalate: SupervisorStrategy.escalate,
  restart: SupervisorStrategy.restart(4, 600_000),
  backOff: SupervisorStrategy.restart(4, 600_000, { backoff: 40 }),
  giveUp: SupervisorStrategy.restart(1, 600_000, { atLimit: "escalate" }),
};

/** After this quiet time, the actors have done all that they will ever do. */
export const REST_MS = 60_000;

/** The choices to which one seed is limited. */
interface Palette {
  readonly dice: Dice;
  readonly actorCount: number;
  readonly ends: readonly Work["end"][];
  readonly ways: readonly Job["way"][];
  readonly deeds: readonly Deed[];
}

export function draw(dice: Dice): { setup: Setup; steps: Step[] } {
  const palette: Palette = {
    dice,
    actorCount: 2 + dice.below(5),
    ends: dice.some(["throw", "throw", "reject", "stop", "late", "never replies", "hang"]),
    ways: dice.some(["ask", "ask", "tell", "tell", "trySend", "write"]),
    deeds: dice.some([...WATCHES, ...SOURCES, ...ACTS]),
  };
  const actors = dice.times(palette.actorCount, (index) => drawBlueprint(palette, index));
  const steps = dice.times(5 + dice.below(25), () => drawStep(palette));
  const shutdown = {
    afterMs: dice.pick([0, 10, 200, REST_MS, REST_MS]),
    drain: dice.chance(0.5),
    timeout: dice.pick([0, 100, 10_000, 10_000]),
  };
  const system = { ...dice.chance(0.3) && { askTimeout: 400 }, stopOrder: dice.pick(["last-first", "together"]) };
  return { setup: { actors, system, tickMs: dice.pick([0, 1]), shutdown }, steps };
}

/** The options with which an actor is spawned. */
export function optionsOf({ options: { capacity, ...options }, strategy, isWeighted }: Blueprint): Options {
  const mailbox = { highWaterMark: capacity!, size: ({ id = 0 }) => [0.3, 1, 4][id % 3]! };
  return { ...options, ...isWeighted ? { mailbox } : { capacity: capacity! }, strategy: STRATEGIES[strategy] };
}

/** The step without one of its further messages, its deed, or its special end. */
export function simplify(step: Step): Step[] {
  if (!("job" in step)) return [];
  const { job } = step;
  const simpler: Job[] = job.next.map((_, index) => ({ ...job, next: job.next.toSpliced(index, 1) }));
  if (job.deed !== undefined) simpler.push({ ...job, deed: undefined });
  if (job.work.end !== undefined) simpler.push({ ...job, work: { ...job.work, end: undefined } });
  return simpler.map((job) => ({ ...step, job }));
}

function drawBlueprint(palette: Palette, index: number): Blueprint {
  const { dice, actorCount } = palette;
  const previous = (index + actorCount - 1) % actorCount;
  return {
    parent: index > 0 && dice.chance(0.6) ? dice.below(index) : undefined,
    strategy: dice.pick(["stop", "resume", "escalate", "restart", "restart", "backOff", "giveUp"]),
    options: {
      capacity: dice.pick([1, 2, 4, 256]),
      maxWaiting: dice.pick([2, 10_000, 10_000]),
      children: dice.pick(["one-for-one", "one-for-all", "rest-for-one"]),
      stopOrder: dice.pick(["last-first", "together"]),
      ...dice.chance(0.7) && { stopTimeout: dice.pick([2, 30, 300, 5_000]) },
      ...dice.chance(0.2) && { handlerTimeout: dice.pick([50, 500]) },
      ...dice.chance(0.15) && { idleTimeout: dice.pick([20, 300]) },
    },
    isWeighted: dice.chance(0.2),
    started: drawWork(palette, 0.05),
    stopped: drawWork(palette, 0.1),
    terminated: drawWork(palette, 0.05),
    tick: drawWork(palette, 0.1),
    // Each actor tends to watch the next one, whose last messages then fill its mailbox.
    watches: dice.pick([undefined, dice.below(actorCount), (index + 1) % actorCount]),
    lastDeed: dice.mostly(undefined, 0.15, palette.deeds),
    farewells: dice.times(dice.pick([0, 0, 1, 4]), () => ({ ...drawJob(palette, 0), to: previous })),
  };
}

function drawStep(palette: Palette): Step {
  const { dice, actorCount } = palette;
  const afterMs = dice.pick([0, 0, 0, 1, 10, 100]);
  if (dice.chance(0.9)) return { afterMs, job: drawJob(palette, 2) };
  const stop = dice.below(actorCount);
  return { afterMs, stop, drain: dice.chance(0.5), timeout: dice.mostly(undefined, 0.2, [0, 50]) };
}

function drawJob(palette: Palette, depth: number): Job {
  const { dice, actorCount, ways, deeds } = palette;
  return {
    to: dice.below(actorCount),
    way: dice.pick(ways),
    isPooled: dice.chance(0.1),
    isAwaited: dice.chance(0.5),
    timeout: dice.mostly(undefined, 0.3, [0, 5, 50, Infinity]),
    abortMs: dice.mostly(undefined, 0.1, [0, 1, 5, 50]),
    deed: dice.mostly(undefined, 0.4, deeds),
    other: dice.below(actorCount),
    work: drawWork(palette, 0.2),
    next: depth === 0 ? [] : dice.times(dice.pick([0, 0, 1, 2, 4]), () => drawJob(palette, depth - 1)),
  };
}

function drawWork({ dice, ends }: Palette, troubleChance: number): Work {
  return {
    ms: dice.mostly(0, 0.5, [1, 10, 10, 100, 700]),
    isDeaf: dice.chance(0.4),
    end: dice.mostly(undefined, troubleChance, ends),
  };
}
