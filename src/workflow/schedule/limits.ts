/**
 * The limits and defaults of schedules, with their reasons.
 * @module
 */

/** The maximum length of a schedule's name. It leaves space for the timestamp in the keys of its runs. */
export const SCHEDULE_NAME_LENGTH_MAX = 800;

/** The maximum length of a cron expression: enough to list every second, minute, hour and day. */
export const CRON_LENGTH_MAX = 1_000;

/** The end of the year 9999, the last one that a cron expression can name. */
export const TIME_MAX: number = Date.UTC(10_000, 0) - 1;

/** The maximum length of a schedule's input. One turn may store a copy for each of `SCHEDULED_RUNS_MAX` runs. */
export const SCHEDULE_INPUT_LENGTH_MAX = 16_384;

/** How many waiting runs, and how many running ones, a schedule tracks. All of them are kept in its state. */
export const SCHEDULED_RUNS_MAX = 1_000;

/** How late a run must be for `missed: "none"` to drop it: longer than a restart or a shard takeover. */
export const SCHEDULE_LATE_MS = 60_000;

/** The maximum number of missed times that a schedule skips in one turn. Computing them takes about 20 ms. */
export const SKIPS_PER_TURN_MAX = 1_000;

/** The cache size for parsed cron expressions and time zones. Parsing one costs as much as a schedule's tick. */
export const CALENDARS_CACHED_MAX = 1_000;
