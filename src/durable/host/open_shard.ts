/**
 * A shard with everything that runs for it in this process: its actors, its workflows and its projections.
 * @module
 */

import { runtimeOf } from "../../system.ts";
import type { HostedKind, MigratedEvent } from "../actor/hosted_kind.ts";
import { HOUSEKEEPING_MS } from "../limits.ts";
import { type WorkflowPlan, Workflows } from "../workflow/workflows.ts";
import { type HistoryStore, RunningProjection, type Told } from "./projection.ts";
import { Shard, type ShardOptions } from "./shard.ts";

/** A kind that this process hosts: a kind of durable actor, or of workflow. */
export type Hosting = HostedKind | WorkflowPlan;

/** The definition of a projection. */
export interface ProjectionPlan {
  readonly name: string;
  readonly kind: string;
  readonly into: (events: readonly Told<MigratedEvent>[]) => unknown;
  /** Called when the projection has stopped. */
  readonly closed: () => void;
}

/** What an {@linkcode OpenShard} needs. */
export interface OpenShardOptions extends Omit<ShardOptions, "kinds" | "committed" | "happened"> {
  /** Where projections read events. Defaults to the store. */
  readonly history?: HistoryStore;
}

/** See the module. */
export class OpenShard {
  readonly shard: Shard;
  readonly kinds: Map<string, HostedKind> = new Map();
  readonly workflows: Map<string, Workflows> = new Map();
  readonly projections: Map<string, RunningProjection> = new Map();
  readonly #options: OpenShardOptions;
  #tidiedAt: number;

  /** Begins with a shard that was claimed, and hosts nothing yet. */
  constructor(options: OpenShardOptions) {
    this.#options = options;
    // A node that takes many shards at once must not tidy them at once.
    this.#tidiedAt = options.shared === undefined ? -Infinity : options.now() - HOUSEKEEPING_MS / 2;
    this.shard = new Shard({
      ...options,
      kinds: this.kinds,
      committed: () => this.#tidy(),
      happened: () => {
        for (const projection of this.projections.values()) projection.wake();
      },
      closed: (cause) => {
        // Another process may go on with the workflows now.
        for (const workflows of this.workflows.values()) workflows.close();
        options.closed(cause);
      },
    });
  }

  /** Hosts a kind, and delivers its pending messages and timers. */
  host(hosting: Hosting): void {
    const { system, emit } = this.#options;
    if ("codes" in hosting) {
      // Each step has a timeout, so workflows use the system's shared timers.
      const workflows = new Workflows(hosting, this.shard, runtimeOf(system).timers, emit);
      this.workflows.set(hosting.name, workflows);
      this.kinds.set(hosting.name, workflows.kind);
    } else this.kinds.set(hosting.name, hosting);
    this.shard.begin();
  }

  /** Starts a projection of a hosted kind. */
  project({ name, kind, into, closed: stopped }: ProjectionPlan): RunningProjection {
    const { store, history = store, clock, emit } = this.#options;
    const closed = () => {
      this.projections.delete(name);
      stopped();
    };
    const hosted = this.kinds.get(kind)!;
    const projection = new RunningProjection({ name, kind: hosted, store: history, clock, into, emit, closed });
    this.projections.set(name, projection);
    return projection;
  }

  /** Stops projections and workflows, drains the actors, and stores their changes. */
  async close(): Promise<void> {
    await Promise.all([...this.projections.values()].map((projection) => projection[Symbol.asyncDispose]()));
    for (const workflows of this.workflows.values()) workflows.close();
    await this.shard.close();
  }

  /** Removes expired data periodically. Commits trigger this, because a timer would keep an idle process alive. */
  #tidy(): void {
    const now = this.shard.now();
    if (now - this.#tidiedAt < HOUSEKEEPING_MS) return;
    this.#tidiedAt = now;
    this.#options.store.tidy(now).catch(isTriedAgain);
  }
}

/** What could not be removed now is removed an hour later. */
function isTriedAgain(): void {}
