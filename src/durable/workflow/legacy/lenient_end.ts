/**
 * How the code of a non-strict kind ends. Do not change this: stored histories and released programs depend on it.
 *
 * As with a plain async function, concurrent code keeps running steps after the return. Only its waits are dropped, and
 * never settle. A cancel rejects all pending calls immediately, and later steps still run. To avoid losing work
 * silently, a speculative second execution looks for steps that nothing awaits.
 *
 * @module
 */

import type { Warning } from "../api/warning.ts";
import { type Command as StoredCommand, COMMANDS } from "../history/commands.ts";

/** The advice appended to the error when a workflow is held for work that it does not await. */
const STRICT_HINT = "(await it, or host the kind with { strict: true })";

/** Below this number of pending steps, each change in the number repeats the check for unawaited steps. */
const RECHECK_BELOW_PENDING_STEPS = 10;

/** How many consecutive sleeps the check for unawaited steps skips. */
const SLEEPS_AHEAD_MAX = 3;

/** The subset of a pending command that this module uses. */
interface Command {
  readonly kind: StoredCommand["kind"];
  readonly name: string;
  readonly promise?: { readonly isUsed: boolean; readonly hasLost: boolean };
  readonly resolve: (value: unknown) => void;
  reject(error: unknown): void;
}

/** What `LenientEnd` needs from its replay. */
export interface LenientHost<C extends Command> {
  /** The kind's current option. It may be `true` if the workflow started to end before a deployment set it. */
  readonly strict: boolean | undefined;
  /** The commands that the code waits for. */
  readonly pending: { remove(command: C): void };
  /** The pending steps outside of `race`, `map` and `shield`. */
  steps(): C[];
  /** Rejects a command's promise immediately, while its work continues with all retries. */
  abandon(command: C, error: Error): void;
  warn(warning: Warning): void;
  /** Lets the code run until it waits again. */
  activate(act: () => void): Promise<void>;
  /** Creates a `CancelledError` that is attributed to this execution. */
  newError(reason: string): Error;
  /** The errors that the code has left unhandled, apart from those of functions that `race` or `map` cancelled. */
  unhandled(): Promise<unknown[]>;
  /** The `LenientEnd` of a second execution that has reached the same point as this one, and runs no step. */
  copy(): Promise<LenientEnd<C> | undefined>;
}

/** The warning for a step, or a retry of one, that a strict kind would not have begun. */
export function lateStepWarning(name: string): Warning {
  const text = `"${name}" begins after a cancel or a return. Host the kind with { strict: true }, and put clean-up ` +
    "into shield(); or keep this behaviour with { strict: false }";
  return { text, topic: "late step", isAdvice: true };
}

/**
 * Ends one execution of a workflow's code in a kind that is not strict. It is created at the first cancel or return,
 * and takes over the late commands outside of `race` and `map`.
 */
export class LenientEnd<C extends Command> {
  readonly #host: LenientHost<C>;
  /** The waits whose outcome the code will not get, by name. */
  readonly #droppedWaits: Map<string, C> = new Map();
  /** How many steps were pending at the last check for unawaited steps. */
  #stepCountAtLastCheck = 0;

  constructor(host: LenientHost<C>) {
    this.#host = host;
  }

  /** The waits that were abandoned when the code ended. Only a cancel settles them. */
  get dropped(): C[] {
    return [...this.#droppedWaits.values()];
  }

  /** Whether to issue a command that comes after a cancel or a return. Waits are dropped instead. */
  admits(command: C): boolean {
    if (isWait(command)) this.#droppedWaits.set(command.name, command);
    else if (this.#host.strict === undefined) this.#host.warn(lateStepWarning(command.name));
    return !isWait(command);
  }

  /** Handles a command that is pending at the return: a wait is dropped, and other commands continue. */
  leave(command: C): void {
    if (!isWait(command)) return;
    this.#host.pending.remove(command);
    this.#droppedWaits.set(command.name, command);
  }

  /** Rejects a pending or dropped command because the workflow was cancelled. */
  cancel(command: C, error: Error): void {
    this.#host.abandon(command, error);
    if (isWait(command)) this.#droppedWaits.set(command.name, command);
  }

  /** Whether the named wait was dropped. */
  has(name: string): boolean {
    return this.#droppedWaits.has(name);
  }

  /** Whether the result may be returned while `count` steps are pending, because none of them can change it. */
  mayGiveResult(count: number): Promise<boolean> | boolean {
    if (this.#host.strict) return true;
    if (
      this.#stepCountAtLastCheck > 0 && (count === this.#stepCountAtLastCheck || count >= RECHECK_BELOW_PENDING_STEPS)
    ) return false;
    this.#stepCountAtLastCheck = count;
    return this.#findUnawaitedStep(0).then((name) => name === undefined);
  }

  /** Returns the reason to hold a workflow that ended with an unhandled error from `source`. */
  holdReasonForUnhandled(source: string): string | undefined {
    return this.#host.strict ? undefined : `its code does not await ${source} ${STRICT_HINT}`;
  }

  /** Why the workflow is held, if a part of its code sleeps before a step, and nothing awaits that part. */
  async findSleepingWork(): Promise<string | undefined> {
    if (this.#host.strict || this.#droppedSleeps().length === 0) return undefined;
    const name = await this.#findUnawaitedStep(SLEEPS_AHEAD_MAX);
    if (name === undefined) return undefined;
    return `its code has ended without awaiting the part that sleeps before the step "${name}" ${STRICT_HINT}`;
  }

  /** The dropped sleeps after which the code may have more to do. */
  #droppedSleeps(): C[] {
    return this.dropped.filter(({ kind, promise }) => kind === "sleep" && promise!.isUsed && !promise!.hasLost);
  }

  /**
   * Speculatively runs a copy of the execution: skips some sleeps, fails all pending steps, and returns the first
   * step's name if a failure goes unhandled. This distinguishes a missing `await` from a lost race.
   */
  async #findUnawaitedStep(sleeps: number): Promise<string | undefined> {
    const copy = await this.#host.copy();
    if (copy === undefined) return undefined;
    const host = copy.#host;
    for (let left = sleeps; left > 0 && host.steps().length === 0; left--) {
      const sleepers = copy.#droppedSleeps();
      for (const { name } of sleepers) copy.#droppedWaits.delete(name);
      await host.activate(() => sleepers.forEach(({ resolve }) => resolve(undefined)));
    }
    const steps = host.steps();
    if (steps.length === 0) return undefined;
    await host.activate(() => {
      const error = host.newError("The workflow has returned");
      for (const step of steps) step.reject(error);
    });
    return (await host.unhandled()).length > 0 ? steps[0]!.name : undefined;
  }
}

function isWait({ kind }: Command): boolean {
  return !COMMANDS[kind].delaysEnd;
}
