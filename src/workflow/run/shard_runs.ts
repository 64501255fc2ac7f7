/**
 * Starts, resumes and stops the runs of a shard. A workflow has at most one run here, which is in one of these places:
 *
 * - _active_: in memory, while the workflow has work or is on hold;
 * - _parked_: evicted, while all of its steps wait (`parking.ts`);
 * - _retained_: kept through a wait, because its history is long to replay.
 *
 * A lent job has no run here, and the journal of a borrowed job is elsewhere (`lending/protocol.ts`).
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import type { JobLoan } from "../../durable/shard/features.ts";
import { type ResumeGuard, Resumption } from "../../durable/crashes/resume_guard.ts";
import type { Hold } from "../history/history.ts";
import { type HistoryView, isInterrupted, isUnderWay, mayUndo, phaseOf, runTimeOf } from "../history/lifecycle.ts";
import type { JournalMessage, JournalReply, JournalRequest } from "../journal/journal.ts";
import type { Progress } from "../journal/requests.ts";
import { BorrowedJobs } from "../lending/borrowed_jobs.ts";
import { LentJobs } from "../lending/lent_jobs.ts";
import { Invitations } from "../lending/protocol.ts";
import { GUARDED_GRANTS_MAX, LOADED_JOBS_MAX, RETAINED_RUN_ENTRIES_MIN } from "../limits.ts";
import type { TaskView } from "../steps/task.ts";
import type { WorkflowOperation } from "./operations.ts";
import { type ParkedRun, Parking } from "./parking.ts";
import { Run } from "./run.ts";
import type { Workflows } from "./workflows.ts";

/** Performs an operation on a workflow whose run is here. */
type Perform = (key: string, operation: WorkflowOperation) => Promise<unknown>;

/** The runs of one kind of workflow in one shard, and the way to their journals. */
export class ShardRuns {
  readonly active: Map<string, Run> = new Map();
  readonly parking: Parking;
  readonly lent: LentJobs;
  readonly borrowed: BorrowedJobs;
  readonly #host: Workflows;
  /**
   * The runs of long histories, which continue after a wait without a replay. An entry is removed when its journal is
   * unloaded or reloaded, so this cache has the same bounds as the loaded actors.
   */
  readonly #retainedRuns: WeakMap<HistoryView, Run> = new WeakMap();
  /** The same for borrowed jobs, whose histories are elsewhere. An entry is removed by the job's next run. */
  readonly #retainedBorrowedRuns: Map<string, Run> = new Map();
  /** Undefined once the shard has resumed its workflows. */
  #resumeGuard: ResumeGuard | undefined;
  #guardedGrants = 0;

