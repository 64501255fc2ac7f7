/**
 * Limits how many actors handle due timers at a time.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { Semaphore } from "../../base/waiting/semaphore.ts";
import { warn } from "../../base/log.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import { TIMERS_MAX } from "../limits.ts";

/** How long throughput is measured once a timer has to wait, so that a burst of quick handlers causes no warning. */
const THROUGHPUT_WINDOW_MS = 5_000;

/** Handlers are slow if they hold their permits for longer than this many ms on average. */
const SLOW_HANDLER_MS = 1_000;

/** The minimum interval between two warnings. */
const WARNING_GAP_MS = 600_000;

/** The timers of one actor that share a permit. */
interface TimerGroup {
  readonly queued: Promise<void> | undefined;
  size: number;
}

/**
 * Limits how many actors handle due timers at once. An actor handles one timer after another, so those that are due
 * together share a permit.
 */
export class TimerPermits {
  readonly #permits: Semaphore = new Semaphore(TIMERS_MAX);
  /**
   * For each actor, the group that its next due timer can join. A group closes once one of its timers is handled,
   * because an actor with a steady flow of timers would otherwise never return its permit.
   */
  readonly #openGroups: Map<string, TimerGroup> = new Map();
  /**
   * The actors that hold a permit now, for the warning about slow handlers. Workflows are left out, because a backlog
   * delays their timers on purpose.
   */
  readonly #holders: Set<string> = new Set();
  readonly #clock: Clock;
  #releasedInWindow = 0;
  #throughputTimer: ClockTimer | undefined;
  #warnedAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Delivers a timer once its actor has a permit. */
  async run(entityId: string, isWorkflow: boolean, deliver: () => Promise<void>): Promise<void> {
    let group = this.#openGroups.get(entityId);
    if (group === undefined) this.#openGroups.set(entityId, group = { queued: this.#permits.acquire(), size: 0 });
    group.size++;
    if (group.queued !== undefined) {
      this.#checkThroughput();
      await group.queued;
    }
    if (!isWorkflow) this.#holders.add(entityId);
    try {
      await deliver();
    } finally {
      if (this.#openGroups.get(entityId) === group) this.#openGroups.delete(entityId);
      if (--group.size === 0) this.#release(entityId);
    }
  }

  #release(entityId: string): void {
    this.#holders.delete(entityId);
    this.#releasedInWindow++;
    this.#permits.release();
    if (this.#permits.size > 0) return;
    this.#throughputTimer?.cancel();
    this.#throughputTimer = undefined;
  }

  /** Warns if timers are still waiting after `THROUGHPUT_WINDOW_MS`, and few permits were released in that time. */
  #checkThroughput(): void {
    if (this.#throughputTimer !== undefined || this.#clock.now() - this.#warnedAt < WARNING_GAP_MS) return;
    this.#releasedInWindow = 0;
    this.#throughputTimer = this.#clock.schedule(THROUGHPUT_WINDOW_MS, () => {
      this.#throughputTimer = undefined;
      const isSlow = this.#releasedInWindow < TIMERS_MAX * THROUGHPUT_WINDOW_MS / SLOW_HANDLER_MS &&
        this.#holders.size > TIMERS_MAX / 2;
      if (isSlow && this.#permits.waiting > 0) this.#warn();
    });
  }

  #warn(): void {
    this.#warnedAt = this.#clock.now();
    const [kind, actors] = [...Map.groupBy(this.#holders, kindOf)].reduce((a, b) => b[1].length > a[1].length ? b : a);
    warn(
      "timers-late",
      kind,
      `Durable timers are late: only ${TIMERS_MAX} actors handle timers at a time, and ${actors.length} of "${kind}" ` +
        "are busy with slow handlers or commits. Give their requests a short timeout, or move slow work into a workflow",
    );
  }
}
