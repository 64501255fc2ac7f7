/**
 * How one execution of the code ends, as a whole or in a branch.
 *
 * A call is late if it comes after a cancel or a return, and no shield covers it. Such a call is refused, and
 * `leftovers.ts` deals with those that are pending. Kinds that are not strict end as `legacy/lenient_end.ts` says.
 * @module
 */

import { AgainError, CancelledError, CODE_FAILED } from "../api/errors.ts";
import type { Warning } from "../api/warning.ts";
import type { LateCall } from "../history/commands.ts";
import type { Rule } from "../history/lifecycle.ts";
import { isFailure } from "../history/refusal.ts";
import type { Verdict } from "../journal/requests.ts";
import { LenientEnd } from "../legacy/lenient_end.ts";
import type { Branch } from "./branch.ts";
import { Branches, type BranchesHost } from "./branches.ts";
import { LateCalls } from "./late_calls.ts";
import { LeftoverCommands, type LeftoversHost, RETURNED } from "./leftovers.ts";
import type { Pending } from "./pending.ts";
import { UnhandledErrors, type UnhandledHost } from "./unhandled.ts";

/** The execution that ends. */
export interface EndingHost
  extends LeftoversHost, UnhandledHost, Pick<BranchesHost, "checkActive" | "hasFailed" | "mayWin" | "undo"> {
  /** See `WorkflowOptions.strict`. */
  readonly strict: boolean | undefined;
  /** Whether an end at this point of the history is under the strict rule. */
  isStrictHere(): boolean;
  /** Lets the code run until it waits again, and then calls {@linkcode CodeEnding.windDown}. */
  activate(act: () => void): Promise<void>;
  /** The `CodeEnding` of a second execution that has reached the same point as this one, and runs no step. */
  copy(): Promise<CodeEnding>;
}

