/**
 * Delivers the timers of a shard's actors when they are due.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { Rejection } from "../../values/rejection.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { Semaphore } from "../../base/waiting/semaphore.ts";
import { virtualTimes } from "../../base/waiting/virtual_time.ts";
import { RETRY } from "../../keyed/limits.ts";
import {
  DELIVERIES_MAX,
  DELIVERIES_PER_ACTOR,
  QUEUED_DELIVERIES_MAX,
  SURPLUS_TIMERS_MAX,
  TIMER_RETRIES_AT_A_TIME,
  WALL_CLOCK_CHECK_MS,
} from "../limits.ts";
import { type DueTimer, isLastPage, type ShardStore } from "../../store/store.ts";
import { AT_START, type TimerRow } from "../../store/turn.ts";
import {
  DeliveryRetries,
  type DeliveryState,
  isGivenUp,
  Postponement,
  type RetriesOptions,
} from "./delivery_retries.ts";
import { PendingRowScan } from "./pending_row_scan.ts";

export interface DueTimersOptions extends RetriesOptions {
  readonly clock: Clock;
  readonly store: Pick<ShardStore, "dueTimers" | "nextTimerAt">;
  /** Returns the store's current Unix time in ms. */
  readonly now: () => number;
  /** Whether this process hosts the actor of a timer. If not, the timer is left until {@linkcode DueTimers.restart}. */
  readonly isHosted: (timer: DueTimer) => boolean;
  /** Whether a test's virtual clock should treat the timer as pending work. Cleanup timers do not count. */
  readonly isWaitedFor: (timer: DueTimer) => boolean;
  /** Resolves when the timer is handled. With `isGivenUp`, it has no attempts left and is only deleted. */
  readonly deliver: (timer: DueTimer, isGivenUp: boolean) => Promise<unknown>;
}

interface PendingTimer extends DeliveryState<DueTimer> {
  /** Whether the actor has set the timer again for the same time, so that it must fire again. */
  isRenewed: boolean;
}

/**
 * Finds the due timers of one shard in the store, and delivers them to their actors.
 *
 * Each scan continues from the time of the previous scan, so it does not read a timer twice. A timer whose kind is not
 * hosted stays in the store until `restart` is called. A timer that fails waits in memory for its next attempt. If
 * there is no capacity for that, a separate scan, the _sweep_, finds it again once a minute.
 */
export class DueTimers {
  readonly #options: DueTimersOptions;
  readonly #pending: Map<string, PendingTimer> = new Map();
  /** Limits the concurrent first delivery attempts of each actor's timers. */
  readonly #permitsByActor: Map<string, Semaphore> = new Map();
  #surplusTimerCount = 0;
  readonly #retries: DeliveryRetries;
  readonly #retryPermits: Semaphore = new Semaphore(TIMER_RETRIES_AT_A_TIME);
  readonly #dueScan: PendingRowScan<DueTimer>;
  /** The scan for the `AT_START` timers, which fire when a process starts hosting their kind. */
  readonly #atStartScan: PendingRowScan<DueTimer>;
  readonly #sweepScan: PendingRowScan<DueTimer>;
  /** The due times at which the next regular scan, and the next sweep for failed timers, start reading. */
  #nextScanFrom = AT_START + 1;
  #nextSweepFrom = Infinity;
  #alarm: { readonly at: number; readonly timer: ClockTimer } | undefined;
  #alarmFailures = 0;
  #isClosed = false;

