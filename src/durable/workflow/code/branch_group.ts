/**
 * One call of `race` or `map`: runs its functions, and determines its outcome. If branches are still running then, it
 * returns only after `branches.ts` has cancelled and undone them.
 * @module
 */

import { Branch, type Completed } from "./branch.ts";

/** What the code has asked for. */
export interface GroupCall {
  readonly kind: "race" | "map";
  /** The number of its branches, and how many of them may run at a time. */
  readonly size: number;
  readonly concurrency: number;
  /** The code of a branch. */
  readonly run: (index: number) => unknown;
}

/** What a call returns or throws. */
export type GroupOutcome = { readonly value: unknown } | { readonly error: unknown };

/** The execution that a group belongs to. */
export interface GroupHost {
  /** Whether a branch may begin here. If not, the workflow is held, or the group is aborted once the code blocks. */
  admit(parent: Branch | undefined): boolean;
  /** This many of the admitted branches have ended. */
  release(count: number): void;
  /** Whether the end of a branch counts. If not, the workflow is held. */
  accepts(group: BranchGroup, outcome: GroupOutcome): boolean;
  /** Whether this function may win the named race. If the history has another winner, the workflow is held. */
  mayWin(race: string, index: number): boolean;
  /** A loser has thrown this, and no code can catch it. */
  discard(error: unknown): void;
  /** The group has its outcome, or its cancelled branches have nothing left to finish. */
  wake(group: BranchGroup): void;
  /** The group has returned or thrown. */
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
  /** The branches that had not ended when it got its outcome are its losers. */
  readonly #running: Set<Branch> = new Set();
  #begun = 0;
  #outcome: GroupOutcome | undefined;
  #areLosersCancelled = false;
  /** What its losers have yet to finish; see `Branch.changeWork`. */
  #work = 0;
  /** Their steps that are not undone yet, with the next one last. */
  #toUndo: Completed[] = [];

  constructor(host: GroupHost, call: GroupCall, name: string, parent: Branch | undefined) {
    this.#host = host;
    this.#call = call;
    this.kind = call.kind;
    this.name = name;
    this.parent = parent;
  }

  /** Whether its losers, or their undos, are still at work. */
  get isBusy(): boolean {
    return this.#work > 0;
  }

  /** The branches that are running, unless they have been cancelled. */
  get uncancelled(): Branch[] {
    return this.#areLosersCancelled ? [] : [...this.#running];
  }

  /** See `Branch.wastedMessage`. */
  get wastedMessages(): string[] {
    return [...this.#running].flatMap(({ wastedMessage }) => wastedMessage ?? []);
  }

  /** Whether a loser waits for work that belongs to no branch, and that no cancel reaches. */
  get hasForeignLoser(): boolean {
    return this.#running.values().some(({ awaitsOnlyForeign }) => awaitsOnlyForeign);
  }

  /** Begins its first branches, and returns what the code awaits. */
  start(): Promise<unknown> {
    this.#fill();
    return this.#result.promise;
  }

  /** The code around it was cancelled, so it throws this error, whatever its branches have done. */
  abort(error: Error): void {
    if (this.#outcome === undefined) this.#beginToEnd();
    this.#outcome = { error };
  }

  /** Lets the calls of its losers throw this error. */
  cancelLosers(error: Error): void {
    for (const branch of this.uncancelled) branch.cancel(error, this);
    this.#areLosersCancelled = true;
  }

  /** Its losers have more or less to finish. */
  changeWork(change: number): void {
    this.#work += change;
    if (change < 0 && this.#work === 0) this.#host.wake(this);
  }

  /** The next step of its losers to undo, the latest first. */
  nextToUndo(): Completed | undefined {
    if (this.#toUndo.length === 0) {
      this.#toUndo = [...this.#running].flatMap((branch) => branch.takeCompleted()).sort((a, b) => a.order - b.order);
    }
    return this.#toUndo.pop();
  }

  /** Returns or throws, now that its losers are undone. */
  finish(): void {
    this.parent?.changeWork(-1);
    this.#host.release(this.#running.size);
    this.#settle(this.#outcome!);
  }

  #fill(): void {
    const { size, concurrency } = this.#call;
    while (this.#begun < size && this.#running.size < concurrency) {
      if (!this.#host.admit(this.parent)) return;
      this.#begin(this.#begun++);
    }
    if (this.#running.size === 0) this.#settle({ value: this.#values });
  }

  #begin(index: number): void {
    const branch = new Branch(this.#host, this.parent, `${this.name}.${index}/`);
    this.#running.add(branch);
    this.#values.push(undefined);
    // Stored histories depend on how many microtasks these take.
    branch.run(async () => await this.#call.run(index)).then(
      (value) => this.#branchEnded(branch, index, { value }),
      (error) => this.#branchEnded(branch, index, { error }),
    );
  }

  #branchEnded(branch: Branch, index: number, outcome: GroupOutcome): void {
    branch.noteAccounted();
    if (!this.#host.accepts(this, outcome)) return;
    if (this.#outcome !== undefined) return "error" in outcome ? this.#host.discard(outcome.error) : undefined;
    if (this.kind === "race" && !this.#host.mayWin(this.name, index)) return;
    this.#running.delete(branch);
    this.#host.release(1);
    branch.end();
    if (this.kind === "map" && "value" in outcome) {
      this.#values[index] = outcome.value;
      return this.#fill();
    }
    if (this.#running.size === 0) return this.#settle(outcome);
    this.#outcome = outcome;
    this.#beginToEnd();
  }

  #beginToEnd(): void {
    this.parent?.changeWork(1);
    this.#host.wake(this);
  }

  #settle(outcome: GroupOutcome): void {
    this.#host.forget(this);
    if ("error" in outcome) this.#result.reject(outcome.error);
    else this.#result.resolve(outcome.value);
  }
}
