/**
 * What a replay keeps of the commands that the code has issued.
 * @module
 */

import { type Command, COMMANDS, type Deadline, type Selector } from "../history/commands.ts";
import type { Branch } from "./branch.ts";
import type { StepBody } from "./context.ts";
import type { CommandPromise } from "./races.ts";

/** A step that the code has requested. Of an outgoing command, this process runs only the undo. */
export interface Step extends StepBody {
  readonly command: Extract<Command, { id: string }>;
  /** How many steps the code requested before this one. */
  readonly order: number;
}

/** A `sleep` or a `receive`. */
export type Wait = Exclude<Command, { id: string }>;

/** A command whose promise the code has. */
export type Pending = ReturnType<typeof CommandPromise.pending> & {
  readonly kind: Command["kind"];
  readonly name: string;
  /** Undefined outside of `race`, `map` and `shield`. */
  readonly branch: Branch | undefined;
  /** What it throws in place of its outcome, because the code no longer needs it. */
  error?: Error;
  /** For a `receive`: what it takes. */
  selector?: Selector;
  /** For a wait with a deadline: how long the code wants it, and how long the history has it. */
  timed?: { readonly wanted: Wait; readonly stored: Deadline };
};

/** The commands that the code waits for. */
export class PendingCommands {
  /** By name. All commands that delay the end count as steps. */
  readonly steps: Map<string, Pending> = new Map();
  readonly waits: Map<string, Pending> = new Map();

  get size(): number {
    return this.steps.size + this.waits.size;
  }

  get(name: string): Pending | undefined {
    return this.steps.get(name) ?? this.waits.get(name);
  }

  /** The `receive` calls that have lost a race. */
  lostReceives(): Pending[] {
    return this.waits.size === 0 ? [] : this.#receives().filter(({ promise }) => promise.hasLost);
  }

  /** What the other `receive` calls take. */
  waitingSelectors(): Selector[] {
    return this.#receives().filter(({ promise }) => !promise.hasLost).map(({ selector }) => selector!);
  }

  #receives(): Pending[] {
    return [...this.waits.values()].filter(({ kind }) => kind === "receive");
  }

  add(command: Pending): void {
    (COMMANDS[command.kind].delaysEnd ? this.steps : this.waits).set(command.name, command);
    command.branch?.addCommand(command);
  }

  remove(command: Pending): void {
    if (this.steps.delete(command.name) || this.waits.delete(command.name)) command.branch?.removeCommand(command);
  }
}
