/**
 * The shards that should move, and wait for their running steps.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { addNew } from "../../internal/data/add_new.ts";
import { warn } from "../../log.ts";
import { STUCK_SHARD_MS } from "../common/limits.ts";
import { nameSteps } from "../host/event_loop.ts";
import type { ShardWorkflows } from "../host/features.ts";

/** Knows which shards wait, and reports those that wait long. */
export class Departures {
  readonly #clock: Clock;
  readonly #waiting: Set<ShardWorkflows | undefined> = new Set();
  readonly #stuck: Set<ShardWorkflows> = new Set();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** How many have waited for `STUCK_SHARD_MS` or longer. */
  get stuck(): number {
    return this.#stuck.size;
  }

  has(workflows: ShardWorkflows | undefined): boolean {
    return this.#waiting.has(workflows);
  }

  /** Resolves with `true` when the caller must give the shard up. Only the first of several callers waits. */
  async prepare(workflows: ShardWorkflows, isWanted: () => boolean): Promise<boolean> {
    if (!addNew(this.#waiting, workflows)) return false;
    const timer = this.#clock.schedule(STUCK_SHARD_MS, () => this.#report(workflows));
    try {
      return await workflows.pause(isWanted);
    } finally {
      timer.cancel();
      this.#waiting.delete(workflows);
      this.#stuck.delete(workflows);
    }
  }

  /** Logs only the first shard of a kind, because the others usually have the same cause. */
  #report(workflows: ShardWorkflows): void {
    const { kind: { name }, attempts: { running } } = workflows;
    if (running.size === 0) return;
    const isFirst = this.#stuck.values().every(({ kind }) => kind.name !== name);
    this.#stuck.add(workflows);
    if (!isFirst) return;
    const text = `A shard of "${name}" has waited ${STUCK_SHARD_MS / 1_000} s to move to another replica. ` +
      `It keeps working here until its steps have ended: ${nameSteps([...running])}`;
    warn("shard-stuck", name, text);
  }
}
