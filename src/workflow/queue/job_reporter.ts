/**
 * Reports the committed changes of one kind's jobs to their dispatcher, on whichever node it runs.
 * @module
 */

import type { ClockTimer } from "../../base/clock.ts";
import { queueInRootContext } from "../../base/platform/root_context.ts";
import { scheduleInBackground } from "../../base/waiting/background_timer.ts";
import { DELIVERY_TIMEOUT_MS } from "../../durable/limits.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import { JOB_REPORTS_MAX, QUEUE_AUDIT, STUCK_JOB_CHECK_MS } from "./limits.ts";
import { type JobChange, type JobReport, QUEUE_KIND, type WorkerCapacity } from "./messages.ts";
import type { Limits } from "./options.ts";

type OwnCapacity = Omit<WorkerCapacity, "stuckJobs">;

/** Sends one report at a time, for all shards of this process. An audit makes up for one that fails. */
export class JobReporter {
  readonly #kind: string;
  readonly #limits: Limits | undefined;
  readonly #capacity: () => OwnCapacity;
  #changes: JobChange[] = [];
  #needsAudit = false;
  #isDue = false;
  #isSending = false;
  #hasFailed = false;
  /** Whether the latest report had running steps. */
  #wasBusy = false;
  /** The kind's open shards. Once one has closed, its next owner asks for an audit of all earlier changes. */
  readonly #shards: Set<Shard> = new Set();
  #repeatTimer: ClockTimer | undefined;
  #checkTimer: ClockTimer | undefined;
  /** The jobs that waited for a permit at the latest check, and how many of them did so at the one before. */
  #waiting: { readonly keys: ReadonlySet<string>; readonly stuck: number } = { keys: new Set(), stuck: 0 };

  constructor(kind: string, limits: Limits | undefined, capacity: () => OwnCapacity) {
    this.#kind = kind;
    this.#limits = limits;
    this.#capacity = capacity;
  }

  /** Reports a change that `shard` has committed. */
  add(shard: Shard, change: JobChange): void {
    if (this.#changes.length < JOB_REPORTS_MAX) this.#changes.push(change);
    else this.#needsAudit = true;
    this.send(shard);
  }

  /** Asks for an audit, because the shard's previous owner may have died before it reported its last commits. */
  opened(shard: Shard): void {
    this.#shards.add(shard);
    if (this.#limits === undefined) return;
    this.#needsAudit = true;
    this.send(shard);
  }

  closed(shard: Shard): void {
    this.#shards.delete(shard);
    if (this.#shards.size > 0) return;
    this.#repeatTimer = void this.#repeatTimer?.cancel();
    this.#checkTimer = void this.#checkTimer?.cancel();
  }

  /** Sends a report soon. Each has the capacity of this process. */
  send(shard: Shard): void {
    this.#isDue = true;
    if (this.#isSending) return;
    this.#isSending = true;
    queueInRootContext(() => this.#sendAll(shard));
  }

  async #sendAll({ routes, builtIns, isOpen, nodes }: Shard): Promise<void> {
    const queue = entityIdOf(QUEUE_KIND, this.#kind);
    // Jobs can outlive the option `queue`.
    if (this.#limits === undefined && isOpen) builtIns.found(QUEUE_KIND);
    while (this.#isDue) {
      const news = { changes: this.#changes, needsAudit: this.#needsAudit };
      const worker = { node: nodes.self, stuckJobs: this.#waiting.stuck, ...this.#capacity() };
      const report: JobReport = { name: "queue.report", limits: this.#limits, worker, ...news };
      this.#changes = [];
      this.#wasBusy = worker.runningSteps > 0;
      this.#needsAudit = this.#isDue = false;
      try {
        await routes.operate(queue, report, { timeout: DELIVERY_TIMEOUT_MS });
      } catch {
        this.#hasFailed = true;
      }
      this.#repeatLater();
      this.#checkLater();
    }
    this.#isSending = false;
  }

  /**
   * After a failure, asks for an audit, which the dispatcher would do only slowly by itself. While steps run, repeats
   * the capacity, which a dispatcher that has moved does not know.
   */
  #repeatLater(): void {
    const [shard] = this.#shards;
    if (shard === undefined || !(this.#hasFailed || shard.isShared)) return;
    this.#repeatTimer ??= scheduleInBackground(shard.clock, QUEUE_AUDIT.everyMs, () => {
      const { runningSteps, idleAttempts } = this.#capacity();
      this.#needsAudit ||= this.#hasFailed;
      this.#hasFailed = false;
      this.#repeatTimer = undefined;
      if (this.#needsAudit || this.#wasBusy || runningSteps + idleAttempts > 0) {
        this.send(this.#shards.values().next().value!);
      }
    });
  }

  /** Reports how many jobs are stuck, for as long as any waits for a permit. */
  #checkLater(): void {
    const [shard] = this.#shards;
    if (!shard?.isShared || this.#capacity().maxSteps === undefined) return;
    this.#checkTimer ??= scheduleInBackground(shard.clock, STUCK_JOB_CHECK_MS, () => {
      const before = this.#waiting;
      const keys = new Set(this.#shards.values().flatMap(({ workflows }) => workflows.get(this.#kind)!.waitingJobs));
      this.#waiting = { keys, stuck: keys.intersection(before.keys).size };
      this.#checkTimer = undefined;
      if (this.#waiting.stuck !== before.stuck) this.send(this.#shards.values().next().value!);
      else if (keys.size > 0) this.#checkLater();
    });
  }
}
