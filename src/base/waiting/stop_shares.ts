/**
 * The shares of a stop's deadline, each named by what ends at it.
 *
 * | share of the timeout | name              | what ends                                                             |
 * | -------------------- | ----------------- | --------------------------------------------------------------------- |
 * | a half               | `LONG_WORK_END`   | the wait for work that may be endless, such as pipes and streams      |
 * | two thirds           | `KEY_HANDLER_END` | a key's handler in a shutdown, which then has time to react           |
 * | three quarters       | `BACKLOG_END`     | backlogs and steps, if a `stopped` hook needs the rest                |
 * | four fifths          | `MOVE_END`        | the move of a key; its long work gets half of that                    |
 * | seven eighths        | `LATE_STAGE_END`  | a stage that began late, which leaves the rest to the following hooks |
 *
 * `entities.close()` has one more second for its last commits:
 *
 * | share of that second | name            | what ends                                              |
 * | -------------------- | --------------- | ------------------------------------------------------ |
 * | its start            |                 | the wait for steps, async handlers and projections     |
 * | a quarter            | `USER_CODE_END` | handlers and hooks that still run, which are abandoned |
 * | three quarters       | `SHARDS_END`    | the wait for the shards' last commits, and for moves   |
 * | all                  |                 | the wait for the lease, the node and the store         |
 * @module
 */

export const LONG_WORK_END = 0.5;

/** A shutdown or a leave keeps its last second for commits, so a key's handler is aborted sooner than others. */
export const KEY_HANDLER_END: number = 2 / 3;

export const BACKLOG_END = 0.75;

/** A long poll then keeps the callers of a moving key waiting for 4 s by default, within their 5 s. */
export const MOVE_END = 0.8;

export const LATE_STAGE_END = 0.875;

export const USER_CODE_END = 0.25;

export const SHARDS_END = 0.75;
