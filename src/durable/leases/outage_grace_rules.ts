/**
 * Pure rules for which nodes keep their shards during a store outage. `outage_grace.ts` supplies the inputs.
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
export type LeaseStatus = "leased" | "spared" | "exposed";

/** The inputs that determine whether a node may keep running its shards. */
export interface LeaseProtection {
  readonly hasLease: boolean;
  /** For each competing node, the time until which it has promised not to claim the shards, if it has. */
  readonly promises: readonly (number | undefined)[];
}

export function leaseStatusOf({ hasLease, promises }: LeaseProtection, now: number): LeaseStatus {
  if (hasLease) return "leased";
  return promises.every((until) => until !== undefined && until > now) ? "spared" : "exposed";
}

/** The inputs for a node's decision on another node's request for a grace period. */
export interface GraceRequestFacts {
  /** Whether this node still honors the requester's ownership. If not, it may already be claiming those shards. */
  readonly honorsRequester: boolean;
  /** Whether this node cannot reach the store either. */
  readonly isInOutage: boolean;
  /** The time since this node's own last store outage ended. */
  readonly msSinceRecovery: number;
}

/** Whether to grant a grace period. It is denied if only the requester is cut off from the store. */
export function grantsGrace({ honorsRequester, isInOutage, msSinceRecovery }: GraceRequestFacts): boolean {
  return honorsRequester && (isInOutage || msSinceRecovery < OUTAGE_GRACE.reconnectMs);
}
