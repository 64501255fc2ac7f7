/**
 * The first phase of a thread's shutdown. An idle thread may still get tells from a busy one, so the threads finish
 * their work in rounds. In each round, a thread waits until its actors are idle and its tells have arrived, and reports
 * whether any actor has run since the previous round. The rounds end when all threads were quiet.
 * @module
 */

import type { ActorSystem } from "../../mod.ts";
import { Delay, Drain, runtimeOf } from "../../src/actor/spi.ts";
import { SHUTDOWN_TIMEOUT_MS } from "./limits.ts";

/** The share of the timeout of a shutdown that the work of the actors may take. */
const WORK_SHARE = 0.7;

/** The threads that shut down together. */
export interface Rounds {
  readonly threadCount: number;
  /** Ends this thread's round once its tells have arrived. Resolves with whether all threads were quiet. */
  end(isQuiet: boolean): Promise<boolean>;
}

/** Lets the actors finish their work. Returns whether they did, and how much of the timeout is left. */
export async function finishWork(
  system: ActorSystem,
  timeoutMs: number,
  rounds: Rounds,
): Promise<{ isFinished: boolean; leftMs: number }> {
  const runtime = runtimeOf(system);
  runtime.hasFinishedWork = true;
  const { clock, scheduler } = runtime;
  const startedAt = clock.now();
  const leftOf = (ms: number): number => Math.max(0, ms - (clock.now() - startedAt));
  const finishOwnWork = async (): Promise<boolean> => {
    const drain = Drain.begin(runtime, { timeoutMs: leftOf(timeoutMs), workMs: leftOf(timeoutMs * WORK_SHARE) });
    return await drain?.finishing.done.finally(() => drain.close()) ?? true;
  };

  // Another thread may be blocked, and this one needs the other half of the time to stop.
  const limit = new Delay(clock, timeoutMs / 2);
  const chatterMs = (timeoutMs === Infinity ? SHUTDOWN_TIMEOUT_MS : timeoutMs) / 2;
  let isFinished = await finishOwnWork();
  let turns = -1;
  let isOver = false;
  for (let round = 1; isFinished && !isOver; round++) {
    // Actors may tell each other for ever. But a backlog gets enough rounds to pass through all threads.
    const isQuiet = scheduler.turns === turns || (leftOf(chatterMs) === 0 && round > rounds.threadCount);
    turns = scheduler.turns;
    isOver = await Promise.race([rounds.end(isQuiet), limit.over.then(() => true)]);
    isFinished = await finishOwnWork();
  }
  limit.end();
  return { isFinished, leftMs: leftOf(timeoutMs) };
}
