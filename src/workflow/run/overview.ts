/**
 * Gives operators a view of one kind's workflows in one shard: those on hold, and a sample of the unfinished ones.
 *
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { optional } from "../../keyed/optional.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { keyOf } from "../../keyed/entity_id.ts";
import type { WorkflowStatus } from "../api/kind.ts";
import type { Hold } from "../history/history.ts";
import { holdOf, phaseOf } from "../history/lifecycle.ts";
import { statusOf } from "../history/status.ts";
import type { Summary } from "../history/summary.ts";
import type { RunIndex } from "../index/run_index.ts";
import { WAITING_LOAD_INTERVAL_MS, WAITING_SHOWN_MAX } from "../limits.ts";
import type { Parking } from "./parking.ts";
import type { Run } from "./run.ts";

/** An unfinished workflow, as shown to operators. */
export interface WorkflowView extends Omit<WorkflowStatus, "kind"> {
  readonly workflow: string;
  readonly key: string;
  /** `"waiting"` means that the workflow is idle until a timer, a message or a queue slot, which `step` names. */
  readonly status: "running" | "waiting" | "undoing" | "held";
}

export interface OverviewSources {
  /** The name of the kind. */
  readonly name: string;
  readonly shard: Shard;
  readonly clock: Clock;
  readonly index: RunIndex;
  /** The runs of this process, by key. */
  readonly runs: ReadonlyMap<string, Run>;
  readonly parking: Parking;
  /** Asks the journal of a workflow for its summary. */
  readSummary(key: string): Promise<Summary>;
}

/**
 * Shows operators the workflows of one kind in one shard. It combines what the runs of this process know with what is
 * stored.
 */
export class Overview {
  readonly #sources: OverviewSources;
  readonly #runs: ReadonlyMap<string, Run>;
  /** The most recently suspended or parked workflows. They are unloaded, or soon will be. */
  readonly #suspended: Map<string, WorkflowView> = new Map();
  #loadedAt = -Infinity;

  constructor(sources: OverviewSources) {
    this.#sources = sources;
    this.#runs = sources.runs;
  }

  /** Records what a workflow waits for, once its run has ended. */
  suspended(key: string, summary: Summary, held: Hold | undefined): void {
    this.#remember({ ...this.#viewOf(key, summary, held), status: "waiting", ...optional("step", summary.waits) });
  }

  /** Records a workflow that has left memory because of a backlog. */
  parked(key: string, summary: Summary, held: Hold | undefined): void {
    this.#remember(this.#viewOf(key, summary, held));
  }

  #remember(view: WorkflowView): void {
    this.#suspended.set(view.key, view);
    if (this.#suspended.size > WAITING_SHOWN_MAX) this.#suspended.delete(this.#suspended.keys().next().value!);
  }

  /** Removes a workflow from the sample of waiting ones, because it is running again. */
  woken(key: string): void {
    this.#suspended.delete(key);
  }

  /** Yields the held workflows with their errors, including those whose hold is not committed yet. */
  *heldWorkflows(): IterableIterator<{ readonly key: string; readonly error: string }> {
    const stored = this.#sources.index.held;
    for (const [key, error] of stored) yield { key, error: this.#runs.get(key)?.held?.error ?? error };
    for (const [key, { held }] of this.#runs) {
      if (held !== undefined && !stored.has(key) && this.#sources.shard.owns(key)) yield { key, error: held.error };
    }
  }

  get heldCount(): number {
    const stored = this.#sources.index.held;
    let count = stored.size;
    for (const [key, { held }] of this.#runs) {
      if (held !== undefined && !stored.has(key) && this.#sources.shard.owns(key)) count++;
    }
    return count;
  }

  /** See `KindView.waiting`. */
  get waitingCount(): number {
    let count = this.#sources.parking.counts.waiting;
    for (const run of this.#runs.values()) if (run.isWaiting) count++;
    return count;
  }

  /** See `KindView.parked`. */
  get parkedCount(): number {
    return this.#sources.parking.counts.parked;
  }

  /** Starts loading up to `count` of the oldest waiting workflows for later samples. Returns how many it requested. */
  loadWaiting(count: number): number {
    const unsampledCount = this.#sources.index.unfinished - this.#runs.size - this.#suspended.size;
    const wanted = Math.min(count, unsampledCount, WAITING_SHOWN_MAX - this.#suspended.size);
    if (wanted <= 0 || this.#sources.clock.now() < this.#loadedAt + WAITING_LOAD_INTERVAL_MS) return 0;
    this.#loadedAt = this.#sources.clock.now();
    this.#loadWaiting(wanted).catch(ignore("The count stays right, and a later sample tries again"));
    return wanted;
  }

  /** A sample of unfinished workflows. `urgency` is 0 for held, 1 for failing, 2 for running and 3 for waiting. */
  underWay(count: number): { readonly urgency: number; readonly view: () => WorkflowView }[] {
    const runsByUrgency: [key: string, run: Run][][] = [[], [], [], []];
    for (const entry of this.#runs) {
      const runsOfSameUrgency = runsByUrgency[this.#urgencyOf(...entry)]!;
      if (runsOfSameUrgency.length < count) runsOfSameUrgency.push(entry);
    }
    return [
      ...runsByUrgency.flatMap((runs, urgency) =>
        runs.map(([key, run]) => ({ urgency, view: () => this.#viewOf(key, run.summary, run.held) }))
      ),
      ...[...this.#suspended.values()].reverse().map((view) => ({
        urgency: view.status === "held" ? 0 : 3,
        view: () => view,
      })),
    ];
  }

  #urgencyOf(key: string, { held, summary }: Run): number {
    if (held !== undefined) return 0;
    if (summary.failure !== undefined) return 1;
    return this.#lacksSlot(key, summary) ? 3 : 2;
  }

  async #loadWaiting(count: number): Promise<void> {
    const isUnknown = (key: string): boolean => !this.#runs.has(key) && !this.#suspended.has(key);
    const oldest = await this.#sources.shard.store.runs(this.#sources.name, "running", undefined);
    const keys = oldest.map(({ stream: entityId }) => keyOf(entityId)).filter(isUnknown).slice(0, count);
    await Promise.all(keys.map(async (key) => {
      const summary = await this.#sources.readSummary(key);
      if (phaseOf(summary) === "ended" || !isUnknown(key)) return;
      if (this.#sources.parking.get(key) !== undefined) this.parked(key, summary, holdOf(summary));
      else this.suspended(key, summary, holdOf(summary));
    }));
  }

  #viewOf(key: string, summary: Summary, held: Hold | undefined): WorkflowView {
    const { kind, ...rest } = statusOf(summary, held);
    const view = { ...rest, workflow: this.#sources.name, key };
    if (kind === "held" || kind === "undoing") return { ...view, status: kind };
    return this.#lacksSlot(key, summary)
      ? { ...view, status: "waiting", step: "queue" }
      : { ...view, status: "running" };
  }

  /** Whether a workflow is waiting for a queue slot. The run is checked too, because the summary lags behind it. */
  #lacksSlot(key: string, summary: Summary): boolean {
    return summary.waits === "queue" || this.#runs.get(key)?.work === "ready";
  }
}
