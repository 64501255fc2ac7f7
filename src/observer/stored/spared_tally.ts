/**
 * Counts the workflows that a bulk repair or its preview leaves alone, by reason.
 * @module
 */

import { REPAIR_ERRORS_MAX } from "../limits.ts";
import type { SparedWorkflows } from "./documents.ts";

/** Keeps the first reasons, and the first keys of each. */
export class SparedTally {
  readonly #byReason: Map<string, SparedWorkflows> = new Map();

  constructor(first?: SparedWorkflows) {
    if (first !== undefined && first.count > 0) this.#byReason.set(first.reason, first);
  }

  /** `key` is undefined if it is unknown which workflow it is. */
  add(key: string | undefined, reason: string): void {
    const { count = 0, keys = [] } = this.#byReason.get(reason) ?? {};
    if (count === 0 && this.#byReason.size === REPAIR_ERRORS_MAX) return;
    const isNamed = key !== undefined && keys.length < REPAIR_ERRORS_MAX;
    this.#byReason.set(reason, { reason, count: count + 1, keys: isNamed ? [...keys, key] : keys });
  }

  get result(): readonly SparedWorkflows[] {
    return [...this.#byReason.values()];
  }
}
