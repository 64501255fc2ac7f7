// What all cells of the matrix share: a system whose time stands still, and the trees in which an actor restarts.

import { Actor, ActorSystem, type Addr, type Context, SupervisorStrategy, systemClock } from "../../mod.ts";
import { act, boom, type Do } from "../support/scripted.ts";

/** Plays the cells of one row, and returns their outcomes. */
export type Row = () => Promise<string[]>;

/** How the subject restarts: by its own strategy, with its parent, or in a group. These are the table's columns. */
const TREES = ["alone", "child", "one-for-all"] as const;
export type Tree = typeof TREES[number];

/** The actor under test. */
export interface Subject {
  addr: Addr<Do>;
  starts: number;
  /** The restarts that count against the strategy's limit. */
  restarts: number;
}

const strategy = SupervisorStrategy.restart(3, 10_000);

/** A row with one cell for each tree. */
export function inEachTree(play: (tree: Tree) => Promise<string>): Row {
  return async () => {
    const outcomes: string[] = [];
    for (const tree of TREES) outcomes.push(await play(tree));
    return outcomes;
  };
}

/** The time stands still, so that no time slice ends by chance and the outcomes are exact. */
export function newSystem(yields: () => Promise<void> = systemClock.yield): ActorSystem {
  return new ActorSystem({ clock: { ...systemClock, now: () => 0, yield: yields }, onUnobservedFailure() {} });
}

/** Waits for turns of the event loop. Yields resolve in order, so this outlasts those of the actors. */
export async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await systemClock.yield();
}

/** Spawns a subject that calls `start` in each `started`. Its address is known once it has started. */
export function plant(system: ActorSystem, tree: Tree, start: (ctx: Context<Do>) => unknown): Subject {
  const subject = { starts: 0, restarts: 0 } as Subject;
  const started = (ctx: Context<Do>) => {
    subject.starts++;
    subject.addr = ctx.address;
    if (tree !== "child") subject.restarts = ctx.restarts;
    return start(ctx);
  };
  const parent = (ctx: Context<Do>) => {
    if (tree === "child") subject.restarts = ctx.restarts;
    ctx.spawnChild(() => new Runner(started), { strategy: tree === "child" ? SupervisorStrategy.escalate : strategy });
    ctx.spawnChild(() => new Runner(), { strategy });
  };
  if (tree === "alone") system.spawn(() => new Runner(started), { strategy });
  else system.spawn(() => new Runner(parent), tree === "child" ? { strategy } : { children: "one-for-all" });
  return subject;
}

/** An actor that runs what it is sent. Unlike `Scripted` it has no `stopped`, which would lengthen each restart. */
export class Runner extends Actor<Do> {
  readonly #start: (ctx: Context<Do>) => unknown;

  constructor(start: (ctx: Context<Do>) => unknown = () => {}) {
    super();
    this.#start = start;
  }

  override started(ctx: Context<Do>): void | Promise<void> {
    return this.#start(ctx) as void | Promise<void>;
  }

  do({ run }: Do, ctx: Context<Do>): unknown {
    return run(ctx, undefined as never);
  }
}

/** Makes an actor fail. */
export function fail(addr: Addr<Do>): Promise<unknown> {
  return addr.send(act(boom)).catch((error) => error);
}

/** Appends transforms to a stream. */
export function piped<T>(
  stream: ReadableStream<T>,
  transforms: number,
  options?: StreamPipeOptions,
): ReadableStream<T> {
  if (transforms === 0) return stream;
  return piped(stream.pipeThrough(new TransformStream<T, T>(), options), transforms - 1);
}

/** Streams that an actor attaches beside its real work, and that never have an item. */
export const IDLE_STREAMS: Record<string, (ctx: Context<Do>) => unknown> = {
  "no stream": () => {},
  "plain": (ctx) => ctx.addStream(new ReadableStream(), { item() {} }),
  "pipe": (ctx) => ctx.addStream(piped(new ReadableStream(), 2), { item() {} }),
};

/** The text of a cell; `outcomes.ts` explains it. */
export function outcomeOf({ addr, restarts, starts }: Subject, works: boolean, detail?: string): string {
  const state = !addr.isAlive ? "dead" : works ? "ok" : "deaf";
  return [state, detail, restarts !== 1 && `r${restarts}`, starts !== 2 && `s${starts}`].filter(Boolean).join(" ");
}
