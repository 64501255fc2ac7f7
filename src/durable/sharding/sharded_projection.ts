/**
 * A projection over several shards. Each node delivers the events of the shards that it owns.
 * @module
 */

import type { Projection, ProjectionPlan, ProjectionStatus, RunningProjection } from "../host/projection.ts";
import type { Shard } from "../host/shard.ts";

/** Combines the projections of this node's shards. */
export class ShardedProjection implements Projection {
  readonly #plan: ProjectionPlan;
  readonly #parts: Set<RunningProjection> = new Set();
  #isClosed = false;

  constructor(plan: ProjectionPlan) {
    this.#plan = plan;
  }

  get name(): string {
    return this.#plan.name;
  }

  /** The name of the kind whose events it delivers. */
  get kind(): string {
    return this.#plan.kind;
  }

  /** The status of a failing shard, if any; otherwise the highest id delivered on this node. */
  get status(): ProjectionStatus {
    const all = [...this.#parts].map(({ status }) => status);
    const failing = all.find((status) => status.failing !== undefined);
    return failing ?? { toldId: Math.max(0, ...all.map(({ toldId }) => toldId)) };
  }

  /** Also delivers the events of `shard`, for as long as this node owns it. */
  add(shard: Shard): void {
    if (this.#isClosed) return;
    const part = shard.project({ ...this.#plan, closed: () => this.#parts.delete(part) });
    this.#parts.add(part);
  }

  async caughtUp(): Promise<void> {
    await Promise.all([...this.#parts].map((part) => part.caughtUp()));
  }

  skip(id: number): boolean {
    return [...this.#parts].some((part) => part.skip(id));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const wasClosed = this.#isClosed;
    this.#isClosed = true;
    await Promise.all([...this.#parts].map((part) => part[Symbol.asyncDispose]()));
    // By a second call, the name may belong to another projection.
    if (!wasClosed) this.#plan.closed();
  }
}
