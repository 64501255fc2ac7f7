/**
 * Counts the workflows that a bulk repair leaves alone, by reason.
 * @module
 */

import { REPAIR_ERRORS_MAX } from "../limits.ts";
import type { SparedWorkflows } from "./documents.ts";

/** Keeps the first reasons, and the first keys of each. */
export class SparedTally {
  readonly #byReason: Map<string, SparedWorkflows> = new Map();

  /** `gone` workflows have left the filter. Nobody has kept their keys. */
  constructor(gone: number) {
    const reason = "it no longer matches the filter";
    if (gone > 0) this.#byReason.set(reason, { reason, count: gone, keys: [] });
  }

  add(key: string, reason: string): void {
    const { count = 0, keys = [] } = this.#byReason.get(reason) ?? {};
    if (count === 0 && this.#byReason.size === REPAIR_ERRORS_MAX) return;
    this.#byReason.set(reason, { reason, count: count + 1, keys: [...keys, key].slice(0, REPAIR_ERRORS_MAX) });
  }

  get result(): readonly SparedWorkflows[] {
    return [...this.#byReason.values()];
  }
}
