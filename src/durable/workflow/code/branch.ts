/**
 * A part of a workflow's code that `race`, `map` or `shield` runs. The async context tells which one is running, so a
 * helper that uses the outer `step` still belongs to the branch that has called it.
 * @module
 */

import { type AsyncVariable, newAsyncVariable } from "../../../internal/platform/async_variable.ts";
import type { BranchGroup } from "./branch_group.ts";
import type { Pending } from "./pending.ts";

/** A step that has its result, and may have to be undone with its branch. */
export interface Completed {
  readonly name: string;
  readonly order: number;
  readonly value: string | undefined;
}

let variable: AsyncVariable<Branch> | undefined;

/** Whether this runtime has an async context. Browsers have none. */
export function hasAsyncContext(): boolean {
  return (variable ??= newAsyncVariable()).isMissing !== true;
}

/**
 * A part of a workflow's code that `race`, `map` or `shield` runs. What happens in it also counts for the enclosing
 * branches.
 */
export class Branch {
  /** The execution of the code that it belongs to. */
  readonly owner: object;
  readonly parent: Branch | undefined;
  /** What the names of its commands begin with, so that no other branch gets their outcomes. A shield adds nothing. */
  readonly prefix: string;
  #state: "running" | "ended" | "cancelled" | "shielded";
  #error: Error | undefined;
  #group: BranchGroup | undefined;
  #commands: Set<Pending> | undefined;
  #groups: Set<BranchGroup> | undefined;
  #completed: Completed[] | undefined;
  /** How many commands are pending in it, and how many groups are ending. */
  #work = 0;
  /** The type of the latest message that it has received. */
  #message: string | undefined;
  #wastedMessage: string | undefined;
  /** Whether its code has used a promise of the context, or its function has ended. */
  #isAccounted = false;

  /** Creates a shield, unless there is a `prefix`. */
  constructor(owner: object, parent: Branch | undefined, prefix?: string) {
    this.owner = owner;
    this.parent = parent;
    this.prefix = prefix ?? parent?.prefix ?? "";
    this.#state = prefix === undefined ? "shielded" : "running";
  }

  /** The branch whose code is running, in whichever execution. */
  static get running(): Branch | undefined {
    return variable?.getStore();
  }

  /** The branch of this execution whose code is running. */
  static current(owner: object): Branch | undefined {
    const branch = variable?.getStore();
    return branch?.owner === owner ? branch : undefined;
  }

  /** The nearest enclosing shield or cancelled branch, which decides whether a call may begin here. */
  get ruler(): Branch | undefined {
    return this.#chain().find((branch) => branch.#state === "shielded" || branch.#state === "cancelled");
  }

  /** What its calls throw, if it was cancelled. */
  get error(): Error | undefined {
    return this.#error;
  }

  /** Whether it, or a branch around it, was cancelled, and no shield covers its code. */
  get isCancelled(): boolean {
    return this.ruler?.error !== undefined;
  }

  /** The type of a message that it has received, if its cancel interrupts or undoes the work that followed. */
  get wastedMessage(): string | undefined {
    return this.#wastedMessage;
  }

  /** Whether its function is still running, and has neither called nor awaited the context. */
  get awaitsOnlyForeign(): boolean {
    return !this.#isAccounted && this.#commands === undefined && this.#groups === undefined;
  }

  /** Whether `race` or `map` runs it, or a branch around it. */
  get isInGroup(): boolean {
    return this.prefix !== "";
  }

  /** Its pending commands, in the order of their calls. */
  get commands(): Pending[] {
    return [...this.#commands ?? []];
  }

  /** Its groups that have not returned, outer ones first. */
  get groups(): BranchGroup[] {
    return [...this.#groups ?? []];
  }

  /** Calls a function as this branch. */
  run<R>(code: () => R): R {
    return (variable ??= newAsyncVariable()).run(this, code);
  }

  /** Its function has ended. What that has left running now belongs to the code around it. */
  end(): void {
    this.#state = "ended";
    this.#completed = undefined;
  }

  /** From now on its calls throw `error`, and it tells `group` how much work it has left. */
  cancel(error: Error, group: BranchGroup): void {
    this.#state = "cancelled";
    this.#error = error;
    this.#group = group;
    group.changeWork(this.#work);
    // Code that waits for the next message has finished with the previous one.
    const isInterrupted = ({ kind, branch }: Pending) => kind !== "receive" && branch!.isCancelled;
    if (this.#message !== undefined && this.commands.some(isInterrupted)) this.#wastedMessage = this.#message;
  }

  /** See {@linkcode Branch.awaitsOnlyForeign}. */
  noteAccounted(): void {
    this.#isAccounted = true;
  }

  addCommand(command: Pending): void {
    for (const branch of this.#chain()) (branch.#commands ??= new Set()).add(command);
    this.changeWork(1);
  }

  removeCommand(command: Pending): void {
    for (const branch of this.#chain()) branch.#commands!.delete(command);
    this.changeWork(-1);
  }

  addGroup(group: BranchGroup): void {
    for (const branch of this.#chain()) (branch.#groups ??= new Set()).add(group);
  }

  removeGroup(group: BranchGroup): void {
    for (const branch of this.#chain()) branch.#groups!.delete(group);
  }

  changeWork(change: number): void {
    for (const branch of this.#chain()) {
      branch.#work += change;
      branch.#group?.changeWork(change);
    }
  }

  /** Notes a step for the branches that may yet be undone. */
  addCompleted(step: Completed): void {
    for (const branch of this.#chain()) {
      if (branch.#state !== "running" && branch.#state !== "cancelled") continue;
      (branch.#completed ??= []).push(step);
      branch.#wastedMessage ??= branch.#message;
    }
  }

  /** Notes that its code has received a message of this type. */
  addMessage(type: string): void {
    for (const branch of this.#chain()) branch.#message = type;
  }

  /** The steps that have completed since the last call. */
  takeCompleted(): Completed[] {
    return this.#completed?.splice(0) ?? [];
  }

  /** Itself and the branches around it. */
  #chain(): Branch[] {
    const chain: Branch[] = [this];
    for (let parent = this.parent; parent !== undefined; parent = parent.parent) chain.push(parent);
    return chain;
  }
}
