/**
 * Logs the stored work that may be killing the process; see `crash_backoff.ts`, `crash_guard.ts` and `resume_guard.ts`.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { lineOf } from "../../base/data/short_text.ts";
import { LOGGED_CHARS_MAX } from "../../base/limits.ts";
import { warn } from "../../base/log.ts";
import { describeStored } from "../actor/messages/workflow_tells.ts";
import type { TellRow, TimerRow } from "../../store/turn.ts";

/**
 * The window of the log's rate limits. In one window, the log names one postponed suspect, and at most
 * `RUNNING_SUSPECTS_LOGGED_MAX` suspects that run. All messages share these limits. Each projection and index build has
 * its own limits, for all its shards.
 */
const WINDOW_MS = 60_000;
const RUNNING_SUSPECTS_LOGGED_MAX = 5;

const LOG_LIMIT_NOTICE = "It is one of many suspects, and for up to a minute, further ones run without being logged";

/** A stored message that has outlasted several crashes. */
export interface CrashSuspect {
  /** The target actor. */
  readonly entityId: string;
  readonly row: TimerRow | TellRow;
  readonly crashes: number;
}

/**
 * Logs the crash suspects of all shards in a few lines. It has its own rate limits, because the log's usual count of
 * repeats could hide the line that matters: an operator reads the last line of a killed process. That line must name
 * the last suspect that ran, or say that further suspects were not logged.
 */
export class SuspectLog {
  readonly #clock: Clock;
  /** The current window of each type of report. */
  readonly #windows: Map<string, { readonly startedAt: number; count: number }> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Reports a suspect that starts to wait. */
  postponed(suspect: CrashSuspect, waitMs: number): void {
    if (this.#countInWindow("postponed") > 1) return;
    const seconds = Math.ceil(waitMs / 1_000);
    warnOfMessage(
      suspect,
      `It is postponed for ${seconds} s. troubles() lists the actors with such messages. ` +
        "If nothing has crashed, await entities.close() before each process ends",
    );
  }

  /** Reports a suspect that is about to be delivered. */
  running(suspect: CrashSuspect): void {
    const count = this.#countInWindow("running");
    if (count < RUNNING_SUSPECTS_LOGGED_MAX) {
      warnOfMessage(
        suspect,
        "It now runs, with its actor's later messages. If the process dies, deploy a fix, terminate() the workflow, " +
          "or find the cause among that actor's pending() messages and drop() it",
      );
    } else if (count === RUNNING_SUSPECTS_LOGGED_MAX) warnOfMessage(suspect, LOG_LIMIT_NOTICE);
  }

  /** Reports a workflow that starts to wait, instead of resuming. */
  workflowPostponed(entityId: string, crashes: number, waitMs: number): void {
    if (this.#countInWindow("postponed workflow") > 1) return;
    const advice = `It is postponed for ${Math.ceil(waitMs / 1_000)} s, or until you call its retry()`;
    warnOfWorkflow(entityId, crashes, advice);
  }

  /** Reports a suspect workflow whose code is about to run. */
  workflowResumes(entityId: string, crashes: number): void {
    const count = this.#countInWindow("running");
    if (count > RUNNING_SUSPECTS_LOGGED_MAX) return;
    const advice = count === RUNNING_SUSPECTS_LOGGED_MAX
      ? LOG_LIMIT_NOTICE
      : "It now runs. If the process dies, deploy a fix, or terminate() the workflow";
    warnOfWorkflow(entityId, crashes, advice);
  }

  /** Reports a projection or an index build that starts to wait in a shard. */
  workPostponed(name: string, crashes: number, waitMs: number): void {
    if (this.#countInWindow(`postponed ${name}`) > 1) return;
    const advice = `It is postponed for ${Math.ceil(waitMs / 1_000)} s. ` +
      "If nothing has crashed, await entities.close() before each process ends";
    warnOfWork(name, crashes, advice);
  }

  /** Reports the item with which a suspect projection or index build resumes in a shard. */
  workResumes(name: string, crashes: number, item: string): void {
    const count = this.#countInWindow(`running ${name}`);
    if (count > RUNNING_SUSPECTS_LOGGED_MAX) return;
    const advice = count === RUNNING_SUSPECTS_LOGGED_MAX
      ? LOG_LIMIT_NOTICE
      : "If the process dies, deploy code that can handle it";
    warnOfWork(name, crashes, `It now resumes with ${lineOf(item, LOGGED_CHARS_MAX)}. ${advice}`);
  }

  /** Counts a report, and returns its number within the current window of its type. */
  #countInWindow(reportType: string): number {
    const now = this.#clock.now();
    let window = this.#windows.get(reportType);
    if (window === undefined || now - window.startedAt >= WINDOW_MS) {
      window = { startedAt: now, count: 0 };
      this.#windows.set(reportType, window);
    }
    return ++window.count;
  }
}

function warnOfWork(name: string, crashes: number, advice: string): void {
  const work = lineOf(name, LOGGED_CHARS_MAX);
  warn("crash-suspect", work, `The ${work} has made no progress in ${crashes} crashes, and may cause them. ${advice}`);
}

function warnOfWorkflow(entityId: string, crashes: number, advice: string): void {
  const workflow = lineOf(`/${entityId}`, LOGGED_CHARS_MAX);
  const text = `The workflow ${workflow} was resuming in ${crashes} crashes, and may cause them. ${advice}`;
  warn("crash-suspect", `/${entityId}`, text);
}

function warnOfMessage({ entityId, row, crashes }: CrashSuspect, advice: string): void {
  const message = lineOf(`"${describeStored(row.text).messageType}" to /${entityId}`, LOGGED_CHARS_MAX);
  const text = `The stored message ${message} has outlasted ${crashes} crashes, and may cause them. ${advice}`;
  warn("crash-suspect", `/${entityId}`, text);
}
