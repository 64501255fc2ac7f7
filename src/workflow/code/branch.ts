/**
 * A branch is a part of a workflow's code that `race`, `map` or `shield` runs. The async context identifies the running
 * branch, so a helper that uses the outer `step` still belongs to the branch that called the helper.
 * @module
 */

import { type AsyncVariable, newAsyncVariable } from "../../base/platform/async_variable.ts";
import type { Command } from "../history/commands.ts";
import type { BranchGroup } from "./branch_group.ts";
import type { PendingCommand } from "./pending.ts";

/** A step that has its result, and may have to be undone with its branch. */
export interface CompletedStep {
  readonly command: Command;
  readonly order: number;
  readonly value: string | undefined;
  /** Whether an irreversible step of the same loser has succeeded after it. */
  readonly isKept?: boolean;
}

let currentBranch: AsyncVariable<Branch> | undefined;

/** Whether this runtime has an async context. Browsers have none. */
export function hasAsyncContext(): boolean {
  return (currentBranch ??= newAsyncVariable()).isMissing !== true;
}

/** A cancellation scope of `race`, `map` or `shield`. Its commands also count for the enclosing branches. */
export class Branch {
  /** Identifies the workflow execution that the branch belongs to. */
  readonly owner: object;
  readonly parent: Branch | undefined;
  /** The prefix that keeps this branch's command names unique. A shield inherits its parent's prefix. */
  readonly prefix: string;
  #state: "running" | "ended" | "cancelled" | "shielded";
  #error: Error | undefined;
  #group: BranchGroup | undefined;
  #commands: Set<PendingCommand> | undefined;
  #groups: Set<BranchGroup> | undefined;
  #completedSteps: CompletedStep[] | undefined;
  /** The number of pending commands in the branch, plus nested `race` and `map` calls that are cleaning up. */
  #unfinishedCount = 0;
  /** The type of the last message that the branch received. */
  #lastMessageType: string | undefined;
  #wastedMessage: string | undefined;
  /** Whether the branch has used a promise from the workflow context, or its function has ended. */
  #usesContextOrEnded = false;

  /** Creates a branch of `race` or `map` if `prefix` is given, or else a `shield` branch. */
  constructor(owner: object, parent: Branch | undefined, prefix?: string) {
    this.owner = owner;
    this.parent = parent;
    this.prefix = prefix ?? parent?.prefix ?? "";
    this.#state = prefix === undefined ? "shielded" : "running";
  }

  /** The branch whose code is running, regardless of the workflow execution that it belongs to. */
  static get running(): Branch | undefined {
    return currentBranch?.getStore();
  }

  /** The branch of this execution whose code is running. */
  static current(owner: object): Branch | undefined {
    const branch = currentBranch?.getStore();
    return branch?.owner === owner ? branch : undefined;
  }

  /** The nearest enclosing shield or cancelled branch, which decides whether a call may begin here. */
  get decidingBranch(): Branch | undefined {
    return this.#selfAndAncestors().find((branch) => branch.#state === "shielded" || branch.#state === "cancelled");
  }

  /** The error that calls in this branch throw once it is cancelled. */
  get error(): Error | undefined {
    return this.#error;
  }

  /** Whether this or an enclosing branch was cancelled, with no shield in between. */
  get isCancelled(): boolean {
    return this.decidingBranch?.error !== undefined;
  }

  /**
   * The type of a message that this branch has received, if cancelling the branch interrupts or undoes its work on that
   * message. The message is not delivered again, so the user gets a warning.
   */
  get wastedMessage(): string | undefined {
    return this.#wastedMessage;
  }

  /**
   * Whether the branch can only be waiting for a promise from outside the workflow context. That is so if the branch is
   * still running, but has neither called the context nor awaited one of its promises.
   */
  get awaitsOnlyForeign(): boolean {
    return !this.#usesContextOrEnded && this.#commands === undefined && this.#groups === undefined;
  }

  /** Whether the branch is inside a `race` or `map`, at any depth. */
  get isInGroup(): boolean {
    return this.prefix !== "";
  }

  /** The branch's pending commands, in call order. */
  get commands(): PendingCommand[] {
    return [...this.#commands ?? []];
  }

  /** The unfinished `race` and `map` calls inside this branch, outermost first. */
  get groups(): BranchGroup[] {
    return [...this.#groups ?? []];
  }

  /** Calls a function in this branch's async context. */
  run<R>(code: () => R): R {
    return (currentBranch ??= newAsyncVariable()).run(this, code);
  }

  /** Marks the branch's function as finished. Work that it left running now belongs to the enclosing code. */
  end(): void {
    this.#state = "ended";
    this.#completedSteps = undefined;
  }

  /** Cancels the branch: further calls throw `error`, and its outstanding work is reported to `group`. */
  cancel(error: Error, group: BranchGroup): void {
    this.#state = "cancelled";
    this.#error = error;
    this.#group = group;
    group.changeWork(this.#unfinishedCount);
    // A pending `receive` does not count as interrupted, because code that waits for the next message has finished with
    // the previous one.
    const isInterrupted = ({ kind, branch }: PendingCommand) => kind !== "receive" && branch!.isCancelled;
    if (this.#lastMessageType !== undefined && this.commands.some(isInterrupted)) {
      this.#wastedMessage = this.#lastMessageType;
    }
  }

  /** See {@linkcode Branch.awaitsOnlyForeign}. */
  markContextUsedOrEnded(): void {
    this.#usesContextOrEnded = true;
  }

  addCommand(command: PendingCommand): void {
    for (const branch of this.#selfAndAncestors()) (branch.#commands ??= new Set()).add(command);
    this.changeWork(1);
  }

  removeCommand(command: PendingCommand): void {
    for (const branch of this.#selfAndAncestors()) branch.#commands!.delete(command);
    this.changeWork(-1);
  }

  addGroup(group: BranchGroup): void {
    for (const branch of this.#selfAndAncestors()) (branch.#groups ??= new Set()).add(group);
  }

  removeGroup(group: BranchGroup): void {
    for (const branch of this.#selfAndAncestors()) branch.#groups!.delete(group);
  }

  changeWork(change: number): void {
    for (const branch of this.#selfAndAncestors()) {
      branch.#unfinishedCount += change;
      branch.#group?.changeWork(change);
    }
  }

  /** Records a completed step in this and each enclosing branch that may still be undone. */
  addCompleted(step: CompletedStep): void {
    for (const branch of this.#selfAndAncestors()) {
      if (branch.#state !== "running" && branch.#state !== "cancelled") continue;
      (branch.#completedSteps ??= []).push(step);
      if (!step.command.isIrreversible) branch.#wastedMessage ??= branch.#lastMessageType;
    }
  }

  /** Records the type of a received message in this and all enclosing branches. */
  addMessage(type: string): void {
    for (const branch of this.#selfAndAncestors()) branch.#lastMessageType = type;
  }

  /** Removes and returns the steps that have completed since the last call. */
  takeCompleted(): CompletedStep[] {
    return this.#completedSteps?.splice(0) ?? [];
  }

  /** Returns this branch and its ancestors, innermost first. */
  #selfAndAncestors(): Branch[] {
    const chain: Branch[] = [this];
    for (let parent = this.parent; parent !== undefined; parent = parent.parent) chain.push(parent);
    return chain;
  }
}
