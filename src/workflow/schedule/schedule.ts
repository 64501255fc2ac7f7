/**
 * The public types of schedules.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import type { AtOptions } from "../../keyed/entity_ref.ts";

/** The timing of a schedule, and its policies for overlapping and missed runs. */
export interface ScheduleRules {
  /**
   * When to start a run, as a cron expression such as `"30 2 * * MON-FRI"`, or a name such as `"@daily"`. The fields
   * are the minute, the hour, the day of the month, the month and the weekday. With six fields the seconds come first,
   * and a seventh has the years. Sunday is 0 or 7. The standard form is that of croner. The forms of Quartz, Spring,
   * Kubernetes, node-cron and AWS work too, if they have only one meaning: `0/5`, `22-2`, `friday`, and `L-1` to `L-27`
   * for days before the end of the month.
   *
   * - Put an expression of AWS into `cron(...)`, as in `"cron(0 9 ? * 2-6 *)"`: it ends with the year, and its 1 is
   *   Sunday. Without that, one that could also begin with the seconds, such as `0 12 * * ? *`, is refused. So is a `?`
   *   as the hour or month.
   * - Write weekdays by name. In `0 0 9 ? * 2` the 2 is Tuesday in Spring, but Monday in Quartz, so it is refused.
   * - A day matches if either the day of the month or the weekday does. To require both, as Spring and node-cron do,
   *   write `+FRI`. A step of 1 after `*` means `*`. If both fields are given, a larger step after `*` needs the `+`,
   *   because a crontab and Kubernetes read it differently.
   * - Intervals such as `rate(5 minutes)` and `"@every 5m"` are refused: see {@linkcode IntervalOptions}.
   */
  readonly cron: string;
  /**
   * The time zone of `cron`, such as `"Europe/Berlin"`. The letter case does not matter. Abbreviations such as `"BST"`
   * are refused.
   *
   * When daylight saving time skips a scheduled time, it runs at the end of the gap; several times in one gap run once.
   * A repeated time runs only the first time. An expression for every hour, such as `30 * * * *`, keeps its pace
   * instead: it has no run in the gap, and runs both times in a repeated hour.
   *
   * @default {"UTC"}
   */
  readonly timeZone?: string | undefined;
  /**
   * The first date, inclusive, as a `Date` or a Unix timestamp in milliseconds. An interval counts from this date.
   *
   * Scheduled times before the call of `set` do not run, unless `from` has changed and is less than a minute ago. If
   * you call `set` at each startup, pass a fixed date, because `new Date()` would start a run each time.
   *
   * @default {no first date}
   */
  readonly from?: Date | number | undefined;
  /**
   * The last date, inclusive, in the same form as `from`. It may be in the past.
   *
   * After this date, the schedule has no `next` time, and stays until you delete it. A run that was scheduled before
   * this date can still start afterwards, if it had to wait or was missed.
   *
   * @default {no last date}
   */
  readonly until?: Date | number | undefined;
  /**
   * The overlap policy: what happens at a scheduled time while an earlier run has not ended. It applies even if that
   * run is held, paused or in a queue:
   *
   * - `"skip"`: the new run is skipped;
   * - `"wait"`: it runs after those before it;
   * - `"replace"`: the earlier run is cancelled, and the new one begins once that is undone; see `QueueOptions.busy`;
   * - `"allow"`: it runs immediately.
   *
   * The runs of a backfill, and those of `missed: "all"`, wait for each other unless this is `"allow"`. With `"skip"`,
   * new runs are skipped until they have ended; with `"replace"`, a new run replaces all that wait. At most 1,000 runs
   * wait, and further ones are skipped.
   *
   * A schedule tracks only the runs that it starts itself. So a `rerun()` or `fork()` of a scheduled run can overlap
   * the next run; to prevent that, host the kind with `queue: { limit: 1 }`. A schedule that you delete and set again
   * does not track its earlier runs either.
   *
   * @default {"skip"}
   */
  readonly busy?: "skip" | "wait" | "replace" | "allow" | undefined;
  /**
   * The catch-up policy: which of the scheduled times that passed during downtime still run. Hosting the kind is enough
   * for that; the process need not call `set`.
   *
   * - `"last"`: the latest one;
   * - `"all"`: the latest 1,000, oldest first;
   * - `"none"`: only the latest one, and only if it is less than a minute late.
   *
   * With `"last"` or `"all"`, `busy: "skip"` does not skip a missed run, which waits for the unfinished one instead.
   *
   * @default {"last"}
   */
  readonly missed?: "last" | "all" | "none" | undefined;
}

/**
 * The argument of {@linkcode Schedule.set}: the {@linkcode ScheduleRules}, and the `input` of each run.
 *
 * @typeParam I The input of the workflow.
 */
export type ScheduleOptions<I> = ScheduleRules & (undefined extends I ? { readonly input?: I } : { readonly input: I });

