/**
 * Gauges that stay raised for as long as a problem lasts, so that an alert on them keeps firing. They are derived from
 * stored data or from process-wide state, so a shard move does not reset them.
 * @module
 */

import type { KindFigure, TroubleFigures } from "../../actor/runtime/reporting/instrument.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";
import type { DurableEvent } from "../../keyed/events.ts";
import { METRICS_WAIT_MS } from "../../workflow/limits.ts";
import { AT_START } from "../../store/turn.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import type { FailureWatch } from "../../workflow/index/failure_watch.ts";
import { QUEUE_KIND } from "../../workflow/queue/messages.ts";
import type { EntitiesCore } from "../core.ts";
import { engineOf } from "../../workflow/carried_engine.ts";
import { isHostedWorkflow } from "../../durable/shard/features.ts";

/** Computes the gauges for the ongoing problems of one `Entities`. If the store is slow, reuses its last results. */
export class LastingTroubles implements TroubleFigures {
  readonly #core: EntitiesCore;
  readonly #failureWatches: Map<string, FailureWatch> = new Map();
  #unfinishedKinds: readonly string[] = [];
  #overdueKinds: readonly string[] = [];
  #isUnwritable = false;

  constructor(core: EntitiesCore) {
    this.#core = core;
  }

  /** Updates `isUnwritable`. Called with every event that the entities emit. */
  recordEvent(event: DurableEvent): void {
    if (event.kind === "committed") this.#isUnwritable = false;
    else if (event.kind === "closed" || (event.kind === "not-stored" && !event.isRetried)) this.#isUnwritable = true;
  }

  get isUnwritable(): boolean {
    return this.#isUnwritable;
  }

  get isSilent(): boolean {
    return this.#core.relay.heartbeat?.isFailing ?? false;
  }

  get isBlocked(): boolean {
    return !this.#isUnwritable && (this.#core.relay.heartbeat?.isStoreBlocked ?? false);
  }

  async failingWorkflows(): Promise<readonly KindFigure[]> {
    const { durable, hosted, system } = this.#core;
    if (durable === undefined) return [];
    for (const [kind, hosting] of hosted) {
      if (isHostedWorkflow(hosting) && !this.#failureWatches.has(kind)) {
        this.#failureWatches.set(kind, new (engineOf(hosting).FailureWatch)(kind, durable.store));
      }
    }
    await this.#waitFor(this.#failureWatches.values().map((watch) => watch.poll(system.clock.now())));
    return Array.from(this.#failureWatches, ([kind, { failingMs }]) => [kind, failingMs / 1_000]);
  }

  failingDeliveries(): readonly KindFigure[] {
    const { shards } = this.#core;
    const now = this.#core.now();
    const ages = new Map<string, number>();
    const recordAge = (entityId: string, since: number): void => {
      ages.set(kindOf(entityId), Math.max(ages.get(kindOf(entityId)) ?? 0, (now - since) / 1_000));
    };
    for (const { timers, tells } of shards.map(({ deliveries }) => deliveries).filter(({ size }) => size > 0)) {
      for (const { entityId, row } of timers.failing()) if (row.dueAt !== AT_START) recordAge(entityId, row.dueAt);
      for (const { entityId, row } of tells.failing()) recordAge(entityId, row.at ?? 0);
    }
    return [...ages];
  }

  async unservedKinds(): Promise<readonly KindFigure[]> {
    const { durable, view } = this.#core;
    await this.#waitFor([durable?.store.unfinishedKinds().then((kinds) => this.#unfinishedKinds = kinds)]);
    const kindsWithWork = [
      ...this.#unfinishedKinds,
      ...this.#core.shards.flatMap(({ unhosted }) => unhosted.kindsWith("tell")),
    ];
    const unhosted = kindsWithWork.filter((kind) => !view.isHosted(kind));
    const inInbox = durable?.stuckInInbox?.map(({ entity }) => entity) ?? [];
    return Array.from(new Set([...unhosted, ...inInbox]), (kind) => [kind, 1]);
  }

  /**
   * The unhosted kinds that have overdue timers. With a shared store, this queries the store directly, because no node
   * owns the shards of such kinds.
   */
  async overdueKinds(): Promise<readonly KindFigure[]> {
    const { durable, view } = this.#core;
    await this.#waitFor([durable?.store.overdueKinds?.().then((kinds) => this.#overdueKinds = kinds)]);
    const overdue = durable?.isShared
      ? this.#overdueKinds
      : this.#core.shards.flatMap(({ unhosted }) => unhosted.kindsWith("timer"));
    // A queue always has a start timer, even if it is empty. Its jobs are reported under their own kind.
    return overdue.filter((kind) => kind !== QUEUE_KIND && !view.isHosted(kind)).map((kind) => [kind, 1]);
  }

  /** Waits briefly for the reads. Failures are ignored, because the store reports its own errors. */
  async #waitFor(reads: Iterable<unknown>): Promise<void> {
    await waitAtMost(this.#core.system.clock, METRICS_WAIT_MS, Promise.allSettled(reads));
  }
}
