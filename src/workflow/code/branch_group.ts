/**
 * One call of `race` or `map`: runs its functions, and determines its outcome. If branches are still running at that
 * point, the call returns only after `branches.ts` has cancelled and undone them.
 * @module
 */

import { keptSteps } from "../history/irreversible.ts";
import { Branch, type CompletedStep } from "./branch.ts";

/** The arguments of a `race` or `map` call. */
export interface GroupCall {
  readonly kind: "race" | "map";
  /** The total number of branches, of which at most `concurrency` run at a time. */
  readonly size: number;
  readonly concurrency: number;
  /** The code of a branch. */
  readonly run: (index: number) => unknown;
}

/** The result or error of a `race` or `map` call, or of one of its branches. */
export type GroupOutcome = { readonly value: unknown } | { readonly error: unknown };

/** What a `race` or `map` call needs from its workflow execution. */
export interface GroupHost {
  /**
   * Reserves capacity for a new branch. Returns `false` if the branch must not start, because the workflow is on hold
   * or the group is about to be aborted.
   */
  admit(parent: Branch | undefined): boolean;
  /** Frees the capacity that `admit` reserved for `count` branches. */
  release(count: number): void;
  /** Validates a branch's outcome. For a bug or an illegal `await`, holds the workflow and returns `false`. */
  accepts(group: BranchGroup, outcome: GroupOutcome): boolean;
  /** Whether this function may win the named race. If the history has another winner, the workflow is held. */
  mayWin(race: string, index: number): boolean;
  /** Handles an error from a losing branch, which workflow code cannot catch. */
  discard(error: unknown): void;
  /** Called when the group's outcome is decided, and when its cancelled branches have no work left. */
  wake(group: BranchGroup): void;
  /** Unregisters a group that has returned or thrown. */
  forget(group: BranchGroup): void;
}

/** A call of `race` or `map` that has not returned. */
export class BranchGroup {
  readonly kind: GroupCall["kind"];
  readonly name: string;
  readonly parent: Branch | undefined;
  readonly #host: GroupHost;
  readonly #call: GroupCall;
  readonly #result: PromiseWithResolvers<unknown> = Promise.withResolvers();
  readonly #values: unknown[] = [];
  /** The unfinished branches. Once the outcome is decided, these are the losers. */
  readonly #runningBranches: Set<Branch> = new Set();
  #startedCount = 0;
  #outcome: GroupOutcome | undefined;
  #areLosersCancelled = false;
  /** The number of unfinished operations of the losing branches; see `Branch.changeWork`. */
  #unfinishedCount = 0;
  /** A stack of the losing branches' steps that remain to be undone. */
  #toUndo: CompletedStep[] = [];

  constructor(host: GroupHost, call: GroupCall, name: string, parent: Branch | undefined) {
    this.#host = host;
    this.#call = call;
    this.kind = call.kind;
    this.name = name;
    this.parent = parent;
  }

  /** Whether losing branches are still cleaning up or being undone. */
  get isBusy(): boolean {
    return this.#unfinishedCount > 0;
  }

  /** The branches that are running, unless they have been cancelled. */
  get uncancelled(): Branch[] {
    return this.#areLosersCancelled ? [] : [...this.#runningBranches];
  }

  /** See `Branch.wastedMessage`. */
  get wastedMessages(): string[] {
    return [...this.#runningBranches].flatMap(({ wastedMessage }) => wastedMessage ?? []);
  }

  /** Whether a losing branch awaits a promise created outside it, which cancellation cannot reach. */
  get hasForeignLoser(): boolean {
    return this.#runningBranches.values().some(({ awaitsOnlyForeign }) => awaitsOnlyForeign);
  }

  /** Starts the first branches, and returns the promise of the `race` or `map` call. */
  start(): Promise<unknown> {
    this.#startBranches();
    return this.#result.promise;
  }

  /** Overrides the group's outcome with `error`, because the enclosing code was cancelled. */
  abort(error: Error): void {
    if (this.#outcome === undefined) this.#startCleanUp();
    this.#outcome = { error };
  }

  /** Cancels the unfinished branches, so that their calls throw `error`. */
  cancelLosers(error: Error): void {
    for (const branch of this.uncancelled) branch.cancel(error, this);
    this.#areLosersCancelled = true;
  }

  /** Adjusts the losing branches' count of unfinished operations, and notifies the host at zero. */
  changeWork(change: number): void {
    this.#unfinishedCount += change;
    if (change < 0 && this.#unfinishedCount === 0) this.#host.wake(this);
  }

  /** Takes the next step to undo from the losing branches, in reverse order. */
  nextToUndo(): CompletedStep | undefined {
    if (this.#toUndo.length === 0) {
      const completed = [...this.#runningBranches].flatMap((branch) => branch.takeCompleted());
      completed.sort((a, b) => a.order - b.order);
      const kept = keptSteps(completed.map(({ command }) => command), ({ isIrreversible }) => isIrreversible === true);
      this.#toUndo = completed.map((step) => ({ ...step, isKept: kept.has(step.command.name) }));
    }
    return this.#toUndo.pop();
  }

  /** Settles the group's promise, once the losing branches are undone. */
  finish(): void {
    this.parent?.changeWork(-1);
    this.#host.release(this.#runningBranches.size);
    this.#settle(this.#outcome!);
  }

  #startBranches(): void {
    const { size, concurrency } = this.#call;
    while (this.#startedCount < size && this.#runningBranches.size < concurrency) {
      if (!this.#host.admit(this.parent)) return;
      this.#startBranch(this.#startedCount++);
    }
    if (this.#runningBranches.size === 0) this.#settle({ value: this.#values });
  }

  #startBranch(index: number): void {
    const branch = new Branch(this.#host, this.parent, `${this.name}.${index}/`);
    this.#runningBranches.add(branch);
    this.#values.push(undefined);
    // Do not change this promise chain: replaying stored histories depends on its number of microtasks.
    branch.run(async () => await this.#call.run(index)).then(
      (value) => this.#branchEnded(branch, index, { value }),
      (error) => this.#branchEnded(branch, index, { error }),
    );
  }

  #branchEnded(branch: Branch, index: number, outcome: GroupOutcome): void {
    branch.markContextUsedOrEnded();
    if (!this.#host.accepts(this, outcome)) return;
    if (this.#outcome !== undefined) return "error" in outcome ? this.#host.discard(outcome.error) : undefined;
    if (this.kind === "race" && !this.#host.mayWin(this.name, index)) return;
    this.#runningBranches.delete(branch);
    this.#host.release(1);
    branch.end();
    if (this.kind === "map" && "value" in outcome) {
      this.#values[index] = outcome.value;
      return this.#startBranches();
    }
    if (this.#runningBranches.size === 0) return this.#settle(outcome);
    this.#outcome = outcome;
    this.#startCleanUp();
  }

  #startCleanUp(): void {
    this.parent?.changeWork(1);
    this.#host.wake(this);
  }

  #settle(outcome: GroupOutcome): void {
    this.#host.forget(this);
    if ("error" in outcome) this.#result.reject(outcome.error);
    else this.#result.resolve(outcome.value);
  }
}
