/**
 * Finds the work that a return or `again()` loses, because the code has not awaited it. Such a loss holds the workflow.
 *
 * - The hold comes before the return's cancellations are stored, so that corrected code still fits the history.
 * - Work whose `CancelledError` is caught is not lost, and neither is a sleep that nothing follows.
 * - Callers get no result while a step that was left running may still cause a hold.
 *
 * Only the runtime knows whether a promise has a handler, and it says so only once the promise is rejected. Where that
 * would be too late, a copy of the execution is replayed, and its promises are rejected instead. The copy runs no step.
 *
 * @module
 */

import { shownName } from "../history/names.ts";
import type { Activations } from "./activations.ts";
import type { BranchGroup } from "./branch_group.ts";
import type { PendingCommand, PendingCommands, Step } from "./pending.ts";
import type { UnawaitedCommands } from "./unawaited_commands.ts";

/** The sleeps that the return does not cancel in a copy. They either end at the return, or never. */
export interface SparedSleeps {
  readonly names: readonly string[];
  readonly end: boolean;
}

/** What `MissingAwaits` needs from an execution whose code has returned. */
export interface MissingAwaitsHost {
  readonly activations: Activations;
  readonly steps: ReadonlyMap<string, Step>;
  readonly pending: PendingCommands;
  readonly unawaited: UnawaitedCommands;
  /**
   * How many of the first steps may belong to the losers of a race or of a failed `Promise.all`, which the code has
   * left behind on purpose. It is `Infinity` if an async function may have lost, because that asks for further steps.
   */
  possibleLosers(): number;
  /** The pending commands that no shield protects, outside of `race` and `map`. */
  lateCommands(): PendingCommand[];
  /** The `race` and `map` calls that the return has aborted, and that are not undone yet. */
  lateGroups(): BranchGroup[];
  /** Whether a shield is running that has begun after the return, as in a `finally`. */
  isCleaningUp(): boolean;
  /** Lets the code run until it waits again. */
  activate(act: () => void): Promise<void>;
  /** Replays the code up to the same point. Returns nothing if the code does not repeat itself. */
  copy(sparedSleeps?: SparedSleeps): Promise<MissingAwaits | undefined>;
}

/** Decides whether one execution of a workflow's code has lost work by returning, or still may. Created lazily. */
export class MissingAwaits {
  readonly #host: MissingAwaitsHost;
  /** The steps that the return has left running, in order. Those that have ended are removed from the end. */
  readonly #leftRunning: PendingCommand[] = [];
  /** The names of the sleeps that the return has cancelled, by their errors. */
  readonly #sleepByError: Map<unknown, string> = new Map();
  /** The cancelled sleeps that no work would have followed, such as a timeout that only sets a flag. */
  readonly #idleSleeps: Set<string> = new Set();
  /** The `#workCount` at which they were found. */
  #idleSince = 0;
  #hasRehearsedInterruptions = false;
  /** Whether interrupted work will clean up before it throws, so that the rehearsal could not see its error. */
  #willCleanUp = false;
  #unawaitedStep: Promise<string | undefined> | undefined;

  constructor(host: MissingAwaitsHost) {
    this.#host = host;
  }

  /** Records a command that the return has cancelled, or has left running. */
  notePending(command: PendingCommand): void {
    if (command.error === undefined) this.#leftRunning.push(command);
    else if (command.kind === "sleep") this.#sleepByError.set(command.error, command.name);
  }