/**
 * The argument of {@linkcode Schedule.set} for a fixed interval. It has `every` in place of `cron` and `timeZone`.
 *
 * @typeParam I The input of the workflow.
 *
 * @example
 * ```ts
 * import { Entities, workflow } from "@cinema/cinema/durable";
 *
 * const Readings = workflow("reading", (_: void, { step }) => step("read", () => 21));
 * await using entities = await Entities.open();
 * entities.host(Readings);
 *
 * await entities.schedule(Readings, "sensor-7").set({ every: 90 * 60_000, until: new Date("2040-01-01") });
 * ```
 */
export type IntervalOptions<I> =
  & Omit<ScheduleRules, "cron" | "timeZone">
  & {
    /**
     * The interval in milliseconds: a multiple of 1,000, up to ten years. It counts from `from`, or else from the start
     * of 1970 in UTC. So neither a call of `set` nor a slow run shifts the scheduled times.
     */
    readonly every: number;
    /** An interval has no cron expression. */
    readonly cron?: undefined;
    /** An interval has no time zone, so it ignores daylight saving time. */
    readonly timeZone?: undefined;
  }
  & (undefined extends I ? { readonly input?: I } : { readonly input: I });

/**
 * A handle to a schedule, from {@linkcode Entities.schedule}. It works from any node. Each scheduled time starts a
 * workflow with a key such as `daily@2027-03-28T01:00:00.000Z`, so none runs twice.
 *
 * @typeParam I The input of the workflow.
 */
export interface Schedule<in out I> {
  /** The schedule's name, which is unique within its workflow kind. */
  readonly name: string;
  /**
   * Creates the schedule, or replaces all its options, including those of waiting runs. The call is idempotent, so
   * every process may make it at startup. The last call wins, even from a node with older code. A paused schedule stays
   * paused.
   *
   * Host the kind first. Missed runs that begin between `host` and `set` have the old input. A new expression applies
   * from now on: moving 09:00 to 08:00 at 08:30 leaves that day without a run.
   *
   * @param schedule The timing, the policies, and an `input` of up to 16,384 characters as JSON.
   * @param options The call's `timeout` defaults to 30,000 milliseconds, which is long enough for a node's failover.
   * @throws {TypeError | RangeError} If an option is invalid, or `cron` names no time in the future.
   *
   * @example
   * ```ts
   * import { Entities, workflow } from "@cinema/cinema/durable";
   *
   * const Reports = workflow("report", (_: void, { step }) => step("send", () => "sent"));
   * await using entities = await Entities.open();
   * entities.host(Reports);
   *
   * const daily = entities.schedule(Reports, "daily");
   * await daily.set({ cron: "0 7 * * MON-FRI", timeZone: "Europe/Berlin" });
   * ```
   */
  set(schedule: ScheduleOptions<I> | IntervalOptions<I>, options?: SendOptions): Promise<void>;
  /**
   * Pauses the schedule, so that only `trigger` and `backfill` start runs. Runs that have already started continue.
   *
   * @returns `false` if the schedule was already paused, or does not exist.
   *
   * @example
   * ```ts
   * import { Entities, workflow } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * const Reports = workflow("report", (_: void, { step }) => step("send", () => "sent"));
   * await using entities = await Entities.open();
   * entities.host(Reports);
   *
   * const daily = entities.schedule(Reports, "daily");
   * await daily.set({ cron: "0 7 * * *" });
   * await daily.pause();
   * assertEquals((await daily.status())?.next, undefined);
   * ```
   */
  pause(options?: SendOptions): Promise<boolean>;
  /**
   * Resumes the schedule from its next scheduled time. Times that passed during the pause do not run.
   *
   * @returns `false` if the schedule was not paused.
   *
   * @example
   * ```ts
   * import { Entities, workflow } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * const Reports = workflow("report", (_: void, { step }) => step("send", () => "sent"));
   * await using entities = await Entities.open();
   * entities.host(Reports);
   *
   * const daily = entities.schedule(Reports, "daily");
   * await daily.set({ cron: "0 7 * * *" });
   * await daily.pause();
   * assertEquals(await daily.resume(), true);
   * ```
   */
  resume(options?: SendOptions): Promise<boolean>;
  /**
   * Requests an extra run now, subject to the `busy` policy.
   *
   * @param options Pass `idempotencyKey` to make retries of the call safe.
   * @returns The key of the run's workflow, or `undefined` if the run was skipped.
   * @throws {Rejection} If the schedule does not exist.
   *
   * @example
   * ```ts
   * import { Entities, workflow } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * const Reports = workflow("report", (_: void, { step }) => step("send", () => "sent"));
   * await using entities = await Entities.open();
   * entities.host(Reports);
   *
   * const daily = entities.schedule(Reports, "daily");
   * await daily.set({ cron: "0 7 * * *" });
   * const key = await daily.trigger();
   * assertEquals(await entities.at(Reports, key!).result(), "sent");
   * ```
   */
  trigger(options?: SendOptions & AtOptions): Promise<string | undefined>;
  /**
   * Runs the past scheduled times in a range that have no workflow, including those whose workflow was deleted. They
   * run one after the other, unless `busy` is `"allow"`. Times outside the schedule's `from` and `until` are left out.
   *
   * @param from The inclusive start: a `Date`, or a Unix timestamp in milliseconds.
   * @param to The inclusive end, in the same form.
   * @returns The workflow keys of all past scheduled times in the range, once the request is stored.
   * @throws {Rejection} If the schedule does not exist, or more than 1,000 runs would wait.
   * @throws {RangeError} If a time is invalid or is in seconds, or if `from` is after `to`.
   *
   * @example
   * ```ts
   * import { Entities, workflow } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * const Reports = workflow("report", (_: void, { step }) => step("send", () => "sent"));
   * await using entities = await Entities.open();
   * entities.host(Reports);
   *
   * const daily = entities.schedule(Reports, "daily");
   * await daily.set({ cron: "0 7 * * *" });
   * const keys = await daily.backfill(new Date("2025-03-01"), new Date("2025-03-02"));
   * assertEquals(keys, ["daily@2025-03-01T07:00:00.000Z"]);
   * ```
   */
  backfill(from: Date | number, to: Date | number, options?: SendOptions): Promise<string[]>;
  /**
   * Reads the schedule's options, and its last and next run.
   *
   * @returns The status, or `undefined` if the schedule does not exist.
   *
   * @example
   * ```ts
   * import { Entities, workflow } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * const Reports = workflow("report", (_: void, { step }) => step("send", () => "sent"));
   * await using entities = await Entities.open();
   * entities.host(Reports);
   *
   * const daily = entities.schedule(Reports, "daily");
   * await daily.set({ cron: "0 7 * * *" });
   * const status = await daily.status();
   * assertEquals(new Date(status!.next!).getUTCHours(), 7);
   * ```
   */
  status(options?: SendOptions): Promise<ScheduleStatus<I> | undefined>;
  /**
   * Deletes the schedule and its waiting runs. Runs that have already started continue.
   *
   * @returns `false` if the schedule did not exist.
   *
   * @example
   * ```ts
   * import { Entities, workflow } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * const Reports = workflow("report", (_: void, { step }) => step("send", () => "sent"));
   * await using entities = await Entities.open();
   * entities.host(Reports);
   *
   * const daily = entities.schedule(Reports, "daily");
   * await daily.set({ cron: "0 7 * * *" });
   * await daily.delete();
   * assertEquals(await daily.status(), undefined);
   * ```
   */
  delete(options?: SendOptions): Promise<boolean>;
}

