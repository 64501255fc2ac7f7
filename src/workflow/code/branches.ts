/**
 * Structured concurrency for workflows: a losing branch is cancelled, cleans up, and is then undone.
 *
 * The state of the branches can be derived from the history, so only commands and outcomes are stored. Cancellation
 * happens only while the code is blocked, so a branch is never stopped between two synchronous calls.
 *
 * @module
 */

import { causesOf, describeWithCauses } from "../../durable/repair/causes.ts";
import type { Warning } from "../api/warning.ts";
import type { Retries } from "../history/lifecycle.ts";
import { asRejection, isBug } from "../history/refusal.ts";
import { BRANCHES_MAX } from "../limits.ts";
import { Branch, type CompletedStep, hasAsyncContext } from "./branch.ts";
import { BranchGroup, type GroupCall, type GroupHost, type GroupOutcome } from "./branch_group.ts";
import type { UnawaitedCommands } from "./unawaited_commands.ts";
import type { PendingCommand } from "./pending.ts";

/** The execution that the branches belong to. */
export interface BranchesHost {
  readonly unawaited: UnawaitedCommands;
  /** Whether calls in this branch come after a cancel or a return, with no shield to allow them. */
  isLate(branch: Branch | undefined): boolean;
  /** Whether workflow code may run now. If not, it has awaited a non-workflow promise, and is put on hold. */
  checkActive(): boolean;
  /** Whether the workflow code has failed, and must not be resumed. */
  hasFailed(): boolean;
  /** See {@linkcode GroupHost.mayWin}. */
  mayWin(race: string, index: number): boolean;
  warn(warning: Warning): void;
  /** Puts the workflow on hold. */
  fail(reason: string, cause: unknown): void;
  /** Issues a step that undoes a completed step. Returns `false` if there is nothing to undo. */
  undo(step: CompletedStep, branch: Branch, ended: () => void): boolean;
  /** Treats a command that outlives its shield like one that is pending when the workflow function returns. */
  leave(command: PendingCommand): void;
}

const TOO_MANY_BRANCHES = `its code runs more than ${BRANCHES_MAX} functions of map() and race() at once: ` +
  "give map() a limit, as in { concurrency: 100 }";

function wastedMessageWarning(type: string, race: string): Warning {
  const text = `A function of "${race}" has received the message "${type}" and then lost, so its work on that ` +
    "message was cancelled or undone. The message is not delivered again. If each one must be handled, race only " +
    "the receive(), and handle the message after the race";
  return { text, topic: `wasted ${type}` };
}

function foreignLoserWarning(race: string): Warning {
  const text = `A function of "${race}" has lost while it waited for a promise that was made outside it, such as ` +
    "that of an async function. That work is not cancelled, and keeps running steps and taking messages. " +
    "Call it inside the function: race([() => helper(), () => sleep(ms)])";
  return { text, topic: "foreign loser" };
}

/**
 * The calls of `race`, `map` and `shield` in one execution of a workflow's code. It cancels and undoes the losers, and
 * is created by the first of those calls.
 */
export class Branches implements GroupHost {
  /** Whether a loser of a `race` has waited for an async function outside it, which keeps running. */
  hasForeignLoser = false;
  readonly #host: BranchesHost;
  /** The unfinished `race` and `map` calls, outermost first. */
  readonly #groups: Set<BranchGroup> = new Set();
  /** The `race` and `map` calls to re-examine when the code next blocks. */
  readonly #changedGroups: Set<BranchGroup> = new Set();
  /** The shields that have ended after a cancel or a return, since the code last blocked. */
  #endedShields: Branch[] = [];
  /** The number of running `shield` calls. */
  #shieldCount = 0;
  /** How many of those have begun after a cancel or a return. */
  #lateShieldCount = 0;
  /** The number of running branches of `race` and `map`. */
  #branchCount = 0;
  /** The steps already undone. Nested losing branches list the same step, which must be undone only once. */
  readonly #undoneSteps: Set<string> = new Set();
  /** The rejections that shields have thrown, until they are reported. */
  readonly #shieldRejections: WeakSet<object> = new WeakSet();

  /** @throws {TypeError} If the runtime cannot tell one branch from another. */
  constructor(host: BranchesHost) {
    if (!hasAsyncContext()) {
      throw new TypeError("Cannot use race(), map() or shield(): this runtime has no AsyncLocalStorage");
    }
    this.#host = host;
  }

  /** The branch whose code is running. */
  get current(): Branch | undefined {
    return Branch.current(this);
  }

  /** Whether the function of a shield is running. */
  get isShielded(): boolean {
    return this.#shieldCount > 0;
  }

  /** Whether a shield is running that has begun after a cancel or a return. */
  get isCleaningUp(): boolean {
    return this.#lateShieldCount > 0;
  }

