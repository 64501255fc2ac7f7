/**
 * The stages of `system.shutdown()`, in their order. All share the deadline of `beginShutdown`.
 *
 * 1. The entities close, until only their durable actors are left; see `entities/keyed/close_stages.ts`.
 * 2. The ordinary actors finish their work.
 * 3. The ordinary actors stop, and their `stopped` hooks may save to the durable actors.
 * 4. The entities finish their close.
 * 5. All remaining actors stop, and entities that are still open close without a drain.
 *
 * Without a drain, only the last stage runs.
 * @module
 */

import { watchFrozenTime } from "../../../base/waiting/frozen_time.ts";
import type { StopDeadline } from "../../../base/waiting/stop_deadline.ts";
import { LATE_STAGE_END } from "../../../base/waiting/stop_shares.ts";
import type { ShutdownOptions, StopOrder } from "../../options.ts";
import type { Cell } from "./cell.ts";
import { abandon, describeWorkOf, drainLast, hasHook } from "./drain.ts";
import type { Runtime } from "./runtime.ts";
import { isOrdinary, ordinaryActorsOf, someCell } from "./scope.ts";

/** Stops the actors of a system, and closes its entities. */
export async function stopAll(
  runtime: Runtime,
  deadline: StopDeadline,
  order: StopOrder,
  { timeout, drain: wantsDrain }: ShutdownOptions = {},
): Promise<void> {
  const { topLevel } = runtime;
  const all = { runtime };
  deadline.logIfSlow("system.shutdown()", () => describeWorkOf(all) ?? "its entities");
  let isDraining = wantsDrain ?? true;
  const stop = (cell: Cell): void => {
    cell.requestStop("shutdown", { drain: isDraining && cell.needsDrain, hasDeadline: true });
  };
  const frozen = Promise.withResolvers<void>();
  // A test that has ended advances its time no more. One that passes `drain` is expected to do so.
  const stopWatching = wantsDrain !== undefined ? undefined : watchFrozenTime(runtime, (isLast) => {
    isDraining = false;
    topLevel.ending?.forEach(stop);
    if (!isLast) return;
    abandon(all);
    frozen.resolve();
  });

  const hooks = Promise.withResolvers<void>();
  if (isDraining) runtime.hooksEnded = hooks.promise;
  const closed = isDraining ? closeEntities(runtime, timeout, true) : undefined;
  if (closed !== undefined) await Promise.race([turnOfHooks(runtime, deadline), frozen.promise]);

  const scope = closed === undefined ? all : ordinaryActorsOf(runtime);
  const work = isDraining ? drainLast(scope, "before-stop", deadline) : undefined;
  if (work !== undefined) await work;
  deadline.at(1, () => abandon(all));

  if (closed !== undefined) {
    runtime.stopping = "ordinary";
    await topLevel.end(order, stop, isOrdinary);
  }
  hooks.resolve();
  if (closed !== undefined) await Promise.race([closed, frozen.promise]);

  runtime.stopping = "all";
  await topLevel.end(order, stop);
  const lastClosed = closeEntities(runtime, deadline.leftMs(), false);
  if (lastClosed !== undefined) await Promise.race([lastClosed, frozen.promise]);
  stopWatching?.();
  // Test runners report a pending promise as a leak.
  frozen.resolve();
}

/** Closes the entities of a system, or shortens their timeout. Returns undefined if none are open. */
export function closeEntities(
  { entities }: Runtime,
  timeoutMs: number | undefined,
  drain: boolean,
): Promise<unknown> | undefined {
  const closing = [...entities].map((each) => each.closeWithin(timeoutMs, drain));
  return closing.length === 0 ? undefined : Promise.allSettled(closing);
}

/** Resolves when the ordinary actors may stop. Entities that are late must not take all the time of their hooks. */
function turnOfHooks(runtime: Runtime, deadline: StopDeadline): Promise<unknown> {
  const ready = Promise.all([...runtime.entities].map(({ readyForHooks }) => readyForHooks));
  const hasHooks = (): boolean => someCell(ordinaryActorsOf(runtime), hasHook);
  return Promise.race([ready, deadline.passed(LATE_STAGE_END).then(() => hasHooks() ? undefined : ready)]);
}
