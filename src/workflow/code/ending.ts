/**
 * Handles the end of a workflow function, or of one of its branches.
 *
 * A call is late if it comes after a cancel or a return, outside any shield. Late calls throw, and
 * `unawaited_commands.ts` handles the commands that are still pending. `missing_awaits.ts` finds the work that is
 * lost that way. For some stored histories, see `lenient_end.ts`.
 *
 * @module
 */

import { AgainError, CODE_FAILED } from "../api/errors.ts";
import type { Warning } from "../api/warning.ts";
import type { LateCall } from "../history/commands.ts";
import type { EndingFlags } from "../history/lifecycle.ts";
import { isBug } from "../history/refusal.ts";
import type { Verdict } from "../journal/requests.ts";
import type { Branch } from "./branch.ts";
import { Branches, type BranchesHost } from "./branches.ts";
import { LateCalls } from "./late_calls.ts";
import { LenientEnd } from "./lenient_end.ts";
import { MissingAwaits, type SparedSleeps } from "./missing_awaits.ts";
import { RETURNED_MESSAGE, UnawaitedCommands, type UnawaitedHost } from "./unawaited_commands.ts";
import type { PendingCommand } from "./pending.ts";
import { UnhandledErrors, type UnhandledHost } from "./unhandled.ts";

/** What `CodeEnding` needs from its replay. */
export interface EndingHost
  extends UnawaitedHost, UnhandledHost, Pick<BranchesHost, "checkActive" | "hasFailed" | "mayWin" | "undo"> {
  /** Whether the run has begun under the lenient rules; see `lenient_end.ts`. */
  readonly isLenient: boolean;
  /** Whether the rules of `LenientEnd` apply if the code ends at this point in the history. */
  isLenientHere(): boolean;
  /** Whether the history has the flag `beganStrict`. */
  readonly beganStrict: boolean;
  /** See `MissingAwaitsHost.possibleLosers`. */
  possibleLosers(): number;
  /** Set only in a copy. */
  readonly sparedSleeps: SparedSleeps | undefined;
  /** Replays the code up to the same point, in an execution that runs no step and stores nothing. */
  copy(isLenientEnd: boolean, sparedSleeps?: SparedSleeps): Promise<CodeEnding | undefined>;
  /** Lets the code run until it waits again, and then calls {@linkcode CodeEnding.windDown}. */
  activate(act: () => void): Promise<void>;
}

const STUCK_CODE_WARNING: Warning = {
  text: "The workflow has ended while its code still waits, so a finally or a shield() has not finished. The code " +
    "awaits a promise of its own, which no cancel reaches: reject that promise, or use race()",
  topic: "stuck code",
};

/**
 * Decides how one execution of a workflow's code ends, and what becomes of its late calls and pending commands. It is
 * created when the code ends, leaves an error unhandled, or first calls `race`, `map` or `shield`.
 */
export class CodeEnding {
  /** Whether the main function has returned or thrown. */
  hasMainEnded = false;
  readonly #host: EndingHost;
  #verdict: Verdict | undefined;
  /** Set when the code first ends, if the stored history has ended under its rules. */
  #lenientEnd: LenientEnd | undefined;
  /** How the commands that were pending when the code ended have been handled. */
  #unawaitedHandling: "left" | "cancelled" | undefined;
  /** The error for calls after a cancel or a return. Cancelled branches have their own. */
  #lateCallError: Error | undefined;
  // Most workflows need none of the following helpers, so each is created on first use.
  #branches: Branches | undefined;
  #unawaited: UnawaitedCommands | undefined;
  #lateCalls: LateCalls | undefined;
  #unhandled: UnhandledErrors | undefined;
  #missingAwaits: MissingAwaits | undefined;

  constructor(host: EndingHost) {
    this.#host = host;
  }

  /** The outcome of the code, which becomes final once its pending commands have finished. */
  get verdict(): Verdict | undefined {
    return this.#verdict;
  }

  /** Whether the code was cancelled as a whole, or has ended with a `Rejection`. */
  get isCancelled(): boolean {
    return this.#unawaitedHandling === "cancelled";
  }

