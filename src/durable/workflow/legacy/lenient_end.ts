/**
 * How the code of a kind that is not strict ends. Frozen: stored histories and released programs depend on it.
 *
 * It ends as a plain async function would: after the return, its other parts continue with their steps. Only their
 * waits are dropped, and never settle. A cancel rejects all pending calls at once, and later steps still run. So that
 * no work is lost in silence, a second execution of the code looks ahead for steps that nothing awaits.
 * @module
 */

import type { Warning } from "../api/warning.ts";
import { type Command as StoredCommand, COMMANDS } from "../history/commands.ts";

/** The remedy for work that nobody awaits, as a part of the reason for a hold. */
const STRICT_HINT = "(await it, or host the kind with { strict: true })";

/** Below this number of pending steps, each change of their number triggers a look ahead. */
const FEW_STEPS = 10;

/** How many sleeps in a row a look ahead skips. */
const SLEEPS_AHEAD_MAX = 3;

/** As much of a pending command as is used here. */
interface Command {
  readonly kind: StoredCommand["kind"];
  readonly name: string;
  readonly promise?: { readonly isUsed: boolean; readonly hasLost: boolean };
  readonly resolve: (value: unknown) => void;
  reject(error: unknown): void;
}

/** An execution of the code. */
export interface LenientHost<C extends Command> {
  /** The current option of the kind. A workflow that has begun to end in this way keeps doing so after a deployment. */
  readonly strict: boolean | undefined;
  /** The commands that the code waits for. */
  readonly pending: { remove(command: C): void };
  /** The pending steps outside of `race`, `map` and `shield`. */
  steps(): C[];
  /** Lets a command throw at once, while its work continues with all its retries. */
  abandon(command: C, error: Error): void;
  warn(warning: Warning): void;
  /** Lets the code run until it waits again. */
  activate(act: () => void): Promise<void>;
  /** An error that the code may be given. */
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
  readonly #dropped: Map<string, C> = new Map();
  /** How many steps were pending at the last look ahead. */
  #probedSteps = 0;

  constructor(host: LenientHost<C>) {
    this.#host = host;
  }

  /** The dropped waits. Only a cancel settles them. */
  get dropped(): C[] {
    return [...this.#dropped.values()];
  }

  /** Whether a late command is issued as usual. If not, it is dropped. */
  admits(command: C): boolean {
    if (isWait(command)) this.#dropped.set(command.name, command);
    else if (this.#host.strict === undefined) this.#host.warn(lateStepWarning(command.name));
    return !isWait(command);
  }

  /** A command that is pending at the return. */
  leave(command: C): void {
    if (!isWait(command)) return;
    this.#host.pending.remove(command);
    this.#dropped.set(command.name, command);
  }

  /** A command that is pending or dropped at a cancel. */
  cancel(command: C, error: Error): void {
    this.#host.abandon(command, error);
    if (isWait(command)) this.#dropped.set(command.name, command);
  }

  /** Whether the named wait was dropped. */
  has(name: string): boolean {
    return this.#dropped.has(name);
  }

  /** Whether the result may be returned while `count` steps are pending, because none of them can change it. */
  mayGiveResult(count: number): Promise<boolean> | boolean {
    if (this.#host.strict) return true;
    if (this.#probedSteps > 0 && (count === this.#probedSteps || count >= FEW_STEPS)) return false;
    this.#probedSteps = count;
    return this.#findUnawaitedStep(0).then((name) => name === undefined);
  }

  /** Why the workflow is held, if its code has ended without handling an error of this source. */
  faultOfUnhandled(source: string): string | undefined {
    return this.#host.strict ? undefined : `its code does not await ${source} ${STRICT_HINT}`;
  }

  /** Why the workflow is held, if a part of its code sleeps before a step, and nothing awaits that part. */
  async findSleepingWork(): Promise<string | undefined> {
    if (this.#host.strict || this.#sleepers().length === 0) return undefined;
    const name = await this.#findUnawaitedStep(SLEEPS_AHEAD_MAX);
    if (name === undefined) return undefined;
    return `its code has ended without awaiting the part that sleeps before the step "${name}" ${STRICT_HINT}`;
  }

  /** The dropped sleeps after which the code may have more to do. */
  #sleepers(): C[] {
    return this.dropped.filter(({ kind, promise }) => kind === "sleep" && promise!.isUsed && !promise!.hasLost);
  }

  /**
   * Looks ahead in a second execution of the code: skips some sleeps, lets all pending steps fail, and returns the name
   * of the first if a failure stays unhandled. That tells a missing `await` from a lost race.
   */
  async #findUnawaitedStep(sleeps: number): Promise<string | undefined> {
    const copy = await this.#host.copy();
    if (copy === undefined) return undefined;
    const host = copy.#host;
    for (let left = sleeps; left > 0 && host.steps().length === 0; left--) {
      const sleepers = copy.#sleepers();
      for (const { name } of sleepers) copy.#dropped.delete(name);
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
