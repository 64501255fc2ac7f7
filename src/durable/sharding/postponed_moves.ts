/**
 * The shards that should move, and wait for their running steps.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { addNew } from "../../internal/data/add_new.ts";
import { writeLog } from "../../log.ts";
import { nameSteps } from "../host/event_loop.ts";
import type { ShardWorkflows } from "../host/features.ts";
import { STUCK_SHARD_MS, STUCK_SHARD_WARNING_MS } from "./limits.ts";

const STAGES = [
  { afterMs: STUCK_SHARD_MS, level: "info" },
  { afterMs: STUCK_SHARD_WARNING_MS, level: "warn" },
] as const;
type Stage = typeof STAGES[number];

/** The moves of shards that wait for running steps. It reports those that wait long. */
export class PostponedMoves {
  readonly #clock: Clock;
  readonly #waiting: Set<ShardWorkflows | undefined> = new Set();
  readonly #stuck: Map<ShardWorkflows, Stage> = new Map();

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
    const timers = STAGES.map((stage) => this.#clock.schedule(stage.afterMs, () => this.#report(workflows, stage)));
    try {
      return await workflows.pause(isWanted);
    } finally {
      for (const timer of timers) timer.cancel();
      this.#waiting.delete(workflows);
      this.#stuck.delete(workflows);
    }
  }

  /** Logs only the first shard of a kind, because the others usually have the same cause. */
  #report(workflows: ShardWorkflows, stage: Stage): void {
    const { kind: { name }, attempts: { running } } = workflows;
    if (running.size === 0) return;
    const isFirst = this.#stuck.entries().every(([{ kind }, { afterMs }]) =>
      kind.name !== name || afterMs < stage.afterMs
    );
    this.#stuck.set(workflows, stage);
    if (!isFirst) return;
    const message = `A shard of "${name}" has waited ${stage.afterMs / 1_000} s to move to another replica. ` +
      `It keeps working here until its steps have ended: ${nameSteps([...running])}`;
    writeLog({ level: stage.level, code: "shard-stuck", subject: name, message });
  }
}
