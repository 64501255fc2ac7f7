/**
 * Handles the unawaited commands: pending commands that the code no longer needs.
 *
 * | pending        | in a loser                    | at a cancel or a `Rejection` | at a return or `again()` |
 * | -------------- | ----------------------------- | ---------------------------- | ------------------------ |
 * | wait           | throws at once                | throws at once               | throws at once           |
 * | step not begun | never begins                  | never begins                 | runs once                |
 * | running step   | ends its attempt, then throws | throws at once               | ends its attempt         |
 * | child          | is undone, then throws        | is undone, then throws       | is undone, then throws   |
 *
 * Outside of `race` and `map`, some stored histories differ; see `lenient_end.ts`.
 * @module
 */

import { CancelledError } from "../api/errors.ts";
import { causesOf } from "../../durable/repair/causes.ts";
import type { Warning } from "../api/warning.ts";
import { COMMANDS, type Settlement } from "../history/commands.ts";
import type { Retries } from "../history/lifecycle.ts";
import { shownName } from "../history/names.ts";
import type { WithdrawnCalls } from "../journal/calls.ts";
import type { Activations } from "./activations.ts";
import type { PendingCommand, PendingCommands, Step } from "./pending.ts";

/** How the step runner treats a step that was cancelled, or left running at the workflow's return. */
export interface UnawaitedAction {
  /** Whether to drop the step if it has not started, and to abort it if it has `abortOnCancel`. */
  readonly isCancelled: boolean;
  readonly retries: Retries;
}

/** The action for a cancelled step, for each retry policy. */
export const ACTION_BY_RETRY_POLICY: Readonly<Record<Retries, UnawaitedAction>> = {
  all: { isCancelled: true, retries: "all" },
  undoable: { isCancelled: true, retries: "undoable" },
  none: { isCancelled: true, retries: "none" },
};

const LEFT_RUNNING: UnawaitedAction = { isCancelled: false, retries: "none" };

/** The error message for calls that are cancelled because the workflow function returned. */
export const RETURNED_MESSAGE = "The function of the workflow has returned";

const LOSER_CANCEL_REASON = "Another branch has ended first";

const UNUSED_SLEEP_WARNING: Warning = {
  text: "The code has called sleep() without using its promise, so nothing has waited. Await it, or remove it",
  topic: "unused sleep",
};

const WAIT_CANCELLED = { refusal: { text: "The wait was cancelled", code: "step-not-begun" }, isLost: true } as const;

/** The execution that the commands belong to. */
export interface UnawaitedHost {
  readonly activations: Activations;
  readonly steps: ReadonlyMap<string, Step>;
  readonly pending: PendingCommands;
  /** Whether the step is in the stored history. A step that is not stored cannot have started. */
  isStored(step: Step): boolean;
  /** Stores an outcome for a wait, so that the journal gives it no message. */
  closeWait(outcome: Settlement): void;
  warn(warning: Warning): void;
}

/** Cancels or abandons the pending commands that workflow code no longer needs. Created lazily. */
export class UnawaitedCommands {
  /** The action for each cancelled or abandoned step that has no outcome yet, by step name. */
  readonly actions: Map<string, UnawaitedAction> = new Map();
  /** How often the return has interrupted work; see {@linkcode UnawaitedCommands.errorAtReturn}. */
  interruptedCount = 0;
  readonly #host: UnawaitedHost;
  /** The names of the commands whose outcomes the code no longer waits for. */
  readonly #ignoredCommands: Set<string> = new Set();
  /** The `sleep` and `receive` commands that this class has settled as cancelled. */
  readonly #cancelledWaits: Set<string> = new Set();
  /** The cancelled steps that are not stored yet. */
  readonly #cancelledUnstoredSteps: Set<string> = new Set();
  /** The cancelled commands whose promises are to be rejected when the code next runs. */
  #toReject: PendingCommand[] = [];
  #withdrawn: (WithdrawnCalls & { readonly names: string[] })[] = [];
  /**
   * The `CancelledError`s that this class has created. If an error was created because the workflow function returned,
   * its value is the name of the work that the return interrupted.
   */
  readonly #interruptedWorkByError: WeakMap<object, string | undefined> = new WeakMap();
  /** Maps each error created for losing branches to the name of their `race` or `map`. */
  readonly #groupByError: WeakMap<object, string> = new WeakMap();

  constructor(host: UnawaitedHost) {
    this.#host = host;
  }

  /** Creates the error that cancelled calls throw. */
  newError(reason: string): Error {
    const error = this.#host.activations.attribute(new CancelledError(reason));
    this.#interruptedWorkByError.set(error, undefined);
    return error;
  }

  /**
   * Creates the error for a call that is pending at the return, or comes after it. If `name` is given and nothing
   * catches the error, that work counts as lost.
   */
  errorAtReturn(name: string | undefined): Error {
    const error = this.newError(RETURNED_MESSAGE);
    this.#interruptedWorkByError.set(error, name);
    if (name !== undefined) this.interruptedCount++;
    return error;
  }

  /** An error for the calls of the losers of the named `race` or `map`. */
  errorOfLosers(group: string): Error {
    const error = this.newError(LOSER_CANCEL_REASON);
    this.#groupByError.set(error, group);
    return error;
  }

