/**
 * Supervision trees in virtual time, whose hooks and handlers are given as functions.
 * @module
 */

import { Actor, type Addr, type Context, type SpawnOptions, SupervisorStrategy, whenStarted } from "../../../../mod.ts";
import { act, type Do, Stage } from "../../../support/scripted.ts";

/** The body of a handler or hook. */
export type Job = (ctx: Context<Do>) => unknown;

/** The spawn options and hooks of one actor. */
export interface Plan extends SpawnOptions<Do> {
  readonly started?: Job;
  readonly stopped?: Job;
}

/** How a promise has settled, and after how much virtual time. `ms` is `Infinity` if it is still pending. */
export interface Settled<T> {
  readonly value?: T;
  readonly error?: Error;
  readonly ms: number;
}

/** The error of {@linkcode fail}. */
export const FAILURE: Error = new Error("The part has failed");

/** A job that throws. */
export function fail(): never {
  throw FAILURE;
}

/** A `started` hook that succeeds only the first time. */
export function failAtRestart({ restarts }: Context<Do>): void {
  if (restarts > 0) fail();
}

/** The strategy that escalates after `maxRestarts` restarts. */
export function escalateAfter(maxRestarts: number, backoff = 0): SupervisorStrategy {
  return SupervisorStrategy.restart(maxRestarts, Infinity, { backoff, atLimit: "escalate" });
}

/** Unlike `Scripted`, this actor has no `terminated` hook, so the failures of its children are reported. */
class LoggingActor extends Actor<Do> {
  readonly #plan: Plan;
  readonly #log: (sign: string) => void;

  constructor(plan: Plan, log: (sign: string) => void) {
    super();
    this.#plan = plan;
    this.#log = log;
  }

  override async started(ctx: Context<Do>): Promise<void> {
    this.#log("?");
    await this.#plan.started?.(ctx);
    this.#log("+");
  }

  override async stopped(ctx: Context<Do>): Promise<void> {
    await this.#plan.stopped?.(ctx);
    this.#log("-");
  }

  do({ run }: Do, ctx: Context<Do>): unknown {
    return (run as Job)(ctx);
  }
}

/** A stage whose actors log `name?` before `started`, `name+` after it, and `name-` after `stopped`. */
export class TreeStage extends Stage {
  /** The latest actor of each name. */
  readonly addrs: Map<string, Addr<Do>> = new Map();

  /** The ids of the actors whose failures were reported. */
  get reported(): string[] {
    return this.unobserved.map(({ addr }) => addr.id);
  }

  /** Spawns a child of `parent`, or else a top-level actor. */
  add(name: string, plan: Plan, parent?: Context<Do>): Addr<Do> {
    const { started: _started, stopped: _stopped, ...options } = plan;
    const factory = (): LoggingActor => new LoggingActor(plan, (sign) => this.log.push(name + sign));
    const addr = parent?.spawnChild(factory, { name, ...options }) ?? this.system.spawn(factory, { name, ...options });
    this.addrs.set(name, addr);
    return addr;
  }

  /** A `started` hook that spawns each child when the one before has started. */
  inOrder(children: Readonly<Record<string, Plan>>): Job {
    return async (ctx) => {
      for (const [name, plan] of Object.entries(children)) await whenStarted(this.add(name, plan, ctx));
    };
  }

  at(name: string): Addr<Do> {
    return this.addrs.get(name)!;
  }

  tell(name: string, job: Job): Promise<unknown> {
    return this.at(name).doSend(act(job));
  }

  /** Unlike `ctx.sleep`, this wait ignores `ctx.signal`. */
  wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.schedule(ms, resolve));
  }

  /** Advances the clock, and returns what has been logged since the last call. */
  async after(ms: number): Promise<string> {
    await this.clock.advance(ms);
    return this.take().join(" ");
  }

  /** Advances the clock by 100 s, and returns how `promise` has settled. */
  async settle<T>(promise: Promise<T>): Promise<Settled<T>> {
    const startMs = this.clock.now();
    let settled: Settled<T> = { ms: Infinity };
    const record = (outcome: Omit<Settled<T>, "ms">): void => {
      settled = { ...outcome, ms: this.clock.now() - startMs };
    };
    promise.then((value) => record({ value }), (error) => record({ error }));
    await this.clock.advance(100_000);
    return settled;
  }
}
