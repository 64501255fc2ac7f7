/**
 * The systems that are running. A node or a client does not know which of them will send through it, so it waits for
 * all that are on its clock before it closes.
 * @module
 */

import type { Clock } from "../../../base/clock.ts";
import type { StopDeadline } from "../../../base/waiting/stop_deadline.ts";
import { currentSender } from "../sending/sender.ts";
import { defaultTimeoutOf, drain } from "./drain.ts";
import type { Runtime } from "./runtime.ts";

/** Weak, because a program need not shut its systems down. */
const systems: Set<WeakRef<Runtime>> = new Set();

/** The size at which the systems that were garbage collected are next removed. */
let pruneAt = 16;

/** Adds a system, and returns a function that removes it. */
export function addRunningSystem(runtime: Runtime): () => void {
  if (systems.size >= pruneAt) {
    for (const ref of systems) if (ref.deref() === undefined) systems.delete(ref);
    pruneAt = 2 * systems.size + 1;
  }
  const ref = new WeakRef(runtime);
  systems.add(ref);
  return () => void systems.delete(ref);
}

function systemsOn(clock: Clock): Runtime[] {
  return [...systems].flatMap((ref) => ref.deref() ?? []).filter((runtime) => runtime.clock === clock);
}

/** Lets the actors on a clock handle the messages that they have accepted. Returns undefined if they have none. */
export function drainSenders(clock: Clock, deadline: StopDeadline): Promise<unknown> | undefined {
  // An actor would wait for itself.
  if (currentSender() !== undefined) return undefined;
  const waits = systemsOn(clock).flatMap((runtime) => drain({ runtime }, "accepted-messages", deadline) ?? []);
  return waits.length === 0 ? undefined : Promise.all(waits);
}

/** The longest default timeout of the systems on a clock, or 0 if there is none. */
export function defaultTimeoutOn(clock: Clock): number {
  return Math.max(0, ...systemsOn(clock).map((runtime) => defaultTimeoutOf({ runtime })));
}