  constructor(host: Workflows, perform: Perform) {
    const { shard, hostedWorkflow: { name, backlog } } = host;
    this.#host = host;
    this.#resumeGuard = shard.crashGuards.forWorkflows(name);
    this.parking = new Parking(host, backlog, (key) => this.#offerCacheSlot(key));
    this.lent = new LentJobs(shard, name, (key) => this.wake(key));
    this.borrowed = this.#createBorrowedJobs(perform);
  }

  get(key: string): Run | undefined {
    return this.active.get(key);
  }

  ended(key: string, run: Run): void {
    if (this.active.get(key) === run) this.active.delete(key);
    // The shard of a borrowed job reports its changes, but not the room that this process now has.
    if (this.#host.isBorrowed(key)) this.#host.hostedWorkflow.jobReporter.send(this.#host.shard);
    if (isUnderWay(run.summary)) this.#recordSuspension(key, run);
    if (run.hasLongHistory && this.borrowed.has(key)) this.#retainedBorrowedRuns.set(key, run);
    // Unload the journal early, because a finished workflow, or one in a long backoff, is rarely accessed again.
    const isDormant = phaseOf(run.summary) === "ended" || run.summary.failure?.retryAt !== undefined;
    if (isDormant) this.#host.shard.actors.unload(this.#host.entityIdOf(key));
  }

  parked(key: string, parked: ParkedRun, held: Hold | undefined): void {
    this.#host.overview.parked(key, this.active.get(key)!.summary, held);
    this.active.delete(key);
    this.#host.shard.actors.unload(this.#host.entityIdOf(key));
    this.parking.add(key, parked);
  }

  /** Wakes the run of a workflow, or starts one. */
  wake(key: string, history?: HistoryView, firstPage?: () => Progress): void {
    if (this.#host.isClosed || (this.#host.isBorrowed(key) && !this.borrowed.has(key))) return;
    if (this.lent.wake(key, history !== undefined && isInterrupted(history))) return;
    const run = this.active.get(key);
    if (run !== undefined && !run.isStopped) return run.wake(history);
    this.#host.overview.woken(key);
    this.#host.stickyJobs.noteWake(key);
    const borrowed = this.#retainedBorrowedRuns.get(key);
    if (this.#retainedBorrowedRuns.delete(key) && borrowed!.resume()) return void this.active.set(key, borrowed!);
    const parked = this.parking.take(key);
    const resumption = parked === undefined ? this.#resumptionOf(key, history) : undefined;
    if (history !== undefined && history.entries.length >= RETAINED_RUN_ENTRIES_MIN) {
      const retained = this.#retainedRuns.get(history);
      const isRetained = parked === undefined && retained?.resume(history);
      const next = isRetained ? retained! : new Run(this.#host, key, { parked, resumption });
      this.#retainedRuns.set(history, next);
      return void this.active.set(key, next);
    }
    // A new run normally starts from the journal's first page, which may be uncommitted. That saves a read, but is
    // unsafe in three cases. The run could undo steps before the end of the code is stored, retry before the queue has
    // replied, or start a step that its parked predecessor is about to mark as not started.
    const mustRead = history === undefined || mayUndo(history) || parked !== undefined ||
      history.job?.loan !== undefined ||
      (history.job !== undefined && (history.entries.length > 0 || this.#mayHaveCrashed(history)));
    const known = mustRead ? undefined : firstPage?.();
    this.active.set(key, new Run(this.#host, key, { known: known?.isLast ? known : undefined, parked, resumption }));
  }

  unpark(key: string): void {
    if (this.parking.get(key) !== undefined) this.wake(key);
  }

  send<K extends JournalMessage["type"]>(
    key: string,
    message: JournalRequest<K>,
    options: SendOptions = { timeout: Infinity },
  ): Promise<JournalReply<K>> {
    if (this.#host.isBorrowed(key)) return this.borrowed.send(key, message) as Promise<JournalReply<K>>;
    return this.#host.shard.actors.send(this.#host.entityIdOf(key), message, options) as Promise<JournalReply<K>>;
  }

  /** Stops a workflow's run, sends its journal a message, and starts a new run that sees the message's effect. */
  sendAndRestartRun(key: string, message: JournalMessage): Promise<unknown> {
    this.parking.take(key);
    this.active.get(key)?.stop();
    this.#retainedBorrowedRuns.delete(key);
    const sent = this.send(key, message);
    this.wake(key);
    return sent;
  }

  handOver(key: string): void {
    this.active.get(key)?.handOver();
  }

  /** Takes the committed loan of a job of this shard. A lent job has no run here. */
  loanIs(key: string, loan: JobLoan | undefined): void {
    if (loan !== undefined) this.#forget(key);
    this.lent.update(key, loan);
  }

  /** Keeps only the latest journals of waiting jobs in memory. Those save a read if their grants come soon. */
  unloadLater(key: string): void {
    const { recentJobs } = this.#host.hostedWorkflow;
    const entityId = this.#host.entityIdOf(key);
    if (!this.#host.shard.actors.isLoaded(entityId)) return;
    recentJobs.push(() => this.active.has(key) || this.#host.shard.actors.unload(entityId));
    if (recentJobs.length > LOADED_JOBS_MAX) recentJobs.shift()!();
  }

  tasksOf(key: string): readonly TaskView[] {
    return this.active.get(key)?.taskViews ?? this.parking.get(key)?.steps?.tasks ?? [];
  }

  /** See `JournalHost.undoing`. */
  stepsBeingUndone(key: string): readonly string[] | undefined {
    const undos = this.tasksOf(key).filter((task) => task.isUndoing);
    return undos.length === 0 ? undefined : undos.map((task) => task.step);
  }

  /** Records that a run has exited because its workflow is waiting. */
  #recordSuspension(key: string, { summary, held, hasWorked }: Run): void {
    this.#host.overview.suspended(key, summary, held);
    // A stored backoff is too long for the job to keep its affinity to this worker.
    if (summary.failure?.retryAt !== undefined) return this.#host.stickyJobs.forget(key);
    const ms = summary.until === undefined ? undefined : Math.floor(summary.until - this.#host.shard.now());
    this.#host.stickyJobs.noteWait(key, { ms, hasWorked });
  }

  /** Stops the run of a job that continues elsewhere. */
  #forget(key: string): void {
    this.active.get(key)?.stop();
    this.active.delete(key);
    this.#retainedBorrowedRuns.delete(key);
    this.parking.take(key);
    this.#host.stickyJobs.forget(key);
    this.#host.overview.woken(key);
  }

  /** A job with held code is in progress only until its running steps are stored. Its shard then tries the code. */
  #isInProgress(key: string): boolean {
    const run = this.active.get(key);
    const { stickyJobs, attempts } = this.#host;
    if (run === undefined || run.isStopped) return this.parking.get(key) !== undefined || stickyJobs.has(key);
    return !run.isCodeHeld || run.hasUnstoredResult || attempts.running.values().some((step) => step.key === key);
  }

  #createBorrowedJobs(operate: Perform): BorrowedJobs {
    const { name, invitations = new Invitations(), process } = this.#host.hostedWorkflow;
    return new BorrowedJobs(this.#host.shard, name, invitations, {
      isOpen: () => !this.#host.isClosed && !process.isDraining && this.#host.attempts.holding === undefined,
      wake: (key, isInterrupted) => {
        this.wake(key);
        if (isInterrupted) this.active.get(key)?.interrupt();
      },
      isInProgress: (key) => this.#isInProgress(key),
      hasUnstoredResult: (key) => this.active.get(key)?.hasUnstoredResult ?? false,
      handOver: (key) => this.handOver(key),
      drop: (key) => this.#forget(key),
      operate,
    });
  }

  #offerCacheSlot(key: string): boolean {
    // A closing process starts no steps, so it would reload its whole backlog for nothing.
    if (this.#host.hostedWorkflow.process.isDraining) return false;
    this.unpark(key);
    return this.active.get(key)?.offerCacheSlot() ?? false;
  }

  /**
   * Whether the code of a job that is about to begin may have killed the previous process. Its grant is then stored
   * before the code runs, so that the next process resumes the job and counts the crash.
   */
  #mayHaveCrashed(history: HistoryView): boolean {
    return runTimeOf(history) < Math.floor(this.#host.hostedAt) && this.#guardedGrants++ < GUARDED_GRANTS_MAX;
  }

  /** Guards a workflow of an earlier process that wakes while the shard is still resuming its workflows. */
  #resumptionOf(key: string, history: HistoryView | undefined): Resumption | undefined {
    if (this.#resumeGuard === undefined || history === undefined) return undefined;
    if (!isUnderWay(history) || runTimeOf(history) >= Math.floor(this.#host.hostedAt)) return undefined;
    if (!this.#host.shard.deliveries.timers.isStarting) return this.#resumeGuard = undefined;
    return new Resumption(this.#resumeGuard, this.#host.entityIdOf(key), runTimeOf(history));
  }
}