  /** Returns the reason to hold the workflow, if its return has dropped work or is cancelling some. */
  async findLoss(): Promise<string | undefined> {
    // What follows a sleep may also wait for other work. So look again at the end, and whenever that work has doubled.
    if (this.#host.pending.size === 0 || this.#workCount > 2 * this.#idleSince) this.#idleSleeps.clear();
    if (this.#sleepByError.size > 0) await this.#findIdleSleeps();
    const reason = await this.#findLossSoFar(this.#idleSleeps);
    if (reason !== undefined || this.#hasRehearsedInterruptions || this.#host.unawaited.interruptedCount === 0) {
      return reason;
    }
    this.#hasRehearsedInterruptions = true;
    // A child, a `race` or a `map` throws only once it is undone, which no correction could take back.
    const copy = this.#hasInterruptedWork ? await this.#host.copy() : undefined;
    if (copy === undefined) return undefined;
    await copy.#endInterrupted();
    this.#willCleanUp = copy.#host.isCleaningUp();
    return await copy.#findLossSoFar(this.#idleSleeps);
  }

  /** Whether work that the return has left or interrupted may yet fail unhandled, or lead to a dropped step. */
  async mayLoseMore(): Promise<boolean> {
    const { pending, steps } = this.#host;
    if (this.#host.isCleaningUp() && this.#host.unawaited.interruptedCount > 0) return true;
    if (this.#willCleanUp && this.#hasInterruptedWork) return true;
    const left = this.#leftRunning;
    while (left.length > 0 && pending.get(left.at(-1)!.name) === undefined) left.pop();
    if (left.length === 0) return false;
    if (this.#idleSleeps.size > 0) return true;
    return steps.get(left.at(-1)!.name)!.order >= this.#host.possibleLosers() || await this.hasUnawaitedStep();
  }

  /** Whether nothing would handle a failure of the running steps. The first answer stands, as it costs a replay. */
  async hasUnawaitedStep(): Promise<boolean> {
    this.#unawaitedStep ??= this.#host.copy().then((copy) => copy?.failRunningSteps());
    return await this.#unawaitedStep !== undefined;
  }

  /** Rejects the promises of a copy's running steps. Returns the name of the first step if an error is unhandled. */
  async failRunningSteps(): Promise<string | undefined> {
    const { activations, unawaited } = this.#host;
    const steps = this.#host.lateCommands().filter(({ error }) => error === undefined);
    if (steps.length === 0) return undefined;
    const name = shownName(steps[0]!.name);
    await this.#host.activate(() => {
      activations.ignoreUnhandled();
      const error = unawaited.errorAtReturn(name);
      for (const step of steps) step.reject(error);
    });
    return (await activations.unhandled()).length > 0 ? name : undefined;
  }

  /** Rehearses what would have followed the cancelled sleeps whose errors nothing has caught. */
  async #findIdleSleeps(): Promise<void> {
    const sleeps = (await this.#host.activations.unhandled())
      .flatMap((error) => this.#sleepByError.get(error) ?? [])
      .filter((name) => !this.#idleSleeps.has(name));
    if (sleeps.length === 0) return;
    const ended = await this.#host.copy({ names: sleeps, end: true });
    // Work may also follow only if the sleep loses a race.
    const endless = await this.#host.copy({ names: sleeps, end: false }) ?? this;
    if (ended === undefined || Math.max(ended.#workCount, endless.#workCount) > this.#workCount) return;
    this.#idleSince = this.#workCount;
    for (const name of sleeps) this.#idleSleeps.add(name);
  }

  /** How much work the code has asked for, including what the return has interrupted or refused. */
  get #workCount(): number {
    const { steps, pending, unawaited } = this.#host;
    return steps.size + pending.waits.size + unawaited.interruptedCount;
  }

  async #findLossSoFar(idleSleeps: ReadonlySet<unknown>): Promise<string | undefined> {
    const { activations, unawaited } = this.#host;
    if (unawaited.interruptedCount === 0) return undefined;
    for (const error of await activations.unhandled()) {
      const work = unawaited.workCutShortBy(error);
      if (work === undefined || idleSleeps.has(this.#sleepByError.get(error))) continue;
      return `its code has ended without awaiting "${work}": await it, or put it into shield(). ` +
        "If it need not finish, catch its CancelledError";
    }
    return undefined;
  }

  get #hasInterruptedWork(): boolean {
    return this.#interruptedCommands().length + this.#host.lateGroups().length > 0;
  }

  #interruptedCommands(): PendingCommand[] {
    return this.#host.lateCommands().filter(({ error }) => error !== undefined);
  }

  /** Lets a copy's interrupted work throw without waiting for its end. */
  #endInterrupted(): Promise<void> {
    return this.#host.activate(() => {
      for (const command of this.#interruptedCommands()) {
        command.reject(this.#host.activations.attribute(command.error!));
      }
      for (const group of this.#host.lateGroups()) group.finish();
    });
  }
}
