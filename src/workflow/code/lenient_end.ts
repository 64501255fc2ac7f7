/**
 * How a lenient run ends. Only stored workflows can be lenient: those that began without the flag `beganStrict`, in a
 * kind without the option `strict`. In such a run, `new Date()` is also the real time, and an unhandled error and a
 * `sleepUntil` long ago hold nothing before the end. The same end applies to any stored history that has a cancel or a
 * return without the flag `isStrict`.
 *
 * Concurrent code keeps running steps after the return. Only its waits are dropped, and never settle. A cancel rejects
 * all pending calls immediately, and later steps still run. Stored histories depend on these rules.
 *
 * @module
 */

import { COMMANDS } from "../history/commands.ts";
import type { PendingCommand, PendingCommands } from "./pending.ts";
import type { UnawaitedCommands } from "./unawaited_commands.ts";

/** How many consecutive sleeps {@linkcode LenientEnd.skipSleeps} skips. */
const SLEEPS_AHEAD_MAX = 3;

/** Takes over the late commands outside of `race` and `map`. */
export class LenientEnd {
  /** The waits whose outcome the code will not get, by name. Only a cancel settles them. */
  readonly dropped: Map<string, PendingCommand> = new Map();
  readonly #pending: PendingCommands;
  readonly #unawaited: () => UnawaitedCommands;

  constructor(pending: PendingCommands, unawaited: () => UnawaitedCommands) {
    this.#pending = pending;
    this.#unawaited = unawaited;
  }

  /** Drops a command if it is a wait, and returns whether it was one. */
  dropIfWait(command: PendingCommand): boolean {
    if (COMMANDS[command.kind].delaysEnd) return false;
    this.dropped.set(command.name, command);
    return true;
  }

  /** Handles a command that is pending at the return: a wait is dropped, and other commands continue. */
  leave(command: PendingCommand): void {
    if (this.dropIfWait(command)) this.#pending.remove(command);
  }

  /** Rejects a pending or dropped command immediately, while its work continues with all retries. */
  cancel(command: PendingCommand, error: Error): void {
    this.#unawaited().drop(command, error, "all");
    this.dropIfWait(command);
  }

  /** Whether the code may have more to do after a sleep that was dropped. */
  get hasSleepers(): boolean {
    return this.#sleepers().length > 0;
  }

  /** Ends the dropped sleeps in a copy of the execution, until its code asks for a step. */
  async skipSleeps(activate: (act: () => void) => Promise<void>): Promise<void> {
    for (let left = SLEEPS_AHEAD_MAX; left > 0 && this.#pending.stepCount === 0; left--) {
      const sleepers = this.#sleepers();
      for (const { name } of sleepers) this.dropped.delete(name);
      await activate(() => sleepers.forEach(({ resolve }) => resolve(undefined)));
    }
  }

  #sleepers(): PendingCommand[] {
    return [...this.dropped.values()].filter(({ kind, promise }) =>
      kind === "sleep" && promise!.isUsed && !promise!.hasLost
    );
  }
}
