/**
 * The faults that are aimed at one repair, since random ones seldom meet a call that takes a few milliseconds.
 * @module
 */

import type { Fleet } from "../world/fleet.ts";
import type { Run } from "../world/run.ts";
import { storeSetupOf } from "../world/setup.ts";
import { CHAOS_TO_MS } from "../world/weather.ts";
import type { Mishap } from "./plan.ts";

const LATE_MS = 2_000;
const DOWN_MS = 300;

/** A mishap of a request strikes just before the call. The others strike when `owner` sends the call's commit. */
export function strike(fleet: Fleet, { kind, move, share }: Mishap, caller: Run, owner: Run): void {
  if (fleet.sim.now >= CHAOS_TO_MS) return;
  const commitMs = 2 * share * storeSetupOf(fleet.setup).delayMs;
  const taps = [...caller.taps];
  fleet.history.note("", `${move} from ${caller.name} meets a ${kind} at ${owner.name}`);
  fleet.history.count(`fault ${kind}`);
  switch (kind) {
    case "lost request":
      return reset(fleet, caller, share * fleet.setup.delayMs, true);
    case "late request":
      // The request arrives on the old connection, after its repeat has arrived on a new one.
      fleet.trouble("stall", [caller.host], share * LATE_MS);
      for (const tap of taps) tap.stall(share * LATE_MS);
      return reset(fleet, caller, 1, false);
    case "lost answer":
      return reset(fleet, caller, commitMs / 2, true);
    case "lost outcome":
      fleet.trouble("lost commits", [owner.host], 0);
      owner.storeLink.losesThisCommit = true;
      return;
    case "kill in flight":
      fleet.clock.schedule(commitMs / 2, () => {
        if (owner.state !== "up") return;
        fleet.trouble("kill", [owner.host], 0);
        fleet.end(owner, "killed", { isSilent: false, ms: DOWN_MS, isRenamed: true });
      });
  }
}

function reset(fleet: Fleet, run: Run, afterMs: number, losesHeld: boolean): void {
  fleet.trouble("resets", [run.host], afterMs);
  run.process.clock.schedule(afterMs, () => [...run.taps].forEach((tap) => tap.reset(losesHeld)));
}
