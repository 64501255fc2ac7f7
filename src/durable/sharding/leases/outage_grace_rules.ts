/**
 * Pure rules for which nodes keep their shards during a store outage. `outage_grace.ts` supplies the inputs.
 * @module
 */

import { OUTAGE_GRACE } from "../limits.ts";

/**
 * What a node may do with its shards.
 *
 * - `leased`: everything.
 * - `spared`: no node that it knows will take them. Running work continues, but no step begins and nothing is stored.
 * - `exposed`: another node may be taking them, so it must stop their work.
 */
export type Standing = "leased" | "spared" | "exposed";

/** The inputs that determine whether a node may keep running its shards. */
export interface Cover {
  readonly hasLease: boolean;
  /** For each competing node, the time until which it has promised not to claim the shards, if it has. */
  readonly promises: readonly (number | undefined)[];
}

export function standingOf({ hasLease, promises }: Cover, now: number): Standing {
  if (hasLease) return "leased";
  return promises.every((until) => until !== undefined && until > now) ? "spared" : "exposed";
}

/** The inputs for a node's decision on another node's request for a grace period. */
export interface Plea {
  /** Whether this node still honors the requester's ownership. If not, it may already be claiming those shards. */
  readonly isAskerRespected: boolean;
  /** Whether this node cannot reach the store either. */
  readonly isInOutage: boolean;
  /** The time since this node's own last store outage ended. */
  readonly backForMs: number;
}

/** Whether to grant a grace period. It is denied if only the requester is cut off from the store. */
export function agreesToSpare({ isAskerRespected, isInOutage, backForMs }: Plea): boolean {
  return isAskerRespected && (isInOutage || backForMs < OUTAGE_GRACE.reconnectMs);
}
