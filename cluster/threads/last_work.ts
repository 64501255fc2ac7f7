/**
 * The first phase of a thread's shutdown. An idle thread may still get tells from a busy one, so the threads finish
 * their work in rounds. In each round, a thread waits until its actors are idle and its tells have arrived, and reports
 * whether it was quiet since the previous round. The rounds end when all threads were quiet.
 *
 * A thread is quiet unless its actors have run and it has written to another worker. Either alone may go on for ever:
 * a server gets requests until its thread disposes of it, and each round pings a thread that holds a long poll.
 * @module
 */

import type { ActorSystem } from "../../mod.ts";
import { Delay, Drain, handlerMsOf, runtimeOf } from "../../src/actor/spi.ts";
import type { ClusterNode } from "../node/cluster_node.ts";
import { SHUTDOWN_TIMEOUT_MS } from "./limits.ts";
import { SourcePause } from "./source_pause.ts";
import type { ThreadNode } from "./thread_node.ts";

/** The share of the timeout of a shutdown that the work of the actors may take. */
const WORK_SHARE = 0.7;

/** The threads that shut down together. */
export interface Rounds {
  readonly threadCount: number;
  readonly node: ThreadNode;
  /** Ends this thread's round. Resolves with whether all threads were quiet. */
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
  const { node, threadCount } = rounds;
  const startedAt = clock.now();
  const leftOf = (ms: number): number => Math.max(0, ms - (clock.now() - startedAt));
  const finishOwnWork = async (): Promise<boolean> => {
    const drain = Drain.begin(runtime, { timeoutMs: leftOf(timeoutMs), workMs: leftOf(timeoutMs * WORK_SHARE) });
    return await drain?.finishing.done.finally(() => drain.close()) ?? true;
  };

  // Another thread may be blocked, and this one needs the other half of the time to stop.
  const limit = new Delay(clock, timeoutMs / 2);
  const chatterMs = (timeoutMs === Infinity ? SHUTDOWN_TIMEOUT_MS : timeoutMs) / 2;
  // Timers and streams pause also while this thread waits for the others, or they would make work for each round.
  const pause = new SourcePause(system, handlerMsOf(timeoutMs));
  let previous = { turns: -1, writes: -1 };
  const runRound = async (round: number): Promise<boolean> => {
    const { turns, writes } = previous;
    previous = { turns: scheduler.turns, writes: node.writesToWorkers };
    pause.noteProgress();
    await node.flush();
    // Actors may tell each other for ever. But a backlog gets enough rounds to pass through all threads.
    const isChatter = leftOf(chatterMs) === 0 && round > threadCount;
    return await rounds.end(previous.turns === turns || node.writesToWorkers === writes || isChatter);
  };

  let isFinished = await finishOwnWork();
  let isOver = false;
  for (let round = 1; isFinished && !isOver; round++) {
    isOver = await Promise.race([runRound(round), limit.over.then(() => true)]);
    isFinished = await finishOwnWork();
  }
  pause.end();
  limit.end();
  return { isFinished, leftMs: leftOf(timeoutMs) };
}

/**
 * Leaves with timers and streams paused, since the actors stop next. The threads leave together, and a tell to one that
 * is closing its server would hold up the sender's leave until its timeout.
 */
export async function leaveQuietly(system: ActorSystem, node: ClusterNode, timeoutMs: number): Promise<void> {
  const pause = new SourcePause(system, Infinity);
  await node.leave({ timeout: timeoutMs }).finally(() => pause.end());
}