  /** Delivers nothing before {@linkcode DueTimers.restart}. */
  constructor(options: DueTimersOptions) {
    const { now } = options;
    this.#options = options;
    this.#retries = new DeliveryRetries("timer", options);
    this.#atStartScan = this.#newScan(DELIVERIES_MAX, () => AT_START, () => undefined);
    this.#dueScan = this.#newScan(DELIVERIES_MAX, now, () => {
      const from = this.#nextScanFrom;
      this.#nextScanFrom = Math.floor(now()) + 1;
      return cursorAt(from);
    });
    this.#sweepScan = this.#newScan(TIMER_RETRIES_AT_A_TIME, now, () => {
      const from = Math.min(this.#nextSweepFrom, this.#nextScanFrom);
      this.#nextSweepFrom = Infinity;
      return cursorAt(from);
    }, this.#retryPermits);
  }

  /** How many timers are being delivered, or wait for a retry. */
  get size(): number {
    return this.#pending.size;
  }

  /** Whether any `AT_START` timer has yet to finish its first attempt. These resume a new shard's workflows. */
  get isStarting(): boolean {
    return this.#atStartScan.isBehind ||
      this.#pending.values().some(({ row, failures }) => row.dueAt === AT_START && failures === 0);
  }

  /** Rescans all timers, after a kind was hosted or data was imported. */
  restart(): void {
    this.#nextScanFrom = AT_START + 1;
    this.#atStartScan.restart();
    this.#scan();
  }

  /** Schedules a timer that was just committed. Its due time may have passed during the commit. */
  add(entityId: string, timer: TimerRow): void {
    if (timer.dueAt === AT_START) return;
    if (timer.dueAt < this.#nextScanFrom) {
      this.#nextScanFrom = timer.dueAt;
      const known = this.#pending.get(idOf(entityId, timer));
      if (known !== undefined) known.isRenewed = true;
    }
    this.#wakeAt(timer.dueAt);
  }

  /** Returns the delivery state of a timer that is in flight, or is waiting for a retry. */
  find(entityId: string, timer: TimerRow): DeliveryState | undefined {
    return this.#pending.get(idOf(entityId, timer));
  }

  /** Returns the pending timers whose delivery has failed. */
  failing(): Iterable<DeliveryState<DueTimer>> {
    return this.#pending.values().filter(({ failures, isDropped }) => failures > 0 && !isDropped);
  }

  /** Retries a due timer now, or forgets it if its row was dropped. */
  retry(entityId: string, timer: TimerRow, isDropped: boolean): void {
    const pending = this.find(entityId, timer);
    if (pending === undefined) return isDropped ? undefined : this.add(entityId, timer);
    pending.isDropped ||= isDropped;
    pending.retryNow?.();
  }

  /** Starts no further deliveries. */
  close(): void {
    this.#isClosed = true;
    this.#alarm?.timer.cancel();
    for (const part of [this.#dueScan, this.#atStartScan, this.#sweepScan, this.#retries]) part.close();
  }

  /**
   * Creates a scan of the timers due by `until`, which pauses while `concurrency` of them are on their first attempt.
   */
  #newScan(
    concurrency: number,
    until: () => number,
    begin: () => DueTimer | undefined,
    limit?: Semaphore,
  ): PendingRowScan<DueTimer> {
    const { clock, store, isHosted, afterOutage } = this.#options;
    let firstAttempts = 0;
    const scan: PendingRowScan<DueTimer> = new PendingRowScan({
      clock,
      afterOutage,
      begin,
      read: (after) => store.dueTimers(until(), after),
      hasCapacity: () => firstAttempts < concurrency,
      take: (row) => {
        const { stream: entityId } = row;
        const id = idOf(entityId, row);
        if (this.#pending.has(id) || !isHosted(row)) return;
        const pending = {
          id,
          entityId,
          row,
          failures: 0,
          handlerFailures: 0,
          usesRetryBudget: false,
          isRenewed: false,
        };
        this.#pending.set(id, pending);
        let queue = this.#permitsByActor.get(entityId);
        if (queue === undefined) this.#permitsByActor.set(entityId, queue = new Semaphore(QUEUED_DELIVERIES_MAX));
        const isSurplus = queue.size >= DELIVERIES_PER_ACTOR && this.#surplusTimerCount < SURPLUS_TIMERS_MAX;
        if (isSurplus) this.#surplusTimerCount++;
        else firstAttempts++;
        (limit ?? queue).run(() => this.#attempt(pending)).then(() => {
          if (this.#permitsByActor.get(entityId)?.size === 0) this.#permitsByActor.delete(entityId);
          if (isSurplus) this.#surplusTimerCount--;
          else firstAttempts--;
          scan.resume();
        });
      },
      failed: (error) => this.#scanFailed(error),
    });
    return scan;
  }

  async #attempt(pending: PendingTimer): Promise<void> {
    if (this.#isClosed) return;
    const wasGivenUp = isGivenUp(pending);
    try {
      if (!pending.isDropped) await this.#options.deliver(pending.row, wasGivenUp);
    } catch (error) {
      if (this.#isClosed && !(error instanceof Rejection)) return;
      this.#retries.failed(pending, error);
      if (isGivenUp(pending) && !wasGivenUp) return await this.#attempt(pending);
      if (!(error instanceof Rejection)) return this.#retryLater(pending);
    }
    this.#forget(pending);
    if (pending.isRenewed) this.add(pending.entityId, pending.row);
  }

  #retryLater(pending: PendingTimer): void {
    if (this.#retries.chargeRetryBudget(pending)) {
      const attempt = () => this.#attempt(pending);
      // A postponed timer has yet to make its first attempt, so it does not queue behind the retries.
      this.#retries.pause(
        pending,
        pending.error instanceof Postponement ? attempt : () => this.#retryPermits.run(attempt),
      );
      return;
    }
    this.#forget(pending);
    this.#nextSweepFrom = Math.min(this.#nextSweepFrom, pending.row.dueAt);
    this.#sweepScan.restartLater();
  }

  #forget(pending: PendingTimer): void {
    this.#pending.delete(pending.id);
    this.#retries.release(pending);
  }

  /** Schedules a scan, unless an earlier one is scheduled. */
  #wakeAt(at: number): void {
    if (this.#isClosed || (this.#alarm !== undefined && this.#alarm.at <= at)) return;
    const { clock, timers, now } = this.#options;
    this.#alarm?.timer.cancel();
    const leftMs = Math.max(0, at - now());
    // A real clock stops while the machine is suspended, so check the store's time periodically.
    const needsTimeCheck = clock.tickMs !== 0 && leftMs > WALL_CLOCK_CHECK_MS;
    const wake = (): void => {
      this.#alarm = undefined;
      if (needsTimeCheck) this.#wakeAt(at);
      else this.#scan();
    };
    const timer = virtualTimes.get(clock)?.scheduleOptional(leftMs, wake, () => this.#hasTimerToWaitFor()) ??
      timers.schedule(needsTimeCheck ? WALL_CLOCK_CHECK_MS : leftMs, wake);
    this.#alarm = { at, timer };
  }

  readonly #wakeNow = (): void => this.#wakeAt(this.#options.now());

  async #hasTimerToWaitFor(): Promise<boolean> {
    const { store, isWaitedFor } = this.#options;
    for (let after = cursorAt(AT_START + 1);;) {
      const page = await store.dueTimers(Number.MAX_SAFE_INTEGER, after);
      if (page.some(isWaitedFor)) return true;
      if (isLastPage(page)) return false;
      after = page.at(-1)!;
    }
  }

  /** Schedules the next wake-up, then reads due timers. The reverse order would miss one that falls due in between. */
  #scan(): void {
    const { store, now } = this.#options;
    store.nextTimerAt(now()).then((at) => {
      this.#alarmFailures = 0;
      if (at !== undefined) this.#wakeAt(at);
    }, (error) => {
      this.#scanFailed(error);
      this.#wakeAt(now() + backoffMs(++this.#alarmFailures, RETRY));
      this.#options.afterOutage?.(this.#wakeNow);
    });
    this.#dueScan.restart();
  }

  #scanFailed(error: unknown): void {
    if (!this.#isClosed) this.#options.emit({ kind: "scan-failed", what: "timers", error });
  }
}

function idOf(entityId: string, { name, dueAt }: TimerRow): string {
  return `${dueAt} ${name}\0${entityId}`;
}

/** A cursor that sorts just before the timers of a time. */
function cursorAt(dueAt: number): DueTimer {
  return { dueAt, stream: "", name: "", text: "" };
}