  /** The `race` or `map` whose losers were given this error, or a cause of it. */
  groupOf(error: unknown): string | undefined {
    return causesOf(error).map((cause) => this.#groupByError.get(cause as object)).find((name) => name !== undefined);
  }

  /** Whether `error` is, or was caused by, a `CancelledError` that this class created. */
  hasCaused(error: unknown): boolean {
    return causesOf(error).some((cause) => this.#interruptedWorkByError.has(cause as object));
  }

  /** Returns the name of the work that the workflow's return interrupted, if that caused `error`. */
  workCutShortBy(error: unknown): string | undefined {
    return causesOf(error).map((cause) => this.#interruptedWorkByError.get(cause as object)).find((name) =>
      name !== undefined
    );
  }

  /** Cancels a losing branch's command. A wait throws immediately; a step or a child throws once it has ended. */
  cancelInLoser(command: PendingCommand, error: Error, retries: Retries): void {
    if (command.error !== undefined) return;
    if (!COMMANDS[command.kind].delaysEnd) return this.#cancelWait(command, error);
    command.error = error;
    this.#cancelStep(command, retries);
    if (command.kind === "call") this.#cancelChild(command, error, retries === "none" ? "hurried" : "awaited");
  }

  /** Cancels a pending command because the whole workflow was cancelled. */
  cancel(command: PendingCommand, error: Error): void {
    if (command.kind === "call" || !COMMANDS[command.kind].delaysEnd) {
      return this.cancelInLoser(command, error, "undoable");
    }
    if (command.error === undefined) this.drop(command, error, "undoable");
  }

  /** Handles a command that is pending at the return: an ordinary step may finish, and others are cancelled. */
  leave(command: PendingCommand): void {
    const { kind, name } = command;
    if (command.error !== undefined) return;
    const step = this.#host.steps.get(name);
    if (step !== undefined && kind !== "call" && !step.policy.abortOnCancel) {
      return void this.actions.set(name, LEFT_RUNNING);
    }
    const isUnusedSleep = kind === "sleep" && !command.promise!.isUsed;
    if (isUnusedSleep) this.#host.warn(UNUSED_SLEEP_WARNING);
    // Cancelling a `receive`, or a sleep that nothing follows, interrupts no work.
    const work = kind === "receive" || isUnusedSleep ? undefined : shownName(name);
    this.cancelInLoser(command, this.errorAtReturn(work), "none");
  }

  /** Cancels a command and rejects its promise, without waiting for its work to finish. */
  drop(command: PendingCommand, error: Error, retries: Retries): void {
    this.#queueRejection(command, error);
    if (COMMANDS[command.kind].delaysEnd) this.#cancelStep(command, retries);
    if (command.kind === "call") this.#cancelChild(command, error, "dropped");
  }

  /** Records that a command has its outcome. Returns `true` if the code no longer waits for that command. */
  settle(name: string): boolean {
    this.actions.delete(name);
    this.#cancelledUnstoredSteps.delete(name);
    return this.#ignoredCommands.has(name);
  }

  /** Whether the wait was already settled as cancelled, and so must not get a second outcome. */
  isClosed(name: string): boolean {
    return this.#cancelledWaits.has(name);
  }

  /** Returns a function that rejects the promises of the newly cancelled commands, if there are any. */
  takeRejecter(): (() => void) | undefined {
    if (this.#toReject.length === 0) return undefined;
    const commands = this.#toReject;
    this.#toReject = [];
    return () => {
      for (const error of new Set(commands.map(({ error }) => error!))) this.#host.activations.attribute(error);
      for (const command of commands) command.reject(command.error);
    };
  }

  /**
   * Yields the names of the cancelled steps that are not stored yet, including steps cancelled during the iteration. If
   * such a step were stored without an outcome, a later process could not tell that it was never tried, and would run
   * it.
   */
  *takeCancelledUnstoredSteps(): Iterable<string> {
    for (const name of this.#cancelledUnstoredSteps) {
      this.#cancelledUnstoredSteps.delete(name);
      yield name;
    }
  }

  /** Drains the list of child workflows to stop. */
  takeWithdrawn(): readonly WithdrawnCalls[] {
    return this.#withdrawn.splice(0);
  }

  #queueRejection(command: PendingCommand, error: Error): void {
    command.error = error;
    this.#host.pending.remove(command);
    this.#ignoredCommands.add(command.name);
    this.#toReject.push(command);
  }

  #cancelWait(wait: PendingCommand, error: Error): void {
    this.#queueRejection(wait, error);
    this.#cancelledWaits.add(wait.name);
    this.#host.closeWait({ name: wait.name, ...WAIT_CANCELLED });
  }

  #cancelStep({ name }: PendingCommand, retries: Retries): void {
    // If the step already has a retry policy, keep it. In particular, a step that was left running at the return must
    // not get its retries back when it is cancelled later.
    this.actions.set(name, ACTION_BY_RETRY_POLICY[this.actions.get(name)?.retries ?? retries]);
    if (!this.#host.isStored(this.#host.steps.get(name)!)) this.#cancelledUnstoredSteps.add(name);
  }

  #cancelChild({ name }: PendingCommand, { message: reason }: Error, how: WithdrawnCalls["how"]): void {
    const last = this.#withdrawn.at(-1);
    if (last?.reason === reason && last.how === how) last.names.push(name);
    else this.#withdrawn.push({ names: [name], reason, how });
  }
}
