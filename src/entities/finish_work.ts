/**
 * Stage 1 of `keyed/closing.ts`, in which the running steps and async handlers end.
 * @module
 */

import type { ClockTimer } from "../base/clock.ts";
import { waitAtMost } from "../base/waiting/delay.ts";
import { HEARTBEAT_MS } from "../keyed/limits.ts";
import type { EntitiesCore } from "./core.ts";

/** Waits for running steps and async handlers, while the actors that they may call still reply. */
export async function finishWork(core: EntitiesCore, timeoutMs: number): Promise<void> {
  const { home, eventLoop, system: { clock } } = core;
  let retireTimer: ClockTimer | undefined;
  // Retry the move periodically, because the replica that replaces this one may not have joined yet.
  const retire = (): void => {
    home.retire?.();
    retireTimer = clock.schedule(HEARTBEAT_MS, retire);
  };
  if (eventLoop.hasSteps) retire();
  // Wait only for the handlers of shards that no other node can take. A shard that moves waits for its own handlers
  // later, without delaying the other shards.
  const shardsWithoutSuccessor = home.shards.filter(({ kinds }) =>
    !kinds.keys().some((kind) => home.hasSuccessor?.(kind))
  );
  const handlers = Promise.all(shardsWithoutSuccessor.map(({ asyncTurns }) => asyncTurns.ended()));
  await Promise.all([core.drainSteps(timeoutMs), waitAtMost(clock, timeoutMs, handlers)])
    .finally(() => retireTimer?.cancel());
}
