/**
 * The undo of a loser's step runs as a separate step, because the code waits for it and then continues.
 * @module
 */

import { codeOf } from "../../keyed/error_codes.ts";
import { optional } from "../../keyed/optional.ts";
import { decodeValue } from "../../store/value/workflow_values.ts";
import { HeldError } from "../api/errors.ts";
import { type Command, undoIdOf } from "../history/commands.ts";
import { asRejection } from "../history/refusal.ts";
import type { StepBody } from "./context.ts";
import type { Step } from "./pending.ts";

/** Builds the command that undoes a step, with the same idempotency key as an ordinary undo of that step. */
export function undoCommand({ command }: Step, name: string): Command {
  const { id, name: undoes, isTransaction } = command;
  return { kind: "step", name, id: undoIdOf(id), noUndo: true, undoes, ...optional("isTransaction", isTransaction) };
}

/** Runs the undo of a step whose result was `value`. */
export function undoBody({ command: { name }, undo, policy }: Step, value: string | undefined): StepBody {
  const run: StepBody["run"] = async (ctx) => {
    if (undo === undefined) throw removedUndoError(name);
    try {
      await undo(decodeValue(value), ctx);
    } catch (error) {
      const rejection = asRejection(error);
      if (rejection === undefined || codeOf(rejection) === "inbox-full") throw error;
      throw new HeldError(`"${name}" cannot be undone`, rejection);
    }
  };
  const { timeout, backoff, database } = policy;
  return { run, undo: undefined, tries: Infinity, timeout, backoff, database };
}

/** The reason for holding a workflow whose undo has begun, but is no longer in the code. */
export function removedUndoError(step: string): HeldError {
  return new HeldError(
    `the undo of "${step}" has not succeeded, and was removed: put it back, or undo the step by hand and skip() it`,
  );
}