  /** The flags for the journal to store. */
  get rule(): EndingFlags {
    return {
      isStrict: this.#isStrict || undefined,
      isReturning: (this.#verdict?.kind === "ended" && this.#verdict.refusal === undefined) || undefined,
      isShielded: this.#branches?.isShielded || undefined,
    };
  }

  /** The branch whose code is running. */
  get branch(): Branch | undefined {
    return this.#branches?.current;
  }

  /** The handler of pending commands that the code no longer needs, if it has been created. */
  get unawaited(): UnawaitedCommands | undefined {
    return this.#unawaited;
  }

  /** See `LenientEnd.dropped`. */
  get dropped(): readonly PendingCommand[] {
    return [...this.#lenientEnd?.dropped.values() ?? []];
  }

  /** Whether {@linkcode CodeEnding.checkNewErrors} has deferred the check of an unhandled `Rejection`. */
  get hasUncheckedErrors(): boolean {
    return this.#unhandled?.hasRejections ?? false;
  }

  /** Returns the runner of `race`, `map` and `shield`, and creates it on first use. */
  useBranches(): Branches {
    const { checkActive, fail, hasFailed, mayWin, undo, warn } = this.#host;
    return this.#branches ??= new Branches({
      ...{ checkActive, fail, hasFailed, mayWin, undo, warn },
      unawaited: this.#useUnawaited(),
      isLate: (branch) => this.isLate(branch),
      leave: (command) => this.#handlePendingAtReturn(command),
    });
  }

  // ------------------------------------------------------------------------------------------------------- late calls

  /** Whether calls in this branch come after a cancel or a return, with no shield to allow them. */
  isLate(branch: Branch | undefined): boolean {
    const decidingBranch = branch?.decidingBranch;
    return decidingBranch === undefined ? this.#verdict !== undefined : decidingBranch.error !== undefined;
  }

  /** Returns the lenient handler for commands after a cancel or a return, if it applies to this branch. */
  lenientFor(branch: Branch | undefined): LenientEnd | undefined {
    return branch?.isInGroup ? undefined : this.#lenientEnd;
  }

  /** Rejects a call made after a cancel or a return. If `call` is given, also records and reports it. */
  rejectLateCall(branch: Branch | undefined, call?: LateCall): Promise<never> {
    const decidingBranch = branch?.decidingBranch;
    if (call !== undefined) {
      this.#useLateCalls().record(call, decidingBranch === undefined && this.#verdict?.kind === "again");
    }
    const error = decidingBranch?.error ?? this.#errorOfLateCall(call);
    return this.#useLateCalls().reject(this.#host.activations.attribute(error), decidingBranch);
  }

