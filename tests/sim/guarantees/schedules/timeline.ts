/**
 * The model of one schedule: which timing it has had when, and so which times must run and which may.
 * @module
 */

import { isDeepStrictEqual } from "node:util";
import type { ScheduleStatus } from "@cinema/cinema/durable";
import { SCHEDULE_LATE_MS } from "../../../../src/workflow/schedule/limits.ts";
import type { Replicas } from "../world/replicas.ts";
import { STORE_EPOCH } from "../world/setup.ts";
import type { SchedulesHistory } from "./laws.ts";
import type { Command, Timing } from "./plan.ts";

/** The state of a schedule after a call. The call has taken effect between `sentAt` and `answeredAt`. */
interface Period {
  /** Undefined if the schedule does not exist. */
  readonly timing: Timing | undefined;
  readonly isPaused: boolean;
  readonly sentAt: number;
  readonly answeredAt: number;
}

/** The periods of one schedule, from the calls that have changed it. */
export class Timeline {
  readonly name: string;
  readonly #replicas: Replicas;
  readonly #periods: Period[] = [{ timing: undefined, isPaused: false, sentAt: 0, answeredAt: 0 }];

  constructor(name: string, replicas: Replicas) {
    this.name = name;
    this.#replicas = replicas;
  }

  /** Records a call that has just been answered. If it changes nothing, the current period continues. */
  add(command: Command, sentAt: number): void {
    const { timing, isPaused } = this.#periods.at(-1)!;
    const after = {
      set: { timing: command.method === "set" ? command.timing : timing, isPaused },
      pause: { timing, isPaused: timing !== undefined },
      resume: { timing, isPaused: false },
      delete: { timing: undefined, isPaused: false },
    }[command.method];
    if (isDeepStrictEqual(after, { timing, isPaused })) return;
    this.#periods.push({ ...after, sentAt, answeredAt: this.#replicas.now });
  }

  /** Judges the times that have run. All times up to the virtual time `calmAt` have had enough time to start. */
  judgeRuns(history: SchedulesHistory, ran: readonly number[], calmAt: number): void {
    const unexplained = new Set(ran);
    for (const [index, { timing, isPaused, sentAt, answeredAt }] of this.#periods.entries()) {
      if (timing === undefined || isPaused) continue;
      const before = this.#periods[index - 1]!;
      const next = this.#periods[index + 1];
      // A first date that is new and has just passed still gets its run.
      const { from = -Infinity } = timing;
      const isFromNew = from !== before.timing?.from && this.#earliest(sentAt) - from < SCHEDULE_LATE_MS;
      const mayBegin = Math.min(this.#earliest(sentAt), isFromNew ? from : Infinity);
      const mayEnd = this.#latest(next?.answeredAt ?? this.#replicas.now);
      for (const time of timesOf(timing, mayBegin, mayEnd)) unexplained.delete(time);

      const isCreatedInTime = before.timing === undefined && this.#latest(answeredAt) - from < SCHEDULE_LATE_MS;
      const mustBegin = isCreatedInTime ? from : this.#latest(answeredAt);
      for (const time of timesOf(timing, mustBegin, this.#earliest(next?.sentAt ?? calmAt))) {
        history.cover("each scheduled time runs");
        if (ran.includes(time)) continue;
        history.violate("each scheduled time runs", `${time - STORE_EPOCH} has not run`, this.name);
      }
    }
    history.cover("no other time runs");
    for (const time of unexplained) history.violate("no other time runs", `${time - STORE_EPOCH} has run`, this.name);
  }

  /** Judges a status that was read after the virtual time `calmAt`. */
  judgeStatus(history: SchedulesHistory, status: ScheduleStatus | undefined, calmAt: number): void {
    const { timing, isPaused } = this.#periods.at(-1)!;
    const expected = timing && [timing.isCron ? undefined : timing.everyMs, timing.from, timing.until, isPaused];
    const found = status && [status.every, status.from, status.until, status.isPaused];
    const hasEnded = (timing?.until ?? Infinity) < this.#earliest(calmAt);
    history.cover("the status follows the calls");
    if (isDeepStrictEqual(found, expected) && !(hasEnded && status?.next !== undefined)) return;
    history.violate("the status follows the calls", `The status is ${JSON.stringify(status)}`, this.name);
  }

  /** The earliest time that a node can take for the store's, at the virtual time `at`. */
  #earliest(at: number): number {
    return STORE_EPOCH + at - this.#replicas.skewMsAt(at);
  }

  #latest(at: number): number {
    return STORE_EPOCH + at + this.#replicas.skewMsAt(at);
  }
}

/** The scheduled times from `first` to `last`. */
function timesOf({ everyMs, isCron, from = 0, until = Infinity }: Timing, first: number, last: number): number[] {
  const origin = isCron ? 0 : from;
  const times: number[] = [];
  const begin = origin + Math.ceil((Math.max(first, from) - origin) / everyMs) * everyMs;
  for (let time = begin; time <= Math.min(last, until); time += everyMs) times.push(time);
  return times;
}