const STUCK_CODE: Warning = {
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
  /** Set at the first verdict, unless the strict rule applies. */
  #lenient: LenientEnd<Pending> | undefined;
  /** What was done about the commands that were pending at the verdict. */
  #leftoversWere: "left" | "cancelled" | undefined;
  /** What late calls throw outside of cancelled branches. */
  #error: Error | undefined;
  // Most workflows need none of these, so each is created by its first use.
  #branches: Branches | undefined;
  #leftovers: LeftoverCommands | undefined;
  #lateCalls: LateCalls | undefined;
  #unhandled: UnhandledErrors | undefined;

  constructor(host: EndingHost) {
    this.#host = host;
  }

  /** How the code will have ended once its pending commands have finished. */
  get verdict(): Verdict | undefined {
    return this.#verdict;
  }

  /** Whether the code was cancelled as a whole, or has ended with a `Rejection`. */
  get isCancelled(): boolean {
    return this.#leftoversWere === "cancelled";
  }

  /** What the journal must store about the rules under which the code runs now. */
  get rule(): Rule {
    return { isStrict: this.#isStrict || undefined, isShielded: this.#branches?.isShielded || undefined };
  }

  /** The branch whose code is running. */
  get branch(): Branch | undefined {
    return this.#branches?.current;
  }

  /** The commands that the code no longer needs, if it has had any. */
  get leftovers(): LeftoverCommands | undefined {
    return this.#leftovers;
  }

  /** See `LenientEnd.dropped`. */
  get dropped(): readonly Pending[] {
    return this.#lenient?.dropped ?? [];
  }

  /** Whether {@linkcode CodeEnding.judgeNewErrors} has anything left from an earlier call. */
  get hasUnjudgedErrors(): boolean {
    return this.#unhandled?.hasRefusals ?? false;
  }

  /** What runs `race`, `map` and `shield`. */
  useBranches(): Branches {
    const { checkActive, fail, hasFailed, mayWin, undo, warn } = this.#host;
    return this.#branches ??= new Branches({
      ...{ checkActive, fail, hasFailed, mayWin, undo, warn },
      leftovers: this.#useLeftovers(),
      isLate: (branch) => this.isLate(branch),
      leave: (command) => this.#leave(command),
    });
  }

  // ------------------------------------------------------------------------------------------------------- late calls

  /** Whether a call in this part of the code is late. */
  isLate(branch: Branch | undefined): boolean {
    const ruler = branch?.ruler;
    return ruler === undefined ? this.#verdict !== undefined : ruler.error !== undefined;
  }

  /** What takes over the late commands in this part of the code, unless they are refused. */
  lenientFor(branch: Branch | undefined): LenientEnd<Pending> | undefined {
    return branch?.isInGroup ? undefined : this.#lenient;
  }

  /** The promise for a late call that is refused. With `call`, that is noted and reported. */
  refuse(branch: Branch | undefined, call?: LateCall): Promise<never> {
    const ruler = branch?.ruler;
    if (call !== undefined) this.#useLateCalls().note(call, ruler === undefined && this.#verdict?.kind === "again");
    const error = ruler?.error ?? this.#endError();
    return this.#useLateCalls().refuse(this.#host.activations.give(error), ruler);
  }

  /** The calls that were refused since the last call of this. */
  takeLateCalls(): readonly LateCall[] | undefined {
    return this.#lateCalls?.take();
  }

  /** Notes the outcome of a command, and returns whether the code has stopped waiting for it. */
  settle(name: string): boolean {
    return this.#leftovers?.settle(name) || (this.#lenient?.has(name) ?? false);
  }

  // ------------------------------------------------------------------------------------------------------------- ends

  /** The first end counts: another part of the code may have called `again`, or the workflow was cancelled. */
  decide(verdict: Verdict): void {
    if (this.#verdict !== undefined) return;
    this.#verdict = verdict;
    // Until now both rules have led to the same history. From now on a deployment must not change the rule.
    if (!this.#host.isStrictHere()) this.#lenient = this.#newLenientEnd();
  }

  get #isStrict(): boolean {
    return this.#verdict !== undefined && this.#lenient === undefined;
  }

  /** Ends the round. Returns what the code awaits, unless that never settles. */
  again(input: string | undefined): Promise<never> | undefined {
    const { branch } = this;
    if (branch?.isInGroup && !this.isLate(branch)) {
      const reason = "its code calls again() within race() or map(): return from there first, so that the others end";
      return void this.#host.fail(reason, undefined);
    }
    if (branch?.isInGroup || (this.#isStrict && this.#verdict!.kind !== "again")) return this.refuse(branch);
    this.decide({ kind: "again", value: input });
    if (!this.#isStrict) return undefined;
    const error = this.#host.activations.give(new AgainError("The workflow begins again"));
    return this.#useLateCalls().refuse(error, undefined);
  }

  /** Cancels the whole code. With `keepsResult`, it has returned, and only what it has left running is cancelled. */
  cancel(reason: string, keepsResult: boolean): void {
    const verdict: Verdict = { kind: "ended", refusal: { text: reason } };
    this.decide(verdict);
    if (!keepsResult) this.#verdict = verdict;
    this.#cancelLeftovers(reason);
  }

  /** Whether the main function may throw this error because the code was stopped. A bug is never excused. */
  excuses(error: unknown): boolean {
    if (this.#verdict === undefined) return false;
    return this.isCancelled || this.#isStrict || (this.#leftovers?.hasCaused(error) ?? false);
  }

  /** The main function has thrown an error that is excused; see {@linkcode Branches.discard}. */
  discard(error: unknown): void {
    this.#branches?.discard(error);
  }

  /** The reason for holding the workflow if its main function throws this error. */
  reasonFor(error: unknown): string {
    const group = isFailure(error) ? undefined : this.#leftovers?.groupOf(error);
    if (group === undefined) return CODE_FAILED;
    return `its code awaits a promise that a loser of "${group}" has made, and that was cancelled with it. ` +
      "To share a step or a wait, call it before race() or map(). The promise has thrown";
  }

  /**
   * Called when the code has blocked: makes the calls throw that are no longer needed, then lets finished groups
   * return.
   */
  windDown(): Promise<void> | undefined {
    if (this.#verdict !== undefined && this.#leftoversWere === undefined) {
      if (this.#verdict.refusal === undefined) this.#leaveLeftovers();
      else this.#cancelLeftovers(this.#verdict.refusal.text);
    }
    this.#branches?.cancelUnneeded();
    const throws = this.#leftovers?.takeThrows();
    if (throws !== undefined) return this.#host.activate(throws);
    const finished = this.#branches?.takeFinished();
    if (!finished?.length || this.#host.hasFailed()) return undefined;
    return this.#host.activate(() => finished.forEach((group) => group.finish()));
  }

  /** See {@linkcode UnhandledErrors.judgeNew}. */
  judgeNewErrors(): Promise<void> {
    const isIdle = this.#verdict === undefined && this.#host.pending.stepCount === 0;
    return this.#useUnhandled().judgeNew(isIdle);
  }

  /** Judges code that has a verdict; see `Replay.conclude`. */
  conclude(wantsResult: boolean): Promise<Verdict | undefined> | Verdict | undefined {
    const { pending: { size }, activations } = this.#host;
    const verdict = this.#verdict!;
    if (size === 0) {
      if (this.#isCodeStuck) this.#host.warn(STUCK_CODE);
      return activations.hasErrors || this.dropped.length > 0 ? this.#checkEnd(verdict) : verdict;
    }
    if (!wantsResult || verdict.kind !== "ended" || verdict.refusal !== undefined) return undefined;
    const returned: Verdict = { ...verdict, kind: "returned" };
    const may = this.#lenient?.mayGiveResult(size) ?? true;
    if (typeof may === "boolean") return may ? returned : undefined;
    return may.then((may) => may ? returned : undefined);
  }

  /** Whether code that should have ended has not, although nothing is pending. */
  get #isCodeStuck(): boolean {
    // Without the strict rule, `again` never settles.
    if (!this.#isStrict && this.#verdict!.kind === "again") return false;
    return this.#branches?.isShielded || (this.#isStrict && this.isCancelled && !this.hasMainEnded);
  }

  /** Returns the verdict, unless the code has left an error unhandled, or sleeps before a step that never ran. */
  async #checkEnd(verdict: Verdict): Promise<Verdict | undefined> {
    const { isCancelled } = this;
    const lenient = this.#lenient;
    if (this.#host.activations.hasErrors) {
      await this.#useUnhandled().judgeEnd({ isCancelled, lenient }, this.#leftovers, this.#branches);
    }
    if (this.#host.hasFailed()) return undefined;
    const reason = isCancelled ? undefined : await lenient?.findSleepingWork();
    return reason === undefined ? verdict : void this.#host.fail(reason, undefined);
  }

  // -------------------------------------------------------------------------------------------------- what is pending

  /** The pending commands that no shield covers. */
  #lateCommands(): Pending[] {
    const { pending } = this.#host;
    if (pending.size === 0) return [];
    return [...pending.steps(), ...pending.waits.values()].filter(({ branch }) => this.isLate(branch));
  }

  /** The code has returned, or has called `again`. */
  #leaveLeftovers(): void {
    this.#leftoversWere = "left";
    this.#branches?.leaveAll();
    for (const command of this.#lateCommands()) this.#leave(command);
  }

  #leave(command: Pending): void {
    (this.lenientFor(command.branch) ?? this.#useLeftovers()).leave(command);
  }

  /** The code was cancelled, or has ended with a `Rejection`. */
  #cancelLeftovers(reason: string): void {
    this.#leftoversWere = "cancelled";
    this.#error = undefined;
    const { dropped } = this;
    if (dropped.length + this.#host.pending.size === 0 && this.#branches === undefined) return;
    const leftovers = this.#useLeftovers();
    const error = this.#error = leftovers.newError(reason);
    this.#branches?.cancelAll(error);
    for (const command of [...dropped, ...this.#lateCommands()]) {
      (this.lenientFor(command.branch) ?? leftovers).cancel(command, error);
    }
  }

  #endError(): Error {
    return this.#error ??= this.#useLeftovers().newError(this.#verdict!.refusal?.text ?? RETURNED);
  }

  #useLeftovers(): LeftoverCommands {
    return this.#leftovers ??= new LeftoverCommands(this.#host);
  }

  #useLateCalls(): LateCalls {
    return this.#lateCalls ??= new LateCalls(this.#host.warn);
  }

  #useUnhandled(): UnhandledErrors {
    return this.#unhandled ??= new UnhandledErrors(this.#host);
  }

  #newLenientEnd(): LenientEnd<Pending> {
    const { activate, activations, copy, pending, strict, warn } = this.#host;
    return new LenientEnd({
      activate,
      pending,
      strict,
      warn,
      steps: () => pending.steps().filter(({ branch }) => this.isLate(branch) && this.lenientFor(branch)),
      abandon: (command, error) => this.#useLeftovers().drop(command, error, "all"),
      newError: (reason) => activations.give(new CancelledError(reason)),
      unhandled: async () => (await activations.unhandled()).filter((error) => !this.#leftovers?.hasCaused(error)),
      copy: async () => (await copy()).#lenient,
    });
  }
}
