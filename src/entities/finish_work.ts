/**
 * The stage of `keyed/close_stages.ts`, in which the running steps and async handlers end.
 * @module
 */

import type { ClockTimer } from "../base/clock.ts";
import { runtimeOf } from "../actor/system.ts";
import { watchFrozenTime } from "../base/waiting/frozen_time.ts";
import { HEARTBEAT_MS } from "../keyed/limits.ts";
import type { EntitiesCore } from "./core.ts";
import type { StepsWait } from "./keyed/closing.ts";

/** Waits for running steps and async handlers, while the actors that they may call still reply. */
export async function finishWork(core: EntitiesCore, { over, isDefault }: StepsWait): Promise<"over" | "frozen"> {
  const { home, durable, eventLoop, deadline, system, system: { clock } } = core;
  let retireTimer: ClockTimer | undefined;
  // Retry the move periodically, because the replica that replaces this one may not have joined yet.
  const retire = (): void => {
    durable?.retire?.();
    retireTimer = clock.schedule(HEARTBEAT_MS, retire);
  };
  if (eventLoop.hasSteps) retire();
  // Wait only for the handlers of shards that no other node can take. A shard that moves waits for its own handlers
  // later, without delaying the other shards.
  const shardsWithoutSuccessor = core.shards.filter(({ kinds }) =>
    !kinds.keys().some((kind) => home.hasSuccessor?.(kind))
  );
  const handlers = Promise.all(shardsWithoutSuccessor.map(({ asyncTurns }) => asyncTurns.ended()));
  const frozen = Promise.withResolvers<"frozen">();
  const stopWatching = isDefault ? watchFrozenTime(runtimeOf(system), () => frozen.resolve("frozen")) : undefined;
  deadline.awaited = "running steps and async handlers";
  const ended = Promise.race([Promise.all([core.drainSteps(), handlers]), over]).then(() => "over" as const);
  return await Promise.race([ended, frozen.promise]).finally(() => {
    stopWatching?.();
    retireTimer?.cancel();
  });
}
