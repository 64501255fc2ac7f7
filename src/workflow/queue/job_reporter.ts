/**
 * Reports the committed changes of one kind's jobs to their dispatcher, on whichever node it runs.
 * @module
 */

import { queueInRootContext } from "../../base/platform/root_context.ts";
import { scheduleInBackground } from "../../base/waiting/background_timer.ts";
import { DELIVERY_TIMEOUT_MS } from "../../durable/limits.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import { JOB_REPORTS_MAX, QUEUE_AUDIT } from "./limits.ts";
import { type JobChange, type JobReport, QUEUE_KIND } from "./messages.ts";
import type { Limits } from "./options.ts";

/** Sends one report at a time, for all shards of this process. An audit makes up for one that fails. */
export class JobReporter {
  readonly #kind: string;
  readonly #limits: Limits | undefined;
  #changes: JobChange[] = [];
  #needsAudit = false;
  #isSending = false;
  #willAskForAudit = false;
  /** The shard that has reported last. Once it has closed, its next owner asks for an audit of all earlier changes. */
  #latestShard!: Shard;

  constructor(kind: string, limits: Limits | undefined) {
    this.#kind = kind;
    this.#limits = limits;
  }

  /** Reports a change that `shard` has committed. Without one, asks for an audit. */
  add(shard: Shard, change?: JobChange): void {
    this.#latestShard = shard;
    if (change !== undefined && this.#changes.length < JOB_REPORTS_MAX) this.#changes.push(change);
    else this.#needsAudit = true;
    if (this.#isSending) return;
    this.#isSending = true;
    queueInRootContext(() => this.#send(shard));
  }

  async #send({ routes, builtIns, isOpen }: Shard): Promise<void> {
    const queue = entityIdOf(QUEUE_KIND, this.#kind);
    // Jobs can outlive the option `queue`.
    if (this.#limits === undefined && isOpen) builtIns.found(QUEUE_KIND);
    while (this.#changes.length > 0 || this.#needsAudit) {
      const changes = this.#changes;
      const report: JobReport = { name: "queue.report", changes, limits: this.#limits, needsAudit: this.#needsAudit };
      [this.#changes, this.#needsAudit] = [[], false];
      try {
        await routes.operate(queue, report, { timeout: DELIVERY_TIMEOUT_MS });
      } catch {
        this.#askForAuditLater();
      }
    }
    this.#isSending = false;
  }

  /** The dispatcher also audits by itself, but slowly. */
  #askForAuditLater(): void {
    if (this.#willAskForAudit || !this.#latestShard.isOpen) return;
    this.#willAskForAudit = true;
    scheduleInBackground(this.#latestShard.clock, QUEUE_AUDIT.everyMs, () => {
      this.#willAskForAudit = false;
      if (this.#latestShard.isOpen) this.add(this.#latestShard);
    });
  }
}