  #errorOfLateCall(call: LateCall | undefined): Error {
    const hasReturned = this.#verdict!.refusal === undefined && !this.isCancelled;
    if (!hasReturned || call === undefined || call.kind === "receive") return this.#useLateCallError();
    return this.#useUnawaited().errorAtReturn(call.name);
  }

  /** Drains the recorded calls that were rejected after a cancel or a return. */
  takeLateCalls(): readonly LateCall[] | undefined {
    return this.#lateCalls?.take();
  }

  /** Records that a command has its outcome. Returns `true` if the code no longer waits for that command. */
  settle(name: string): boolean {
    return this.#unawaited?.settle(name) || (this.#lenientEnd?.dropped.has(name) ?? false);
  }

  // ------------------------------------------------------------------------------------------------------------- ends

  /** Records how the code ends, unless an earlier end, such as `again` or a cancel, has already decided that. */
  decide(verdict: Verdict): void {
    if (this.#verdict !== undefined) return;
    this.#verdict = verdict;
    if (this.#host.isLenientHere()) this.#lenientEnd = new LenientEnd(this.#host.pending, () => this.#useUnawaited());
  }

  get #isStrict(): boolean {
    return this.#verdict !== undefined && this.#lenientEnd === undefined;
  }

  /** Implements `again()`. Returns the promise for the code, or undefined if the call must never settle. */
  again(input: string | undefined): Promise<never> | undefined {
    const { branch } = this;
    if (branch?.isInGroup && !this.isLate(branch)) {
      const reason = "its code calls again() within race() or map(): return from there first, so that the others end";
      return void this.#host.fail(reason, undefined);
    }
    if (branch?.isInGroup) return this.rejectLateCall(branch);
    if (this.#isStrict && this.#verdict!.kind !== "again") {
      if (this.isCancelled) return this.rejectLateCall(branch);
      return this.#useLateCalls().reject(this.#useUnawaited().errorAtReturn("again()"), undefined);
    }
    this.decide({ kind: "again", value: input });
    if (!this.#isStrict) return undefined;
    const error = this.#host.activations.attribute(new AgainError("The workflow begins again"));
    return this.#useLateCalls().reject(error, undefined);
  }

  /** Cancels the workflow code. With `keepsResult`, cancels only the work left running after its return. */
  cancel(reason: string, keepsResult: boolean): void {
    const verdict: Verdict = { kind: "ended", refusal: { text: reason } };
    this.decide(verdict);
    if (!keepsResult) this.#verdict = verdict;
    this.#cancelUnawaited(reason);
  }

  /**
   * Whether an error of the main function is an expected effect of a cancel, a return or `again`. The caller checks for
   * bugs separately.
   */
  isExpectedError(error: unknown): boolean {
    if (this.#verdict === undefined) return false;
    return this.isCancelled || this.#isStrict || (this.#unawaited?.hasCaused(error) ?? false);
  }

  /** Swallows an error that the main function threw after it was stopped; see {@linkcode Branches.discard}. */
  discard(error: unknown): void {
    this.#branches?.discard(error);
  }

  /** The reason for holding the workflow if its main function throws this error. */
  holdReasonFor(error: unknown): string {
    const group = isBug(error) ? undefined : this.#unawaited?.groupOf(error);
    if (group === undefined) return CODE_FAILED;
    return `its code awaits a promise that a loser of "${group}" has made, and that was cancelled with it. ` +
      "To share a step or a wait, call it before race() or map(). The promise has thrown";
  }

  /**
   * Called each time the code blocks. First rejects the pending calls that the code no longer needs. When none is left,
   * settles the `race` and `map` calls whose losers have been undone.
   */
  windDown(): Promise<void> | undefined {
    if (this.#verdict !== undefined && this.#unawaitedHandling === undefined) {
      if (this.#verdict.refusal === undefined) this.#handleUnawaitedAtReturn();
      else this.#cancelUnawaited(this.#verdict.refusal.text);
    }
    this.#branches?.cancelUnneeded();
    const rejectCancelled = this.#unawaited?.takeRejecter();
    if (rejectCancelled !== undefined) return this.#host.activate(rejectCancelled);
    const finished = this.#branches?.takeFinished();
    if (!finished?.length || this.#host.hasFailed()) return undefined;
    return this.#host.activate(() => finished.forEach((group) => group.finish()));
  }

  /** See {@linkcode UnhandledErrors.checkNew}. */
  checkNewErrors(): Promise<void> {
    const isIdle = this.#verdict === undefined && this.#host.pending.stepCount === 0;
    return this.#useUnhandled().checkNew(isIdle);
  }

  /** Returns the outcome of code that has ended, once it can be stored; see `Replay.conclude`. */
  conclude(wantsResult: boolean): Promise<Verdict | undefined> | Verdict | undefined {
    const { pending: { size }, activations } = this.#host;
    const verdict = this.#verdict!;
    if (size === 0) {
      if (this.#isCodeStuck) this.#host.warn(STUCK_CODE_WARNING);
      return activations.hasErrors || this.dropped.length > 0 ? this.#checkEnd(verdict, wantsResult) : verdict;
    }
    return this.isCancelled ? undefined : this.#checkReturn(verdict, wantsResult);
  }

  /** Returns the result of code that has returned while commands are pending, once they cannot lose work any more. */
  async #checkReturn(verdict: Verdict, wantsResult: boolean): Promise<Verdict | undefined> {
    if (this.#holdsForLoss(wantsResult)) await this.#holdIfWorkIsLost();
    if (!wantsResult || verdict.kind !== "ended" || this.#host.hasFailed()) return undefined;
    const missingAwaits = this.#useMissingAwaits();
    if (await (this.#isStrict ? missingAwaits.mayLoseMore() : missingAwaits.hasUnawaitedStep())) return undefined;
    // A shield may still await a promise that has failed, so only the end decides whether that holds the workflow.
    if (this.#host.activations.hasErrors && await this.#useUnhandled().hasFailure(this.#unawaited)) return undefined;
    return { ...verdict, kind: "returned" };
  }

  /** Whether lost work holds the workflow. A stored run without `beganStrict` that has its result only warns. */
  #holdsForLoss(wantsResult: boolean): boolean {
    return this.#isStrict && !this.isCancelled && (wantsResult || this.#host.beganStrict);
  }

  async #holdIfWorkIsLost(): Promise<void> {
    const reason = await this.#useMissingAwaits().findLoss();
    if (reason !== undefined) this.#host.fail(reason, undefined);
  }

  /** Whether a shield or cancelled code is still blocked, although no command is pending. */
  get #isCodeStuck(): boolean {
    // With a lenient end, `again` never settles, so the code is expected to hang.
    if (!this.#isStrict && this.#verdict!.kind === "again") return false;
    return this.#branches?.isShielded || (this.#isStrict && this.isCancelled && !this.hasMainEnded);
  }

  /** Returns the verdict, unless the code has left an error unhandled, or has lost work. */
  async #checkEnd(verdict: Verdict, wantsResult: boolean): Promise<Verdict | undefined> {
    const { isCancelled } = this;
    const holdsForLoss = this.#holdsForLoss(wantsResult);
    if (this.#host.activations.hasErrors) {
      const holds = holdsForLoss || this.#host.isLenient;
      await this.#useUnhandled().checkAtEnd({ isCancelled, holds }, this.#unawaited, this.#branches);
    }
    if (holdsForLoss) await this.#holdIfWorkIsLost();
    else if (this.#host.isLenient && !isCancelled) await this.#holdIfStepFollowsSleep();
    return this.#host.hasFailed() ? undefined : verdict;
  }

  /** Holds a lenient run if a part of its code that nothing awaits sleeps before a step. */
  async #holdIfStepFollowsSleep(): Promise<void> {
    const copy = this.#lenientEnd?.hasSleepers ? await this.#host.copy(true) : undefined;
    if (copy === undefined) return;
    await copy.#lenientEnd!.skipSleeps(copy.#host.activate);
    const step = await copy.#useMissingAwaits().failRunningSteps();
    if (step === undefined) return;
    this.#host.fail(`its code has ended without awaiting the part that sleeps before the step "${step}"`, undefined);
  }

  // -------------------------------------------------------------------------------------------------- what is pending

  /** The pending commands in cancelled or finished code that no shield protects. */
  #lateCommands(): PendingCommand[] {
    const { pending } = this.#host;
    if (pending.size === 0) return [];
    return [...pending.steps(), ...pending.waits.values()].filter(({ branch }) => this.isLate(branch));
  }

  /** Handles the commands that are still pending after a return or `again`. */
  #handleUnawaitedAtReturn(): void {
    this.#unawaitedHandling = "left";
    this.#branches?.abortAllAtReturn();
    for (const command of this.#lateCommands()) this.#handlePendingAtReturn(command);
  }

  #handlePendingAtReturn(command: PendingCommand): void {
    const spared = this.#host.sparedSleeps;
    if (spared?.names.includes(command.name)) command.reject = spared.end ? () => command.resolve(undefined) : () => {};
    (this.lenientFor(command.branch) ?? this.#useUnawaited()).leave(command);
    if (this.#isStrict) this.#useMissingAwaits().notePending(command);
  }

  /** Cancels the commands that are still pending after a cancel or a thrown `Rejection`. */
  #cancelUnawaited(reason: string): void {
    this.#unawaitedHandling = "cancelled";
    this.#lateCallError = undefined;
    const { dropped } = this;
    if (dropped.length + this.#host.pending.size === 0 && this.#branches === undefined) return;
    const unawaited = this.#useUnawaited();
    const error = this.#lateCallError = unawaited.newError(reason);
    this.#branches?.cancelAll(error);
    for (const command of [...dropped, ...this.#lateCommands()]) {
      (this.lenientFor(command.branch) ?? unawaited).cancel(command, error);
    }
  }

  #useLateCallError(): Error {
    return this.#lateCallError ??= this.#useUnawaited().newError(this.#verdict!.refusal?.text ?? RETURNED_MESSAGE);
  }

  #useUnawaited(): UnawaitedCommands {
    return this.#unawaited ??= new UnawaitedCommands(this.#host);
  }

  #useLateCalls(): LateCalls {
    return this.#lateCalls ??= new LateCalls(this.#host.warn);
  }

  #useMissingAwaits(): MissingAwaits {
    const { activate, activations, copy, pending, possibleLosers, steps } = this.#host;
    return this.#missingAwaits ??= new MissingAwaits({
      ...{ activate, activations, pending, steps },
      unawaited: this.#useUnawaited(),
      possibleLosers: () => this.#branches?.hasForeignLoser ? Infinity : possibleLosers(),
      lateCommands: () => this.#lateCommands().filter(({ branch }) => !branch?.isCancelled),
      isCleaningUp: () => this.#branches?.isCleaningUp ?? false,
      lateGroups: () => this.#branches?.lateGroups ?? [],
      copy: (sparedSleeps) =>
        copy(!this.#isStrict, sparedSleeps).then((ending) => ending && ending.#useMissingAwaits()),
    });
  }

  #useUnhandled(): UnhandledErrors {
    return this.#unhandled ??= new UnhandledErrors(this.#host);
  }
}
