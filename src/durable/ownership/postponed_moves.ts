/**
 * Delays the move of a shard until its running steps have finished.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { addNew } from "../../base/data/add_new.ts";
import { writeLog } from "../../base/log.ts";
import { formatSteps } from "../../keyed/event_loop.ts";
import type { ShardWorkflows } from "../shard/features.ts";
import { STUCK_SHARD_MS, STUCK_SHARD_WARNING_MS } from "../leases/limits.ts";

const LOG_STAGES = [
  { afterMs: STUCK_SHARD_MS, level: "info" },
  { afterMs: STUCK_SHARD_WARNING_MS, level: "warn" },
] as const;
type LogStage = typeof LOG_STAGES[number];

/** Tracks the shard moves that are waiting for running steps, and logs those that wait for a long time. */
export class PostponedMoves {
  readonly #clock: Clock;
  readonly #waitingShards: Set<ShardWorkflows | undefined> = new Set();
  readonly #stuckShards: Map<ShardWorkflows, LogStage> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The number of moves that have waited for `STUCK_SHARD_MS` or longer. */
  get stuck(): number {
    return this.#stuckShards.size;
  }

  has(workflows: ShardWorkflows | undefined): boolean {
    return this.#waitingShards.has(workflows);
  }

  /** Waits for a shard's steps. Resolves to `true` if the caller must move it; concurrent calls get `false`. */
  async prepare(workflows: ShardWorkflows, isWanted: () => boolean): Promise<boolean> {
    if (!addNew(this.#waitingShards, workflows)) return false;
    const timers = LOG_STAGES.map((stage) =>
      this.#clock.schedule(stage.afterMs, () => this.#logStuckMove(workflows, stage))
    );
    try {
      return await workflows.pause(isWanted);
    } finally {
      for (const timer of timers) timer.cancel();
      this.#waitingShards.delete(workflows);
      this.#stuckShards.delete(workflows);
    }
  }

  /** Logs only the first stuck shard of a kind, because the others usually have the same cause. */
  #logStuckMove(workflows: ShardWorkflows, stage: LogStage): void {
    const { kind: { name }, attempts: { running } } = workflows;
    if (running.size === 0) return;
    const isFirst = this.#stuckShards.entries().every(([{ kind }, { afterMs }]) =>
      kind.name !== name || afterMs < stage.afterMs
    );
    this.#stuckShards.set(workflows, stage);
    if (!isFirst) return;
    const message = `A shard of "${name}" has waited ${stage.afterMs / 1_000} s to move to another replica. ` +
      `It keeps working here until its steps have ended: ${formatSteps([...running])}`;
    writeLog({ level: stage.level, code: "shard-stuck", subject: name, message });
  }
}