/**
 * The result of {@linkcode Schedule.status}.
 *
 * @typeParam I The input of the workflow.
 */
export interface ScheduleStatus<out I = unknown> {
  /**
   * See {@linkcode ScheduleRules.cron}. The expression of another dialect is given in the standard form. For an
   * interval, this is a description such as `"@every 5400s"`, which `set` does not accept.
   */
  readonly cron: string;
  /** The interval in milliseconds, if the schedule has one. */
  readonly every?: number;
  /** The first date, if the schedule has one, as a Unix timestamp in milliseconds. */
  readonly from?: number;
  /** The last date, if the schedule has one, as a Unix timestamp in milliseconds. */
  readonly until?: number;
  /** See {@linkcode ScheduleRules.timeZone}. */
  readonly timeZone: string;
  /** See {@linkcode ScheduleRules.busy}. */
  readonly busy: NonNullable<ScheduleRules["busy"]>;
  /** See {@linkcode ScheduleRules.missed}. */
  readonly missed: NonNullable<ScheduleRules["missed"]>;
  /** The input of each run. */
  readonly input: I;
  /** Whether the schedule is paused. */
  readonly isPaused: boolean;
  /** The next scheduled time, as a Unix timestamp in milliseconds. Absent while paused, and after the last one. */
  readonly next?: number;
  /** The run with the latest scheduled time. */
  readonly last?: ScheduledRun;
  /** The keys of the runs that have not ended, oldest first; at most the latest 1,000. */
  readonly running: readonly string[];
  /** The number of runs that are waiting for earlier runs to end. */
  readonly waiting: number;
  /**
   * The number of skipped runs. Each skip also emits `"schedule-skipped"`, possibly twice if a commit fails. A run that
   * the kind's queue skips counts too, but has used its key, so a backfill does not run it.
   */
  readonly skipped: number;
}

/** A workflow that a schedule has started. */
export interface ScheduledRun {
  /** The key of the workflow. */
  readonly key: string;
  /** When the run was scheduled or triggered, as a Unix timestamp in milliseconds. */
  readonly scheduledAt: number;
  /** The workflow's final status. Absent until it has ended. */
  readonly outcome?: "done" | "undone";
  /** When the schedule was notified of the outcome, as a Unix timestamp in milliseconds. */
  readonly endedAt?: number;
  /** The reason why the workflow was undone. */
  readonly error?: string;
}
