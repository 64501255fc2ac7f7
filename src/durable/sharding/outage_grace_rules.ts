/**
 * Decides who keeps their shards in an outage of the store. `outage_grace.ts` gathers the facts.
 * @module
 */

import { OUTAGE_GRACE } from "./limits.ts";

/**
 * What a node may do with its shards.
 *
 * - `leased`: everything.
 * - `spared`: no node that it knows will take them. Running work continues, but no step begins and nothing is stored.
 * - `exposed`: another node may be taking them, so it must stop their work.
 */
export type Standing = "leased" | "spared" | "exposed";

/** What a node knows about its right to its shards. */
export interface Cover {
  readonly hasLease: boolean;
  /** For each rival, until when it has promised to spare the node, if it has. */
  readonly promises: readonly (number | undefined)[];
}

/** The standing of a node at a time. */
export function standingOf({ hasLease, promises }: Cover, now: number): Standing {
  if (hasLease) return "leased";
  return promises.every((until) => until !== undefined && until > now) ? "spared" : "exposed";
}

/** What a node knows when another asks to be spared. */
export interface Plea {
  /** Whether it still leaves the asker its shards. Otherwise it may have begun to take them. */
  readonly isAskerRespected: boolean;
  /** Whether it lacks the store itself. */
  readonly isInOutage: boolean;
  /** Ms since its own last outage has ended. */
  readonly backForMs: number;
}

/** Whether a node promises to spare another. It does not if that one alone lacks the store. */
export function agreesToSpare({ isAskerRespected, isInOutage, backForMs }: Plea): boolean {
  return isAskerRespected && (isInOutage || backForMs < OUTAGE_GRACE.reconnectMs);
}
