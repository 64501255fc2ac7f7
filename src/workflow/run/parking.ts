/**
 * Tracks a shard's _parked_ workflows: those removed from memory while they wait for a permit, a retry, their queue or
 * an operator. Any event wakes a parked workflow as usual, and its function is then replayed. Parking is not stored, so
 * another process resumes the workflow as it would after a restart.
 *
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import type { RunningAttempts } from "../steps/running_attempts.ts";
import type { StepsHost } from "../steps/steps_host.ts";
import type { ParkedSteps } from "../steps/ledger.ts";
import type { StepsWait } from "../steps/step_runner.ts";
import type { CacheSlotWaiter, WorkflowBacklog } from "./backlog.ts";
import type { RunWeights } from "./footprint.ts";

/** The state that is kept for a workflow after its run is parked. */
export interface ParkedRun extends RunWeights {
  readonly waiting: StepsWait;
  readonly steps: ParkedSteps | undefined;
  /** See `Run.hasBegunWork`. */
  readonly hasBegunWork?: boolean;
}

/** Whether a wait ends within this process, without a message to the journal. */
export function endsWithoutJournal(waiting: StepsWait | undefined): boolean {
  return waiting?.for === "permit" || waiting?.for === "time";
}

/** A parked workflow. It keeps its place in the readmission queue even if a message or a deadline wakes it. */
class ParkedWorkflow implements CacheSlotWaiter {
  readonly key: string;
  readonly #readmit: (workflow: ParkedWorkflow) => boolean;
  parked: ParkedRun | undefined;
  timer: ClockTimer | undefined;
  /** Whether the workflow is in the backlog's queue for readmission to memory. */
  isQueued = false;

  constructor(key: string, readmit: (workflow: ParkedWorkflow) => boolean) {
    this.key = key;
    this.#readmit = readmit;
  }

  offerCacheSlot(): boolean {
    return this.#readmit(this);
  }
}

/** Tracks the parked workflows of one kind in one shard, and reloads them in the order in which they became ready. */
export class Parking {
  /** How many workflows are parked, and how many of those wait for a permit or a retry. */
  readonly counts: { parked: number; waiting: number } = { parked: 0, waiting: 0 };
  /** The number of parked workflows that have started work on this node, and so should stay on it. */
  begun = 0;
  readonly #clock: Clock;
  readonly #attempts: RunningAttempts;
  readonly #backlog: WorkflowBacklog;
  readonly #offerCacheSlot: (key: string) => boolean;
  readonly #workflows: Map<string, ParkedWorkflow> = new Map();

  /** `offerCacheSlot` offers a workflow a cache slot, reloading it if necessary, and returns whether it accepted. */
  constructor(
    { clock, attempts }: Pick<StepsHost, "clock" | "attempts">,
    backlog: WorkflowBacklog,
    offerCacheSlot: (key: string) => boolean,
  ) {
    this.#clock = clock;
    this.#attempts = attempts;
    this.#backlog = backlog;
    this.#offerCacheSlot = offerCacheSlot;
  }

  get(key: string): ParkedRun | undefined {
    return this.#workflows.get(key)?.parked;
  }

  /** The keys of the parked workflows that may hold a queue slot: those waiting for a permit or an operator. */
  get keysWithSlots(): string[] {
    const mayHaveSlot = ({ parked }: ParkedWorkflow) =>
      parked?.waiting.for === "permit" || parked?.waiting.for === "operator";
    return this.#workflows.values().filter(mayHaveSlot).map(({ key }) => key).toArray();
  }

  add(key: string, parked: ParkedRun): void {
    const workflow = this.#workflows.get(key) ?? new ParkedWorkflow(key, this.#readmit);
    this.#workflows.set(key, workflow);
    workflow.parked = parked;
    this.#adjustCounts(parked, 1);
    if (!endsWithoutJournal(parked.waiting)) return;
    const leftMs = parked.waiting.for === "time" ? parked.waiting.at - this.#clock.now() : 0;
    if (leftMs <= 0) this.#enqueue(workflow);
    else workflow.timer = this.#clock.schedule(leftMs, () => this.#enqueue(workflow));
  }

  /** Removes a parked workflow, and returns the saved state for its next run. */
  take(key: string): ParkedRun | undefined {
    const workflow = this.#workflows.get(key);
    if (workflow?.parked === undefined) return undefined;
    const { parked } = workflow;
    workflow.timer?.cancel();
    workflow.parked = workflow.timer = undefined;
    if (!workflow.isQueued) this.#workflows.delete(key);
    this.#adjustCounts(parked, -1);
    return parked;
  }

  clear(): void {
    for (const key of this.#workflows.keys()) this.take(key);
  }

  #adjustCounts({ waiting, hasBegunWork }: ParkedRun, change: number): void {
    this.counts.parked += change;
    if (endsWithoutJournal(waiting)) this.counts.waiting += change;
    if (waiting.for === "permit") this.#attempts.countWaiting(change);
    if (hasBegunWork) this.begun += change;
  }

  #enqueue(workflow: ParkedWorkflow): void {
    workflow.timer = undefined;
    if (workflow.isQueued) return;
    workflow.isQueued = true;
    this.#backlog.awaitCacheSlot(workflow);
  }

  readonly #readmit = (workflow: ParkedWorkflow): boolean => {
    // Wait while the shard is about to move, or it would replay its whole backlog only to park it again.
    const { holding } = this.#attempts;
    if (holding !== undefined) {
      holding.then(() => this.#backlog.awaitCacheSlot(workflow));
      return false;
    }
    workflow.isQueued = false;
    const { key, parked, timer } = workflow;
    if (parked === undefined) this.#workflows.delete(key);
    const isReady = parked === undefined || (timer === undefined && endsWithoutJournal(parked.waiting));
    return isReady && this.#offerCacheSlot(key);
  };
}
