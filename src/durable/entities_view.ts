/**
 * Shows one `Entities` to the observer and to telemetry. Nothing is read until they ask.
 * @module
 */

import type { Clock } from "../clock.ts";
import type { ScheduleTimes } from "../internal/reporting/instrument.ts";
import type { HostedKind } from "./actor/hosted_kind.ts";
import type { DurableEvent } from "./common/events.ts";
import type { Entities } from "./entities.ts";
import type { EntitiesHome } from "./host/home.ts";
import { KeyedKind } from "./host/keyed_actors.ts";
import type { Shard } from "./host/shard.ts";
import type { DurableView, KindView, ProjectionView } from "./inspection.ts";
import { localQueues, type QueueView } from "./queue/client.ts";
import { scheduleTimes } from "./schedule_times.ts";
import { Journal } from "./workflow/journal/journal.ts";
import type { WorkflowView } from "./workflow/run/overview.ts";
import { WorkflowPlan } from "./workflow/run/plan.ts";
import { workflowsIn } from "./workflow/run/workflows.ts";

/** A kind that this process hosts. */
export type Hosted = HostedKind | WorkflowPlan | KeyedKind;

/** The data sources of a view. */
export interface EntitiesParts extends Pick<DurableView, "entities" | "isClustered" | "report" | "source"> {
  readonly clock: Clock;
  /** A function, because the home is created after the view. */
  readonly home: () => EntitiesHome;
  /** How many actors are being loaded from the store, or are waiting to be. */
  readonly recoveries: () => number;
  /** The kinds that are hosted, by name. */
  readonly hosted: ReadonlyMap<string, Hosted>;
}

/** See {@linkcode DurableView}. */
export class EntitiesView implements DurableView {
  readonly entities: Entities;
  readonly isClustered: boolean;
  readonly report: (event: DurableEvent) => void;
  readonly source: DurableView["source"];
  readonly #parts: EntitiesParts;
  #commits = 0;
  #turns = 0;

  /** Reads the parts only on demand. */
  constructor(parts: EntitiesParts) {
    this.#parts = parts;
    this.entities = parts.entities;
    this.isClustered = parts.isClustered;
    this.report = parts.report;
    this.source = parts.source;
  }

  /** Counts a commit and its turns. */
  committed(turns: number): void {
    this.#commits++;
    this.#turns += turns;
  }

  get store(): string {
    return this.#parts.home().name;
  }

  get commits(): number {
    return this.#commits;
  }

  get turns(): number {
    return this.#turns;
  }

  get waiting(): number {
    return sumOf(this.#shards, (shard) => shard.gate.waiting);
  }

  get recoveries(): number {
    return this.#parts.recoveries();
  }

  get deliveries(): number {
    return sumOf(this.#shards, (shard) => shard.deliveries);
  }

  get shardCount(): number {
    return this.#shards.length;
  }

  get kinds(): readonly KindView[] {
    const ownKinds = [...this.#parts.hosted.values()].filter((hosting) => !isBuiltIn(hosting));
    return ownKinds.map((hosting) => isPlan(hosting) ? this.#workflowKind(hosting) : actorKind(hosting));
  }

  get projections(): readonly ProjectionView[] {
    const { home } = this.#parts;
    return this.#shards.flatMap(({ projections }) => [...projections.values()]).map((projection) => {
      const { name, kindName, status, behindSince } = projection;
      const behindMs = behindSince === undefined ? 0 : Math.max(0, home().now() - behindSince);
      return { ...status, name, kind: kindName, behindMs };
    });
  }

  queues(): Promise<readonly QueueView[]> {
    return localQueues(this.#parts.home());
  }

  schedules(): Promise<readonly ScheduleTimes[]> {
    const kinds = [...this.#parts.hosted.values()].filter(isPlan).map(({ name }) => name);
    return scheduleTimes(this.entities, kinds, this.#parts.clock);
  }

  async unfinishedKinds(): Promise<readonly string[]> {
    return await this.#parts.home().store?.unfinishedKinds() ?? [];
  }

  workflows(count: number): { readonly shown: readonly WorkflowView[]; readonly total: number } {
    const kinds = this.#shards.flatMap((shard) => [...workflowsIn(shard).values()]);
    const found = kinds.flatMap((runs) => runs.overview.underWay(count)).sort((a, b) => a.urgency - b.urgency).slice(
      0,
      count,
    );
    let room = count - found.length;
    for (const workflows of kinds) room -= workflows.overview.recall(room);
    // A workflow runs a moment before its start is stored.
    const total = Math.max(found.length, sumOf(kinds, ({ index }) => index.unfinished));
    return { shown: found.map(({ view }) => view()), total };
  }

  #workflowKind({ name, admission }: WorkflowPlan): KindView {
    const inShards = this.#shards.flatMap((shard) => workflowsIn(shard).get(name) ?? []);
    return {
      name,
      className: Journal.name,
      loaded: sumOf(inShards, ({ kind }) => kind.loaded),
      held: sumOf(inShards, ({ overview }) => overview.heldCount),
      unfinished: sumOf(inShards, ({ index }) => index.unfinished),
      ...admission.limits && { hasQueue: true as const },
    };
  }

  get #shards(): readonly Shard[] {
    return this.#parts.home().shards;
  }
}

function actorKind(kind: HostedKind | KeyedKind): KindView {
  const { name, className, loaded } = kind;
  return { name, className, loaded, held: undefined, ...kind instanceof KeyedKind && { isInMemory: true as const } };
}

function isPlan(hosting: Hosted): hosting is WorkflowPlan {
  return hosting instanceof WorkflowPlan;
}

function isBuiltIn(hosting: Hosted): boolean {
  return "isBuiltIn" in hosting && hosting.isBuiltIn;
}

function sumOf<T>(items: readonly T[], figure: (item: T) => number): number {
  return items.reduce((sum, item) => sum + figure(item), 0);
}
