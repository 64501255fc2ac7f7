/**
 * Handles the calls that are rejected because they come after a cancel or a return. They are not commands, but the
 * first ones are shown in the history and reported, so that a forgotten `shield` is never silent.
 * @module
 */

import type { Warning } from "../api/warning.ts";
import type { LateCall } from "../history/commands.ts";
import { LATE_CALLS_KEPT, WAITS_MAX } from "../limits.ts";
import type { Branch } from "./branch.ts";
import { CommandPromise } from "./races.ts";

function afterAgainWarning({ name }: LateCall): Warning {
  const text = `"${name}" was not run, because it came after again(), which throws to leave the function. ` +
    "Call again() after the try, not within it. Do not put a catch's call into shield(), or it runs at every " +
    "again(); only a finally needs one. history() lists such calls";
  return { text, topic: "call after again" };
}

/** Rejects and reports the calls that workflow code makes after a cancel or a return. Created lazily. */
export class LateCalls {
  readonly #warn: (warning: Warning) => void;
  /** How many calls have thrown in each cancelled branch, and in the rest of the code. */
  readonly #rejectedCounts: WeakMap<object, number> = new WeakMap();
  #recordedCount = 0;
  #unstored: LateCall[] = [];

  constructor(warn: (warning: Warning) => void) {
    this.#warn = warn;
  }

  /** Records a rejected call for the history, and warns about it. */
  record(call: LateCall, isAfterAgain: boolean): void {
    if (this.#recordedCount++ < LATE_CALLS_KEPT) this.#unstored.push(call);
    if (isAfterAgain) return this.#warn(afterAgainWarning(call));
    const text =
      `"${call.name}" was not run, because it came after a cancel or a return. If it is clean-up, put it into ` +
      "shield(); otherwise let the CancelledError pass. history() lists such calls";
    this.#warn({ text, topic: "late call" });
  }

  /**
   * Returns a rejected promise for a late call. After `WAITS_MAX` late calls, it returns a promise that never settles
   * instead, which stops code that catches the error and retries in an endless loop.
   */
  reject(error: Error, decidingBranch: Branch | undefined): Promise<never> {
    const count = (this.#rejectedCounts.get(decidingBranch ?? this) ?? 0) + 1;
    this.#rejectedCounts.set(decidingBranch ?? this, count);
    const { promise, reject } = CommandPromise.pending(false);
    if (count <= WAITS_MAX) reject(error);
    else if (count === WAITS_MAX + 1) {
      const text = `The code has made ${WAITS_MAX} calls after a cancel or a return, and has been stopped, so its ` +
        "finally may not run. Do not catch the CancelledError in a loop, and use map() to limit a fan-out";
      this.#warn({ text, topic: "endless late calls" });
    }
    return promise as unknown as Promise<never>;
  }

  /** Drains the recorded calls. */
  take(): LateCall[] {
    return this.#unstored.splice(0);
  }
}
