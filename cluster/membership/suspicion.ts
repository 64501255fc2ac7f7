/**
 * How long a member stays suspect before it is declared down.
 * @module
 */

import type { MembershipConfig } from "./config.ts";

/** The bounds of a suspicion. */
export interface SuspicionBounds {
  /** The duration with enough confirmations. */
  readonly minMs: number;
  /** The duration without confirmations. */
  readonly maxMs: number;
  /** How many confirmations bring it down to the minimum; with 0 it starts there. */
  readonly confirmations: number;
}

/**
 * The duration of a suspicion that `confirmed` other nodes share: `max - (max - min) * ln(n + 1) / ln(k + 1)`
 * (Lifeguard, section IV.B, "LHA-Suspicion"). Each further confirmation shortens it less.
 */
export function suspicionMs({ minMs, maxMs, confirmations }: SuspicionBounds, confirmed: number): number {
  // With probing disabled both bounds are Infinity, and their difference would be NaN.
  if (confirmations < 1 || minMs === maxMs) return minMs;
  const share = Math.log(confirmed + 1) / Math.log(confirmations + 1);
  return Math.max(minMs, maxMs - (maxMs - minMs) * share);
}

/** How long suspicions last among `members`, and how many confirmations shorten them (memberlist, `state.go`). */
export function suspicionBounds(config: MembershipConfig, members: number): SuspicionBounds {
  const { suspicionMs, suspicionMult, suspicionMaxMult, probeIntervalMs } = config;
  if (suspicionMs !== undefined) return { minMs: suspicionMs, maxMs: suspicionMs, confirmations: 0 };
  const minMs = suspicionMult * Math.max(1, Math.log10(Math.max(1, members))) * probeIntervalMs;
  const wanted = Math.max(0, suspicionMult - 2);
  // Expect no confirmations if the cluster is too small to supply them.
  const confirmations = members - 2 < wanted ? 0 : wanted;
  return { minMs, maxMs: minMs * suspicionMaxMult, confirmations };
}

/** When this node and two others have found the port closed, no further reports are needed. */
export const FOUND_CLOSED_MAX = 3;

/** One member that is suspected. */
export class Suspicion {
  readonly #bounds: SuspicionBounds;
  #wanted: number;
  readonly #confirmed: Set<string> = new Set();
  readonly #foundClosed: Set<string> = new Set();
  readonly #first: string;
  readonly #startMs: number;

  /** Starts at `now`. `first` is the node that raised the suspicion, and does not count as a confirmation. */
  constructor(bounds: SuspicionBounds, first: string, now: number) {
    this.#bounds = bounds;
    this.#wanted = bounds.confirmations;
    this.#first = first;
    this.#startMs = now;
  }

  /** When the member will be declared down. */
  get endsAt(): number {
    return this.#startMs + suspicionMs({ ...this.#bounds, confirmations: this.#wanted }, this.#confirmed.size);
  }

  /** Whether it has lasted long enough, at `now`, for the member to refute: half of the shortest time. */
  hadTimeToRefute(now: number): boolean {
    return now - this.#startMs >= this.#bounds.minMs / 2;
  }

  /**
   * Caps the expected confirmations at the number of members that can still confirm. With no such members the cap does
   * not apply, because this node may be the one that is cut off.
   */
  limit(witnesses: number): void {
    const { confirmations } = this.#bounds;
    this.#wanted = witnesses > 0 ? Math.min(confirmations, witnesses) : confirmations;
  }

  /** How many found that the port of the member refuses connections; more than three are not counted. */
  get foundClosed(): number {
    return this.#foundClosed.size;
  }

  /**
   * Records a confirmation, and returns whether it counted. Duplicate and surplus confirmations do not count, which
   * bounds how often confirmations are gossiped on.
   */
  confirm(from: string, isPortClosed: boolean): boolean {
    const isNewFinding = isPortClosed && !this.#foundClosed.has(from) && this.#foundClosed.size < FOUND_CLOSED_MAX;
    if (isNewFinding) this.#foundClosed.add(from);
    const isKnown = from === this.#first || this.#confirmed.has(from);
    if (isKnown || this.#confirmed.size >= this.#bounds.confirmations) return isNewFinding;
    this.#confirmed.add(from);
    return true;
  }
}

/**
 * The shortest pause, as a node measures it, after which the others may have declared that node down. A pause shows
 * only in the delay of the next timer, which may be one probe interval away.
 */
export function pauseMinMs(config: MembershipConfig): number {
  const { minMs } = suspicionBounds(config, 1);
  return Math.max(minMs / 2, minMs - config.probeIntervalMs);
}