  /** The unfinished `race` and `map` calls in code that was cancelled or has returned. */
  get lateGroups(): BranchGroup[] {
    return [...this.#groups].filter(({ parent }) => this.#host.isLate(parent));
  }

  /** Runs the functions of a `race` or a `map`. */
  group(call: GroupCall, name: string): Promise<unknown> {
    const group = new BranchGroup(this, call, name, this.current);
    this.#groups.add(group);
    group.parent?.addGroup(group);
    return group.start();
  }

  /** Runs a function that is protected from outside cancellation. */
  shield(run: () => unknown): Promise<unknown> {
    const branch = new Branch(this, this.current);
    const isLate = this.#host.isLate(branch.parent);
    this.#shieldCount++;
    if (isLate) this.#lateShieldCount++;
    return branch.run(async () => {
      try {
        return await run();
      } catch (error) {
        if (asRejection(error) !== undefined) this.#shieldRejections.add(error as object);
        throw error;
      } finally {
        this.#shieldCount--;
        if (isLate) this.#lateShieldCount--;
        branch.end();
        if (this.#host.isLate(branch)) this.#endedShields.push(branch);
      }
    });
  }

  /** Aborts all unshielded `race` and `map` calls, because the workflow was cancelled. */
  cancelAll(error: Error): void {
    for (const group of this.#groups) this.#abort(group, error, "undoable");
  }

  /** Aborts the unshielded `race` and `map` calls that are unfinished when the workflow function returns. */
  abortAllAtReturn(): void {
    for (const group of this.#groups) this.#abortAtReturn(group);
  }

  /** Cancels losing branches, and work that has outlived its shield. Called when the code blocks. */
  cancelUnneeded(): void {
    for (const shield of this.#endedShields.splice(0)) {
      for (const group of shield.groups) this.#abortAtReturn(group);
      for (const command of shield.commands) if (this.#host.isLate(command.branch)) this.#host.leave(command);
    }
    for (const group of this.#changedGroups) {
      if (group.uncancelled.length === 0) continue;
      this.#cancelLosers(group, this.#host.unawaited.errorOfLosers(group.name), "none");
    }
  }

  /**
   * Starts the next undo of each `race` or `map` whose losers have cleaned up. Returns the calls that have nothing left
   * to undo.
   */
  takeFinished(): BranchGroup[] {
    const finished = [...this.#changedGroups].filter((group) =>
      this.#groups.has(group) && !group.isBusy && !this.#startNextUndo(group)
    );
    this.#changedGroups.clear();
    for (const { kind, name, parent, wastedMessages, hasForeignLoser } of finished) {
      if (kind !== "race" || this.#host.isLate(parent)) continue;
      this.hasForeignLoser ||= hasForeignLoser;
      if (hasForeignLoser) this.#host.warn(foreignLoserWarning(name));
      for (const type of wastedMessages) this.#host.warn(wastedMessageWarning(type, name));
    }
    return finished;
  }

  /** Swallows an error from cancelled or finished code, but warns if it is a `Rejection` from a `shield`. */
  discard(error: unknown): void {
    for (const cause of causesOf(error)) {
      if (!this.#shieldRejections.delete(cause as object)) continue;
      const text = `A shield() has thrown a Rejection in code that was cancelled or has ended, and nothing handles ` +
        `it: ${
          describeWithCauses(cause)
        }. Its clean-up may be incomplete. Catch the Rejection, or throw another error in the ` +
        "step to have it retried";
      // Omit the topic, so that this is not deduplicated: each workflow may have missed different clean-up.
      this.#host.warn({ text });
    }
  }

  // -------------------------------------------------------------------------------------------------- for its groups

  admit(parent: Branch | undefined): boolean {
    if (this.#host.isLate(parent) || this.#host.hasFailed()) return false;
    if (++this.#branchCount <= BRANCHES_MAX) return true;
    this.#host.fail(TOO_MANY_BRANCHES, undefined);
    return false;
  }

  release(count: number): void {
    this.#branchCount -= count;
  }

  accepts({ kind }: BranchGroup, outcome: GroupOutcome): boolean {
    if (!this.#host.checkActive()) return false;
    if (!("error" in outcome) || !isBug(outcome.error)) return true;
    // Do not cancel any branch because of a bug, so that the history still matches the code after the fix.
    this.#host.fail(`a function of ${kind}() has failed`, outcome.error);
    return false;
  }

  mayWin(race: string, index: number): boolean {
    return this.#host.mayWin(race, index);
  }

  wake(group: BranchGroup): void {
    this.#changedGroups.add(group);
  }

  forget(group: BranchGroup): void {
    this.#groups.delete(group);
    group.parent?.removeGroup(group);
  }

  #abortAtReturn(group: BranchGroup): void {
    if (!this.#host.isLate(group.parent)) return;
    const isIdle = group.uncancelled.every(({ commands }) => commands.every(({ kind }) => kind === "receive"));
    this.#abort(group, this.#host.unawaited.errorAtReturn(isIdle ? undefined : group.name), "none");
  }

  #abort(group: BranchGroup, error: Error, retries: Retries): void {
    if (!this.#host.isLate(group.parent)) return;
    group.abort(error);
    this.#cancelLosers(group, error, retries);
  }

  #cancelLosers(group: BranchGroup, error: Error, retries: Retries): void {
    const losers = group.uncancelled;
    group.cancelLosers(error);
    for (const loser of losers) {
      for (const command of loser.commands) {
        if (this.#host.isLate(command.branch)) this.#host.unawaited.cancelInLoser(command, error, retries);
      }
      for (const inner of loser.groups) this.#abort(inner, error, retries);
    }
  }

  /** Starts the group's next undo. Returns `false` if none is left. */
  #startNextUndo(group: BranchGroup): boolean {
    for (let step; (step = group.nextToUndo()) !== undefined;) {
      if (this.#undoneSteps.has(step.command.name)) continue;
      // An undo must not be cancelled, so it runs in its own shield.
      if (!this.#host.undo(step, new Branch(this, undefined), () => group.changeWork(-1))) continue;
      this.#undoneSteps.add(step.command.name);
      group.changeWork(1);
      return true;
    }
    return false;
  }
}
